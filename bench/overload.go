package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"lockstep/bench/report"
)

// OverloadConfig configures a run with more transactions than the cluster can execute. A closed
// loop first measures the cluster's peak, then an open loop sends a multiple of that.
type OverloadConfig struct {
	Cluster     ClusterConfig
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
	if err == nil && usual.kind.reads {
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

	Refused    float64 `json:"refused_per_second"`       // 429 overloaded
	RefusedP50 float64 `json:"refused_p50_ms,omitempty"` // from sending to the answer
	RefusedP99 float64 `json:"refused_p99_ms,omitempty"`

	Errors    map[string]int64 `json:"errors,omitempty"` // answers that were no outcome, by code
	Checks    Checks           `json:"checks"`
	Notes     []string         `json:"notes,omitempty"`
	Processes []Usage          `json:"processes,omitempty"`

	kept record
}

// RunOverload opens the cluster, measures and checks. An error of type *ChecksError comes with the
// result; the folder of a cluster that bench started is then kept.
func RunOverload(ctx context.Context, cfg OverloadConfig) (*Overload, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Progress = orDiscard(cfg.Progress)
	bare := cfg.Cluster
	bare.Group = "" // created below, with its schema
	return onCluster(ctx, bare, cfg.Progress, cfg.measure)
}

// usual returns the run that measures the peak.
func (cfg *OverloadConfig) usual() (ThroughputConfig, error) {
	c := ThroughputConfig{
		Cluster: cfg.Cluster, Workload: cfg.Workload, Size: cfg.Size, Connections: cfg.Connections, Batch: 1,
		Warmup: cfg.Warmup, Duration: cfg.Duration, Seed: cfg.Seed, Progress: cfg.Progress,
	}
	return c, c.complete()
}

func (cfg *OverloadConfig) measure(ctx context.Context, c *Cluster) (*Overload, error) {
	usual, err := cfg.usual()
	if err != nil {
		return nil, err
	}
	f := &workloadRun{cluster: c}
	defer f.close()
	if err := usual.fill(ctx, f); err != nil {
		return nil, err
	}
	f.course = newCourse()
	stop := f.course.following(ctx, f.done)
	defer stop()
	var peak, over *measurement
	var answers *refusals
	err = beside(ctx, f.observe, func(ctx context.Context) (err error) {
		peak, over, answers, err = cfg.both(ctx, f)
		return err
	})
	if err != nil {
		return nil, err
	}
	stop()
	r := &Overload{Workload: cfg.Workload, Connections: cfg.Connections, Factor: cfg.Factor, Errors: f.groups[0].pool.counts().Errors, kept: usual.record(f.course)}
	r.kept.settings = append(r.kept.settings, facts("overload", fmt.Sprintf("%v times what %d connections can do", cfg.Factor, cfg.Peak))...)
	if r.Checks, err = f.audit(ctx); err != nil {
		return nil, err
	}
	if r.kept.version, err = c.version(ctx); err != nil {
		return nil, err
	}
	if err := r.Checks.Failure(); err != nil {
		return r, err
	}
	r.figures(peak, over, answers)
	return r, f.tidy(context.WithoutCancel(ctx))
}

// both measures the peak and the overload.
func (cfg *OverloadConfig) both(ctx context.Context, f *workloadRun) (peak, over *measurement, all *refusals, err error) {
	pool := f.groups[0].pool
	pool.use(cfg.Peak)
	from := time.Now().Add(cfg.Warmup)
	f.course.note(report.Event{What: "warm-up"}, time.Now(), from)
	if peak, err = f.measure(ctx, 0, from, from.Add(cfg.Duration)); err != nil {
		return nil, nil, nil, err
	}
	if peak.committed == 0 {
		return nil, nil, nil, fmt.Errorf("nothing committed in %v, so the peak is unknown", cfg.Duration)
	}
	pool.use(cfg.Connections)
	from = time.Now().Add(cfg.Warmup)
	all = newRefusals(from, from.Add(cfg.Duration))
	pool.yield(all)
	f.course.note(report.Event{What: "overload"}, time.Now(), from.Add(cfg.Duration))
	rate := cfg.Factor * float64(peak.committed) / cfg.Duration.Seconds()
	over, err = f.measure(ctx, rate, from, from.Add(cfg.Duration))
	return peak, over, all, err
}

func (r *Overload) figures(peak, over *measurement, answers *refusals) {
	seconds := over.to.Sub(over.from).Seconds()
	r.Peak, r.PerSecond = float64(peak.committed)/seconds, float64(answers.commits.TotalCount())/seconds
	r.Ratio = r.PerSecond / r.Peak
	r.Refused = float64(answers.refused.TotalCount()) / seconds
	r.Offered = r.PerSecond + r.Refused
	r.P50, r.P99 = millis(answers.commits.ValueAtPercentile(50)), millis(answers.commits.ValueAtPercentile(99))
	r.RefusedP50, r.RefusedP99 = millis(answers.refused.ValueAtPercentile(50)), millis(answers.refused.ValueAtPercentile(99))
	r.Processes, r.Notes = over.after.since(over.before)
	if over.behind > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("for %d transactions per second, no connection was free", int(float64(over.behind)/seconds)))
	}
	r.kept.latency = curveOf(answers.commits)
}

// refusals makes workers give up a transaction that is rejected temporarily, like a client whose
// user has left. The next transaction replaces it and uses its id. refusals also records how long
// the answers took, from sending.
type refusals struct {
	from, to time.Time

	mu      sync.Mutex
	refused *hdrhistogram.Histogram
	commits *hdrhistogram.Histogram
}

func newRefusals(from, to time.Time) *refusals {
	return &refusals{from: from, to: to, refused: newHistogram(), commits: newHistogram()}
}

// took records an answer to a transaction sent at the given time.
func (r *refusals) took(sent time.Time, committed bool) {
	now := time.Now()
	if now.Before(r.from) || now.After(r.to) {
		return
	}
	h := r.refused
	if committed {
		h = r.commits
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = h.RecordValue(max(1, now.Sub(sent).Microseconds())) // the only error is a value above an hour, but attempts end after seconds
}
