package speed

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/router/client"
	"lockstep/testdata/bank"
)

// CertifyConfig configures a run in which clients contend for a few rows. Each client reads a row,
// adds to it, and writes it on the condition that the row hasn't changed, in a closed loop.
type CertifyConfig struct {
	Cluster     cluster.Config
	Connections int           // clients, spread over the nodes
	Rows        int           // rows that the clients contend for
	Backoff     string        // one of Backoffs
	Consistency string        // consistency of the reads: linearizable, session, bounded (by 100 ms), local
	Warmup      time.Duration // time before the measurement
	Duration    time.Duration // measured time
	Each        int           // increments that each client makes; above 0, Duration is ignored
	Seed        uint64        // determines which rows are drawn

	// Progress receives messages about the progress; nil: none. It must return quickly.
	Progress func(string)
}

// Backoffs returns the ways to wait after a conflict: as the server advises, twice as long each
// time, not at all.
func Backoffs() []string { return []string{"advised", "exponential", "none"} }

func (c *CertifyConfig) backoff() func(int, *client.Problem) time.Duration {
	switch c.Backoff {
	case "exponential":
		return client.Exponential
	case "none":
		return func(int, *client.Problem) time.Duration { return 0 }
	}
	return client.Advised
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *CertifyConfig) Validate() error {
	switch {
	case !slices.Contains(Backoffs(), c.Backoff):
		return fmt.Errorf("backoff %q: there are %v", c.Backoff, Backoffs())
	case !slices.Contains(load.Consistencies(), c.Consistency):
		return fmt.Errorf("consistency %q: there are %v", c.Consistency, load.Consistencies())
	}
	return errors.Join(load.ValidTime(c.Warmup, c.Duration), load.ValidWork(c.Connections, c.Rows))
}

// Certify is the result of RunCertify. It has no figures if a check failed.
type Certify struct {
	Workload    string   `json:"workload"`
	Connections int      `json:"connections"`
	Rows        int      `json:"rows"`
	Backoff     string   `json:"backoff"`
	Consistency string   `json:"consistency"`
	PerSecond   *float64 `json:"tx_per_second,omitempty"` // committed increments
	P50         *float64 `json:"p50_ms,omitempty"`        // from the first read to the commit
	P99         *float64 `json:"p99_ms,omitempty"`
	Errors      int64    `json:"errors"` // errors other than conflicts

	Conflicts          int64    `json:"conflicts"`
	AttemptsPerSuccess *float64 `json:"attempts_per_success,omitempty"`
	P99Attempts        int64    `json:"p99_attempts"`
	MaxAttempts        int64    `json:"max_attempts"`
	GaveUp             int64    `json:"gave_up"`          // increments given up after all attempts that a client makes
	Fewest             int64    `json:"fewest_successes"` // of the client with the fewest
	Median             int64    `json:"median_successes"`
	Most               int64    `json:"most_successes"`

	Checks    check.Results `json:"checks"`
	Yardstick *float64      `json:"yardstick_per_second,omitempty"`

	record record.Run
}

// RunCertify opens the cluster, measures and checks. An error of type *check.Error comes with the
// result; the folder of a cluster that bench started is then kept.
func RunCertify(ctx context.Context, cfg CertifyConfig) (*Certify, error) {
	cfg.Cluster.Schema = bank.Schema
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return cluster.With(ctx, cfg.Cluster, cfg.Progress, cfg.measure)
}

func (cfg *CertifyConfig) measure(ctx context.Context, c *cluster.Cluster) (*Certify, error) {
	cfg.Progress("measuring the empty handler")
	empty, err := load.Yardstick(ctx, cfg.Connections, cfg.Duration)
	if err != nil {
		return nil, err
	}
	accounts, err := load.OpenBank(ctx, c, load.BankConfig{Accounts: cfg.Rows, Seed: cfg.Seed, Progress: cfg.Progress})
	if err != nil {
		return nil, err
	}
	defer accounts.Close()
	run := &certifyRun{cfg: cfg, cluster: c, accounts: accounts, added: make([]atomic.Int64, cfg.Rows)}
	if run.recorder, err = accounts.NewHistory(ctx, load.AccountCells()); err != nil {
		return nil, err
	}
	course := record.NewCourse()
	stop := course.Follow(ctx, run.commits.Load)
	defer stop()
	if err := await.Beside(ctx, run.recorder.Work, run.all); err != nil {
		return nil, err
	}
	stop()
	course.Note(report.Event{What: "warm-up"}, course.Began, run.from)
	result := run.result(course)
	if result.record.Version, err = c.Version(ctx); err != nil {
		return nil, err
	}
	if result.Checks, err = run.audit(ctx); err != nil {
		return nil, err
	}
	if err := result.Checks.Failure(); err != nil {
		result.PerSecond, result.P50, result.P99, result.AttemptsPerSuccess = nil, nil, nil, nil
		return result, err
	}
	result.Yardstick = &empty
	return result, nil
}

