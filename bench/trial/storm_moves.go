package trial

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/api"
	"lockstep/router/client"
)

// stormHealAfter is shorter than many faults, so that moves begin and are cancelled amid them.
const stormHealAfter = 2 * time.Second

// letFeaturesMove makes the copies of the group in which features meet heal and balance.
func (s *storm) letFeaturesMove(ctx context.Context) (err error) {
	if s.movesCopies, err = s.cluster.HasFormat(ctx, movesFormat); err != nil || !s.movesCopies {
		return err
	}
	_, err = s.cluster.Client().PutGroupSettings(ctx, s.features.group, fmt.Appendf(nil, `{"moves": "balance", "heal_after": %q}`, stormHealAfter))
	return err
}

// shunNode applies a policy that prefers any other node for that group's copies.
func shunNode(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
	if !s.movesCopies {
		return nil, leftOut + "this version of Lockstep moves no copies by itself", nil
	}
	ctx, cancel := context.WithTimeout(ctx, operationTime)
	defer cancel()
	node := s.nodes(k)[0].Name
	_, err := s.cluster.Request(ctx, "PUT", "/v1/policies/shun", map[string]any{
		"policy": "shun", "task": "copy", "groups": fmt.Sprintf("group.name == '%s'", s.features.group),
		"prefer": []map[string]any{{"expr": fmt.Sprintf("node.name != '%s'", node)}},
	})
	if err != nil {
		return nil, s.refused(err), nil
	}
	return nil, fmt.Sprintf("a policy keeps %s off %s", s.features.group, node), nil
}

// checkMoves waits until that group's moves have ended. It must then have as many copies as it began with.
func (s *storm) checkMoves(ctx context.Context) check.Results {
	if !s.movesCopies {
		return nil
	}
	group := s.features.group
	isOwn := func(m api.Move) bool { return m.Group == group && !m.Rests }
	isSpare := func(p client.PartitionStatus) bool { return !p.Votes || p.Leaving }
	var moves api.Moves
	err := harness.Await(ctx, cluster.Patience, "the moves have ended", func(ctx context.Context) (err error) {
		if moves, err = listMoves(ctx, s.cluster); err != nil {
			return err
		}
		if i := slices.IndexFunc(moves.Moves, isOwn); i >= 0 {
			return fmt.Errorf("one is left: %+v", moves.Moves[i])
		}
		g, err := harness.Group(ctx, s.cluster, group)
		if err == nil && (len(g.Partitions) != cluster.DefaultNodes || slices.ContainsFunc(g.Partitions, isSpare)) {
			return fmt.Errorf("the copies are %+v", g.Partitions)
		}
		return err
	})
	var f check.Finding
	if err != nil {
		f.Add("%v", err)
	}
	ended := map[string]int{}
	for _, m := range moves.Recent {
		ended[m.Cause+" "+m.Status]++
	}
	return check.Results{f.Result("moves_end", "the latest automatic ones: %v", ended)}
}
