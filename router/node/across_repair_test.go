package node_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
)

func (m *member) createBank(group, nodes string, accounts ...string) {
	m.must("POST", "/v1/groups", fmt.Sprintf(`{"name": %q, "nodes": [%s]}`, group, nodes))
	m.must("PUT", "/v1/groups/"+group+"/schema", bank.Schema)
	for _, id := range accounts {
		m.must("POST", "/v1/groups/"+group+"/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": %q, "owner": "A", "balance": 100}}`, id))
	}
}

// payment moves 10 from eu to us. Its id is also the account in both.
func payment(id, more string) string {
	const part = `{"group": %q, "steps": [{"update": {"table": "accounts", "key": ["'%s'"], "set": {"balance": "row.balance + %d"}}}]}`
	return fmt.Sprintf(`{"id": %q, "parts": [`+part+`, `+part+`]%s}`, id, "eu", id, -10, "us", id, 10, more)
}

const longHold = `, "hold": "5m"`

func (m *member) awaitBalance(group, id string, want int) {
	m.t.Helper()
	m.answerHas("", "/v1/groups/"+group+"/tables/accounts/rows?key="+id, fmt.Sprintf(`"balance":%d,`, want))
}

// The group us is recovered from a copy that missed several steps, as coordinator and as participant.
func TestSlowARecoveredGroupFindsWhatItLost(t *testing.T) {
	simulate(t, testARecoveredGroupFindsWhatItLost)
}

func testARecoveredGroupFindsWhatItLost(t *testing.T) {
	nodes := cluster(t, 6, 0)
	n1, n4 := nodes[0], nodes[3]
	const eu, us, repair = "/v1/groups/eu/transactions", "/v1/groups/us/transactions", "/v1/groups/us/repair"
	ids := []string{"decide", "decision", "part", "all", "unwanted", "undecided"}
	n1.createBank("eu", `"n1"`, ids...)
	n1.createBank("us", `"n5", "n4", "n6"`, ids...)
	expect := n1.expecter("")
	expect("POST", eu, payment("decide", longHold), 202)
	expect("POST", us, payment("decision", longHold), 202)
	n4.awaitBalance("us", "decision", 100) // a linearizable read, so n4 has both
	n4.stop()

	n1.must("POST", eu+"/decide/commit", "")
	n1.must("POST", us+"/decision/commit", "")
	n1.must("POST", eu, payment("part", ""))
	n1.must("POST", us, payment("all", ""))
	n1.must("POST", eu, payment("unwanted", ""))
	n1.must("POST", eu, `{"parts": [{"group": "eu", "barrier": true}, {"group": "us", "steps": [{"get": {"table": "accounts", "key": ["'all'"], "as": "a"}}]}]}`)
	expect("POST", eu, payment("undecided", longHold), 202)
	started := n1.Follows("eu")
	nodes[4].crash()
	nodes[5].crash()
	n4.start()
	n1.answerHas("", "/v1/groups/us/recover", `"token"`)
	n1.rebuild("us")

	expect("POST", us, payment("all", ""), 200, "committed") // must not run again
	expect("POST", eu+"/undecided/commit", "", 409, "part_lost")
	var list api.MissingParts
	eventually(t, func() error {
		list = api.MissingParts{}
		if err := json.Unmarshal([]byte(n1.must("GET", repair, "")), &list); err != nil || list.Searching {
			return fmt.Errorf("the list is %+v, %v", list, err)
		}
		return nil
	})
	if !slices.EqualFunc(list.Missing, ids[2:5], func(m api.MissingPart, id string) bool { return m.ID == id }) {
		t.Fatalf("missing are %+v, want %v", list, ids[2:5])
	}
	// A driver wakes up whose part in us was lost. The search is over, so its attempt must not go on.
	late := &coordinator.Record{ID: entry.ID{Key: "late"}, Attempt: "late", Revision: started.Revision, Incarnation: started.Incarnation}
	home, conclude := n1.depositIn("eu", late)
	conclude.Concludes = true
	if v, err := n1.Groups().Prepare(t.Context(), home, conclude); err != nil || v.Outcome.Code != coordinator.CodeStale {
		t.Errorf("a late conclude gets %+v, %v", v, err)
	}
	if o, err := n1.Groups().Operate(t.Context(), home, coordinator.Begin(late)); err != nil || o.Code != coordinator.CodeStale {
		t.Errorf("a late begin gets %+v, %v", o, err)
	}
	expect("GET", eu+"/late", "", 404)
	n1.answerHas("", "/v1/status", fmt.Sprintf("lockstep group repair us@%d --apply", list.Missing[0].Revision))
	n1.must("POST", us, `{"steps": [{"delete": {"table": "accounts", "key": ["'unwanted'"]}}]}`)
	expect("POST", repair, fmt.Sprintf(`{"revision": %d}`, list.Missing[2].Revision), 409, "still missing")
	for _, m := range list.Missing {
		order := fmt.Sprintf(`{"revision": %d, "discard": %t}`, m.Revision, m.ID == "unwanted")
		expect("POST", repair, order, 200, m.ID)
		expect("POST", repair, order, 404)
	}
	for id, moved := range map[string]int{"decide": 10, "decision": 10, "part": 10, "all": 10, "undecided": 0} {
		n1.awaitBalance("eu", id, 100-moved)
		n1.awaitBalance("us", id, 100+moved)
	}
	n1.untilStatus("nothing is in doubt", func(s *api.ClusterStatus) bool { return len(s.InDoubt) == 0 })
}

// A group that takes no writes can't raise its fence, but it still tells what it knows.
func TestSlowAFullGroupTellsWhatAnotherHasLost(t *testing.T) {
	simulate(t, testAFullGroupTellsWhatAnotherHasLost)
}

func testAFullGroupTellsWhatAnotherHasLost(t *testing.T) {
	const total, eu, repair = 100 << 30, "/v1/groups/eu/transactions", "/v1/groups/us/repair"
	var free atomic.Uint64
	free.Store(total / 2)
	nodes := cluster(t, 6, 0, func(c *node.Config) {
		if c.Name == "n2" {
			node.Disk(c, func() (uint64, uint64) { return free.Load(), total })
		}
	})
	n1, n4 := nodes[0], nodes[3]
	n1.createBank("eu", `"n2"`, "part")
	n1.createBank("us", `"n5", "n4", "n6"`, "part", "own")
	n4.awaitBalance("us", "own", 100)
	n4.stop()
	n1.must("POST", eu, payment("part", ""))
	free.Store(total / 1000)
	awaits(t, "eu is full", func() bool { status, _ := n1.as("", "POST", eu, `{"steps": []}`); return status == 507 })
	nodes[4].crash()
	nodes[5].crash()
	n4.start()
	n1.answerHas("", "/v1/groups/us/recover", `"token"`)
	n1.rebuild("us")

	n1.answerHas("", repair, `"id":"part"`)
	expect := n1.expecter("")
	expect("POST", "/v1/groups/us/transactions", payment("own", ""), 507, "disk_full")
	expect("GET", repair, "", 200, `"searching":true`)
	free.Store(total / 2)
	awaits(t, "the search ends", func() bool { return !strings.Contains(n1.must("GET", repair, ""), `"searching":true`) })
}

// A fork aborts only its own parts, and a group in doubt can't be deleted.
func TestSlowForkAndDeletionDuringAHold(t *testing.T) { simulate(t, testForkAndDeletionDuringAHold) }

func testForkAndDeletionDuringAHold(t *testing.T) {
	nodes := cluster(t, 3, 0)
	n1 := nodes[0]
	n1.createBank("eu", `"n1"`, "a", "b")
	n1.createBank("us", `"n2"`, "a", "b")
	n1.createBank("hub", `"n2"`)
	expect := n1.expecter("")
	n1.must("POST", "/v1/groups/hub/transactions", payment("b", ""))
	expect("POST", "/v1/groups/hub/transactions", payment("a", longHold), 202)
	for _, group := range []string{"eu", "hub"} {
		expect("DELETE", "/v1/groups/"+group, "", 409, "in_doubt")
		n1.must("POST", "/v1/groups/"+group+"-fork/restore?history=true&nodes=n1&from="+group, "")
	}
	expect("GET", "/v1/groups/hub-fork/transactions/b", "", 200, "committed")
	expect("POST", "/v1/groups/hub-fork/transactions/a/abort", "", 404)
	n1.must("POST", "/v1/groups/eu-fork/transactions", `{"procedure": "transfer", "params": {"from": "a", "to": "b", "amount": 1}}`)

	n1.must("POST", "/v1/groups/hub/transactions/a/commit", "")
	for group, want := range map[string]int{"eu": 90, "us": 110, "eu-fork": 99} {
		n1.awaitBalance(group, "a", want)
	}
	n1.must("DELETE", "/v1/groups/hub-fork", "")
	n1.must("DELETE", "/v1/groups/hub", "")

	// A decision that is not delivered yet becomes an outcome of the fork.
	expect("POST", "/v1/groups/eu/transactions", payment("b", longHold), 202)
	nodes[1].stop()
	n1.must("POST", "/v1/groups/eu/transactions/b/abort", "")
	n1.must("POST", "/v1/groups/late/restore?history=true&nodes=n1&from=eu", "")
	n1.answerHas("", "/v1/groups/late/transactions/b", "aborted_by_caller")
	n1.must("DELETE", "/v1/groups/late", "")
}
