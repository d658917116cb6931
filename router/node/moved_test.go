package node_test

import (
	"strings"
	"testing"

	"lockstep/router/api"
)

// Unreachable nodes are not lost. All nodes restart, first with swapped addresses, then with new
// ones. Each time they find each other and keep their data.
func TestSlowAllNodesGetOtherAddresses(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	open := func(id string) {
		t.Helper()
		nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "`+id+`", "owner": "O", "balance": 100}}`)
	}
	restart := func(raft ...string) {
		for _, n := range nodes {
			n.crash()
		}
		for i, n := range nodes {
			n.cfg.Raft, n.cfg.Bootstrap, n.cfg.Join = raft[i], false, nil
			n.start()
		}
	}
	open("a")
	restart(nodes[1].cfg.Raft, nodes[2].cfg.Raft, nodes[0].cfg.Raft)
	for _, n := range nodes {
		n.awaitReady()
	}
	open("b")
	restart(freeAddress(t), freeAddress(t), freeAddress(t))
	s := nodes[0].untilStatus("the others are looked for at their former addresses", func(s *api.ClusterStatus) bool {
		return s.Catalog.Status == api.HealthNoQuorum
	})
	for _, x := range s.Troubles {
		run, join, lost := strings.Index(x.Do, "run"), strings.Index(x.Do, "--join"), strings.Index(x.Do, "lockstep")
		if x.Severity == api.Critical && (run < 0 || join < run || lost >= 0 && lost < join) {
			t.Errorf("%s: want advice to check the nodes first, then --join; got %s", x.What, x.Do)
		}
	}
	// Follow the advice: give one node the addresses, and the others learn them from it.
	nodes[0].stop()
	nodes[0].cfg.Join = []string{nodes[1].cfg.Raft, nodes[2].cfg.Raft}
	nodes[0].start()
	for _, n := range nodes {
		n.awaitReady()
	}
	open("c")
	if r := nodes[2].verify(); !r.Equal || len(r.Partitions) != 3 || r.Revision < 4 {
		t.Errorf("the replicas are %+v", r)
	}
}
