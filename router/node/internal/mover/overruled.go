package mover

import (
	"context"
	"slices"

	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/heal"
	"lockstep/router/node/internal/target"
	"lockstep/router/node/replica"
)

// maxForgotten keeps one transaction small. The next round forgets the rest.
const maxForgotten = 100

// forgetOverruled drops the overruled verdicts that have changed, or whose copies have left. So none excuses a later copy or ban.
func (s *Service) forgetOverruled(ctx context.Context, sys *replica.Replica, cat *catalog.Catalog, c *heal.Cluster) error {
	if len(cat.Overruled) == 0 || s.Placer.Uncompiled() != "" {
		return nil
	}
	var ended []string
	for at, verdict := range cat.Overruled {
		if !stillHolds(cat, c, at, verdict) && len(ended) < maxForgotten {
			ended = append(ended, catalog.OverruledCounter(at))
		}
	}
	if ended == nil {
		return nil
	}
	return s.Catalog.Apply(ctx, sys, cat.DropCounters(ended))
}

func stillHolds(cat *catalog.Catalog, c *heal.Cluster, at catalog.Place, verdict int64) bool {
	p, exists := cat.Replica(at.Group, at.Node)
	i := slices.IndexFunc(c.Nodes, func(n heal.Node) bool { return n.ID == uint64(at.Node) })
	if !exists || p.Leaving || i < 0 {
		return false
	}
	g, _ := cat.Group(at.Group)
	return verdict == target.Verdict(c.Policies, policy.Group{Name: g.Name, Labels: g.Labels}, c.Nodes[i].Node.Node, c.Now)
}
