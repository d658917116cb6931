package bench

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"lockstep/bench/report"
)

// ThroughputConfig configures a closed loop, in which each connection sends its next request after
// the answer to the one before, or an open loop with a fixed rate.
type ThroughputConfig struct {
	Cluster     ClusterConfig // Schema is set by the workload; without a Group, one is created with the workload's name
	Workload    string        // one of Workloads
	Connections int           // spread over the nodes
	Spread      bool          // single transactions stay on their connection's node instead of following the primary
	Batch       int           // transactions in a request; above 1 it is sent as NDJSON
	Size        int           // in the workload's unit; 0: the workload's default
	Skew        *float64      // of the random draws, from 0 (uniform) to 1; nil: the workload's default
	Scale       float64       // of shop: fraction of the published numbers of customers and items; 0: a tenth
	Groups      int           // number of groups, each with its own data; 0: the workload's default
	Consistency string        // of reads; empty: linearizable
	Rate        float64       // transactions and reads begun per second; 0: a closed loop
	Warmup      time.Duration // time before the measurement
	Duration    time.Duration // measured time
	Repeat      int           // number of runs, one after another; 0: one
	Seed        uint64        // determines the transactions

	// Progress receives messages about the progress; nil: none. It must return quickly.
	Progress func(string)

	kind Workload
}

// complete fills in the workload's defaults.
func (c *ThroughputConfig) complete() error {
	w, err := findWorkload(c.Workload)
	if err != nil {
		return err
	}
	c.kind = w
	if c.Size == 0 {
		c.Size = w.Size
	}
	if c.Skew == nil {
		c.Skew = &w.Skew
	}
	if c.Scale == 0 {
		c.Scale = 0.1
	}
	if c.Groups == 0 {
		c.Groups = w.Groups
	}
	c.Repeat = max(1, c.Repeat)
	if c.Consistency == "" {
		c.Consistency = "linearizable"
	}
	if c.Cluster.Group == "" {
		if c.Cluster.Group = "bench"; !w.shared {
			c.Cluster.Group += "-" + w.Name
		}
	}
	c.Progress = orDiscard(c.Progress)
	return nil
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *ThroughputConfig) Validate() error {
	whole := *c
	if err := whole.complete(); err != nil {
		return err
	}
	return whole.validate()
}

func (c *ThroughputConfig) validate() error {
	if err := errors.Join(validTime(c.Warmup, c.Duration), validWork(c.Connections, 2)); err != nil {
		return err
	}
	switch {
	case c.Batch < 1 || c.Batch > MaxBatch:
		return fmt.Errorf("batch %d: must be 1 to %d", c.Batch, MaxBatch)
	case c.Batch > 1 && c.kind.reads:
		return fmt.Errorf("batch %d: %s has reads, and each read needs its own request", c.Batch, c.Workload)
	case c.Size < c.kind.least() || c.Size > 1<<30:
		return fmt.Errorf("size %d: must be %d to %d %s", c.Size, c.kind.least(), 1<<30, c.kind.Unit)
	case *c.Skew < 0 || *c.Skew >= 1:
		return fmt.Errorf("skew %v: must be from 0 to below 1", *c.Skew)
	case c.Scale < 0 || c.Scale > 1:
		return fmt.Errorf("scale %v: must be above 0 and at most 1", c.Scale)
	case !slices.Contains(Consistencies(), c.Consistency):
		return fmt.Errorf("consistency %q: there are %v", c.Consistency, Consistencies())
	case c.Rate < 0 || c.Rate > 1e7:
		return fmt.Errorf("rate %v: must be above 0, and at most 10 million per second", c.Rate)
	case c.Repeat > maxRepeat:
		return fmt.Errorf("repeat %d: must be 1 to %d", c.Repeat, maxRepeat)
	case c.kind.across && c.Batch > 1:
		return fmt.Errorf("batch %d: each transaction across groups needs its own request", c.Batch)
	case c.kind.across && (c.Groups < 2 || c.Groups > c.Connections+1):
		return fmt.Errorf("groups %d: must be 2 to %d, one more than the number of connections", c.Groups, c.Connections+1)
	case !c.kind.across && (c.Groups < 1 || c.Groups > c.Connections):
		return fmt.Errorf("groups %d: must be 1 to %d, the number of connections", c.Groups, c.Connections)
	}
	return nil
}

