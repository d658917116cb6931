package speed

import (
	"context"
	"errors"
	"slices"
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

// opened completes cfg, and starts its cluster.
func opened(t *testing.T, cfg *ThroughputConfig) (context.Context, *cluster.Cluster) {
	t.Helper()
	ctx, bare := benchtest.Context(t), cfg.Cluster
	if err := cfg.complete(); err != nil {
		t.Fatal(err)
	}
	c, err := cluster.Open(ctx, bare)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(t.Failed()); err != nil {
			t.Error(err)
		}
	})
	return ctx, c
}

func TestSlowCallersShareTheGoClient(t *testing.T) {
	cfg := briefly(t)
	cfg.Client, cfg.Workload, cfg.Groups = ClientGo, "groups", 2
	ctx, c := opened(t, &cfg)
	result, err := cfg.measure(ctx, c)
	if err != nil {
		t.Fatal(err)
	}
	if result.Client != ClientGo || *result.PerSecond <= 0 || result.Yardstick != nil {
		t.Errorf("got %+v", result)
	}
	if batches, err := c.Served(ctx, "batch", c.Servers()...); err != nil || batches == 0 {
		t.Errorf("the nodes served %d batches: %v", batches, err)
	}
}

func TestSlowReadersShareTheGoClient(t *testing.T) {
	cfg := briefly(t)
	cfg.Client, cfg.Workload = ClientGo, "read"
	ctx, c := opened(t, &cfg)
	result, err := cfg.measure(ctx, c)
	if err != nil {
		t.Fatal(err)
	}
	if batches, err := c.Served(ctx, "batch", c.Servers()...); err != nil || batches == 0 || *result.Reads <= 0 {
		t.Errorf("the nodes served %d batches, at %v reads per second: %v", batches, *result.Reads, err)
	}
	// A program that ignores --read has no figures.
	cfg.Client, cfg.Program = "", []string{"sh", "-c", `echo '{"committed":5,"seconds":0.5}'`}
	if _, err := cfg.measure(ctx, c); err == nil || !strings.Contains(err.Error(), "counts no reads") {
		t.Errorf("got %v", err)
	}
}

func TestSlowBatchesGoToThePrimary(t *testing.T) {
	cfg := briefly(t)
	cfg.AtPrimary, cfg.Batch = true, 16
	ctx, c := opened(t, &cfg)
	f := &workloadRun{cluster: c} // only the measurement, because loading and checking use all nodes
	defer f.Close()
	if err := cfg.fill(ctx, f); err != nil {
		t.Fatal(err)
	}
	primary, err := c.PrimaryServer(ctx, cfg.Cluster.Group)
	if err := errors.Join(err, cfg.direct(ctx, f)); err != nil {
		t.Fatal(err)
	}
	followers := slices.Delete(slices.Clone(c.Servers()), primary, primary+1)
	before, err := c.Served(ctx, "transactions", followers...)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.measure(ctx, 0, time.Now(), time.Now().Add(cfg.Duration)); err != nil {
		t.Fatal(err)
	}
	if after, err := c.Served(ctx, "transactions", followers...); err != nil || after != before || f.Done() == 0 {
		t.Errorf("the followers served %d requests during %d transfers: %v", after-before, f.Done(), err)
	}
}

// A program's figures count only if the group has executed that many transfers.
func TestSlowAProgramThatOnlyClaimsTransfersHasNoFigures(t *testing.T) {
	cfg := briefly(t)
	cfg.Program = []string{"sh", "-c", `echo '{"committed":5,"seconds":0.5}'`}
	result, err := RunThroughput(benchtest.Context(t), cfg)
	if err == nil || !strings.Contains(err.Error(), "counts 5 transfers, but the group has executed 0") || result.PerSecond != nil {
		t.Errorf("got %+v: %v", result, err)
	}
}

func TestWhatAProgramGetsAndPrints(t *testing.T) {
	for script, want := range map[string]string{
		`echo '{"committed":5,"seconds":2.4}'`: "",
		`echo '{"committed":5,"seconds":1.4}'`: "it measured 1.4 seconds: that must be within 500ms of --duration 2s",
		`echo '{"committed":5,"seconds":2.6}'`: "it measured 2.6 seconds",
		`echo done`:                            `it printed "done\n": it must print one JSON object`,
		`echo "$@" >&2; exit 3`:                "exit status 3: --servers a,b --group g --accounts 9 --prefix x-a --callers 4 --warmup 0.5 --duration 2",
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

func TestALongMeasurementMayBeOffByATenth(t *testing.T) {
	for seconds, fits := range map[string]bool{"18.5": true, "21.5": true, "17.5": false, "22.5": false} {
		cfg := ThroughputConfig{Duration: 20 * time.Second, Program: []string{"sh", "-c", `echo '{"seconds":` + seconds + `}'`}}
		if _, err := cfg.callProgram(t.Context(), nil, ""); (err == nil) != fits {
			t.Errorf("%s seconds: got %v", seconds, err)
		}
	}
}
