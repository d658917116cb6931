package bench

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"lockstep/bench/report"
	"lockstep/testdata/bank"
)

// FailoverConfig configures a run that injects the same fault several times under load.
type FailoverConfig struct {
	Cluster     ClusterConfig
	Fault       string // one of Faults
	Repeat      int
	Connections int // each sends one transfer after another; spread over the nodes
	Accounts    int
	Seed        uint64

	// Progress receives messages about the progress; nil: none.
	Progress func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *FailoverConfig) Validate() error {
	f, err := findFault(c.Fault)
	if err != nil {
		return err
	}
	if f.own && len(c.Cluster.Servers) > 0 {
		return fmt.Errorf("fault %s: %w on a running cluster: bench must start the processes itself, so leave the servers out", c.Fault, ErrFault)
	}
	if c.Repeat < 1 || c.Repeat > 10_000 {
		return fmt.Errorf("repeat %d: must be 1 to 10000", c.Repeat)
	}
	return validWork(c.Connections, c.Accounts)
}

// Failover is the result of RunFailover. It has no gaps if a check failed. A gap is the longest
// time between two successive commits seen by any client.
type Failover struct {
	Fault       string           `json:"fault"`
	Connections int              `json:"connections"`
	Gaps        []float64        `json:"gaps_ms,omitempty"`
	Median      *float64         `json:"median_ms,omitempty"`
	P90         *float64         `json:"p90_ms,omitempty"`
	Max         *float64         `json:"max_ms,omitempty"`
	Parts       *Parts           `json:"medians_of_parts,omitempty"`
	Errors      map[string]int64 `json:"errors"` // answers that were no outcome, by code
	Faults      []FaultGap       `json:"faults,omitempty"`
	Checks      Checks           `json:"checks"`

	kept record
}

// RunFailover opens the cluster, measures and checks. An error of type *ChecksError comes with the
// result; the folder of a cluster that bench started is then kept.
func RunFailover(ctx context.Context, cfg FailoverConfig) (*Failover, error) {
	cfg.Cluster.Schema = bank.Schema
	cfg.Progress = orDiscard(cfg.Progress)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	f, err := findFault(cfg.Fault)
	if err != nil {
		return nil, err
	}
	cfg.Cluster.Apart, cfg.Cluster.small, cfg.Cluster.exact = cfg.Cluster.Apart || f.apart, f.small, true
	cfg.Progress("starting the cluster")
	c, err := Open(ctx, cfg.Cluster)
	if err != nil {
		return nil, err
	}
	if f.probe != nil {
		if err := f.probe(ctx, c); err != nil {
			return nil, errors.Join(err, c.Close(false))
		}
	}
	result, err := cfg.measure(ctx, c, f)
	return result, c.finish(err)
}

func (cfg *FailoverConfig) measure(ctx context.Context, c *Cluster, f fault) (*Failover, error) {
	pool, err := OpenBank(ctx, c, BankConfig{Accounts: cfg.Accounts, Connections: cfg.Connections, Seed: cfg.Seed, Progress: cfg.Progress})
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	var all []measuredFault
	course := newCourse()
	stop := course.following(ctx, pool.commits)
	defer stop()
	err = pool.during(ctx, c, func(ctx context.Context) error {
		for i := range cfg.Repeat {
			cfg.Progress(fmt.Sprintf("fault %d of %d", i+1, cfg.Repeat))
			one, err := measureFault(ctx, c, pool.gaps, f, course)
			if err != nil {
				return fmt.Errorf("fault %d, %s: %w", i+1, f.name, err)
			}
			all = append(all, one)
		}
		return nil
	})
	stop()
	if err != nil {
		return nil, err
	}
	result := &Failover{Fault: cfg.Fault, Connections: cfg.Connections, Errors: pool.counts().Errors, kept: cfg.record(course)}
	if result.kept.version, err = c.version(ctx); err != nil {
		return nil, err
	}
	if result.Checks, err = pool.Audit(ctx); err != nil {
		return nil, err
	}
	if err := result.Checks.Failure(); err != nil {
		return result, err
	}
	return result, result.sum(c, pool.gaps, all)
}