// certifyRun is the state of one run.
type certifyRun struct {
	cfg      *CertifyConfig
	cluster  *cluster.Cluster
	accounts *load.Bank
	recorder *load.History
	from, to time.Time
	added    []atomic.Int64 // by row: the sum of the acknowledged increments
	commits  atomic.Int64   // for the progress messages
	clients  []*certifyClient
}

// certifyClient is one client. It counts the loops that end in the measured time.
type certifyClient struct {
	*certifyRun
	number    int
	client    *client.Client
	latency   *hdrhistogram.Histogram // of a whole loop, in microseconds
	attempts  *hdrhistogram.Histogram // attempts of a loop that committed
	conflicts int64
	gaveUp    int64
	errors    int64
}

func newCertifyClient(r *certifyRun, number int) *certifyClient {
	return &certifyClient{certifyRun: r, number: number,
		latency: stats.NewHistogram(), attempts: hdrhistogram.New(1, 1_000_000, 3)}
}

// all runs every client until the time is up.
func (r *certifyRun) all(ctx context.Context) error {
	r.from = time.Now().Add(r.cfg.Warmup)
	r.to = r.from.Add(r.cfg.Duration)
	servers := r.cluster.Servers()
	g, ctx := errgroup.WithContext(ctx)
	for i := range r.cfg.Connections {
		first := i % len(servers)
		one := newCertifyClient(r, i)
		c, err := r.cluster.NewClient(client.Config{
			Servers: slices.Concat(servers[first:], servers[:first]), UserAgent: "lockstep-bench",
			DialPatience: -1, Timeout: cluster.Patience,
			OnRetry: func(string, error) { one.errors++ },
		})
		if err != nil {
			return fmt.Errorf("creating client %d: %w", i, err)
		}
		one.client = c
		r.clients = append(r.clients, one)
		g.Go(func() error {
			defer c.Close()
			if err := one.work(ctx); err != nil {
				return fmt.Errorf("client %d: %w", i, err)
			}
			return nil
		})
	}
	reporting, end := context.WithCancel(ctx)
	defer end()
	go r.reportProgress(reporting)
	return g.Wait()
}

// reportProgress reports the progress once a second.
func (r *certifyRun) reportProgress(ctx context.Context) {
	var before int64
	for await.Sleep(ctx, time.Second) {
		count := r.commits.Load()
		r.cfg.Progress(fmt.Sprintf("contending: %d commits in the last second, %d s to go", count-before, int(time.Until(r.to).Seconds())))
		before = count
	}
}

// work increments randomly drawn rows, one after another.
func (c *certifyClient) work(ctx context.Context) error {
	draw := rand.New(rand.NewPCG(c.cfg.Seed, uint64(c.number)))
	var seen uint64
	for made := 0; c.more(made); made++ {
		row, amount := draw.IntN(c.cfg.Rows), 1+draw.Int64N(load.MaxAmount)
		began := time.Now()
		done, err := c.increment(ctx, row, amount, seen)
		var lost *client.Contended
		switch {
		case errors.As(err, &lost):
			c.count(began, lost.Attempts, lost.Attempts, false)
			continue
		case err != nil:
			return err
		}
		seen = done.Revision
		c.added[row].Add(amount)
		c.commits.Add(1)
		c.count(began, done.Attempts, done.Attempts-1, true)
	}
	return nil
}

// more reports whether the client has to continue after the given number of loops.
func (c *certifyClient) more(made int) bool {
	if c.cfg.Each > 0 {
		return made < c.cfg.Each
	}
	return time.Now().Before(c.to)
}

// increment reads a row, computes the new value here, and writes it.
func (c *certifyClient) increment(ctx context.Context, row int, amount int64, seen uint64) (*client.Certified, error) {
	id := c.accounts.Account(row)
	read := client.ReadOptions{Consistency: c.cfg.Consistency}
	switch c.cfg.Consistency {
	case "session":
		read.MinRevision = seen
	case "bounded":
		read.MaxLag = load.BoundedLag
	}
	return c.client.Certify(ctx, c.cluster.Group, client.CertifyOptions{Read: read, Backoff: c.cfg.backoff()}, func(a *client.Attempt) error {
		var account struct{ Balance int64 }
		if _, err := a.Row("accounts", &account, id); err != nil {
			return err
		}
		a.Update("accounts", map[string]any{"balance": account.Balance + amount}, id)
		return nil
	})
}

func (c *certifyClient) count(began time.Time, attempts, conflicts int, committed bool) {
	ended := time.Now()
	if c.cfg.Each == 0 && (ended.Before(c.from) || ended.After(c.to)) {
		return
	}
	c.conflicts += int64(conflicts)
	if !committed {
		c.gaveUp++
		return
	}
	// The only error is a value above the histogram's range, which neither can reach.
	_ = c.attempts.RecordValue(int64(attempts))
	_ = c.latency.RecordValue(max(1, ended.Sub(began).Microseconds()))
}

