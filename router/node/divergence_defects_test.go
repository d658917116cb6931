package node_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
)

// defective starts three nodes with the bank that fail when a row is deleted. on enables the defect
// per node.
func defective(t *testing.T) (nodes []*member, on [3]*atomic.Bool) {
	var first string
	for i := range on {
		on[i] = &atomic.Bool{}
		on[i].Store(true)
		n := newMember(t, fmt.Sprintf("n%d", i+1))
		if first == "" {
			first = n.cfg.Raft
		} else {
			n.cfg.Bootstrap, n.cfg.Join = false, []string{first}
		}
		node.Defect(&n.cfg, "bank", on[i].Load)
		n.start()
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.awaitReady()
	}
	nodes[0].must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	nodes[0].must("POST", "/v1/groups", `{"name": "other", "nodes": ["n1", "n2", "n3"]}`)
	nodes[0].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	nodes[0].must("PUT", "/v1/groups/other/schema", bank.Schema)
	nodes[0].must("POST", transactions, `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 0}}`)
	nodes[0].must("POST", transactions, `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 7}}`)
	return nodes, on
}

const transactions = "/v1/groups/bank/transactions"

// untilHeld waits until the group is held, and returns the position.
func (m *member) untilHeld() api.GroupFault {
	m.t.Helper()
	var f *api.GroupFault
	m.untilStatus("the bank stands still", func(s *api.ClusterStatus) bool {
		for _, g := range s.Groups {
			if g.Name == "bank" && g.GroupHealth.Status == api.HealthHeld && g.Fault != nil && len(g.Fault.Nodes) == 3 {
				f = g.Fault
			}
		}
		return f != nil
	})
	return *f
}

// A transaction that no replica can execute stops neither a node nor another group. Its group
// serves reads and refuses updates with the reason, until an operator skips the transaction.
func TestSlowSkipATransactionThatTriggersABug(t *testing.T) {
	simulate(t, testSkipATransactionThatTriggersABug)
}

func testSkipATransactionThatTriggersABug(t *testing.T) {
	nodes, _ := defective(t)
	closing := []byte(`{"id": "poison", "procedure": "close", "params": {"id": "a"}}`)
	if status, _, text := nodes[1].ask("POST", transactions+"?timeout=1", "application/json", closing); status != 504 || !strings.Contains(text, `"outcome_unknown"`) {
		t.Errorf("the sender got %d %s", status, text)
	}
	f := nodes[2].untilHeld()
	if f.ID != "poison" || !strings.Contains(f.Reason, "out of range") {
		t.Errorf("the status names %+v", f)
	}
	deposit := []byte(`{"procedure": "deposit", "params": {"id": "b", "amount": 1}}`)
	for _, n := range nodes {
		if status, _, text := n.ask("POST", transactions, "application/json", deposit); status != 503 || !strings.Contains(text, `"held"`) {
			t.Errorf("a transaction at %s got %d %s", n.cfg.Name, status, text)
		}
		n.untilHeld()
		wantParts(t, n.must("POST", transactions+"?dry_run=true", string(deposit)), `"held":"`)
		if text := n.must("GET", "/v1/groups/bank/tables/accounts/rows?key=b&consistency=local", ""); !strings.Contains(text, `"balance":7`) {
			t.Errorf("a read at %s finds %s", n.cfg.Name, text)
		}
		eventually(t, func() error { // linearizable reads work once all replicas are known to be held
			if status, _, text := n.ask("GET", "/v1/groups/bank/tables/accounts/rows?key=b&timeout=1", "", nil); status != 200 {
				return fmt.Errorf("a linearizable read at %s got %d %s", n.cfg.Name, status, text)
			}
			return nil
		})
		n.must("POST", "/v1/groups/other/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "%s", "owner": "A", "balance": 0}}`, n.cfg.Name))
	}
	if status, _, text := nodes[0].ask("POST", "/v1/groups/bank/skip", "application/json", []byte(`{"revision": 1, "reason": "x"}`)); status != 422 || !strings.Contains(text, fmt.Sprintf("bank@%d", f.Revision)) {
		t.Errorf("skipping another transaction: %d %s", status, text)
	}
	nodes[0].must("POST", "/v1/groups/bank/skip", fmt.Sprintf(`{"revision": %d, "reason": "known defect"}`, f.Revision))
	for _, n := range nodes { // each is held until its own replica has skipped
		eventually(t, func() error {
			if status, _, text := n.ask("POST", transactions, "application/json", deposit); status != 200 {
				return fmt.Errorf("afterwards a transaction at %s got %d %s", n.cfg.Name, status, text)
			}
			return nil
		})
	}
	if status, _, text := nodes[2].ask("POST", transactions, "application/json", closing); status != 409 || !strings.Contains(text, `"skipped"`) || !strings.Contains(text, "known defect") {
		t.Errorf("a retry got %d %s", status, text)
	}
	if r := nodes[0].verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
}

// A replica that fails where the majority succeeds is rebuilt. If it fails again, it waits for a
// fixed version.
func TestSlowReplicaThatFailsAloneIsRebuilt(t *testing.T) {
	simulate(t, testReplicaThatFailsAloneIsRebuilt)
}

func testReplicaThatFailsAloneIsRebuilt(t *testing.T) {
	nodes, on := defective(t)
	on[0].Store(false)
	on[1].Store(false)
	eventually(t, func() error { // the primary must not fail, or no request is answered
		return nodes[0].Lead(t.Context(), "bank")
	})
	nodes[0].must("POST", transactions, `{"procedure": "close", "params": {"id": "a"}}`)
	third := func(what string, is func(p *api.PartitionStatus) bool) {
		t.Helper()
		nodes[0].untilStatus(what, func(s *api.ClusterStatus) bool {
			for _, g := range s.Groups {
				for i := range g.Partitions {
					if p := &g.Partitions[i]; g.Name == "bank" && p.Node == "n3" && p.Divergence != nil {
						return strings.Contains(p.Divergence.Reason, "can't execute") && is(p)
					}
				}
			}
			return false
		})
	}
	third("the third copy was found to differ", func(*api.PartitionStatus) bool { return true })
	on[2].Store(false)
	third("it is there again", func(p *api.PartitionStatus) bool { return p.Status == "available" && p.Votes })
	if r := nodes[0].verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
}
