package node_test

import (
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

// Requested replicas that never joined count neither towards a majority nor in status.
func TestSlowCopiesThatHaveNotJoinedAreNotCounted(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 5, 0, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool { return step == "let in to bank" })
	})
	n1, n5 := nodes[0], nodes[4]
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n4", "n5"]}`)
	for _, more := range []string{"n2", "n3"} {
		n1.must("POST", "/v1/groups/bank/partitions?wait=false", `{"node": "`+more+`"}`)
	}
	n5.stop()
	n1.until("n4 is what is left", func(g api.GroupStatus) bool {
		return g.GroupHealth.Status == api.HealthNoQuorum && g.Durability == "1 copy" &&
			partitionOf(g, "n2").Role == "joining" && partitionOf(g, "n3").Role == "joining" && partitionOf(g, "n4").Role != "joining"
	})
	for _, ask := range []struct{ method, path, body, code string }{
		{"DELETE", "/v1/groups/bank/partitions/n5", "", "quorum_at_risk"},
		{"DELETE", "/v1/groups/bank/partitions/n4", "", "last_copy"},
		{"DELETE", "/v1/nodes/n5?force=true", "", "quorum_at_risk"},
		{"POST", "/v1/groups/bank/partitions", `{"node": "n1"}`, "quorum_at_risk"},
	} {
		if status, _, text := n1.ask(ask.method, ask.path, "application/json", []byte(ask.body)); status != 409 || !strings.Contains(text, `"`+ask.code+`"`) {
			t.Errorf("%s %s: %d %s", ask.method, ask.path, status, text)
		}
	}
}
