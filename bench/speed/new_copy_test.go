package speed

import (
	"slices"
	"strings"
	"testing"

	"lockstep/bench/benchtest"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
	"lockstep/bench/load"
)

// This is a short form of "bench copy": the new copy becomes complete, the load continues, and
// the copies are equal.
func TestSlowANewCopyBesideWork(t *testing.T) {
	ctx := benchtest.Context(t)
	result, err := RunNewCopy(ctx, NewCopyConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"},
		Records: 3000, Connections: 8, Before: load.SettleTime, Seed: 1,
	})
	runtest.Passed(t, result, err)
	if *result.PerSecond == 0 || *result.Before == 0 {
		t.Error("nothing committed while the copy was built, or before")
	}
	equal := slices.IndexFunc(result.Checks, func(c check.Result) bool { return c.Name == "digests_equal" })
	if equal < 0 || !strings.HasPrefix(result.Checks[equal].Detail, "4 copies") {
		t.Errorf("did not compare four copies: %v", result.Checks)
	}
}
