package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/chaos"
	"lockstep/bench/report"
	"lockstep/bench/tamper"
	"lockstep/bench/wire"
)

// StormConfig configures a run that injects faults of all kinds, alone and together, under load.
type StormConfig struct {
	Cluster     ClusterConfig // bench must start it itself: no Servers
	Time        time.Duration // after this time, no new wave of faults begins
	Longest     time.Duration // longest duration of a fault
	Faults      []string      // those of StormFaults to draw from; none: all
	Script      []Stroke      // strokes to make instead of random ones
	Connections int           // each sends one transfer after another; spread over the nodes
	Accounts    int
	Least       float64 // average operations per second below which the run proves nothing
	Seed        uint64

	// Progress receives messages about the progress. Told receives each stroke as a line; the lines
	// together form a list that repeats the storm. nil: none.
	Progress func(string)
	Told     func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *StormConfig) Validate() error {
	for _, name := range c.Faults {
		if _, err := findStormFault(name); err != nil {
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
	return validWork(c.Connections, c.Accounts)
}

// Storm is the result of RunStorm.
type Storm struct {
	Seed       uint64           `json:"seed"`
	Waves      int              `json:"waves"`
	Faults     map[string]int   `json:"faults"` // how often each was injected
	Damage     map[string]int   `json:"damage,omitempty"`
	Refused    int              `json:"operations_refused"` // operators' actions that failed during faults
	LeftOut    []string         `json:"left_out,omitempty"` // faults that this system doesn't support, with the reason
	Missing    int64            `json:"packets_missing"`
	Transfers  int64            `json:"transfers"` // acknowledged
	Unknown    int64            `json:"unknown_outcomes"`
	Resolved   int64            `json:"unknown_outcomes_resolved"`
	Errors     map[string]int64 `json:"errors"`
	Operations int              `json:"history_operations"`
	Seconds    float64          `json:"seconds"` // until the last fault ended
	Recovery   float64          `json:"recovery_seconds"`
	Checks     Checks           `json:"checks"`

	kept record
}

// stormTask is the task that the storm's holders compete for.
const stormTask = "ferry"

// storm is the state of one run.
type storm struct {
	*StormConfig
	*trial
	day      *day // for the operators' actions
	rivals   *contenders
	holders  *taskHolders
	across   *acrossTrial
	features *featureTrial
	course   *course
	faults   []stormFault // the faults to draw from
	began    time.Time
	missing  atomic.Int64 // lost packets
	indexed  bool

	mu       sync.Mutex
	result   *Storm
	suspects []*Node       // nodes that may have ended by themselves
	struck   map[*Node]int // the number of strokes in progress at each node
}

// RunStorm starts a cluster, injects waves of faults, and checks that the cluster recovers and that
// the data is correct. An error of type *ChecksError comes with the result; the cluster's folder is
// then kept.
func RunStorm(ctx context.Context, cfg StormConfig) (*Storm, error) {
	cfg.Cluster.Schema, cfg.Cluster.Nodes, cfg.Cluster.Copies = chaos.Schema, stormNodes, clusterNodes
	cfg.Cluster.WireSeed = cfg.Seed
	cfg.Progress = orDiscard(cfg.Progress)
	cfg.Told = orDiscard(cfg.Told)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	result := &Storm{Seed: cfg.Seed, Faults: map[string]int{}, Damage: map[string]int{}}
	c, err := cfg.open(ctx, result)
	if err != nil {
		return nil, err
	}
	err = cfg.run(ctx, c, result)
	return result, c.finish(err)
}

// open starts a cluster that supports all faults, or as many as this system allows.
func (cfg *StormConfig) open(ctx context.Context, result *Storm) (*Cluster, error) {
	cfg.Progress("starting the cluster")
	cfg.Cluster.Apart, cfg.Cluster.small, cfg.Cluster.syncs, cfg.Cluster.clocks = true, true, true, true
	for {
		c, err := Open(ctx, cfg.Cluster)
		switch {
		case errors.Is(err, tamper.ErrSyncs) && cfg.Cluster.syncs:
			cfg.Cluster.syncs = false
		case errors.Is(err, tamper.ErrClock) && cfg.Cluster.clocks:
			cfg.Cluster.clocks = false
		case errors.Is(err, wire.ErrUnavailable) && cfg.Cluster.Apart:
			cfg.Cluster.Apart = false
		case errors.Is(err, ErrFault) && cfg.Cluster.small:
			cfg.Cluster.small = false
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
		case f.realm == network && !cfg.Cluster.Apart, f.realm == disks && !cfg.Cluster.small,
			f.realm == syncs && !cfg.Cluster.syncs, f.realm == clocks && !cfg.Cluster.clocks:
		case f.realm == processes:
			all = append(all, f, f, f) // only few kinds affect processes, but they do the most harm
		default:
			all = append(all, f)
		}
	}
	return all
}

func (cfg *StormConfig) run(ctx context.Context, c *Cluster, result *Storm) error {
	t, err := newTrial(ctx, c, cfg.Connections, cfg.Accounts, cfg.Seed, cfg.Progress)
	if err != nil {
		return err
	}
	defer t.close()
	across, err := newAcrossTrial(ctx, c, cfg.Seed)
	if err != nil {
		return err
	}
	features, err := newFeatureTrial(ctx, c, cfg.Seed)
	if err != nil {
		return err
	}
	uploads := &uploadTrial{cluster: c, group: features.group}
	s := &storm{StormConfig: cfg, trial: t, across: across, features: features, course: newCourse(), faults: cfg.drawn(), began: time.Now(), result: result}
	if len(s.faults) == 0 && len(cfg.Script) == 0 {
		return fmt.Errorf("%w here: %s", ErrFault, strings.Join(cfg.Faults, ", "))
	}
	s.day = &day{DayConfig: &DayConfig{Progress: cfg.Progress, Seed: cfg.Seed}, trial: t, course: s.course}
	result.kept = cfg.record(s.course)
	stop := s.course.following(ctx, t.pool.commits)
	defer stop()
	s.rivals = &contenders{cluster: c, run: newRun(), seed: cfg.Seed}
	s.holders = &taskHolders{cluster: c, task: stormTask, seed: cfg.Seed}
	if err := errors.Join(s.rivals.prepare(ctx), s.holders.prepare(ctx)); err != nil {
		return err
	}
	err = t.during(ctx, func(ctx context.Context) error {
		return beside(ctx, s.rivals.work, func(ctx context.Context) error {
			return beside(ctx, s.holders.work, func(ctx context.Context) error {
				return beside(ctx, across.work, func(ctx context.Context) error {
					return beside(ctx, features.work, func(ctx context.Context) error { return beside(ctx, uploads.work, s.injectAndRecover) })
				})
			})
		})
	})
	stop()
	s.sum()
	if err != nil {
		return err
	}
	if result.kept.version, err = c.version(ctx); err != nil {
		return err
	}
	// This comes first: ending a transaction in doubt takes a revision, and the trial expects quiet.
	cfg.Progress("checking the transactions across groups")
	spanning, err := across.check(ctx)
	if err != nil {
		return err
	}
	if result.Checks, err = t.check(ctx, maxResend); err != nil {
		return err
	}
	rivals, err := s.rivals.check(ctx)
	if err != nil {
		return err
	}
	cfg.Progress("checking topics, timers, files, imports and conversions")
	ended, err := uploads.check(ctx, result.Faults["clock"] > 0)
	if err != nil {
		return err
	}
	mixed, err := features.check(ctx, result.Faults["clock"] > 0)
	if err != nil {
		return err
	}
	result.Checks = append(slices.Concat(result.Checks, rivals, spanning, mixed), ended, checkHolders(s.holders.writes, s.holders.fenced), s.checkBusy())
	return result.Checks.Failure()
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

// sum fills in the counts.
func (s *storm) sum() {
	r, n := s.result, s.pool.counts()
	r.Transfers, r.Unknown, r.Resolved, r.Errors = s.pool.acknowledged(), n.Unknown, n.Resolved, n.Errors
	r.Operations, r.Missing = s.operations(), s.missing.Load()
}

// checkBusy checks that there were enough operations for the other checks to be meaningful.
func (s *storm) checkBusy() Check {
	var f finding
	rate := float64(s.result.Transfers+int64(s.result.Operations)) / s.result.Seconds
	if rate < s.Least {
		f.add("%.1f operations per second are fewer than %v: a run with little load proves nothing", rate, s.Least)
	}
	return f.check("busy", "%.0f operations per second during the faults", rate)
}

// makeWaves makes one wave after another until the time is up or the script is done.
func (s *storm) makeWaves(ctx context.Context) error {
	script := s.Script
	for number := 1; ; number++ {
		var wave []Stroke
		if len(s.Script) == 0 {
			if time.Since(s.began) >= s.Time {
				return nil
			}
			wave = drawWave(s.Seed, number, s.faults, s.Longest)
		} else {
			end := 0
			for end < len(script) && script[end].Wave == script[0].Wave {
				end++
			}
			if wave, script = script[:end], script[end:]; len(wave) == 0 {
				return nil
			}
		}
		if err := s.wave(ctx, wave); err != nil {
			return fmt.Errorf("wave %d: %w", number, err)
		}
		s.result.Waves++
	}
}

// wave makes strokes that overlap, ends them, and waits until transactions commit.
func (s *storm) wave(ctx context.Context, strokes []Stroke) error {
	began := time.Now()
	s.suspects, s.struck = nil, map[*Node]int{}
	if err := beside(ctx, s.tendSuspects, func(ctx context.Context) error { return s.overlap(ctx, strokes) }); err != nil {
		return err
	}
	for _, n := range s.suspects {
		if err := s.cluster.revive(ctx, n); err != nil {
			return err
		}
	}
	s.pool.resetNodes()
	err := s.pool.gaps.awaitCommit(ctx, 0)
	var names []string
	for _, k := range strokes {
		names = append(names, k.Fault)
	}
	s.course.note(report.Event{What: strings.Join(names, ", "), Fault: true}, began, time.Now())
	return err
}

// overlap makes each stroke at its time, and waits until all have ended.
func (s *storm) overlap(ctx context.Context, strokes []Stroke) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, k := range strokes {
		g.Go(func() error {
			rest(ctx, k.After)
			s.strike(k, 1)
			defer s.strike(k, -1)
			if err := s.stroke(ctx, k); err != nil {
				return fmt.Errorf("%s: %w", k, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// leftOut is the prefix of the message about a stroke that isn't supported here.
const leftOut = "left out: "

// stroke makes one stroke, and logs it before and after.
func (s *storm) stroke(ctx context.Context, k Stroke) error {
	f, err := findStormFault(k.Fault)
	if err != nil {
		return err
	}
	s.Progress(k.String())
	at := time.Since(s.began).Seconds()
	end, what, err := f.do(ctx, s, k)
	if err == nil && end != nil {
		rest(ctx, k.For)
		err = end()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !strings.HasPrefix(what, leftOut) {
		s.result.Faults[k.Fault]++
	}
	if err != nil {
		what = "failed: " + err.Error()
	}
	s.Told(strings.ReplaceAll(fmt.Sprintf("%s  # %.1f to %.1f s  %s", k, at, time.Since(s.began).Seconds(), what), "\n", " | "))
	return err
}

// nodes returns the nodes that a stroke affects.
func (s *storm) nodes(k Stroke) (all []*Node) {
	for _, number := range k.Nodes {
		all = append(all, s.cluster.Nodes()[number-1])
	}
	return all
}

func (s *storm) startAll(nodes []*Node) error {
	for _, n := range nodes {
		if err := s.cluster.Start(n); err != nil {
			return err
		}
	}
	return nil
}

func (s *storm) damaged(what, how string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Damage[what+": "+how]++
}

// refused counts an operator's action that failed during a fault. This is not a failure of the run.
func (s *storm) refused(err error) (what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Refused++
	return "refused: " + err.Error()
}

// recover waits until all nodes are ready, transactions commit, and all copies are present and
// equal.
func (s *storm) recover(ctx context.Context) error {
	s.Progress("all faults have ended: waiting for the recovery")
	if net := s.cluster.Wire(); net != nil {
		net.Heal()
	}
	return s.whole(ctx)
}

// whole waits until every node is ready and all copies are equal.
func (s *storm) whole(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	if err := s.cluster.WaitReady(ctx); err != nil {
		return err
	}
	if err := s.pool.gaps.awaitCommit(ctx, 0); err != nil {
		return err
	}
	return poll(ctx, "all copies are equal", func(context.Context) error {
		if err := s.cluster.Fault(); err != nil {
			return err
		}
		return s.equal(ctx)
	})
}

// equal compares the copies of every group. It returns an error if some are still missing.
func (s *storm) equal(ctx context.Context) error {
	for _, group := range append([]string{s.features.group}, s.across.groups...) {
		if err := s.equalIn(ctx, group); err != nil {
			return fmt.Errorf("group %s: %w", group, err)
		}
	}
	return nil
}

func (s *storm) equalIn(ctx context.Context, group string) error {
	v, err := s.cluster.Client().Verify(ctx, group, compareTime)
	if err != nil {
		return err
	}
	if len(v.Partitions) < clusterNodes {
		return fmt.Errorf("there are %d copies", len(v.Partitions))
	}
	if c := checkDigests(v); !c.OK {
		return errors.New(strings.Join(c.Anomalies, "; "))
	}
	return nil
}
