package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/stats"
)

// Failovers has the gaps that clients saw when the primary was killed. A gap is the longest time
// between two successive commits of any client.
type Failovers struct {
	Gap     *float64 `json:"failover_gap_ms"` // median
	Longest *float64 `json:"longest_gap_ms"`
	Sooner  string   `json:"sooner"` // the faster of Lockstep and this one, or a note that this one has no failover
}

// killPrimaries repeatedly kills the primary of each Survivor under load, and checks the balances.
// It starts the tuned peers, which are measured only here, and returns them too.
func (r *Result) killPrimaries(ctx context.Context, cfg *Config, all []*competitor) ([]*competitor, error) {
	for _, s := range all {
		if err := r.killPrimary(ctx, cfg, s); err != nil {
			return nil, err
		}
	}
	for _, start := range cfg.Tuned {
		cfg.Progress("starting a peer with settings for a fast failover")
		p, err := start(ctx)
		if err != nil {
			return nil, err
		}
		s := &competitor{peer: p}
		if err = s.prepare(ctx, cfg); err == nil {
			err = r.killPrimary(ctx, cfg, s)
		}
		if closed := s.close(); err != nil || closed != nil {
			return nil, errors.Join(err, closed)
		}
		all = append(all, s)
	}
	return all, nil
}

func (r *Result) killPrimary(ctx context.Context, cfg *Config, s *competitor) error {
	p, ok := s.peer.(Survivor)
	if !ok {
		return nil
	}
	name := s.peer.About().Name
	if own, ok := p.(*ownPeer); ok {
		own.pool.FollowPrimary(false)
	}
	m := load.NewGapMeter()
	err := s.transferWhile(ctx, m, func(ctx context.Context) error {
		for i := range cfg.Kills {
			cfg.Progress(fmt.Sprintf("killing the primary, %d of %d: %s", i+1, cfg.Kills, name))
			if err := s.killOnce(ctx, p, m); err != nil {
				return fmt.Errorf("kill %d of the primary: %w", i+1, err)
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	checks, err := s.check(ctx)
	if err != nil {
		return fmt.Errorf("%s: reading the balances: %w", name, err)
	}
	r.addChecks(checks, "_after_kills")
	return nil
}

// killOnce kills the primary once.
func (s *competitor) killOnce(ctx context.Context, p Survivor, m *load.GapMeter) error {
	if err := m.AwaitCommit(ctx, load.SettleTime); err != nil {
		return fmt.Errorf("before the kill: %w", err)
	}
	m.Reset()
	revive, err := p.KillPrimary(ctx)
	if err != nil {
		return err
	}
	if err := m.AwaitCommit(ctx, load.GapTime); err != nil {
		return err
	}
	s.gaps = append(s.gaps, stats.Millis(m.Longest()))
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	return revive(ctx)
}

// transferWhile makes transfers with all clients as long as f runs. It tries a failed transfer again,
// although its outcome is unknown: a peer's user can't do more.
func (s *competitor) transferWhile(ctx context.Context, m *load.GapMeter, f func(context.Context) error) error {
	_, own := s.peer.(*ownPeer) // its clients retry until the outcome is known
	over := make(chan struct{})
	last := make([]error, len(s.tellers))
	g, ctx := errgroup.WithContext(ctx)
	for i := range s.tellers {
		g.Go(func() error {
			for pause := load.FirstPause; ; {
				select {
				case <-over:
					return nil
				case <-ctx.Done():
					return context.Cause(ctx)
				default:
				}
				done, err := s.transfer(ctx, i)
				switch {
				case err != nil && own:
					return err
				case err != nil:
					last[i] = err
					s.doubts.Add(1)
					await.Sleep(ctx, pause)
					pause = min(2*pause, load.LongestPause)
				case done:
					m.Commit(time.Now())
					pause = load.FirstPause
				}
			}
		})
	}
	g.Go(func() error {
		defer close(over)
		return f(ctx)
	})
	if err := g.Wait(); err != nil {
		return errors.Join(err, last[0]) // the clients' error shows the cause
	}
	return nil
}

// failovers summarizes the gaps and compares them with Lockstep's.
func (s *competitor) failovers(own *competitor) *Failovers {
	switch {
	case len(own.gaps) == 0:
		return nil // no primary was killed
	case len(s.gaps) == 0:
		return &Failovers{Sooner: "no failover built in"}
	}
	middle, longest := stats.Median(s.gaps), slices.Max(s.gaps)
	f := &Failovers{Gap: &middle, Longest: &longest}
	switch {
	case s == own:
	case middle < stats.Median(own.gaps):
		f.Sooner = s.peer.About().Name
	default:
		f.Sooner = own.peer.About().Name
	}
	return f
}
