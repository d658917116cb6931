package node_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
)

// The best surviving replica keeps the group, even if it was about to leave. Another leaving
// replica sets its data aside.
func TestSlowAGroupIsRecoveredFromACopyThatWasLeaving(t *testing.T) {
	t.Parallel()
	var held atomic.Bool
	held.Store(true)
	nodes := cluster(t, 5, 0, node.QuickRecovery, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool { return step == "take out of bank" && held.Load() })
	})
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n2", "n3", "n4", "n5"]}`)
	n1.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	for i := range 20 {
		n1.must("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "A", "balance": 100}}`, i))
	}
	for _, m := range []*member{n2, n3} {
		if status, _, text := n1.ask("DELETE", "/v1/groups/bank/partitions/"+m.cfg.Name+"?timeout=1", "", nil); status != 504 {
			t.Fatalf("%s is to leave: %d %s", m.cfg.Name, status, text)
		}
	}
	nodes[3].stop()
	nodes[4].stop()
	n1.until("no majority", func(g api.GroupStatus) bool { return g.Primary == "" })
	held.Store(false)
	p := n1.plan("bank")
	from, other := n2, n3
	if p.Node == "n3" {
		from, other = n3, n2
	}
	n1.must("POST", "/v1/groups/bank/recover", fmt.Sprintf(`{"token": %q}`, p.Token))
	if text := from.must("GET", "/v1/groups/bank/tables/accounts/rows?limit=100", ""); strings.Count(text, `"owner":"A"`) != 20 {
		t.Errorf("surviving accounts: %s", text)
	}
	n1.until("the other one has left", func(g api.GroupStatus) bool {
		aside, err := filepath.Glob(filepath.Join(other.cfg.Data, "aside", "*"))
		return err == nil && len(aside) == 1 && g.Primary == from.cfg.Name && partitionOf(g, other.cfg.Name).Node == ""
	})
	// Deleting the group also deletes the data that was set aside.
	n1.must("DELETE", "/v1/groups/bank", "")
	eventually(t, func() error {
		aside, err := filepath.Glob(filepath.Join(other.cfg.Data, "aside", "*"))
		if err == nil && len(aside) > 0 {
			err = fmt.Errorf("the deleted group still has %v set aside", aside)
		}
		return err
	})
}
