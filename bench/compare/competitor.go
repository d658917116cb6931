package compare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/check"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/stats"
)

// competitor is one of the compared databases, with its clients and their answers.
type competitor struct {
	peer      Peer
	tellers   []Teller
	how       string        // it does the work of this row
	depth     int           // operations in a pipeline; 0: no pipelines
	journal   *load.Journal // has the same transfers for all
	turns     []stats.Figures
	variants  []*variant
	balances  []int64      // that reads must find; nil: the turns make transfers
	draws     []*rand.Rand // of reads, by connection
	disturbed int          // turns that began on a busy machine
	gaps      []float64    // by kill, in milliseconds
	doubts    atomic.Int64 // transfers whose outcome is unknown
}

// variant is other work of a competitor in the same row. It has its own turns and its own line.
type variant struct {
	work  string
	run   func(context.Context) (stats.Figures, error)
	turns []stats.Figures
}

func (s *competitor) addVariant(work string, run func(context.Context) (stats.Figures, error)) {
	s.variants = append(s.variants, &variant{work: work, run: run})
}

func (s *competitor) prepare(ctx context.Context, cfg *Config) error {
	s.journal = load.NewJournal(cfg.Seed, cfg.Accounts, cfg.Connections)
	if err := s.peer.Open(ctx, cfg.Accounts, load.FirstBalance); err != nil {
		return fmt.Errorf("creating accounts: %w", err)
	}
	for range cfg.Connections {
		t, err := s.peer.Connect(ctx)
		if err != nil {
			return fmt.Errorf("connecting: %w", err)
		}
		s.tellers = append(s.tellers, t)
	}
	if cfg.reading {
		return s.prepareReads(ctx, cfg)
	}
	if _, ok := s.tellers[0].(Putter); ok && cfg.row == "" {
		s.addVariant("no transfer: a put of one key", func(ctx context.Context) (stats.Figures, error) { return s.putTurn(ctx, cfg) })
	}
	if s.how = s.peer.About().Transfer; !cfg.pipelining {
		return nil
	}
	err := s.chooseDepth(ctx, cfg)
	if s.how = s.peer.About().Pipeline; s.depth > 0 {
		s.how += fmt.Sprintf("; fastest with %d per connection", s.depth)
	}
	return err
}

// connections returns the number of clients that work at once.
func (s *competitor) connections() int {
	depth := max(1, s.depth)
	return (len(s.tellers) + depth - 1) / depth
}

func (s *competitor) close() error {
	var failed error
	for _, t := range s.tellers {
		failed = errors.Join(failed, t.Close())
	}
	if err := errors.Join(failed, s.peer.Close()); err != nil {
		return fmt.Errorf("stopping %s: %w", s.peer.About().Name, err)
	}
	return nil
}

// turn does one turn of each kind of work.
func (s *competitor) turn(ctx context.Context, cfg *Config) error {
	measure := func(turns *[]stats.Figures, run func(context.Context) (stats.Figures, error)) error {
		quiet, err := awaitQuiet(ctx, cfg.Duration/2, busySeconds)
		if err != nil {
			return err
		}
		if !quiet {
			s.disturbed++
		}
		f, err := run(ctx)
		*turns = append(*turns, f)
		return err
	}
	err := measure(&s.turns, func(ctx context.Context) (stats.Figures, error) { return s.turnOfRow(ctx, cfg) })
	for _, v := range s.variants {
		if err == nil {
			err = measure(&v.turns, v.run)
		}
	}
	return err
}

func (s *competitor) putTurn(ctx context.Context, cfg *Config) (stats.Figures, error) {
	var puts atomic.Int64
	return s.work(ctx, cfg, func(ctx context.Context, i int) (int64, error) {
		d := s.journal.Draw(i, int(puts.Add(1)))
		return 1, s.tellers[i].(Putter).Put(ctx, d.From)
	})
}