func validTime(warmup, duration time.Duration) error {
	if duration <= 0 || warmup < 0 {
		return fmt.Errorf("duration %v, warmup %v: the duration must be above 0, the warmup at least 0", duration, warmup)
	}
	return nil
}

func validWork(connections, accounts int) error {
	if connections < 1 || connections > 1<<16 {
		return fmt.Errorf("connections %d: must be 1 to %d", connections, 1<<16)
	}
	if accounts < 2 || accounts > 1<<30 {
		return fmt.Errorf("accounts %d: must be 2 to %d", accounts, 1<<30)
	}
	return nil
}

// RunThroughput opens the cluster, measures and checks. An error of type *ChecksError comes with
// the result; the folder of a cluster that bench started is then kept.
func RunThroughput(ctx context.Context, cfg ThroughputConfig) (*Throughput, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cluster := cfg.Cluster
	cluster.Group = "" // created below, with their schemas
	return onCluster(ctx, cluster, cfg.Progress, cfg.measure)
}

// measure runs the workload on an open cluster.
func (c *ThroughputConfig) measure(ctx context.Context, cluster *Cluster) (*Throughput, error) {
	c.Progress("measuring the disk and the empty handler")
	var disk *hdrhistogram.Histogram
	var err error
	if cluster.Own() {
		if disk, err = syncLatency(cluster.Dir()); err != nil {
			return nil, err
		}
	}
	empty, err := yardstick(ctx, c.Connections, min(c.Duration, yardstickTime))
	if err != nil {
		return nil, err
	}
	f := &groupRuns{progress: c.Progress}
	defer f.close()
	var result *Throughput
	if err = c.fill(ctx, cluster, f); err == nil {
		result, err = c.run(ctx, f)
	}
	if err == nil {
		result.Yardstick, result.Sync = &empty, latencyOf(disk)
		result.Machine = fmt.Sprintf("%d processors, %s/%s", runtime.NumCPU(), runtime.GOOS, runtime.GOARCH)
		result.Version, err = cluster.version(ctx)
		result.kept.version = result.Version
	}
	if err == nil || ctx.Err() != nil {
		err = errors.Join(err, f.tidy(context.WithoutCancel(ctx)))
	}
	return result, err
}

// run makes all measurements, and checks the data.
func (c *ThroughputConfig) run(ctx context.Context, f *groupRuns) (*Throughput, error) {
	for _, g := range f.groups {
		g.pool.followPrimary(!c.Spread)
	}
	f.course = newCourse()
	stop := f.course.following(ctx, f.done)
	defer stop()
	var windows []*measurement
	err := beside(ctx, f.observe, func(ctx context.Context) (err error) {
		windows, err = c.windows(ctx, f)
		return err
	})
	if err != nil {
		return nil, err
	}
	stop()
	result := c.result(f)
	if result.Checks, err = f.audit(ctx); err != nil {
		return nil, err
	}
	if err := result.Checks.Failure(); err != nil {
		return result, err
	}
	result.figures(windows, c.kind.reads)
	result.kept.latency = latencyCurve(windows)
	return result, nil
}

// windows makes all measurements.
func (c *ThroughputConfig) windows(ctx context.Context, f *groupRuns) (all []*measurement, err error) {
	warmup := c.Warmup
	for i := range c.Repeat {
		var p *pace
		if c.Rate > 0 {
			p = newPace(c.Rate, c.Batch)
		}
		from := time.Now().Add(warmup)
		switch {
		case warmup > 0:
			f.course.note(report.Event{What: "warm-up"}, time.Now(), from)
		case i > 0:
			f.course.note(report.Event{What: fmt.Sprintf("run %d", i+1)}, from, from)
		}
		w, err := f.work(ctx, c.Batch, p, from, from.Add(c.Duration))
		if err != nil {
			return nil, err
		}
		all = append(all, w)
		warmup = 0 // the cluster is warm now
	}
	return all, nil
}
