package speed

import (
	"slices"
	"testing"

	"lockstep/bench/benchtest"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
	"lockstep/bench/load"
)

// This is a short form of "bench erase": the load continues, the deleted value is gone, and the copies are equal.
func TestSlowAnErasureBesideWork(t *testing.T) {
	ctx := benchtest.Context(t)
	result, err := RunErase(ctx, EraseConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"},
		Records: 3000, Connections: 2, Before: load.SettleTime, Seed: 1,
	})
	runtest.Passed(t, result, err)
	if *result.PerSecond == 0 || *result.Before == 0 {
		t.Error("nothing committed while the nodes erased, or before")
	}
	for _, name := range []string{"erased_values_gone", "digests_equal"} {
		if !slices.ContainsFunc(result.Checks, func(c check.Result) bool { return c.Name == name }) {
			t.Errorf("there is no check %s: %v", name, result.Checks)
		}
	}
}
