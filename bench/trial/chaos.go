package trial

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// ChaosConfig configures a run of transfers during which processes are killed and restarted.
type ChaosConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Transfers   int            // the least number of transfers
	Connections int
	Batch       int // transactions in one request
	Accounts    int
	KillEvery   time.Duration // average time between the end of a strike and the next one
	Seed        uint64        // determines the strikes and the transfers

	// Script contains the first strikes. Each begins when the cluster has recovered from the one
	// before. The transfers continue until the script is done.
	Script []Strike

	// Progress receives messages about the progress; nil: none.
	Progress func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *ChaosConfig) Validate() error {
	switch {
	case len(c.Cluster.Servers) > 0:
		return errors.New("chaos kills processes, so it must start the cluster itself: leave the servers out")
	case c.Transfers < 1:
		return fmt.Errorf("transfers %d: must be at least 1", c.Transfers)
	case c.Batch < 2 || c.Batch > load.MaxBatch:
		return fmt.Errorf("batch %d: must be 2 to %d", c.Batch, load.MaxBatch)
	case c.KillEvery < 10*time.Millisecond:
		return fmt.Errorf("kill-every %v: must be at least 10ms", c.KillEvery)
	}
	return load.ValidWork(c.Connections, c.Accounts)
}

// Gaps summarizes the strikes' gaps. A gap is the longest time between two successive commits seen
// by any client.
type Gaps struct {
	Count  int     `json:"count"`
	Median float64 `json:"median_ms"`
	Max    float64 `json:"max_ms"`
}

// Chaos is the result of RunChaos.
type Chaos struct {
	Seed       uint64           `json:"seed"`
	Transfers  int64            `json:"transfers"` // acknowledged
	Committed  int64            `json:"committed"`
	Aborted    int64            `json:"aborted"`
	Kills      int              `json:"kills"` // killed processes
	Restarts   int              `json:"restarts"`
	Strikes    map[Strike]int   `json:"strikes"`
	Retries    int64            `json:"retries"`                   // transactions sent again
	Unknown    int64            `json:"unknown_outcomes"`          // transactions whose outcome was unknown for a time
	Resolved   int64            `json:"unknown_outcomes_resolved"` // of these, transactions resolved with the same id
	Errors     map[string]int64 `json:"errors"`                    // answers that were no outcome, by code
	Gaps       Gaps             `json:"gaps"`
	Operations int              `json:"history_operations"`
	Seconds    float64          `json:"seconds"` // duration of the transfers
	Checks     check.Results    `json:"checks"`

	record record.Run
	gaps   []float64
}

// RunChaos starts a cluster, kills its processes under load and checks the data. An error of type
// *check.Error comes with the result; the cluster's folder is then kept.
func RunChaos(ctx context.Context, cfg ChaosConfig) (*Chaos, error) {
	cfg.Cluster.Schema = trialSchema
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return cluster.With(ctx, cfg.Cluster, cfg.Progress, cfg.run)
}

// chaosRun is the state of one run.
type chaosRun struct {
	*ChaosConfig
	*trial
	striker *striker
	took    time.Duration
}

func (cfg *ChaosConfig) run(ctx context.Context, c *cluster.Cluster) (*Chaos, error) {
	t, err := newTrial(ctx, c, cfg.Connections, cfg.Accounts, cfg.Seed, cfg.Progress)
	if err != nil {
		return nil, err
	}
	defer t.close()
	r := &chaosRun{ChaosConfig: cfg, trial: t}
	r.striker = newStriker(c, r.pool.Gaps, cfg.KillEvery, cfg.Seed, cfg.Script)
	r.striker.course = record.NewCourse()
	stop := r.striker.course.Follow(ctx, r.pool.Commits)
	defer stop()
	if err := r.work(ctx); err != nil {
		return nil, err
	}
	stop()
	if err := harness.AwaitReady(ctx, c); err != nil {
		return nil, fmt.Errorf("after the last strike: %w", err)
	}
	result := r.sum()
	result.record = cfg.record(r.striker.course)
	if result.record.Version, err = c.Version(ctx); err != nil {
		return nil, err
	}
	if result.Checks, err = r.check(ctx, math.MaxInt); err != nil {
		return nil, err
	}
	return result, result.Checks.Failure()
}

// work runs the transfers, the strikes and the history until the transfers are done.
func (r *chaosRun) work(ctx context.Context) error {
	var scripted atomic.Bool
	b := load.NewBudget(r.Transfers, func() bool { return !scripted.Load() })
	crowd, began := r.addCrowd(), time.Now()
	g, ctx := errgroup.WithContext(ctx)
	striking, enough := context.WithCancel(ctx)
	defer enough()
	over := make(chan struct{})
	end := sync.OnceFunc(func() { close(over); enough() })
	g.Go(func() error {
		defer end()
		err := r.pool.Run(ctx, r.Batch, func(most int) int {
			r.Progress(fmt.Sprintf("%d of %d transfers", r.pool.Acknowledged(), r.Transfers))
			return b.Take(most)
		})
		r.took = time.Since(began)
		return err
	})
	g.Go(func() error {
		err := r.striker.run(striking, func() { scripted.Store(true) })
		if err != nil {
			return fmt.Errorf("killing and starting processes: %w", err)
		}
		return nil
	})
	g.Go(func() error { return r.cluster.Watch(striking) })
	g.Go(func() error { return r.observe(ctx, over) })
	g.Go(func() error { return crowd.Work(ctx, over) })
	return g.Wait()
}

// sum returns the counts.
func (r *chaosRun) sum() *Chaos {
	r.striker.note()
	n := r.pool.Counts()
	result := &Chaos{
		Seed: r.Seed, Transfers: r.pool.Acknowledged(), Committed: n.Committed, Aborted: n.Aborted,
		Kills: r.striker.kills, Restarts: r.striker.restarts, Strikes: r.striker.strikes,
		Retries: n.Retries, Unknown: n.Unknown, Resolved: n.Resolved, Errors: n.Errors,
		Operations: r.operations(), Seconds: r.took.Seconds(),
	}
	if gaps := r.striker.longest; len(gaps) > 0 {
		result.gaps = gaps
		result.Gaps = Gaps{Count: len(gaps), Median: stats.Median(gaps), Max: slices.Max(gaps)}
	}
	return result
}

func (c *ChaosConfig) record(of *record.Course) record.Run {
	return record.New(of, &c.Cluster, c.Connections, c.Seed,
		"what it does", "transfers, while processes are killed and started again", "transfers a request", strconv.Itoa(c.Batch),
		"data", record.Accounts(c.Accounts), "between two strikes", c.KillEvery.String()+", on average")
}

// Report shows the gap of each strike.
func (r *Chaos) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "chaos", r.Checks)
	all.Errors = r.Errors
	all.Figures = append(record.GapFigures(r.gaps), transfersFigure(r.Transfers),
		report.Figure{Name: "processes killed", Unit: "and started again", More: true, Value: float64(r.Kills)},
		report.Figure{Name: "in doubt", Unit: "transfers, resolved by sending them again", Value: float64(r.Resolved)})
	return all
}
