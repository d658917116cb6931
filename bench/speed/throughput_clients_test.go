package speed

import (
	"strings"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
)

func briefly(t *testing.T) ThroughputConfig {
	return ThroughputConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t)}, Workload: "transfer",
		Connections: 8, Batch: 1, Size: 50, Duration: 500 * time.Millisecond, Seed: 1, NoYardstick: true,
	}
}

func TestSlowCallersShareTheGoClient(t *testing.T) {
	cfg := briefly(t)
	cfg.Client, cfg.Workload, cfg.Groups = ClientGo, "groups", 2
	result, err := RunThroughput(benchtest.Context(t), cfg)
	if err != nil {
		t.Fatal(err)
	}
	if result.Client != ClientGo || *result.PerSecond <= 0 || result.Yardstick != nil {
		t.Errorf("got %+v", result)
	}
}

func TestSlowBatchesGoToThePrimary(t *testing.T) {
	cfg := briefly(t)
	cfg.AtPrimary, cfg.Batch = true, 16
	if _, err := RunThroughput(benchtest.Context(t), cfg); err != nil {
		t.Fatal(err)
	}
}

// A program's figures count only if the group has executed that many transfers.
func TestSlowAProgramThatOnlyClaimsTransfersHasNoFigures(t *testing.T) {
	cfg := briefly(t)
	cfg.Program = []string{"sh", "-c", `echo '{"committed":5,"seconds":1}'`}
	result, err := RunThroughput(benchtest.Context(t), cfg)
	if err == nil || !strings.Contains(err.Error(), "counts 5 transfers, but the group has executed 0") || result.PerSecond != nil {
		t.Errorf("got %+v: %v", result, err)
	}
}

func TestWhatAProgramGetsAndPrints(t *testing.T) {
	for script, want := range map[string]string{
		`echo '{"committed":5,"seconds":1}'`: "",
		`echo done`:                          `it printed "done\n": it must print one JSON object`,
		`echo "$@" >&2; exit 3`:              "exit status 3: --servers a,b --group g --accounts 9 --prefix x-a --callers 4 --warmup 0.5 --duration 2",
	} {
		cfg := ThroughputConfig{
			Cluster: cluster.Config{Group: "g"}, Size: 9, Connections: 4, Warmup: 500 * time.Millisecond, Duration: 2 * time.Second,
			Program: []string{"sh", "-c", script, "load"},
		}
		told, err := cfg.callProgram(t.Context(), []string{"a", "b"}, "x-a")
		if want == "" && (err != nil || told.Committed != 5) || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %+v, %v", script, told, err)
		}
	}
}
