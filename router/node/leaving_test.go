package node_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

// A removal that was safe when requested waits if it has become unsafe. The replica keeps voting
// while the group needs it for a majority.
func TestSlowACopyStaysWhileTheGroupNeedsIt(t *testing.T) {
	t.Parallel()
	var held atomic.Bool
	var asked atomic.Int32
	held.Store(true)
	nodes := cluster(t, 3, 3, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool {
			if step != "take out of bank" {
				return false
			}
			asked.Add(1)
			return held.Load()
		})
	})
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n2.must("DELETE", "/v1/groups/bank/partitions/n1?wait=false", "")
	n3.stop()
	for _, m := range []*member{n1, n2} {
		m.until("n3 is away", func(g api.GroupStatus) bool {
			return partitionOf(g, "n3").Status == "unavailable" && g.Primary != "" && g.Primary != "n3"
		})
	}
	before := asked.Load()
	held.Store(false)
	awaits(t, "somebody thinks of taking n1 out", func() bool { return asked.Load() >= before+5 })
	n2.must("POST", "/v1/groups/bank/transactions?timeout=60", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1}}`)
	if got := strings.Join(n2.copies("bank"), " "); got != "n1 n2 n3" {
		t.Errorf("the replicas are on %s", got)
	}
	n3.start()
	n2.until("n1 is out", func(g api.GroupStatus) bool { return partitionOf(g, "n1").Node == "" })
	n2.must("POST", "/v1/groups/bank/transactions", `{"procedure": "deposit", "params": {"id": "a", "amount": 1}}`)
}
