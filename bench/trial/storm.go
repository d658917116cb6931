package trial

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/tamper"
	"lockstep/bench/wire"
)

const (
	// stormNodes is enough to move the copies of a group of three.
	stormNodes = 4
	// stormCallers share a Go client that follows the primary. nodeCallers share the client of each node,
	// so that batches also meet the faults of followers. Both are enough for calls to be combined.
	stormCallers  = 6
	nodeCallers   = 8
	sharedCallers = stormCallers + stormNodes*nodeCallers
	// compareTime limits one comparison of the copies.
	compareTime = 20 * time.Second
)

// StormConfig configures a run that injects faults of all kinds, alone and together, under load.
type StormConfig struct {
	Cluster cluster.Config // bench must start it itself: no Servers
	Time    time.Duration  // after this time, no new wave of faults begins
	Longest time.Duration  // longest duration of a fault
	Faults  []string       // those of StormFaults to draw from; none: all
	Script  []Stroke       // strokes to make instead of random ones
	Mirror  bool           // also mirror a group into PostgreSQL
	// CalmWaves is the number of waves at the start whose operations get more time.
	CalmWaves   int
	Connections int // each sends one transfer after another; spread over the nodes
	Accounts    int
	Least       float64 // average operations per second below which the run proves nothing
	Seed        uint64
	// Program is run by a deployed task, if the cluster has authentication; empty: there is no such task.
	// It is a program as for speed.ApplicationConfig.
	Program string

	// Progress receives messages about the progress. OnStroke receives each stroke as a line; the lines
	// together form a list that repeats the storm. nil: none.
	Progress func(string)
	OnStroke func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *StormConfig) Validate() error {
	for _, name := range c.Faults {
		if _, err := harness.Find("fault", name, stormFaults()); err != nil {
			return err
		}
	}
	switch {
	case len(c.Cluster.Servers) > 0:
		return errors.New("a storm injects faults into processes, so it must start the cluster itself: leave the servers out")
	case c.Cluster.Auth && !c.Cluster.TLS:
		return errors.New("tokens without TLS can be read by others: turn TLS on as well")
	case c.Time <= 0:
		return fmt.Errorf("time %v: must be above 0", c.Time)
	case c.Longest < shortestFault || c.Longest > longestFault:
		return fmt.Errorf("longest %v: must be %v to %v", c.Longest, shortestFault, longestFault)
	case c.Least < 0:
		return fmt.Errorf("least %v: must be 0 or more", c.Least)
	}
	return load.ValidWork(c.Connections, c.Accounts)
}

// Storm is the result of RunStorm.
type Storm struct {
	Seed       uint64           `json:"seed"`
	Waves      int              `json:"waves"`
	Faults     map[string]int   `json:"faults"` // how often each was injected
	Damage     map[string]int   `json:"damage,omitempty"`
	Refused    int              `json:"operations_refused"` // operators' actions that failed during faults
	LeftOut    []string         `json:"left_out,omitempty"` // faults and clients that this run can't have, with the reason
	Missing    int64            `json:"packets_missing"`
	Transfers  int64            `json:"transfers"`                   // acknowledged
	Shared     int64            `json:"transfers_of_shared_clients"` // of these, commits through Go clients
	Batches    int64            `json:"batches"`                     // that the nodes have served since they last started
	Unknown    int64            `json:"unknown_outcomes"`
	Resolved   int64            `json:"unknown_outcomes_resolved"`
	Errors     map[string]int64 `json:"errors"`
	Operations int              `json:"history_operations"`
	Seconds    float64          `json:"seconds"` // until the last fault ended
	Recovery   float64          `json:"recovery_seconds"`
	Checks     check.Results    `json:"checks"`

	record record.Run
}

// stormTask is the task that the storm's holders compete for.
const stormTask = "ferry"

// storm is the state of one run.
type storm struct {
	*StormConfig
	*trial
	day      *day // for the operators' actions
	counters *contenders
	holders  *taskHolders
	across   *acrossTrial
	features *featureTrial
	erasures *erasureTrial // nil: the nodes' version has none
	deployed *deployTrial  // nil: the cluster runs no deployed programs
	course   *record.Course
	faults   []stormFault // the faults to draw from
	began    time.Time
	missing  atomic.Int64 // lost packets
	indexed  bool

	residents   *residentTrial // nil: the nodes' version has neither quotas nor residency
	movesCopies bool           // the features' group heals and balances

	mu       sync.Mutex
	result   *Storm
	suspects []*cluster.Node       // nodes that may have ended by themselves
	struck   map[*cluster.Node]int // the number of strokes in progress at each node
	lastLoss time.Time             // of files of the backup
}

