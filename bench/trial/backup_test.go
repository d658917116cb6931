package trial

import (
	"os"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
)

// This is a short form of "bench backup".
func TestSlowALostClusterComesBackFromItsBackup(t *testing.T) {
	dir := benchtest.Folder(t)
	result, err := RunBackup(benchtest.Context(t), BackupConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: dir, Group: "backup"},
		Time:    2 * time.Second, Turns: 1, Kills: 1, DataBytes: 1 << 20, Connections: 2, Batch: 1, Accounts: 100, Seed: 1,
	})
	runtest.Passed(t, result, err)
	values := map[string]float64{}
	for _, f := range result.Figures {
		values[f.Name] = f.Value
	}
	for _, name := range []string{"with relative to without", "rate before the kill", "commits lost, most", "backup", "restore until all copies vote"} {
		if values[name] <= 0 {
			t.Errorf("%q is missing: %+v", name, result.Figures)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("the run left the files %v, %v", left, err)
	}
}

func TestARestoreMayOnlyLoseTheEndOfTheLog(t *testing.T) {
	before := holdings{accounts: 2, money: 10}
	for after, ok := range map[holdings]bool{
		{accounts: 2, money: 10, markers: 3, lastMarker: 3}: true,
		{accounts: 2, money: 10, markers: 2, lastMarker: 3}: false,
		{accounts: 2, money: 10, markers: 2, lastMarker: 2}: true,
		{accounts: 2, money: 10, markers: 1, lastMarker: 1}: false,
		{accounts: 2, money: 9, markers: 2, lastMarker: 2}:  false,
		{accounts: 1, money: 10, markers: 2, lastMarker: 2}: false,
	} {
		if got := after.check(before, 2); got.OK != ok {
			t.Errorf("%+v: %+v", after, got)
		}
	}
}
