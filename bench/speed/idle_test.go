package speed

import (
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
)

// CPU time and memory depend on the machine, but every group has goroutines and files of its own.
func TestSlowIdleGroupsAreMeasured(t *testing.T) {
	result, err := RunIdle(benchtest.Context(t), IdleConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "idle"}, Groups: 4, Duration: 200 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	before, after, each := result.Costs[0], result.Costs[1], result.Costs[2]
	if before.Memory <= 0 || each.Goroutines <= 0 || each.Files <= 0 || each.CPU != (after.CPU-before.CPU)/4 {
		t.Errorf("the costs are %+v", result.Costs)
	}
}
