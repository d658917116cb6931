package node_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/router/across/driver"
	"lockstep/router/api"
)

// An outvoting makes two histories, and a client may commit its id in both. Recoveries then choose a history for
// each group. An operator who follows the advice must end with equal counts, and with no more than some group had.
func TestSlowGroupsFromTwoHistoriesAgreeAfterTheirRepairs(t *testing.T) {
	simulate(t, func(t *testing.T) {
		groups, choices := []string{"eu", "us", "asia"}, []string{"x", "y", "xy"}
		var ids []string // each names the attempts that the groups have kept
		for _, eu := range choices {
			for _, us := range choices {
				ids = append(ids, eu+"-"+us)
				for _, asia := range choices {
					ids = append(ids, eu+"-"+us+"-"+asia)
				}
			}
		}
		nodes := cluster(t, 3, 0)
		for i, group := range groups {
			nodes[0].createBank(group, fmt.Sprintf(`"n%d"`, i+1), ids...)
		}
		v := &revival{t: t, n1: nodes[0]}
		for _, id := range ids {
			kept := strings.Split(id, "-")
			v.commitWhereKept(id, 'x', groups, kept)
			v.commitWhereKept(id, 'y', groups, kept)
			want := 110
			if strings.Contains(id, "xy") {
				want = 120
			}
			for _, group := range groups[:len(kept)] {
				v.repairAsAdvised(group)
				v.n1.awaitBalance(group, id, want)
			}
		}
	})
}

// commitWhereKept commits an attempt in the groups that keep it, and lists it in the others. The first coordinates.
func (v *revival) commitWhereKept(id string, attempt rune, groups, kept []string) {
	r := &coordinator.Record{ID: entry.ID{Key: id}, Attempt: id + "/" + string(attempt), SinceMillis: int64(attempt)}
	for _, name := range groups[:len(kept)] {
		g, _ := v.n1.Groups().Find(v.t.Context(), name)
		const steps = `{"steps": [{"update": {"table": "accounts", "key": ["'%s'"], "set": {"balance": "row.balance + 10"}}}]}`
		r.Parts = append(r.Parts, coordinator.Part{Group: g, Document: fmt.Appendf(nil, steps, id), PreparedAt: uint64(attempt)})
	}
	r.Coordinator, r.Status = r.Parts[0].Group, coordinator.Committed
	for i, part := range r.Parts {
		if !strings.ContainsRune(kept[i], attempt) {
			loss := driver.LossOf(r, r.Parts[i:i+1])
			v.tell(part.Group.Name, participant.Report{Losses: []participant.Loss{loss}}.Operation())
			continue
		}
		prepare := participant.Prepare{Attempt: r.Attempt, Index: i, ID: r.ID, Note: r.Encode()}
		if _, err := v.n1.Groups().Prepare(v.t.Context(), part.Group, &driver.Prepare{Prepare: prepare, Document: part.Document}); err != nil {
			v.t.Fatal(err)
		}
		v.tell(part.Group.Name, r.Decision().Operation())
	}
}

func (v *revival) repairAsAdvised(group string) {
	path := "/v1/groups/" + group + "/repair"
	var list api.MissingParts
	decode(v.t, v.n1.must("GET", path, ""), &list)
	for _, part := range list.Missing {
		status, answer := v.n1.as("", "POST", path, fmt.Sprintf(`{"revision": %d}`, part.Revision))
		switch {
		case status == 409 && strings.Contains(answer, "--discard"):
			v.n1.must("POST", path, fmt.Sprintf(`{"revision": %d, "discard": true}`, part.Revision))
		case status != 200:
			v.t.Fatalf("the repair of %s in %s gets %d: %s", part.ID, group, status, answer)
		}
	}
}
