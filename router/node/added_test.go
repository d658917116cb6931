package node_test

import (
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// A replica is in place when its primary reports that it votes. Without a primary that is unknown,
// so an empty replica must not be reported as in place.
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
	n2.until("n3 is away", func(g api.GroupStatus) bool { return partitionOf(g, "n3").Status == "unavailable" })
	// A new replica has no reachable source either. The request is refused or, if the node heard from
	// n3 a moment ago, the replica is never reported as in place.
	if _, _, text := nodes[0].ask("POST", "/v1/groups/bank/partitions?timeout=2", "application/json", []byte(`{"node": "n1"}`)); !strings.Contains(text, `"quorum_at_risk"`) && !strings.Contains(text, "has no primary that could add it") {
		t.Errorf("added a replica although no replica of the group answers: %s", text)
	}
	status, _, text := n2.ask("POST", "/v1/groups/bank/partitions?timeout=2", "application/json", []byte(`{"node": "n2"}`))
	if !strings.Contains(text, "outcome_unknown") {
		t.Errorf("an empty replica is reported as in place: %d %s", status, text)
	}
}

// A new copy serves once a majority has confirmed that it is up to date. If it got its vote before
// that, it could be the last copy left, and answer nothing.
func TestACopyServesBeforeItVotes(t *testing.T) {
	t.Parallel()
	var h halting
	nodes := cluster(t, 2, 1, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1, n2 := nodes[0], nodes[1]
	n1.openAccount("ada")
	h.at("serve bank")
	if status, _, text := n1.ask("POST", "/v1/groups/bank/partitions?timeout=3", "application/json", []byte(`{"node": "n2"}`)); !strings.Contains(text, "outcome_unknown") {
		t.Errorf("a copy that doesn't serve is reported as in place: %d %s", status, text)
	}
	h.at("")
	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n2"}`)
	n1.crash()
	n2.answers("", "GET", "/v1/groups/bank/tables/accounts/rows?consistency=local", "", 200, `"ada"`)
}
