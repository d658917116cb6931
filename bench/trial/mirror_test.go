package trial

import (
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/router/testkit/postgres"
)

// This is a short form of "bench mirror", with each schema change and each kill at least once.
func TestSlowAMirrorSurvivesKills(t *testing.T) {
	postgres.Need(t)
	result, err := RunMirror(benchtest.Context(t), MirrorConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Group: "mirrored"},
		Only:    []string{"faults"}, Time: time.Second, Connections: 2, Accounts: 100, Rows: 2, Seed: 1,
	})
	if err != nil || len(result.Checks) != 3 || result.Figures[0].Value < 4 {
		t.Fatalf("%+v, %v", result, err)
	}
}
