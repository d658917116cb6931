package speed

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// OverloadConfig configures a run with more transactions than the cluster can execute. A closed
// loop first measures the cluster's peak, then an open loop sends a multiple of that.
type OverloadConfig struct {
	Cluster     cluster.Config
	Peak        int           // connections that measure the peak
	Connections int           // connections of the overload, enough to fill the nodes' queues
	Workload    string        // one of Workloads that only writes
	Size        int           // in the workload's unit; 0: the workload's default
	Factor      float64       // the overload's rate as a multiple of the peak
	Warmup      time.Duration // time before each measurement
	Duration    time.Duration // time of each measurement
	Seed        uint64        // determines which accounts are drawn

	// Progress receives messages about the progress; nil: none. It must return quickly.
	Progress func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *OverloadConfig) Validate() error {
	switch {
	case !(c.Factor > 1 && c.Factor <= 100):
		return fmt.Errorf("factor %v: must be above 1 and at most 100", c.Factor)
	case c.Peak < 1 || c.Peak > c.Connections:
		return fmt.Errorf("peak connections %d: must be 1 to %d, the connections of the overload", c.Peak, c.Connections)
	}
	usual, err := c.usual()
	if err == nil && usual.kind.Reads {
		err = fmt.Errorf("workload %s has reads, which are not queued: name one that only writes", c.Workload)
	}
	if err == nil && usual.Groups > 1 {
		err = fmt.Errorf("workload %s has %d groups: name one that works on one", c.Workload, usual.Groups)
	}
	if err != nil {
		return err
	}
	return usual.Validate()
}

// Overload is the result of RunOverload. It has no figures if a check failed.
type Overload struct {
	Workload    string  `json:"workload"`
	Connections int     `json:"connections"`
	Factor      float64 `json:"factor"`
	Peak        float64 `json:"peak_per_second,omitempty"`    // committed without overload
	Offered     float64 `json:"offered_per_second,omitempty"` // sent in the overload, including rejected ones
	PerSecond   float64 `json:"tx_per_second,omitempty"`      // committed in the overload
	Ratio       float64 `json:"ratio_to_peak,omitempty"`
	P50         float64 `json:"p50_ms,omitempty"` // of committed transactions, from sending
	P99         float64 `json:"p99_ms,omitempty"`

	// These count commits for each second that the nodes spend on a processor, so the load's own share doesn't matter.
	PeakPerCPU  float64 `json:"peak_per_node_cpu_second,omitempty"`
	PerCPU      float64 `json:"tx_per_node_cpu_second,omitempty"`
	RatioPerCPU float64 `json:"ratio_to_peak_per_cpu,omitempty"`

	Refused    float64 `json:"refused_per_second"`       // 429 overloaded
	RefusedP50 float64 `json:"refused_p50_ms,omitempty"` // from sending to the answer
	RefusedP99 float64 `json:"refused_p99_ms,omitempty"`

	Errors    map[string]int64 `json:"errors,omitempty"` // answers that were no outcome, by code
	Checks    check.Results    `json:"checks"`
	Notes     []string         `json:"notes,omitempty"`
	Processes []Usage          `json:"processes,omitempty"`

	record record.Run
}

// RunOverload opens the cluster, measures and checks. An error of type *check.Error comes with the
// result; the folder of a cluster that bench started is then kept.
func RunOverload(ctx context.Context, cfg OverloadConfig) (*Overload, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Progress = load.OrDiscard(cfg.Progress)
	bare := cfg.Cluster
	bare.Group = "" // created below, with its schema
	return cluster.With(ctx, bare, cfg.Progress, cfg.measure)
}

// usual returns the run that measures the peak.
func (cfg *OverloadConfig) usual() (ThroughputConfig, error) {
	c := ThroughputConfig{
		Cluster: cfg.Cluster, Workload: cfg.Workload, Size: cfg.Size, Connections: cfg.Connections, Batch: 1,
		Warmup: cfg.Warmup, Duration: cfg.Duration, Seed: cfg.Seed, Progress: cfg.Progress,
	}
	return c, c.complete()
}