// RunStorm starts a cluster, injects waves of faults, and checks that the cluster recovers and that
// the data is correct. An error of type *check.Error comes with the result; the cluster's folder is
// then kept.
func RunStorm(ctx context.Context, cfg StormConfig) (*Storm, error) {
	cfg.Cluster.Schema, cfg.Cluster.Nodes, cfg.Cluster.Copies = trialSchema, stormNodes, cluster.DefaultNodes
	cfg.Cluster.WireSeed, cfg.Cluster.Deployed = cfg.Seed, cfg.Cluster.Auth && cfg.Program != ""
	cfg.Cluster.Ships = true
	cfg.Cluster.FastTicks = cluster.FastTicks{Group: cfg.Cluster.Group + erasedSuffix, Speed: stormTickSpeed}
	cfg.Cluster.BackupSettings = append(slices.Clip(cfg.Cluster.BackupSettings), cluster.BackupPrefix+"KEEP=0") // or the middle point may expire
	cfg.Progress = load.OrDiscard(cfg.Progress)
	cfg.OnStroke = load.OrDiscard(cfg.OnStroke)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	result := &Storm{Seed: cfg.Seed, Faults: map[string]int{}, Damage: map[string]int{}}
	if !cfg.Cluster.Auth {
		result.LeftOut = append(result.LeftOut, "deployed tasks and users need authentication: add --tls --auth")
	}
	c, err := cfg.open(ctx, result)
	if err != nil {
		return nil, err
	}
	err = cfg.run(ctx, c, result)
	return result, c.Finish(err)
}

// open starts a cluster that supports all faults, or as many as this system allows.
func (cfg *StormConfig) open(ctx context.Context, result *Storm) (*cluster.Cluster, error) {
	cfg.Progress("starting the cluster")
	cfg.Cluster.Apart, cfg.Cluster.SmallDisks, cfg.Cluster.FaultySyncs, cfg.Cluster.OwnClocks = true, true, true, true
	for {
		c, err := cluster.Open(ctx, cfg.Cluster)
		switch {
		case errors.Is(err, tamper.ErrSyncs) && cfg.Cluster.FaultySyncs:
			cfg.Cluster.FaultySyncs = false
		case errors.Is(err, tamper.ErrClock) && cfg.Cluster.OwnClocks:
			cfg.Cluster.OwnClocks = false
		case errors.Is(err, wire.ErrUnavailable) && cfg.Cluster.Apart:
			cfg.Cluster.Apart = false
		case errors.Is(err, cluster.ErrFault) && cfg.Cluster.SmallDisks:
			cfg.Cluster.SmallDisks = false
		default:
			return c, err
		}
		result.LeftOut = append(result.LeftOut, err.Error())
	}
}

// drawn returns the faults to draw from: the requested ones that this system supports.
func (cfg *StormConfig) drawn() (all []stormFault) {
	for _, f := range stormFaults() {
		switch {
		case len(cfg.Faults) > 0 && !slices.Contains(cfg.Faults, f.name):
		case len(cfg.Faults) == 0 && f.name == oldFolder && cfg.Time < oldFolderFrom:
		case len(cfg.Faults) == 0 && f.name == backupLoss:
		case f.realm == network && !cfg.Cluster.Apart, f.realm == disks && !cfg.Cluster.SmallDisks,
			f.realm == syncs && !cfg.Cluster.FaultySyncs, f.realm == clocks && !cfg.Cluster.OwnClocks:
		case f.realm == processes:
			all = append(all, f, f, f) // only few kinds affect processes, but they do the most harm
		default:
			all = append(all, f)
		}
	}
	return all
}