// result adds up the clients' counts.
func (r *certifyRun) result(course *record.Course) *Certify {
	result := &Certify{
		Workload: "certify", Connections: r.cfg.Connections, Rows: r.cfg.Rows,
		Backoff: r.cfg.Backoff, Consistency: r.cfg.Consistency, record: r.cfg.record(course),
	}
	latency, attempts := newCertifyClient(r, -1).latency, newCertifyClient(r, -1).attempts
	var successes []int64
	for _, c := range r.clients {
		result.Conflicts += c.conflicts
		result.GaveUp += c.gaveUp
		result.Errors += c.errors
		successes = append(successes, c.attempts.TotalCount())
		latency.Merge(c.latency)
		attempts.Merge(c.attempts)
	}
	slices.Sort(successes)
	result.Fewest, result.Median, result.Most = successes[0], successes[len(successes)/2], successes[len(successes)-1]
	total := float64(attempts.TotalCount())
	took := r.cfg.Duration
	if r.cfg.Each > 0 {
		took = time.Since(r.from)
	}
	rate := total / took.Seconds()
	p50, p99 := stats.MicrosToMillis(latency.ValueAtPercentile(50)), stats.MicrosToMillis(latency.ValueAtPercentile(99))
	each := (total + float64(result.Conflicts)) / max(total, 1)
	result.PerSecond, result.P50, result.P99, result.AttemptsPerSuccess = &rate, &p50, &p99, &each
	result.record.Latency = record.Curve(latency)
	result.P99Attempts, result.MaxAttempts = attempts.ValueAtPercentile(99), attempts.Max()
	return result
}

// audit checks that no update was lost and that the copies are equal.
func (r *certifyRun) audit(ctx context.Context) (check.Results, error) {
	r.cfg.Progress("checking that no update was lost")
	balances, err := r.accounts.Balances(ctx)
	if err != nil {
		return nil, err
	}
	r.cfg.Progress("comparing the copies")
	copies, err := r.cluster.CheckCopies(ctx, r.cluster.Group)
	if err != nil {
		return nil, err
	}
	added := make([]int64, len(r.added))
	for i := range r.added {
		added[i] = r.added[i].Load()
	}
	checks := append(check.Results{checkAdded(balances, added), r.recorder.Check()}, copies...)
	if r.cfg.Backoff == "advised" {
		checks = append(checks, r.checkProgress())
	}
	return checks, nil
}

// checkAdded checks that each row contains its initial value plus every acknowledged increment, no
// more and no less.
func checkAdded(balances, added []int64) check.Result {
	var f check.Finding
	var sum int64
	for i, b := range balances {
		sum += b
		if i < len(added) && b != load.FirstBalance+added[i] {
			f.Add("row %d has %d, but the acknowledged increments give %d", i, b, load.FirstBalance+added[i])
		}
	}
	if len(balances) != len(added) {
		f.Add("%d rows were created, but %d exist", len(added), len(balances))
	}
	return f.Result("no_update_lost", "%d rows, sum %d", len(balances), sum)
}

// checkProgress checks that every client committed something. Only the advised backoff promises
// this; with the others the figures show how unfair it was.
func (r *certifyRun) checkProgress() check.Result {
	var f check.Finding
	for _, c := range r.clients {
		if c.attempts.TotalCount() == 0 {
			f.Add("client %d committed nothing", c.number)
		}
	}
	return f.Result("everyone_progressed", "%d clients", len(r.clients))
}

func (cfg *CertifyConfig) record(of *record.Course) record.Run {
	return record.New(of, &cfg.Cluster, cfg.Connections, cfg.Seed,
		"what it does", "each client reads a row, computes, and writes if the row is unchanged, again until it is",
		"rows", strconv.Itoa(cfg.Rows), "after a conflict", cfg.Backoff, "consistency of reads", cfg.Consistency,
		"measured", cfg.Duration.String(), "warm-up", cfg.Warmup.String())
}

// Report returns the result for the report page and for comparisons. It examines this machine.
func (r *Certify) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "contention (certify)", r.Checks)
	all.Figures = slices.Concat(
		record.Single("throughput", "transactions per second", true, r.PerSecond), record.Single("p50 latency", "ms, until it commits", false, r.P50),
		record.Single("p99 latency", "ms, until it commits", false, r.P99), record.Single("attempts", "per commit", false, r.AttemptsPerSuccess))
	if r.Errors > 0 {
		all.Errors = map[string]int64{"no conflict": r.Errors}
	}
	all.Aborted = map[string]int64{"conflict": r.Conflicts}
	return all
}
