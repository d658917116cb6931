package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/check"
	"lockstep/bench/load"
	"lockstep/bench/stats"
)

// competitor is one of the compared databases, with its clients and their answers.
type competitor struct {
	peer      Peer
	tellers   []Teller
	how       string          // it makes transfers in this row
	depth     int             // transfers in a pipeline; 0: no pipelines
	journal   *load.Journal   // has the same transfers for all
	transfers []stats.Figures // by turn
	puts      []stats.Figures
	gaps      []float64    // by kill, in milliseconds
	doubts    atomic.Int64 // transfers whose outcome is unknown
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
	f, err := s.transferTurn(ctx, cfg)
	if err != nil {
		return err
	}
	s.transfers = append(s.transfers, f)
	if _, ok := s.tellers[0].(Putter); !ok || cfg.row != "" {
		return nil
	}
	var puts atomic.Int64
	f, err = s.work(ctx, cfg, func(ctx context.Context, i int) (int64, error) {
		d := s.journal.Draw(i, int(puts.Add(1)))
		return 1, s.tellers[i].(Putter).Put(ctx, d.From)
	})
	s.puts = append(s.puts, f)
	return err
}

// transferTurn makes transfers for the measured time.
func (s *competitor) transferTurn(ctx context.Context, cfg *Config) (stats.Figures, error) {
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
	from := time.Now().Add(cfg.Warmup)
	to := from.Add(cfg.Duration)
	meters := make([]*stats.Meter, s.connections())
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
	for i := range checks {
		checks[i].Name = s.peer.About().Name + "_" + checks[i].Name
	}
	return checks, nil
}

// compared returns the competitor's lines of the table, with the ratio to Lockstep.
func (s *competitor) compared(own *competitor) []Line {
	if len(s.transfers) == 0 {
		about := s.peer.About()
		return []Line{{Name: about.Name, Work: about.Transfer, Failovers: s.failovers(own), Version: about.Version, Settings: about.Settings}}
	}
	lines := []Line{s.line(s.how, s.transfers, own)}
	lines[0].Failovers = s.failovers(own)
	if len(s.puts) > 0 {
		lines = append(lines, s.line("no transfer: a put of one key", s.puts, own))
	}
	return lines
}

func (s *competitor) line(work string, turns []stats.Figures, own *competitor) Line {
	var ratios []float64 // of Lockstep's turn and this one's next to it
	for i, f := range turns {
		ratios = append(ratios, *f.PerSecond/max(1, *own.transfers[i].PerSecond))
	}
	m, about := stats.Medians(turns), s.peer.About()
	line := Line{
		Name: about.Name, Work: work, Version: about.Version, Settings: about.Settings,
		PerSecond: *m.PerSecond, P50: *m.P50, P99: *m.P99, Ratio: stats.Median(slices.Clone(ratios)),
		turns: turns,
	}
	switch {
	case s == own:
		line.Ratio = 1 // even if a turn was too short for a commit
	case line.Ratio > 1:
		line.Faster = about.Name
	default:
		line.Faster = own.peer.About().Name
	}
	return line
}