func (cfg *StormConfig) run(ctx context.Context, c *cluster.Cluster, result *Storm) error {
	t, err := newTrial(ctx, c, cfg.Connections+sharedCallers, cfg.Accounts, cfg.Seed, cfg.Progress)
	if err != nil {
		return err
	}
	defer t.close()
	shared, err := t.pool.NewSharedClient(c)
	if err != nil {
		return err
	}
	defer shared.Close()
	atNodes, err := t.pool.NewNodeClients(c)
	if err != nil {
		return err
	}
	defer cluster.CloseClients(atNodes)
	t.pool.Share(cfg.Connections, shared)
	t.pool.Share(cfg.Connections+stormCallers, atNodes...)
	across, err := newAcrossTrial(ctx, c, cfg.Seed)
	if err != nil {
		return err
	}
	features, err := newFeatureTrial(ctx, c, cfg.Seed)
	if err != nil {
		return err
	}
	if features.sql != nil {
		defer features.sql.Close()
	} else {
		result.LeftOut = append(result.LeftOut, "this version of Lockstep has no SQL that writes")
	}
	uploads := &uploadTrial{cluster: c, group: features.group}
	s := &storm{StormConfig: cfg, trial: t, across: across, features: features, course: record.NewCourse(), faults: cfg.drawn(), began: time.Now(), result: result}
	if len(s.faults) == 0 && len(cfg.Script) == 0 {
		return fmt.Errorf("%w here: %s", cluster.ErrFault, strings.Join(cfg.Faults, ", "))
	}
	s.day = &day{DayConfig: &DayConfig{Progress: cfg.Progress, Seed: cfg.Seed}, trial: t, course: s.course}
	result.record = cfg.record(s.course)
	stop := s.course.Follow(ctx, t.pool.Commits)
	defer stop()
	s.counters = &contenders{cluster: c, run: load.NewRun(), seed: cfg.Seed}
	s.holders = &taskHolders{cluster: c, task: stormTask, seed: cfg.Seed}
	reader := &standbyReader{day: s.day, cell: load.NewRun()}
	if err := errors.Join(s.counters.prepare(ctx), s.holders.prepare(ctx), reader.prepare(ctx), s.letFeaturesMove(ctx)); err != nil {
		return err
	}
	live := &watchTrial{cluster: c, group: features.group}
	clients := []func(context.Context, <-chan struct{}) error{live.work, s.counters.work, s.holders.work, reader.work, across.work, features.work, uploads.work, t.addCrowd().Work}
	if features.sql != nil {
		clients = append(clients, features.transfer)
	}
	if s.residents, err = newResidentTrial(ctx, c); err != nil {
		return err
	}
	if s.residents != nil {
		clients, s.began = append(clients, s.residents.work), time.Now()
	} else {
		result.LeftOut = append(result.LeftOut, "this version of Lockstep has neither quotas nor residency")
	}
	if s.erasures, err = newErasureTrial(ctx, c); err != nil {
		return err
	}
	if s.erasures != nil {
		clients, s.began = append(clients, s.erasures.work), time.Now()
	} else {
		result.LeftOut = append(result.LeftOut, "this version of Lockstep has no erasures")
	}
	var users *userTrial
	if cfg.Cluster.Auth && features.sql != nil { // both came with one format
		if users, err = newUserTrial(ctx, c, features.group); err != nil {
			return err
		}
		clients = append(clients, users.work)
	}
	if cfg.Cluster.Deployed {
		if s.deployed, err = newDeployTrial(ctx, c, cfg.Program); err != nil {
			return err
		}
		clients, s.began = append(clients, s.deployed.work), time.Now()
	}
	var mirrored *following
	if cfg.Mirror {
		if mirrored, err = s.newStormMirror(ctx); err != nil {
			return err
		}
		defer mirrored.pg.Close()
		clients, s.began = append(clients, mirrored.work), time.Now()
	}
	var batches check.Result
	var moves check.Results
	err = t.during(ctx, func(ctx context.Context) error {
		if err := s.injectBeside(ctx, clients); err != nil {
			return err
		}
		batches, moves = s.checkBatches(ctx), s.checkMoves(ctx)
		reader.finish(ctx)
		return s.awaitEqualCopies(ctx) // the standby may be new
	})
	stop()
	s.sum()
	if err != nil {
		return err
	}
	if result.record.Version, err = c.Version(ctx); err != nil {
		return err
	}
	// This comes first: ending a transaction in doubt takes a revision, and the trial expects quiet.
	cfg.Progress("checking the transactions across groups")
	spanning, err := across.check(ctx)
	if err != nil {
		return err
	}
	if result.Checks, err = t.check(ctx, load.MaxResend); err != nil {
		return err
	}
	counters, err := s.counters.check(ctx)
	if err != nil {
		return err
	}
	cfg.Progress("checking topics, timers, files, imports, SQL and conversions")
	ended, err := uploads.check(ctx, result.Faults["clock"] > 0)
	if err != nil {
		return err
	}
	mixed, err := features.check(ctx, result.Faults["clock"] > 0)
	if err != nil {
		return err
	}
	result.Checks = slices.Concat(result.Checks, counters, spanning, mixed, moves, live.check())
	result.Checks = append(result.Checks, ended, checkHolders(s.holders.writes, s.holders.fenced), reader.check(), s.checkBusy(), batches)
	if s.erasures != nil {
		cfg.Progress("checking the erasures")
		erased, err := s.erasures.check(ctx, cfg.Progress)
		if err != nil {
			return err
		}
		result.Checks = append(result.Checks, erased...)
	}
	if s.residents != nil {
		cfg.Progress("checking the residency and the quota")
		resident, err := s.residents.check(ctx)
		if err != nil {
			return err
		}
		result.Checks = slices.Concat(result.Checks, resident, s.checkSpread(ctx))
	}
	if users != nil {
		apart, err := users.check(ctx, result.Faults["clock"] > 0)
		if err != nil {
			return err
		}
		result.Checks = append(result.Checks, apart)
	}
	if mirrored != nil {
		equal, err := mirrored.verify(ctx, "mirror_equal")
		if err != nil {
			return err
		}
		result.Checks = append(result.Checks, equal)
	}
	if s.deployed != nil {
		cfg.Progress("checking the deployed application")
		deployed, err := s.deployed.check(ctx)
		if err != nil {
			return err
		}
		result.Checks = append(result.Checks, deployed...)
	}
	restored, err := s.checkBackup(ctx)
	if err != nil {
		return err
	}
	result.Checks = append(result.Checks, restored...)
	return result.Checks.Failure()
}

