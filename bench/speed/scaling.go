package speed

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// mostScaledGroups is the largest number of groups in the series.
const mostScaledGroups = 10

// ScalingConfig configures a series of runs that each vary one parameter, to measure its effect on
// throughput.
type ScalingConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Connections int
	Warmup      time.Duration // time before the measurement, in each run
	Duration    time.Duration // measured time of each run
	Seed        uint64

	// Progress receives messages about the progress; nil: none.
	Progress func(string)
}

// Scaling is the result of RunScaling.
type Scaling struct {
	Connections int            `json:"connections"`
	Machine     string         `json:"machine"`
	Runs        []ScalingPoint `json:"runs"`
	Checks      check.Results  `json:"checks"`

	record record.Run
}

// ScalingPoint is one run. All other parameters are those of the run called usual.
type ScalingPoint struct {
	Varied    string  `json:"varied"`
	Value     int     `json:"value"`
	PerSecond float64 `json:"tx_per_second"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	// ToUsual is the rate divided by that of the usual run. ToHandler is the rate divided by that
	// of an empty HTTP handler in the same run.
	ToUsual   float64 `json:"ratio_to_usual"`
	ToHandler float64 `json:"ratio_to_handler"`
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *ScalingConfig) Validate() error {
	if len(c.Cluster.Servers) > 0 {
		return errors.New("scaling starts clusters of several sizes: leave the servers out")
	}
	if c.Connections < mostScaledGroups {
		return fmt.Errorf("connections %d: must be at least %d, one for each group of the largest run", c.Connections, mostScaledGroups)
	}
	usual := c.run()
	return usual.Validate()
}

// run returns the usual run: transfers, one in each request, on three copies.
func (c *ScalingConfig) run() ThroughputConfig {
	return ThroughputConfig{
		Cluster: c.Cluster, Workload: "transfer", Connections: c.Connections, Batch: 1, Size: 10_000, Groups: 1,
		Warmup: c.Warmup, Duration: c.Duration, Seed: c.Seed, Progress: c.Progress,
	}
}

// variations returns the parameters that are varied, and their values.
func variations() []struct {
	name   string
	values []int
	change func(*ThroughputConfig, int)
} {
	return []struct {
		name   string
		values []int
		change func(*ThroughputConfig, int)
	}{
		{"usual", []int{1}, func(*ThroughputConfig, int) {}},
		{"copies", []int{1, 5}, func(c *ThroughputConfig, n int) { c.Cluster.Nodes = n }},
		{"groups", []int{3, mostScaledGroups}, func(c *ThroughputConfig, n int) { c.Groups = n }},
		{"accounts", []int{1_000, 100_000, 1_000_000}, func(c *ThroughputConfig, n int) { c.Size = n }},
		{"transactions a request", []int{10, 100}, func(c *ThroughputConfig, n int) { c.Batch = n }},
		{"connections", []int{1, 16, 256}, func(c *ThroughputConfig, n int) { c.Connections = n }},
	}
}

// RunScaling makes the runs one after another, each on a new cluster and with all checks. The first
// error ends it.
func RunScaling(ctx context.Context, cfg ScalingConfig) (*Scaling, error) {
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	result := &Scaling{Connections: cfg.Connections, record: record.New(record.NewCourse(), &cfg.Cluster, cfg.Connections, cfg.Seed,
		"usual", "transfers among 10,000 accounts, one a request, three copies", "measured", cfg.Duration.String()+" each")}
	for _, v := range variations() {
		for _, n := range v.values {
			run := cfg.run()
			v.change(&run, n)
			what := v.name + " " + strconv.Itoa(n)
			run.Progress = func(text string) { cfg.Progress(what + ": " + text) }
			r, err := RunThroughput(ctx, run)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", what, err)
			}
			result.Machine = r.Machine
			result.Runs = append(result.Runs, scalingPoint(v.name, n, &r.Figures, r.Yardstick, result.Runs))
		}
	}
	var f check.Finding
	result.Checks = check.Results{f.Result("runs_checked", "%d runs, each with all checks of bench throughput", len(result.Runs))}
	return result, nil
}

// scalingPoint compares a run with the usual one, which is the first.
func scalingPoint(varied string, value int, f *stats.Figures, handler *float64, before []ScalingPoint) ScalingPoint {
	p := ScalingPoint{Varied: varied, Value: value, PerSecond: valueOf(f.PerSecond), P50: valueOf(f.P50), P99: valueOf(f.P99), ToUsual: 1}
	if len(before) > 0 && before[0].PerSecond > 0 {
		p.ToUsual = p.PerSecond / before[0].PerSecond
	}
	if h := valueOf(handler); h > 0 {
		p.ToHandler = p.PerSecond / h
	}
	return p
}

func valueOf(f *float64) float64 {
	if f == nil {
		return 0
	}
	return *f
}

// Report returns the result for the report page and for comparisons. It examines this machine.
func (r *Scaling) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "scaling", r.Checks)
	for _, p := range r.Runs {
		name := p.Varied
		if name != "usual" {
			name += " " + strconv.Itoa(p.Value)
		}
		all.Figures = append(all.Figures, report.Figure{Name: name, Unit: "transactions per second", More: true, Value: p.PerSecond, Runs: []float64{p.PerSecond}})
	}
	return all
}
