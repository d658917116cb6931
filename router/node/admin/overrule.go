package admin

import (
	"context"
	"fmt"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/settings"
)

// CheckOverruling refuses overruled replicas of a new group that would move away again, because the catalog can't remember them.
func (adm *Admin) CheckOverruling(cat *catalog.Catalog, spec api.GroupSpec, nodes []catalog.Node) error {
	moves, _ := spec.Settings[settings.KeyMoves].(string)
	if !spec.OverrulePolicy || moves == "" {
		return nil
	}
	return adm.checkOverruling(cat, policy.Group{Name: spec.Name, Labels: spec.Labels}, moves, nodes...)
}

func (adm *Admin) checkOverruling(cat *catalog.Catalog, g policy.Group, moves string, nodes ...catalog.Node) error {
	if cat.Format >= engine.FormatSafety || moves == settings.MovesManual {
		return nil
	}
	c := adm.Placer.Cluster(cat)
	for _, n := range nodes {
		if _, is := c.Overruled(g, uint64(n.ID)); is {
			return upgrade.Check("unless its group has moves=manual, a copy against its policy needs", engine.FormatSafety, cat.Format)
		}
	}
	return nil
}

// KeepOverruled makes healing and balancing leave a group's replicas on these nodes alone, if its policy excludes them.
// The replicas must be in the catalog already, because package mover forgets the verdicts for others.
func (adm *Admin) KeepOverruled(ctx context.Context, group string, nodes ...catalog.Node) error {
	type step = map[string]any
	_, err := adm.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		g, exists := cat.Group(group)
		if !exists || cat.Format < engine.FormatSafety {
			return nil, nil
		}
		c := adm.Placer.Cluster(cat)
		var steps []step
		params := map[string]any{}
		for i, n := range nodes {
			if verdict, is := c.Overruled(policy.Group{Name: group, Labels: g.Labels}, uint64(n.ID)); is {
				param := fmt.Sprint("counter", i)
				params[param] = catalog.OverruledCounter(catalog.Place{Group: group, Node: n.ID})
				steps = append(steps, step{"upsert": step{"table": "counters", "row": step{"name": "params." + param, "next": fmt.Sprint(verdict)}}})
			}
		}
		if steps == nil {
			return nil, nil
		}
		return map[string]any{"steps": steps, "params": params}, nil
	})
	if err != nil {
		const unsure = "the copies are being made, but may move away again, because the catalog has not confirmed that the policy is overruled (%v): " +
			"run lockstep partition add %s NODE --overrule-policy for each of them"
		return &api.Problem{Code: "outcome_unknown", Group: group, Detail: fmt.Sprintf(unsure, err, group)}
	}
	return nil
}

// awaitCreated is waitForGroup for the request that has created a group, or repeats that.
func (adm *Admin) awaitCreated(ctx context.Context, spec api.GroupSpec) (api.GroupStatus, error) {
	if spec.OverrulePolicy {
		cat := adm.Catalog.Current()
		var first []catalog.Node
		for _, row := range cat.Nodes {
			if p, has := cat.Replica(spec.Name, row.ID); has && p.FirstID != 0 {
				first = append(first, row)
			}
		}
		if err := adm.KeepOverruled(ctx, spec.Name, first...); err != nil {
			return api.GroupStatus{}, err
		}
	}
	return adm.waitForGroup(ctx, spec.Name)
}
