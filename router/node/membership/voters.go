package membership

import (
	"context"
	"fmt"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/plan"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// ReconcileVoters makes the next change to the system group's members. It runs on that group's
// leader. Every node in the catalog becomes a member, up to plan.MaxVoters vote, and removed nodes
// leave. Each step is idempotent.
func (mem *Membership) ReconcileVoters(ctx context.Context, sys *replica.Replica) error {
	members, err := mem.settleMembers(ctx, sys)
	if err != nil {
		return err
	}
	// Read the members before the catalog: a member that the catalog lacks was then removed.
	if err := mem.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	cat := mem.Catalog.Current()
	all := mem.catalogMembers(cat, sys, &members)
	step := plan.NextMember(all, plan.MaxVoters)
	mem.busy.Store(step.Kind != plan.Nothing || mem.hasPendingWork(cat, all))
	if step.Kind != plan.Nothing && mem.Self.Halted("catalog "+cat.NodeName(txlog.NodeID(step.Node))) {
		return nil
	}
	at := cat.NodeName(txlog.NodeID(step.Node))
	switch step.Kind {
	case plan.TakeOut:
		mem.Self.Log.Info("removing a copy of the catalog from the system group", "replica", step.Replica, "at", at)
		return mem.alter(ctx, sys, func() error { return sys.Log.Remove(ctx, step.Replica) })
	case plan.HandOver:
		return mem.Leadership.HandOverGroup(ctx, sys)
	case plan.Promote:
		if err := mem.alter(ctx, sys, func() error { return sys.Log.Promote(ctx, step.Replica, txlog.NodeID(step.Node)) }); err != nil {
			return fmt.Errorf("give node %s its vote: %w", at, err)
		}
		mem.Self.Log.Info("a node has its vote in the system group", "peer", at)
		return nil
	case plan.Demote:
		mem.Self.Log.Info("a node loses its vote in the system group to another node", "peer", at)
		// A node stops its replica as soon as it has a new id. If that replica were still a member,
		// it would count towards the majority and never vote again.
		if err := mem.alter(ctx, sys, func() error { return sys.Log.Remove(ctx, step.Replica) }); err != nil {
			return fmt.Errorf("take the vote from node %s: %w", at, err)
		}
		return mem.renumber(ctx, sys, txlog.NodeID(step.Node), step.Replica)
	}
	return mem.addFollowers(ctx, sys, cat, &members)
}

// renumber gives a node a new replica id in the system group, in place of one that was removed.
func (mem *Membership) renumber(ctx context.Context, sys *replica.Replica, node txlog.NodeID, removed uint64) error {
	return mem.Catalog.Apply(ctx, sys, catalog.Call("replace_system", map[string]any{"id": node.String(), "replica": removed}))
}

// hasPendingWork reports whether a node is joining, waiting for a vote, draining or leaving.
func (mem *Membership) hasPendingWork(cat *catalog.Catalog, members []plan.Member) bool {
	soon := slices.Clone(members)
	for i := range soon {
		soon[i].CaughtUp = true
	}
	return plan.NextMember(soon, plan.MaxVoters).Kind != plan.Nothing || len(members) < len(cat.Nodes) ||
		slices.ContainsFunc(cat.Nodes, func(row catalog.Node) bool { return row.State == catalog.StateDraining || row.Leaving })
}

// addFollowers adds the catalog's nodes that aren't members. That happens if their former replica
// was removed, or if the node that admitted them stopped halfway.
func (mem *Membership) addFollowers(ctx context.Context, sys *replica.Replica, cat *catalog.Catalog, members *txlog.Membership) error {
	for _, row := range cat.Nodes {
		if slices.ContainsFunc(members.Members, func(m txlog.Member) bool { return m.Node == row.ID }) {
			continue
		}
		if slices.Contains(members.Removed, row.Replica) {
			return mem.renumber(ctx, sys, row.ID, row.Replica)
		}
		if err := sys.Log.AddNonVoting(ctx, row.Replica, row.ID); err != nil {
			return fmt.Errorf("add node %s to the system group: %w", row.Name, err)
		}
		mem.Self.Log.Info("a node follows the system group", "peer", row.Name, "replica", row.Replica)
	}
	return nil
}

// catalogMembers converts the system group's members for package plan.
func (mem *Membership) catalogMembers(cat *catalog.Catalog, sys *replica.Replica, members *txlog.Membership) []plan.Member {
	own := sys.State.Position().Revision
	var out []plan.Member
	for _, m := range members.Members {
		row, known := cat.Node(m.Node)
		_, removed := cat.Removed[m.Node]
		out = append(out, plan.Member{
			Replica: m.Replica, Node: uint64(m.Node), Zone: cat.ZoneOf(row, "zone"), Passive: known && cat.Passive(row), Votes: m.Voting, Self: m.Node == mem.Self.ID,
			Available: m.Node == mem.Self.ID || mem.Monitor.Reachable(m.Node),
			Away:      m.Node != mem.Self.ID && mem.isLongAway(m.Node),
			CaughtUp:  mem.Monitor.ReportedReplica(m.Node, catalog.SystemGroup) == m.Replica && mem.Monitor.ReportedRevision(m.Node, catalog.SystemGroup) >= own,
			Draining:  row.State != "", Gone: removed || known && row.Replica != m.Replica,
		})
	}
	return out
}

// isLongAway reports whether a voter has been silent for so long that another node should get its vote.
func (mem *Membership) isLongAway(id txlog.NodeID) bool {
	return mem.Monitor.AwayFor(id) > mem.Self.Config.Overrides.VoterPatience
}
