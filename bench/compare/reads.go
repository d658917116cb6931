package compare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"lockstep/bench/stats"
)

// prepareReads makes the turns read accounts. Lockstep's client combines reads by itself, so a peer that
// can pipeline gets a second line in which it does.
func (s *competitor) prepareReads(ctx context.Context, cfg *Config) (err error) {
	if _, ok := s.tellers[0].(Reader); !ok {
		return errors.New("its client can't read: leave the row of reads out")
	}
	// Different balances show if a read gets the wrong account, or an old value.
	if _, err := s.turnOfRow(ctx, &Config{Duration: cfg.Duration / 10}); err != nil {
		return err
	}
	if s.balances, err = s.peer.Balances(ctx); err != nil {
		return err
	}
	if len(s.balances) != cfg.Accounts {
		return fmt.Errorf("%d accounts were created, but %d exist", cfg.Accounts, len(s.balances))
	}
	for i := range s.tellers {
		s.draws = append(s.draws, rand.New(rand.NewPCG(cfg.Seed, uint64(i))))
	}
	s.how = s.peer.About().Read
	if err := s.chooseDepth(ctx, cfg); err != nil || s.depth == 0 {
		return err
	}
	depth := s.depth
	s.depth = 0
	s.addVariant(fmt.Sprintf("the same in pipelines; fastest with %d per connection", depth), func(ctx context.Context) (stats.Figures, error) {
		s.depth = depth
		defer func() { s.depth = 0 }()
		return s.turnOfRow(ctx, cfg)
	})
	return nil
}

// read makes the next read, or pipeline of reads, on the i-th connection, and checks the answers.
func (s *competitor) read(ctx context.Context, i int) (int64, error) {
	depth := max(1, s.depth)
	accounts := make([]int, min(depth, len(s.tellers)-i*depth))
	for n := range accounts {
		accounts[n] = s.draws[i].IntN(len(s.balances))
	}
	got := make([]int64, len(accounts))
	if err := s.tellers[i].(Reader).Read(ctx, accounts, got); err != nil {
		return 0, err
	}
	for n, account := range accounts {
		if got[n] != s.balances[account] {
			return 0, fmt.Errorf("a read of account %d gave %d, but it has %d", account, got[n], s.balances[account])
		}
	}
	return int64(len(accounts)), nil
}
