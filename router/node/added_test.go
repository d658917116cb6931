package node_test

import (
	"strings"
	"testing"

	"lockstep/router"
	"lockstep/router/node"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// A copy is in place when its primary says that it votes. Where the group has no
// primary nobody can tell, and it isn't said of a copy that has nothing.
func TestAnEmptyCopyIsNotInPlace(t *testing.T) {
	t.Parallel()
	opened := make(chan struct{}, 1)
	nodes := cluster(t, 3, 0, func(cfg *node.Config) {
		name := cfg.Name
		node.Halt(cfg, func(step string) bool {
			if name == "n2" && step == "opened bank" {
				opened <- struct{}{}
			}
			return strings.HasPrefix(step, "let in to bank")
		})
	})
	n2, n3 := nodes[1], nodes[2]
	n2.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n3"]}`)
	n2.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	n2.must("POST", "/v1/groups/bank/partitions?wait=false", `{"node": "n2"}`)
	wait.For(t, "n2 to open its copy", opened)
	n3.stop()
	n2.until("n3 is away", func(g router.GroupStatus) bool { return partitionOf(g, "n3").Status == "unavailable" })
	// Nor of one that is asked for now, of which no copy that answers has anything: it is
	// refused, or, by a node that heard n3 a moment ago, not found in place.
	if _, _, text := nodes[0].ask("POST", "/v1/groups/bank/partitions?timeout=2", "application/json", []byte(`{"node": "n1"}`)); !strings.Contains(text, `"quorum_at_risk"`) && !strings.Contains(text, "has no primary that could let it in") {
		t.Errorf("a copy of a group none of whose copies answers is added: %s", text)
	}
	status, _, text := n2.ask("POST", "/v1/groups/bank/partitions?timeout=2", "application/json", []byte(`{"node": "n2"}`))
	if !strings.Contains(text, "outcome_unknown") {
		t.Errorf("a copy that has nothing is said to be in place: %d %s", status, text)
	}
}
