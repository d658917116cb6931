package speed

import (
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
	"lockstep/bench/load"
)

// 64 clients contend for 10 rows of a real cluster. If they follow the advice that comes with a
// conflict, each of them makes progress, and no update is lost.
func contentionOnHotRowsMakesProgress(t *testing.T, c *cluster.Cluster) {
	ctx := benchtest.Context(t)
	cfg := CertifyConfig{
		Connections: 64, Rows: 10, Backoff: "advised", Consistency: "local",
		Duration: 300 * time.Millisecond, Each: 10, Seed: 1, Progress: load.OrDiscard(nil),
	}
	if err := cfg.Validate(); err != nil {
		t.Fatal(err)
	}
	result, err := cfg.measure(ctx, c)
	runtest.Passed(t, result, err)
	if result.Conflicts == 0 || result.GaveUp != 0 || result.Fewest != 10 || result.Most != 10 {
		t.Errorf("%d conflicts, %d increments given up, %d to %d of 10 increments committed per client", result.Conflicts, result.GaveUp, result.Fewest, result.Most)
	}
	if each := *result.AttemptsPerSuccess; each > 6 {
		t.Errorf("%.1f attempts per commit; about four are expected even if all clients retry at the same time", each)
	}
}

// The check finds one increment too few and one too many.
func TestALostUpdateIsFound(t *testing.T) {
	added := []int64{5, 7}
	if c := checkAdded([]int64{load.FirstBalance + 5, load.FirstBalance + 7}, added); !c.OK {
		t.Errorf("correct balances: got %v", c)
	}
	for _, balances := range [][]int64{{load.FirstBalance + 5, load.FirstBalance + 6}, {load.FirstBalance + 6, load.FirstBalance + 7}, {load.FirstBalance + 5}} {
		if c := checkAdded(balances, added); c.OK {
			t.Errorf("the wrong balances %v pass", balances)
		}
	}
}