// turnOfRow makes the row's reads or transfers for the measured time.
func (s *competitor) turnOfRow(ctx context.Context, cfg *Config) (stats.Figures, error) {
	if s.balances != nil {
		return s.work(ctx, cfg, s.read)
	}
	if s.depth > 0 {
		return s.work(ctx, cfg, s.pipeline)
	}
	return s.work(ctx, cfg, func(ctx context.Context, i int) (int64, error) {
		done, err := s.transfer(ctx, i)
		return count(done), err
	})
}

func count(done bool) int64 {
	if done {
		return 1
	}
	return 0
}

// transfer does the next transfer of a client and records the answer.
func (s *competitor) transfer(ctx context.Context, i int) (bool, error) {
	done, err := s.tellers[i].Transfer(ctx, s.journal.Next(i))
	if err != nil {
		return false, err
	}
	s.journal.Record(i, done)
	return done, nil
}

// work runs a closed loop on all connections for the measured time.
func (s *competitor) work(ctx context.Context, cfg *Config, do func(ctx context.Context, i int) (commits int64, err error)) (stats.Figures, error) {
	return closedLoop(ctx, cfg, s.connections(), do)
}

// closedLoop lets each caller do one thing after another, through the warm-up and the measured time.
func closedLoop(ctx context.Context, cfg *Config, callers int, do func(ctx context.Context, i int) (commits int64, err error)) (stats.Figures, error) {
	from := time.Now().Add(cfg.Warmup)
	to := from.Add(cfg.Duration)
	meters := make([]*stats.Meter, callers)
	g, ctx := errgroup.WithContext(ctx)
	for i := range meters {
		meters[i] = stats.NewMeter(from, to)
		g.Go(func() error {
			for began := time.Now(); !began.After(to); began = time.Now() {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				commits, err := do(ctx, i)
				if err != nil {
					return err
				}
				meters[i].Record(began, time.Now(), commits)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return stats.Figures{}, err
	}
	all := stats.NewMeter(from, to)
	for _, m := range meters {
		all.Add(m)
	}
	return all.Figures(false), nil
}

// check checks the total and the balances against the acknowledged transfers. If the outcome of
// some transfers is unknown, it checks only the total.
func (s *competitor) check(ctx context.Context) (check.Results, error) {
	balances, err := s.peer.Balances(ctx)
	if err != nil {
		return nil, err
	}
	checks := s.journal.Check(balances, s.doubts.Load() == 0)
	return harness.OfPart(s.peer.About().Name, checks), nil
}

// compared returns the competitor's lines of the table, with the ratio to Lockstep.
func (s *competitor) compared(own *competitor) []Line {
	if len(s.turns) == 0 {
		about := s.peer.About()
		return []Line{{Name: about.Name, Work: about.Transfer, Failovers: s.failovers(own), Version: about.Version, Settings: about.Settings}}
	}
	lines := []Line{s.line(s.how, s.turns, own)}
	lines[0].Failovers = s.failovers(own)
	if s == own {
		lines[0].Ratio = 1 // even if a turn was too short for a commit
	}
	for _, v := range s.variants {
		lines = append(lines, s.line(v.work, v.turns, own))
	}
	return lines
}

// ratio returns the median of the ratios of two rates within each turn.
func ratio(turns, base []stats.Figures) float64 {
	var ratios []float64
	for i, f := range turns {
		ratios = append(ratios, *f.PerSecond/max(1, *base[i].PerSecond))
	}
	return stats.Median(ratios)
}

func (s *competitor) line(work string, turns []stats.Figures, own *competitor) Line {
	m, about := stats.Medians(turns), s.peer.About()
	line := Line{
		Name: about.Name, Work: work, Version: about.Version, Settings: about.Settings,
		PerSecond: *m.PerSecond, P50: *m.P50, P99: *m.P99, Ratio: ratio(turns, own.turns),
		turns: turns,
	}
	switch {
	case s == own:
	case line.Ratio > 1:
		line.Faster = about.Name
	default:
		line.Faster = own.peer.About().Name
	}
	return line
}
