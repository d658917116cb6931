package trial

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
)

// recover waits until all nodes are ready, transactions commit, and all copies are present and
// equal.
func (s *storm) recover(ctx context.Context) error {
	s.Progress("all faults have ended: waiting for the recovery")
	if net := s.cluster.Wire(); net != nil {
		net.Heal()
	}
	return s.awaitEqualCopies(ctx)
}

// awaitEqualCopies waits until every node is ready and all copies are equal.
func (s *storm) awaitEqualCopies(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	if err := s.cluster.WaitReady(ctx); err != nil {
		return err
	}
	if err := s.pool.Gaps.AwaitCommit(ctx, 0); err != nil {
		return err
	}
	return await.Until(ctx, "all copies are equal", func(context.Context) error {
		if err := s.cluster.Fault(); err != nil {
			return err
		}
		return s.equal(ctx)
	})
}

// equal compares the copies of every group. It returns an error if some are still missing.
func (s *storm) equal(ctx context.Context) error {
	groups := append([]string{s.features.group}, s.across.groups...)
	if s.erasures != nil {
		groups = append(groups, s.erasures.group)
	}
	if s.deployed != nil {
		groups = append(groups, s.deployed.group)
	}
	if s.residents != nil {
		groups = append(groups, s.residents.groups()...)
	}
	for _, group := range groups {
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
	if len(v.Partitions) < cluster.DefaultNodes {
		return fmt.Errorf("there are %d copies", len(v.Partitions))
	}
	if c := cluster.CheckDigests(v); !c.OK {
		return errors.New(strings.Join(c.Anomalies, "; "))
	}
	return nil
}
