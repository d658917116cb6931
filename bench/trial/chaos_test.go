package trial

import (
	"os"
	"strings"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
	"lockstep/bench/load"
)

// The primary is killed, and then all three processes at once. Every acknowledged transaction must
// still exist, exactly once.
func TestChaosLosesNothingAndDoesNothingTwice(t *testing.T) {
	ctx := benchtest.Context(t)
	dir := benchtest.Folder(t)
	result, err := RunChaos(ctx, ChaosConfig{
		Cluster:   cluster.Config{Binary: benchtest.Program(t), Dir: dir, Group: "chaos"},
		Transfers: 5000, Connections: 6, Batch: 50, Accounts: 100,
		KillEvery: time.Hour, Seed: 1, Script: []Strike{StrikePrimary, StrikeAll},
	})
	runtest.Passed(t, result, err)
	if result.Transfers < 5000 || result.Transfers != result.Committed+result.Aborted {
		t.Errorf("transfers: %d committed, %d aborted of %d", result.Committed, result.Aborted, result.Transfers)
	}
	if result.Kills != 4 || result.Restarts != 4 || result.Strikes[StrikePrimary] != 1 || result.Strikes[StrikeAll] != 1 {
		t.Errorf("%d kills, %d restarts, strikes %v", result.Kills, result.Restarts, result.Strikes)
	}
	if result.Unknown == 0 || result.Resolved != result.Unknown {
		t.Errorf("%d unknown outcomes, %d resolved; four kills should cause some", result.Unknown, result.Resolved)
	}
	if result.Operations == 0 || result.Gaps.Count == 0 || result.Gaps.Max <= 0 {
		t.Errorf("%d operations of the history, gaps %+v", result.Operations, result.Gaps)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 0 {
		t.Errorf("the run left the files %v, %v", left, err)
	}
}

// Chaos needs a cluster of its own.
func TestChaosRefusesARunningCluster(t *testing.T) {
	cfg := ChaosConfig{Transfers: 1, Connections: 1, Batch: 2, Accounts: 2, KillEvery: time.Second}
	if err := cfg.Validate(); err != nil {
		t.Error(err)
	}
	cfg.Cluster.Servers = []string{"127.0.0.1:1"}
	if err := cfg.Validate(); err == nil || !strings.HasPrefix(err.Error(), "chaos kills processes, so ") {
		t.Errorf("got %v", err)
	}
}

// The same seed gives the same plan.
func TestStrikesFollowTheSeed(t *testing.T) {
	plan := func(seed uint64) (drawn []Strike) {
		s := newStriker(nil, load.NewGapMeter(), time.Second, seed, nil)
		for range 200 {
			if p := s.pause(); p < time.Second/4 || p > 2*time.Second {
				t.Fatalf("a pause of %v", p)
			}
			drawn = append(drawn, s.draw())
		}
		return drawn
	}
	seen := map[Strike]bool{}
	first, second := plan(4), plan(4)
	for i := range first {
		seen[first[i]] = true
		if first[i] != second[i] {
			t.Fatal("the same seed gave two plans")
		}
	}
	if len(seen) != 4 {
		t.Errorf("drew %v", seen)
	}
}
