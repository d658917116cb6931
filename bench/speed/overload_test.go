package speed

import (
	"encoding/json"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
)

// In an overload, the rest of the transactions is rejected with status 429, and each of them is
// counted. The amount depends on the machine, so the test doesn't check it.
func TestSlowOverloadIsAccountedFor(t *testing.T) {
	ctx := benchtest.Context(t)
	result, err := RunOverload(ctx, OverloadConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t)}, Workload: "transfer", Size: 2000,
		Peak: 16, Connections: 256, Factor: 4, Duration: time.Second, Seed: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	if result.Peak <= 0 || result.PerSecond <= 0 || result.Offered < result.PerSecond || result.Ratio != result.PerSecond/result.Peak || result.P99 < result.P50 {
		doc, _ := json.Marshal(result)
		t.Errorf("the result is %s", doc)
	}
	if result.PeakPerCPU <= 0 || result.RatioPerCPU != result.PerCPU/result.PeakPerCPU {
		t.Errorf("the nodes commit %v and %v for each second of their processors", result.PeakPerCPU, result.PerCPU)
	}
	if refused := float64(result.Errors["overloaded"]); result.Refused > refused {
		t.Errorf("the result has %v rejected per second, but %v were rejected in all", result.Refused, refused)
	}
	if failed := result.Checks.Failure(); failed != nil {
		t.Error(failed)
	}
}

func TestOverloadRefusals(t *testing.T) {
	for want, change := range map[string]func(*OverloadConfig){
		"factor 1: must be above 1 and at most 100":                                  func(c *OverloadConfig) { c.Factor = 1 },
		"peak connections 32: must be 1 to 16, the connections of the overload":      func(c *OverloadConfig) { c.Peak = 32 },
		"workload ycsb-c has reads, which are not queued: name one that only writes": func(c *OverloadConfig) { c.Workload = "ycsb-c" },
	} {
		cfg := OverloadConfig{Workload: "transfer", Peak: 8, Connections: 16, Factor: 4, Duration: time.Second}
		change(&cfg)
		if err := cfg.Validate(); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