// sum computes the figures of all faults.
func (r *Failover) sum(c *Cluster, m *gapMeter, all []measuredFault) error {
	var turns []turn
	if c.Own() {
		var err error
		if turns, err = leaderChanges(c, m); err != nil {
			return err
		}
	}
	for _, one := range all {
		s := FaultGap{Gap: millisOf(one.gap.until - one.gap.from), Primary: one.fault.victim}
		if c.Own() {
			p, next := split(one.gap, m.since(one.fault.at), one.fault.victim, turns)
			s.Parts, s.Next = &p, next
		}
		r.Gaps, r.Faults = append(r.Gaps, s.Gap), append(r.Faults, s)
	}
	middle, most, longest := median(r.Gaps), percentile(r.Gaps, 0.9), slices.Max(r.Gaps)
	r.Median, r.P90, r.Max = &middle, &most, &longest
	if c.Own() {
		r.Parts = medianParts(r.Faults)
	}
	return nil
}

// during runs the workers as long as f runs, with one transaction in each request. The first error
// ends both. A node that ends by itself is an error.
func (p *workerPool) during(ctx context.Context, c *Cluster, f func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if err := c.Watch(ctx); err != nil {
			cancel(err)
		}
	}()
	over := make(chan struct{})
	worked := make(chan error, 1)
	go func() {
		err := p.runUntil(ctx, over)
		if err != nil {
			cancel(err)
		}
		worked <- err
	}()
	err := f(ctx)
	if err != nil {
		cancel(err)
	}
	close(over)
	failed := <-worked
	if cause := context.Cause(ctx); cause != nil {
		return cause // the first error
	}
	return errors.Join(err, failed)
}

// measuredFault is a fault and the longest gap after it.
type measuredFault struct {
	fault injectedFault
	gap   gap
}

// measureFault injects a fault, measures the gap, heals the cluster and waits until it has
// recovered. It records the time of the fault in the course.
func measureFault(ctx context.Context, c *Cluster, gaps *gapMeter, f fault, course *course) (s measuredFault, err error) {
	if err := gaps.awaitCommit(ctx, settleTime); err != nil {
		return s, fmt.Errorf("before the fault: %w", err)
	}
	gaps.reset()
	if s.fault, err = f.inject(ctx, c); err != nil {
		return s, err
	}
	if f.awaitEffect != nil {
		if err := f.awaitEffect(ctx, c, s.fault, gaps); err != nil {
			return s, err
		}
	}
	if err := gaps.awaitCommit(ctx, gapTime); err != nil {
		return s, err
	}
	s.gap = gaps.longestGap()
	if s.fault.heal != nil {
		if err := s.fault.heal(ctx); err != nil {
			return s, fmt.Errorf("healing: %w", err)
		}
	}
	ready, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	if err := c.WaitReady(ready); err != nil {
		return s, err
	}
	course.note(report.Event{What: f.name, Fault: true}, s.fault.at, time.Now())
	return s, nil
}

// medianParts returns the median of each part of the gaps.
func medianParts(all []FaultGap) *Parts {
	of := func(part func(*Parts) float64) float64 {
		var figures []float64
		for _, s := range all {
			figures = append(figures, part(s.Parts))
		}
		return math.Round(1000*median(figures)) / 1000
	}
	return &Parts{
		Detection: of(func(p *Parts) float64 { return p.Detection }),
		Election:  of(func(p *Parts) float64 { return p.Election }),
		Retry:     of(func(p *Parts) float64 { return p.Retry }),
		Commit:    of(func(p *Parts) float64 { return p.Commit }),
		Other:     of(func(p *Parts) float64 { return p.Other }),
	}
}

// percentile returns the smallest figure that the given share of all figures doesn't exceed.
func percentile(figures []float64, share float64) float64 {
	ordered := slices.Sorted(slices.Values(figures))
	if len(ordered) == 0 {
		return 0
	}
	return ordered[max(0, int(math.Ceil(share*float64(len(ordered))))-1)]
}

// median returns the median of some figures.
func median(figures []float64) float64 {
	ordered := slices.Sorted(slices.Values(figures))
	n := len(ordered)
	if n == 0 {
		return 0
	}
	return (ordered[(n-1)/2] + ordered[n/2]) / 2
}
