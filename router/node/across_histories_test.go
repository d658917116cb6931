package node_test

import (
	"fmt"
	"hash/crc32"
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
	simulateCase(t, "two revisions", func(t *testing.T) { testTwoHistoriesAgree(t, 1) })
	simulateCase(t, "one revision", func(t *testing.T) { testTwoHistoriesAgree(t, 0) }) // both histories count from one point
}

func testTwoHistoriesAgree(t *testing.T, revisionsApart uint64) {
	groups, choices := []string{"eu", "us", "asia"}, []string{"x", "y", "xy", "none"}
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
		v.commitWhereKept(id, 'x', revisionOf(id, 'x'), groups, kept)
		v.commitWhereKept(id, 'y', revisionOf(id, 'x')+revisionsApart, groups, kept)
		want := 110
		if strings.Contains(id, "xy") {
			want = 120
		}
		for _, group := range groups[:len(kept)] {
			v.repairAsAdvised(group)
			v.n1.awaitBalance(group, id, want)
		}
	}
}

// The group us has had both attempts, and has lost one after eu's repair.
func TestSlowARepairElsewhereCountsAsAnExecution(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := cluster(t, 3, 0)
		v := &revival{t: t, n1: nodes[0]}
		v.n1.createBank("eu", `"n2"`, "a")
		v.n1.createBank("us", `"n1"`, "a")
		for _, attempt := range "xy" {
			v.commitWhereKept("a", attempt, revisionOf("a", attempt), []string{"eu", "us"}, []string{"y", "x"})
		}
		v.n1.must("POST", "/v1/groups/eu/repair", fmt.Sprintf(`{"revision": %d, "again": true}`, revisionOf("a", 'x')))

		nodes[1].stop()
		v.n1.refuses("POST", "/v1/groups/us/repair", fmt.Sprintf(`{"revision": %d}`, revisionOf("a", 'y')), 503, "unavailable", "compare with group eu")
		nodes[1].start()
		v.n1.awaitBalance("eu", "a", 120)
		v.n1.refuses("POST", "/v1/groups/us/repair", fmt.Sprintf(`{"revision": %d}`, revisionOf("a", 'y')), 409, "in_doubt", "2 times")
		v.repairAsAdvised("us")
		v.n1.awaitBalance("us", "a", 120)
	})
}

// revisionOf gives each attempt its own revision, in the order of their names.
func revisionOf(id string, attempt rune) uint64 {
	return uint64(crc32.ChecksumIEEE([]byte(id))) + uint64(attempt)
}

// commitWhereKept commits an attempt in the groups that keep it, and lists it in the others. The first coordinates.
func (v *revival) commitWhereKept(id string, attempt rune, revision uint64, groups, kept []string) {
	r := &coordinator.Record{ID: entry.ID{Key: id}, Attempt: id + "/" + string(attempt), SinceMillis: int64(attempt)}
	for _, name := range groups[:len(kept)] {
		g, _ := v.n1.Groups().Find(v.t.Context(), name)
		const steps = `{"steps": [{"update": {"table": "accounts", "key": ["'%s'"], "set": {"balance": "row.balance + 10"}}}]}`
		r.Parts = append(r.Parts, coordinator.Part{Group: g, Document: fmt.Appendf(nil, steps, id), PreparedAt: revision})
	}
	r.Coordinator, r.Status = r.Parts[0].Group, coordinator.Committed
	for i, part := range r.Parts {
		if !strings.ContainsRune(kept[i], attempt) {
			v.tell(part.Group.Name, r.Decision().Operation()) // as a search does
			loss := driver.LossOf(r, r.Parts[i:i+1])
			v.tell(part.Group.Name, loss.Listing(participant.WithdrawFormat))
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
		case status == 409 && strings.Contains(answer, fmt.Sprintf("@%d --apply --again", part.Revision)):
			v.n1.must("POST", path, fmt.Sprintf(`{"revision": %d, "again": true}`, part.Revision))
		case status == 409 && strings.Contains(answer, fmt.Sprintf("@%d --discard", part.Revision)):
			v.n1.must("POST", path, fmt.Sprintf(`{"revision": %d, "discard": true}`, part.Revision))
		case status != 200:
			v.t.Fatalf("the repair of %s in %s gets %d: %s", part.ID, group, status, answer)
		}
	}
}
