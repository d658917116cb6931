package admin

import (
	"context"
	"fmt"
	"slices"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/plan"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// isArriving reports whether a replica is the target of a move, and has no vote yet.
func (adm *Admin) isArriving(cat *catalog.Catalog, g catalog.Group, p catalog.Replica) bool {
	if _, replaces := cat.Replica(g.Name, p.Replaces); !replaces {
		return false
	}
	return !slices.ContainsFunc(adm.Monitor.GroupStatus(cat, g).Partitions, func(s api.PartitionStatus) bool {
		return s.Node == cat.NodeName(p.Node) && s.Votes
	})
}

// redirectMove sends a move elsewhere whose target is drained, or returns why it can't yet.
// A move of the new replica itself would leave the old one behind.
func (adm *Admin) redirectMove(ctx context.Context, sys *replica.Replica, cat *catalog.Catalog, g catalog.Group, added catalog.Replica) (string, error) {
	isAutomatic := slices.ContainsFunc(cat.Moves.ByGroup[g.Name], func(m catalog.Move) bool {
		return m.Status == api.MoveRunning && m.To == added.Node
	})
	if isAutomatic {
		return "", nil // package mover withdraws it, and chooses again by its own rules
	}
	source, _ := cat.Node(added.Replaces)
	drained, _ := cat.Node(added.Node)
	c := adm.Placer.Cluster(cat)
	supposeCancelled(c, added)
	to, reason := adm.destination(cat, c, g, source, drained)
	if reason == "" {
		if refused := c.Move(g.Name, source.Name, to.Name); refused != nil {
			reason = refused.Detail
		}
	}
	if reason != "" {
		return fmt.Sprintf("it receives a copy from %s; cancel that with lockstep partition remove %s %s, or let it go elsewhere: %s",
			source.Name, g.Name, drained.Name, reason), nil
	}
	if adm.Self.Halted("evacuate " + g.Name) {
		return "", nil
	}
	return "", adm.Catalog.Apply(ctx, sys, redirection(added, txlog.NodeID(to.ID)))
}

// supposeCancelled shows the cluster as if a new replica were leaving.
func supposeCancelled(c *plan.Cluster, added catalog.Replica) {
	for _, g := range c.Groups {
		for i := range g.Replicas {
			if p := &g.Replicas[i]; g.Name == added.Group && p.Node == uint64(added.Node) {
				p.Leaving, p.Replaces = true, 0
			}
		}
	}
}

// redirection returns the transaction that cancels a move and begins it again, so that it is never half done.
// It is no procedure, because it must also work with the catalogs of earlier formats.
func redirection(added catalog.Replica, to txlog.NodeID) map[string]any {
	type step = map[string]any
	cancelled, counter := []string{"params.group", "params.cancelled"}, []string{"'replica/' + params.group"}
	return map[string]any{
		"params": map[string]any{"group": added.Group, "source": added.Replaces.String(), "cancelled": added.Node.String(), "to": to.String()},
		"steps": []step{
			{"get": step{"table": "partitions", "key": cancelled, "as": "added"}},
			{"get": step{"table": "nodes", "key": []string{"params.to"}, "as": "node"}},
			{"require": step{"expr": "added.replaces == params.source && node.state == '' && node.dedicated in ['', params.group]", "code": catalog.CodeStale}},
			{"update": step{"table": "partitions", "key": cancelled, "set": step{"state": "'leaving'", "replaces": "''"}}},
			{"get": step{"table": "counters", "key": counter, "as": "counter"}},
			{"update": step{"table": "counters", "key": counter, "set": step{"next": "row.next + 1"}}},
			{"insert": step{"table": "partitions", "row": step{
				"group": "params.group", "node": "params.to", "replica": "counter.next", "first": "0", "kind": "added.kind", "replaces": "params.source",
			}}},
		},
	}
}
