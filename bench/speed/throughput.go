package speed

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/router/client"
)

// The values of ThroughputConfig.Client.
const (
	ClientBench = "bench"
	ClientGo    = "go"
)

// ThroughputConfig configures a closed loop, in which each connection sends its next request after
// the answer to the one before, or an open loop with a fixed rate.
type ThroughputConfig struct {
	Cluster     cluster.Config // Schema is set by the workload; without a Group, one is created with the workload's name
	Workload    string         // one of Workloads
	Connections int            // spread over the nodes
	Spread      bool           // single transactions stay on their connection's node instead of following the primary
	AtPrimary   bool           // all connections go to the node that is the primary at first, also with batches and reads
	Client      string         // ClientGo: instead of connections, callers share one Go client; empty or ClientBench: bench's own HTTP code
	Program     []string       // a load program and its first arguments, which makes the transfers or reads instead of bench; nil: none
	NoYardstick bool           // saves the seconds that measuring the machine takes
	Batch       int            // transactions in a request; above 1 it is sent as NDJSON
	Size        int            // in the workload's unit; 0: the workload's default
	Skew        *float64       // of the random draws, from 0 (uniform) to 1; nil: the workload's default
	Scale       float64        // of shop: fraction of the published numbers of customers and items; 0: a tenth
	Groups      int            // number of groups, each with its own data; 0: the workload's default
	Consistency string         // of reads; empty: linearizable
	Rate        float64        // transactions and reads begun per second; 0: a closed loop
	Warmup      time.Duration  // time before the measurement
	Duration    time.Duration  // measured time
	Repeat      int            // number of runs, one after another; 0: one
	UsedIDs     int64          // the warm-up goes on until this many transactions have committed, each under an id that the bench chose
	ForgetIDs   bool           // the groups opt out of used ids, for a comparison
	Seed        uint64         // determines the transactions

	// Progress receives messages about the progress; nil: none. It must return quickly.
	Progress func(string)

	kind load.Workload
}

// complete fills in the workload's defaults.
func (cfg *ThroughputConfig) complete() error {
	w, err := load.FindWorkload(cfg.Workload)
	if err != nil {
		return err
	}
	cfg.kind = w
	if cfg.Size == 0 {
		cfg.Size = w.Size
	}
	if cfg.Skew == nil {
		cfg.Skew = &w.Skew
	}
	if cfg.Scale == 0 {
		cfg.Scale = 0.1
	}
	if cfg.Groups == 0 {
		cfg.Groups = w.Groups
	}
	cfg.Repeat = max(1, cfg.Repeat)
	if cfg.Consistency == "" {
		cfg.Consistency = "linearizable"
	}
	if cfg.Cluster.Group == "" {
		if cfg.Cluster.Group = "bench"; !w.Shared {
			cfg.Cluster.Group += "-" + w.Name
		}
	}
	cfg.Progress = load.OrDiscard(cfg.Progress)
	return nil
}

// Validate returns an error that names the first invalid field and the valid values.
func (cfg *ThroughputConfig) Validate() error {
	whole := *cfg
	if err := whole.complete(); err != nil {
		return err
	}
	return whole.validate()
}

func (cfg *ThroughputConfig) validate() error {
	if err := errors.Join(load.ValidTime(cfg.Warmup, cfg.Duration), load.ValidWork(cfg.Connections, 2)); err != nil {
		return err
	}
	switch {
	case cfg.Batch < 1 || cfg.Batch > load.MaxBatch:
		return fmt.Errorf("batch %d: must be 1 to %d", cfg.Batch, load.MaxBatch)
	case cfg.Batch > 1 && cfg.kind.Reads:
		return fmt.Errorf("batch %d: %s has reads, and each read needs its own request", cfg.Batch, cfg.Workload)
	case cfg.Size < cfg.kind.MinSize() || cfg.Size > 1<<30:
		return fmt.Errorf("size %d: must be %d to %d %s", cfg.Size, cfg.kind.MinSize(), 1<<30, cfg.kind.Unit)
	case *cfg.Skew < 0 || *cfg.Skew >= 1:
		return fmt.Errorf("skew %v: must be from 0 to below 1", *cfg.Skew)
	case cfg.Scale < 0 || cfg.Scale > 1:
		return fmt.Errorf("scale %v: must be above 0 and at most 1", cfg.Scale)
	case !slices.Contains(load.Consistencies(), cfg.Consistency):
		return fmt.Errorf("consistency %q: there are %v", cfg.Consistency, load.Consistencies())
	case cfg.Rate < 0 || cfg.Rate > 1e7:
		return fmt.Errorf("rate %v: must be above 0, and at most 10 million per second", cfg.Rate)
	case cfg.UsedIDs < 0:
		return fmt.Errorf("used ids %d: must not be negative", cfg.UsedIDs)
	case (cfg.UsedIDs > 0 || cfg.ForgetIDs) && (cfg.clientName() != "" || cfg.kind.Reads):
		return errors.New("only transactions on plain connections have chosen ids: leave --client and --program out, and take a workload without reads")
	case cfg.Repeat > load.MaxRepeat:
		return fmt.Errorf("repeat %d: must be 1 to %d", cfg.Repeat, load.MaxRepeat)
	case cfg.kind.SQL && (cfg.Batch > 1 || cfg.clientName() != ""):
		return fmt.Errorf("workload %s: each transaction is a request on a plain connection: leave --batch, --client and --program out", cfg.Workload)
	case cfg.kind.Across && cfg.Batch > 1:
		return fmt.Errorf("batch %d: each transaction across groups needs its own request", cfg.Batch)
	case cfg.kind.Across && (cfg.Groups < 2 || cfg.Groups > cfg.Connections+1):
		return fmt.Errorf("groups %d: must be 2 to %d, one more than the number of connections", cfg.Groups, cfg.Connections+1)
	case !cfg.kind.Across && (cfg.Groups < 1 || cfg.Groups > cfg.Connections):
		return fmt.Errorf("groups %d: must be 1 to %d, the number of connections", cfg.Groups, cfg.Connections)
	}
	return cfg.validateClient()
}

