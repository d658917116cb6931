package trial

import (
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
)

// This is a short form of "bench moves".
func TestSlowCopiesFollowNodesThatJoinAndFail(t *testing.T) {
	result, err := RunMoves(benchtest.Context(t), MovesConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "shop"},
		Groups:  2, DataBytes: 1 << 20, Many: 2, HealAfter: 4 * time.Second, Time: shortestFault, Connections: 2, Accounts: 10, Seed: 1,
	})
	runtest.Passed(t, result, err)
	values := map[string]float64{}
	for _, f := range result.Figures {
		values[f.Name] = f.Value
	}
	wanted := []string{"rate while balancing", "longest pause while healing", "from the kill to a commit in each group", "memory of a node on four nodes"}
	for _, name := range wanted {
		if values[name] <= 0 {
			t.Errorf("%q is missing: %+v", name, result.Figures)
		}
	}
}