// injectBeside runs clients during injectAndRecover, and then stops them, the last first.
func (s *storm) injectBeside(ctx context.Context, clients []func(context.Context, <-chan struct{}) error) error {
	if len(clients) == 0 {
		return s.injectAndRecover(ctx)
	}
	return await.Beside(ctx, clients[0], func(ctx context.Context) error { return s.injectBeside(ctx, clients[1:]) })
}

// injectAndRecover makes all waves, and waits until the cluster has recovered.
func (s *storm) injectAndRecover(ctx context.Context) error {
	if err := s.makeWaves(ctx); err != nil {
		return err
	}
	s.result.Seconds = time.Since(s.began).Seconds()
	calm := time.Now()
	if err := s.recover(ctx); err != nil {
		return fmt.Errorf("all faults have ended, but the cluster does not recover: %w", err)
	}
	s.result.Recovery = time.Since(calm).Seconds()
	return nil
}

// checkBatches checks that the shared clients combine their calls. The other clients must have
// stopped, because they send batches too. The transfers must still run.
func (s *storm) checkBatches(ctx context.Context) check.Result {
	first := int64(-1)
	err := harness.Await(ctx, cluster.Patience, "the shared clients send batches", func(ctx context.Context) (err error) {
		if s.result.Batches, err = s.cluster.Served(ctx, "batch", s.cluster.Servers()...); err != nil {
			return err
		}
		if first < 0 {
			first = s.result.Batches
		}
		if s.result.Batches == first {
			return errors.New("the nodes get only single requests")
		}
		return nil
	})
	var f check.Finding
	if err != nil {
		f.Add("%v", err)
	}
	return f.Result("batches", "%d since the nodes last started", s.result.Batches)
}

// sum fills in the counts.
func (s *storm) sum() {
	r, n := s.result, s.pool.Counts()
	r.Transfers, r.Unknown, r.Resolved, r.Errors = s.pool.Acknowledged(), n.Unknown, n.Resolved, n.Errors
	r.Shared, r.Operations, r.Missing = s.pool.SharedCommits(), s.operations(), s.missing.Load()
}

// checkBusy checks that there were enough operations for the other checks to be meaningful.
func (s *storm) checkBusy() check.Result {
	var f check.Finding
	rate := float64(s.result.Transfers+int64(s.result.Operations)) / s.result.Seconds
	if rate < s.Least {
		f.Add("%.1f operations per second are fewer than %v: a run with little load proves nothing", rate, s.Least)
	}
	if s.result.Shared == 0 {
		f.Add("no transfer committed through a shared client")
	}
	return f.Result("busy", "%.0f operations per second during the faults", rate)
}