// validateClient refuses what the chosen client can't do.
func (cfg *ThroughputConfig) validateClient() error {
	name := cfg.clientName()
	switch {
	case !slices.Contains([]string{"", ClientBench, ClientGo}, cfg.Client):
		return fmt.Errorf("client %q: there are %s and %s; run other clients with --program", cfg.Client, ClientBench, ClientGo)
	case cfg.Spread && cfg.AtPrimary:
		return errors.New("--spread and --at-primary contradict each other: leave one out")
	case name == "":
		return nil
	case cfg.Batch > 1:
		return fmt.Errorf("batch %d: the client %q combines calls by itself: leave --batch out, and raise --connections", cfg.Batch, name)
	case cfg.Spread || cfg.AtPrimary:
		return fmt.Errorf("the client %q chooses the node by itself: leave --spread and --at-primary out", name)
	case cfg.kind.Reads && cfg.Workload != "read" || cfg.kind.Across:
		return fmt.Errorf("workload %s: with the client %q, bench runs only read and the workloads with transactions of one group: choose another workload, or leave the client out", cfg.Workload, name)
	case len(cfg.Program) == 0:
		return nil
	case cfg.Client == ClientGo:
		return errors.New("a program brings its own client: leave --client out")
	case cfg.Workload != "transfer" && cfg.Workload != "read" || cfg.Consistency != "linearizable" && cfg.kind.Reads:
		return errors.New("a program makes transfers or linearizable reads: choose the workload transfer or read, and leave --consistency out")
	case cfg.Groups > 1 || *cfg.Skew > 0 || cfg.Rate > 0 || cfg.Repeat > 1:
		return errors.New("a program makes one run on uniform keys: leave --groups, --skew, --rate and --repeat out")
	case len(cfg.Cluster.Servers) > 0 || cfg.Cluster.TLS || cfg.Cluster.Auth:
		return errors.New("a program needs a new cluster without certificates and tokens: leave --server, --tls and --auth out")
	}
	return nil
}

// clientName returns the name of the client; empty: bench's own.
func (cfg *ThroughputConfig) clientName() string {
	if len(cfg.Program) == 0 && cfg.Client == ClientGo {
		return ClientGo
	}
	return strings.Join(cfg.Program, " ")
}

// RunThroughput opens the cluster, measures and checks. An error of type *check.Error comes with
// the result; the folder of a cluster that bench started is then kept.
func RunThroughput(ctx context.Context, cfg ThroughputConfig) (*Throughput, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	bare := cfg.Cluster
	bare.Group = "" // created below, with their schemas
	return cluster.With(ctx, bare, cfg.Progress, cfg.measure)
}

// measure runs the workload on an open cluster.
func (cfg *ThroughputConfig) measure(ctx context.Context, c *cluster.Cluster) (*Throughput, error) {
	empty, disk, err := cfg.yardsticks(ctx, c)
	if err != nil {
		return nil, err
	}
	f := &workloadRun{cluster: c}
	defer f.Close()
	var result *Throughput
	if len(cfg.Program) > 0 {
		result, err = cfg.runProgram(ctx, c)
	} else if err = cfg.fill(ctx, f); err == nil {
		result, err = cfg.run(ctx, f)
	}
	if err == nil {
		result.Yardstick, result.Sync = empty, stats.LatencyOf(disk)
		result.Machine = fmt.Sprintf("%d processors, %s/%s", runtime.NumCPU(), runtime.GOOS, runtime.GOARCH)
		if c.Own() {
			result.NodeMemory = cluster.NodeMemory(len(c.Nodes())) >> 20
		}
		result.Version, err = c.Version(ctx)
		result.record.Version = result.Version
	}
	if err == nil || ctx.Err() != nil {
		err = errors.Join(err, f.Tidy(context.WithoutCancel(ctx)))
	}
	return result, err
}

