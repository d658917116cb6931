package speed

import (
	"testing"

	"lockstep/bench/stats"
)

// Each run varies one parameter. The runs need clusters that bench starts.
func TestScalingChangesOneThingAtATime(t *testing.T) {
	cfg := ScalingConfig{Connections: 10, Duration: 1}
	usual := cfg.run()
	for _, v := range variations() {
		for _, n := range v.values {
			run := cfg.run()
			v.change(&run, n)
			changed := 0
			for _, differs := range []bool{
				run.Cluster.Nodes != usual.Cluster.Nodes, run.Groups != usual.Groups, run.Size != usual.Size,
				run.Batch != usual.Batch, run.Connections != usual.Connections,
			} {
				if differs {
					changed++
				}
			}
			if err := run.Validate(); changed > 1 || changed == 0 && v.name != "usual" || err != nil {
				t.Errorf("%s %d changes %d parameters: %v", v.name, n, changed, err)
			}
		}
	}
	rate, handler := 200.0, 1000.0
	points := []ScalingPoint{{PerSecond: 100}}
	if p := scalingPoint("copies", 1, &stats.Figures{PerSecond: &rate}, &handler, points); p.ToUsual != 2 || p.ToHandler != 0.2 {
		t.Errorf("twice the usual rate, a fifth of the handler's: got %+v", p)
	}
	if few := (ScalingConfig{Connections: 9, Duration: 1}); few.Validate() == nil || cfg.Validate() != nil {
		t.Errorf("10 groups need 10 connections: got %v for 9, and %v for 10", few.Validate(), cfg.Validate())
	}
	cfg.Cluster.Servers = []string{"127.0.0.1:7400"}
	if cfg.Validate() == nil {
		t.Error("a running cluster was accepted")
	}
}
