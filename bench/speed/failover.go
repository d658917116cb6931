package speed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/testdata/bank"
)

// FailoverConfig configures a run that injects the same fault several times under load.
type FailoverConfig struct {
	Cluster     cluster.Config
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
	f, err := harness.Find("fault", c.Fault, failoverFaults)
	if err != nil {
		return err
	}
	if f.own && len(c.Cluster.Servers) > 0 {
		return fmt.Errorf("fault %s: %w on a running cluster: bench must start the processes itself, so leave the servers out", c.Fault, cluster.ErrFault)
	}
	if c.Repeat < 1 || c.Repeat > 10_000 {
		return fmt.Errorf("repeat %d: must be 1 to 10000", c.Repeat)
	}
	return load.ValidWork(c.Connections, c.Accounts)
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
	Checks      check.Results    `json:"checks"`

	record record.Run
}

// RunFailover opens the cluster, measures and checks. An error of type *check.Error comes with the
// result; the folder of a cluster that bench started is then kept.
func RunFailover(ctx context.Context, cfg FailoverConfig) (*Failover, error) {
	cfg.Cluster.Schema = bank.Schema
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	f, err := harness.Find("fault", cfg.Fault, failoverFaults)
	if err != nil {
		return nil, err
	}
	cfg.Cluster.Apart, cfg.Cluster.SmallDisks, cfg.Cluster.ExactLogs = cfg.Cluster.Apart || f.apart, f.small, true
	cfg.Progress("starting the cluster")
	c, err := cluster.Open(ctx, cfg.Cluster)
	if err != nil {
		return nil, err
	}
	if f.probe != nil {
		if err := f.probe(ctx, c); err != nil {
			return nil, errors.Join(err, c.Close(false))
		}
	}
	result, err := cfg.measure(ctx, c, f)
	return result, c.Finish(err)
}

func (cfg *FailoverConfig) measure(ctx context.Context, c *cluster.Cluster, f failoverFault) (*Failover, error) {
	pool, err := load.OpenBank(ctx, c, load.BankConfig{Accounts: cfg.Accounts, Connections: cfg.Connections, Seed: cfg.Seed, Progress: cfg.Progress})
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	var all []measuredFault
	course := record.NewCourse()
	stop := course.Follow(ctx, pool.Commits)
	defer stop()
	err = pool.During(ctx, c, func(ctx context.Context) error {
		for i := range cfg.Repeat {
			cfg.Progress(fmt.Sprintf("fault %d of %d", i+1, cfg.Repeat))
			one, err := measureFault(ctx, c, pool.Gaps, f, course)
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
	result := &Failover{Fault: cfg.Fault, Connections: cfg.Connections, Errors: pool.Counts().Errors, record: cfg.record(course)}
	if result.record.Version, err = c.Version(ctx); err != nil {
		return nil, err
	}
	if result.Checks, err = pool.Audit(ctx); err != nil {
		return nil, err
	}
	if err := result.Checks.Failure(); err != nil {
		return result, err
	}
	return result, result.sum(c, pool.Gaps, all)
}

// sum computes the figures of all faults.
func (r *Failover) sum(c *cluster.Cluster, m *load.GapMeter, all []measuredFault) error {
	var changes []leaderChange
	if c.Own() {
		var err error
		if changes, err = allLeaderChanges(c, m); err != nil {
			return err
		}
	}
	for _, one := range all {
		s := FaultGap{Gap: millisOf(one.gap.Until - one.gap.From), Primary: one.fault.victim}
		if c.Own() {
			p, next := split(one.gap, m.Since(one.fault.at), one.fault.victim, changes)
			s.Parts, s.Next = &p, next
		}
		r.Gaps, r.Faults = append(r.Gaps, s.Gap), append(r.Faults, s)
	}
	r.Median, r.P90, r.Max = new(stats.Median(r.Gaps)), new(stats.Percentile(r.Gaps, 0.9)), new(slices.Max(r.Gaps))
	if c.Own() {
		r.Parts = medianParts(r.Faults)
	}
	return nil
}

// measuredFault is a fault and the longest gap after it.
type measuredFault struct {
	fault injectedFault
	gap   load.Gap
}

// measureFault injects a fault, measures the gap, heals the cluster and waits until it has
// recovered. It records the time of the fault in the course.
func measureFault(ctx context.Context, c *cluster.Cluster, gaps *load.GapMeter, f failoverFault, course *record.Course) (s measuredFault, err error) {
	if err := gaps.AwaitCommit(ctx, load.SettleTime); err != nil {
		return s, fmt.Errorf("before the fault: %w", err)
	}
	gaps.Reset()
	if s.fault, err = f.inject(ctx, c); err != nil {
		return s, err
	}
	if f.awaitEffect != nil {
		if err := f.awaitEffect(ctx, c, s.fault, gaps); err != nil {
			return s, err
		}
	}
	if err := gaps.AwaitCommit(ctx, load.GapTime); err != nil {
		return s, err
	}
	s.gap = gaps.LongestGap()
	if s.fault.heal != nil {
		if err := s.fault.heal(ctx); err != nil {
			return s, fmt.Errorf("healing: %w", err)
		}
	}
	if err := harness.AwaitReady(ctx, c); err != nil {
		return s, err
	}
	course.Note(report.Event{What: f.name, Fault: true}, s.fault.at, time.Now())
	return s, nil
}

func (cfg *FailoverConfig) record(of *record.Course) record.Run {
	return record.Run{
		Settings: append(record.Facts(
			"fault", cfg.Fault, "times", strconv.Itoa(cfg.Repeat), "connections", strconv.Itoa(cfg.Connections), "transactions a request", "1",
			"data", fmt.Sprintf("%d accounts", cfg.Accounts), "seed", strconv.FormatUint(cfg.Seed, 10)), record.ClusterFacts(&cfg.Cluster)...),
		Course: of,
	}
}

// Report returns the result for the report page and for comparisons. It examines this machine.
func (r *Failover) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "failover ("+r.Fault+")", r.Checks)
	all.Errors = r.Errors
	if r.Median != nil && r.Max != nil {
		all.Figures = []report.Figure{
			{Name: report.GapName, Unit: "ms, median", Value: *r.Median, Runs: r.Gaps},
			{Name: "longest gap", Unit: "ms", Value: *r.Max},
		}
		all.Figures = append(all.Figures, r.partFigures()...)
	}
	return all
}