// yardsticks measures the machine without Lockstep. What is not measured is nil.
func (cfg *ThroughputConfig) yardsticks(ctx context.Context, c *cluster.Cluster) (empty *float64, disk *hdrhistogram.Histogram, err error) {
	if cfg.NoYardstick {
		return nil, nil, nil
	}
	cfg.Progress("measuring the disk and the empty handler")
	if c.Own() {
		if disk, err = load.SyncLatency(c.Dir()); err != nil {
			return nil, nil, err
		}
	}
	rate, err := load.Yardstick(ctx, cfg.Connections, cfg.Duration)
	return &rate, disk, err
}

// direct tells the workers where to send their requests.
func (cfg *ThroughputConfig) direct(ctx context.Context, f *workloadRun) (err error) {
	if cfg.Client == ClientGo {
		if f.shared, err = f.All[0].Pool.NewSharedClient(f.cluster); err != nil {
			return err
		}
	}
	for _, g := range f.All {
		g.Pool.FollowPrimary(!cfg.Spread)
		if f.shared != nil {
			g.Pool.Share(0, f.shared)
			g.Pool.UseRandomIDs()
		}
		if cfg.AtPrimary {
			primary, err := f.cluster.PrimaryServer(ctx, g.Name)
			if err != nil {
				return err
			}
			g.Pool.StartAt(primary)
		}
	}
	return nil
}

// run makes all measurements, and checks the data.
func (cfg *ThroughputConfig) run(ctx context.Context, f *workloadRun) (*Throughput, error) {
	if err := cfg.direct(ctx, f); err != nil {
		return nil, err
	}
	var windows []*measurement
	err := f.observed(ctx, func(ctx context.Context) (err error) {
		windows, err = cfg.windows(ctx, f)
		return err
	})
	if err != nil {
		return nil, err
	}
	result := cfg.result(f)
	if result.Checks, err = f.Audit(ctx); err != nil {
		return nil, err
	}
	if err := result.Checks.Failure(); err != nil {
		return result, err
	}
	result.figures(windows, cfg.kind.Reads)
	result.record.Latency = latencyCurve(windows)
	return result, nil
}

// windows makes all measurements.
func (cfg *ThroughputConfig) windows(ctx context.Context, f *workloadRun) (all []*measurement, err error) {
	if err := cfg.useIDs(ctx, f); err != nil {
		return nil, err
	}
	warmup := cfg.Warmup
	for i := range cfg.Repeat {
		from := time.Now().Add(warmup)
		switch {
		case warmup > 0:
			f.course.Note(report.Event{What: "warm-up"}, time.Now(), from)
		case i > 0:
			f.course.Note(report.Event{What: fmt.Sprintf("run %d", i+1)}, from, from)
		}
		w, err := f.measure(ctx, cfg.Rate, from, from.Add(cfg.Duration))
		if err != nil {
			return nil, err
		}
		all = append(all, w)
		warmup = 0 // the cluster is warm now
	}
	return all, nil
}

// workloadRun is a workload on an open cluster.
type workloadRun struct {
	load.Groups
	cluster *cluster.Cluster
	course  *record.Course // nil until the measurements begin
	shared  *client.Client // nil: each worker has a connection
}

// observed runs the measurements, and meanwhile records their course and the histories for the checks.
func (f *workloadRun) observed(ctx context.Context, measure func(context.Context) error) error {
	f.course = record.NewCourse()
	stop := f.course.Follow(ctx, f.Done)
	defer stop()
	return await.Beside(ctx, f.Observe, measure)
}

// Close closes the connections.
func (f *workloadRun) Close() {
	if f.shared != nil {
		f.shared.Close()
	}
	f.Groups.Close()
}

// fill creates the groups and loads their data.
func (cfg *ThroughputConfig) fill(ctx context.Context, f *workloadRun) error {
	return f.Fill(ctx, f.cluster, cfg.kind, load.Options{
		Group: cfg.Cluster.Group, Groups: cfg.Groups, Connections: cfg.Connections, Batch: cfg.Batch, Size: cfg.Size,
		Skew: *cfg.Skew, Scale: cfg.Scale, Consistency: cfg.Consistency, Seed: cfg.Seed, Progress: cfg.Progress,
	})
}

// measurement is one measured period.
type measurement struct {
	*stats.Meter
	before, after *usageSnapshot
	behind        int // requests of an open loop that were due but never sent
}

// measure runs the workers until `to`, and reads the processes' usage at both ends of the period.
func (f *workloadRun) measure(ctx context.Context, rate float64, from, to time.Time) (*measurement, error) {
	w := &measurement{}
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() (err error) {
		if await.Sleep(ctx, time.Until(from)) {
			w.before, err = readUsage(ctx, f.cluster)
		}
		if err == nil && await.Sleep(ctx, time.Until(to)) {
			w.after, err = readUsage(ctx, f.cluster)
		}
		return err
	})
	both.Go(func() (err error) {
		w.Meter, w.behind, err = f.Work(ctx, rate, from, to)
		return err
	})
	return w, both.Wait()
}
