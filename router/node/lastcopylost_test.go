package node_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
)

// lastLost fails the bank's replicas on n3, n2 and n1 in turn, until only witnesses remain. Each
// round opens an account that the failed replicas lack.
func lastLost(t *testing.T, halt func(step string) bool, before func(nodes []*member)) []*member {
	nodes := serving(t, halt)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	open := func(id string) {
		t.Helper()
		n1.must("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": %q, "owner": "A", "balance": 100}}`, id))
	}
	open("three")
	n3.crash()
	n1.until("a witness has the place of n3", func(g api.GroupStatus) bool { return witnessesOf(g) == 1 && g.Durability == "2 copies" })
	open("two")
	n2.crash() // it has the last account only in its log
	n1.until("a witness has the place of n2", func(g api.GroupStatus) bool { return witnessesOf(g) == 2 && g.Durability == "1 copy" })
	open("one")
	if before != nil {
		before(nodes)
	}
	n1.stop()
	return nodes
}

// If the last replica is lost, an operator recovers the group from the replaced ones. Updates that
// only the lost replicas had may be gone.
func TestSlowAGroupIsRecoveredFromACopyThatWasReplaced(t *testing.T) {
	t.Parallel()
	for _, k := range []struct {
		name, accounts string
		halt           func(step string) bool
		before         func(nodes []*member)
	}{
		{name: "with its node away"},
		{name: "which has come back, and not joined yet",
			halt: func() func(string) bool {
				var back atomic.Bool
				return func(step string) bool {
					if step == "return in bank" {
						back.Store(true)
					}
					return step == "let in to bank" && back.Load()
				}
			}(),
			before: func(nodes []*member) {
				n2 := nodes[1]
				n2.start()
				nodes[0].until("the old data of n2 is aside", func(api.GroupStatus) bool {
					aside, err := filepath.Glob(filepath.Join(n2.cfg.Data, "aside", "*"))
					return err == nil && len(aside) == 1
				})
			}},
	} {
		t.Run(k.name, func(t *testing.T) {
			nodes := lastLost(t, k.halt, k.before)
			n2, n4 := nodes[1], nodes[3]
			for _, m := range nodes[1:3] {
				if m.Node == nil {
					m.start()
				}
			}
			var p api.RecoveryPlan
			n4.until("n2 has what is left", func(api.GroupStatus) bool {
				status, _, text := n4.ask("GET", "/v1/groups/bank/recover", "", nil)
				if status != 200 { // no node with data has reported yet
					return false
				}
				p = api.RecoveryPlan{}
				if err := json.Unmarshal([]byte(text), &p); err != nil {
					t.Fatal(err)
				}
				return len(p.Copies) == 5 && p.Node == "n2" && p.Copies[2].Status == "replaced" // n3 answers too, and does not count
			})
			if len(p.MayBeLost) != 1 || p.MayBeLost[0].Node != "n1" || !strings.Contains(p.Warnings[0], "unless one of n1 comes back") {
				t.Errorf("the plan is %+v", p)
			}
			n4.must("POST", "/v1/groups/bank/recover", fmt.Sprintf(`{"token": %q}`, p.Token))
			if text := n2.must("GET", "/v1/groups/bank/tables/accounts/rows?limit=100", ""); !strings.Contains(text, `"two"`) || strings.Contains(text, `"one"`) {
				t.Errorf("it has %s", text)
			}
			n4.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "after", "owner": "A", "balance": 100}}`)
		})
	}
}
