package speed

import (
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
)

func TestSlowFilesAreMeasuredAndSurviveKills(t *testing.T) {
	r, err := RunFiles(benchtest.Context(t), FilesConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"}, Connections: 4,
		Size: 2 << 20, Quiet: 50 * time.Millisecond, Repeat: 1, Duration: 150 * time.Millisecond,
		KillSize: 20e6, Down: 100 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	if min(r.Disk, r.Upload, r.Download) <= 0 || len(r.Goals) < 2 || len(r.Nodes) != 3 || r.Nodes[0].Peak <= 0 || len(r.Pairs) != 1 {
		t.Errorf("got %+v", r.FileSpeed)
	}
	if k := r.Kills; len(k) != 2 || !k[0].Receiving || !k[1].Primary || k[1].Sent >= 100 {
		t.Errorf("got the kills %+v", k)
	}
}
