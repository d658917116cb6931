package node_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

// A replaced replica keeps its data in place while it still has a vote, because the entries that it
// voted for may exist nowhere else.
func TestSlowACopyThatIsAwayKeepsItsDataWhileItHasItsVote(t *testing.T) {
	t.Parallel()
	var held, met atomic.Bool
	held.Store(true)
	nodes := serving(t, func(step string) bool {
		if step == "make room in bank" && held.Load() {
			met.Store(true)
			return true
		}
		return false
	})
	n1, n3 := nodes[0], nodes[2]
	folder := n3.CopyFolder("bank")
	n3.stop()
	n1.until("n3 is to be taken out", func(api.GroupStatus) bool { return met.Load() })
	n3.start()
	n3.awaitReady() // any wipe has happened by now
	if _, err := os.Stat(folder); err != nil {
		t.Errorf("data of a voting replica: %v", err)
	}
	held.Store(false)
	n1.until("n3 is back, and no witness is left", func(g api.GroupStatus) bool {
		return len(g.Partitions) == 3 && g.Durability == "" && witnessesOf(g) == 0
	})
	if aside, err := filepath.Glob(filepath.Join(n3.cfg.Data, "aside", "*")); err != nil || len(aside) != 1 {
		t.Errorf("aside are %v, %v", aside, err)
	}
}

// A drained node's replica of the catalog stops only after it has lost its vote. Otherwise four
// members would need three votes, and the loss of one more node would stop the catalog.
func TestSlowADrainedVoterNeverCountsWithoutVoting(t *testing.T) {
	t.Parallel()
	var drained atomic.Value
	var steps atomic.Int32
	nodes := cluster(t, 4, 1, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool { return step == drained.Load() && steps.Add(1) > 1 })
	})
	n1 := nodes[0]
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := n1.LeadSystem(ctx); err != nil {
		t.Fatal(err)
	}
	var voters []*member
	awaits(t, "two others vote", func() bool {
		voters = nil
		for _, m := range nodes[1:] {
			if n1.node(m.cfg.Name).Catalog == "voter" {
				voters = append(voters, m)
			}
		}
		return len(voters) == 2
	})
	name := voters[0].cfg.Name
	drained.Store("catalog " + name) // only the first step that concerns it is taken
	n1.must("POST", "/v1/nodes/"+name+"/drain", "")
	awaits(t, "it follows", func() bool { return n1.node(name).Catalog == "follower" })
	voters[1].crash()
	n1.must("PATCH", "/v1/nodes/n1", `{"labels": {"changed": "meanwhile"}}`)
	awaits(t, "the drained node follows the catalog again", func() bool {
		_, text := voters[0].as("", "GET", "/v1/nodes/n1", "")
		return strings.Contains(text, "meanwhile")
	})
}