func (cfg *OverloadConfig) measure(ctx context.Context, c *cluster.Cluster) (*Overload, error) {
	usual, err := cfg.usual()
	if err != nil {
		return nil, err
	}
	f := &workloadRun{cluster: c}
	defer f.Close()
	if err := usual.fill(ctx, f); err != nil {
		return nil, err
	}
	var peak, over *measurement
	var answers *load.Refusals
	err = f.observed(ctx, func(ctx context.Context) (err error) {
		peak, over, answers, err = cfg.both(ctx, f)
		return err
	})
	if err != nil {
		return nil, err
	}
	r := &Overload{Workload: cfg.Workload, Connections: cfg.Connections, Factor: cfg.Factor, Errors: f.All[0].Pool.Counts().Errors, record: usual.record(f.course)}
	r.record.Settings = append(r.record.Settings, record.Facts("overload", fmt.Sprintf("%v times what %d connections can do", cfg.Factor, cfg.Peak))...)
	if r.Checks, err = f.Audit(ctx); err != nil {
		return nil, err
	}
	if r.record.Version, err = c.Version(ctx); err != nil {
		return nil, err
	}
	if err := r.Checks.Failure(); err != nil {
		return r, err
	}
	r.figures(peak, over, answers)
	return r, f.Tidy(context.WithoutCancel(ctx))
}

// both measures the peak and the overload.
func (cfg *OverloadConfig) both(ctx context.Context, f *workloadRun) (peak, over *measurement, all *load.Refusals, err error) {
	pool := f.All[0].Pool
	pool.Use(cfg.Peak)
	from := time.Now().Add(cfg.Warmup)
	f.course.Note(report.Event{What: "warm-up"}, time.Now(), from)
	if peak, err = f.measure(ctx, 0, from, from.Add(cfg.Duration)); err != nil {
		return nil, nil, nil, err
	}
	if peak.Committed == 0 {
		return nil, nil, nil, fmt.Errorf("nothing committed in %v, so the peak is unknown", cfg.Duration)
	}
	pool.Use(cfg.Connections)
	from = time.Now().Add(cfg.Warmup)
	all = load.NewRefusals(from, from.Add(cfg.Duration))
	pool.Yield(all)
	f.course.Note(report.Event{What: "overload"}, time.Now(), from.Add(cfg.Duration))
	rate := cfg.Factor * float64(peak.Committed) / cfg.Duration.Seconds()
	over, err = f.measure(ctx, rate, from, from.Add(cfg.Duration))
	return peak, over, all, err
}

func (r *Overload) figures(peak, over *measurement, answers *load.Refusals) {
	seconds := over.To.Sub(over.From).Seconds()
	r.Peak, r.PerSecond = float64(peak.Committed)/seconds, float64(answers.Commits.TotalCount())/seconds
	r.Ratio = r.PerSecond / r.Peak
	r.PeakPerCPU, r.PerCPU = peak.perNodeCPU(r.Peak*seconds), over.perNodeCPU(r.PerSecond*seconds)
	if r.PeakPerCPU > 0 {
		r.RatioPerCPU = r.PerCPU / r.PeakPerCPU
	}
	r.Refused = float64(answers.Refused.TotalCount()) / seconds
	r.Offered = r.PerSecond + r.Refused
	r.P50, r.P99 = stats.MicrosToMillis(answers.Commits.ValueAtPercentile(50)), stats.MicrosToMillis(answers.Commits.ValueAtPercentile(99))
	r.RefusedP50, r.RefusedP99 = stats.MicrosToMillis(answers.Refused.ValueAtPercentile(50)), stats.MicrosToMillis(answers.Refused.ValueAtPercentile(99))
	r.Processes, r.Notes = over.after.since(over.before)
	if over.behind > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("for %d transactions per second, no connection was free", int(float64(over.behind)/seconds)))
	}
	r.record.Latency = record.Curve(answers.Commits)
}

// perNodeCPU divides a count by the processor time of all nodes. It returns 0 if that is unknown.
func (m *measurement) perNodeCPU(count float64) float64 {
	used, _ := m.after.since(m.before)
	seconds := 0.0
	for _, u := range used {
		if u.Process != generator {
			seconds += u.Seconds
		}
	}
	if seconds == 0 {
		return 0
	}
	return count / seconds
}

// Report shows the rate of commits, and how fast the other transactions were rejected.
func (r *Overload) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "overload", r.Checks)
	all.Errors = r.Errors
	if r.Peak > 0 {
		all.Figures = slices.Concat(
			record.Single("peak", "transactions per second", true, &r.Peak), record.Single("throughput in overload", "transactions per second", true, &r.PerSecond),
			record.Single("peak for the nodes' processor time", "transactions per CPU second", true, &r.PeakPerCPU),
			record.Single("overload for the nodes' processor time", "transactions per CPU second", true, &r.PerCPU),
			record.Single("p99 latency", "ms", false, &r.P99), record.Single("refused", "per second", false, &r.Refused), record.Single("p99 until refused", "ms", false, &r.RefusedP99))
	}
	return all
}
