package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/target"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/router/node/replica"
	"lockstep/router/settings"
	"lockstep/txlog"
)

// ReconcileNodes takes the next step for each draining or leaving node. It runs on the system
// group's leader. Blocked steps appear in status and are retried.
func (adm *Admin) ReconcileNodes(ctx context.Context, sys *replica.Replica) error {
	blocked := map[string][]string{}
	defer func() {
		adm.mu.Lock()
		adm.blocked = blocked
		adm.mu.Unlock()
	}()
	adm.Catalog.Refresh()
	for _, row := range adm.Catalog.Current().Nodes {
		if row.State != catalog.StateDraining && !row.Leaving {
			continue
		}
		reasons, err := adm.reconcileNode(ctx, sys, row)
		if err != nil {
			return err
		}
		if len(reasons) > 0 {
			blocked[row.ID.String()] = reasons
		}
	}
	return nil
}

func (adm *Admin) reconcileNode(ctx context.Context, sys *replica.Replica, row catalog.Node) (reasons []string, err error) {
	cat := adm.Catalog.Current()
	left, leads := 0, 0
	for _, g := range cat.Groups {
		p, has := cat.Replica(g.Name, row.ID)
		if has {
			left++
		}
		if has && row.Evacuate && !p.Leaving {
			reason, err := adm.evacuate(ctx, sys, g, row)
			if err != nil {
				return nil, err
			}
			if reason != "" {
				reasons = append(reasons, reason)
			}
		}
		if adm.Monitor.GroupStatus(cat, g).Primary == row.Name {
			leads++
		}
	}
	if len(reasons) > 0 && isBeingRemoved(row) {
		reasons = append(reasons, fmt.Sprintf("lockstep node remove %s --force drops the copies that haven't moved", row.Name))
	}
	switch {
	case row.Leaving && left == 0 && !adm.Self.Halted("drop "+row.Name):
		return reasons, adm.Catalog.Apply(ctx, sys, catalog.Call("drop_node", map[string]any{"id": row.ID.String()}))
	case row.State == catalog.StateDraining && leads == 0 && adm.idle(cat, row.ID) && (left == 0 || !row.Evacuate) && !adm.Self.Halted("drained "+row.Name):
		return reasons, adm.Catalog.Apply(ctx, sys, catalog.Call("drained_node", map[string]any{"id": row.ID.String()}))
	}
	return reasons, nil
}

// idle reports whether a node leads no group, by its own report, and holds no task, by the
// primaries' reports. An unreachable node leads nothing.
func (adm *Admin) idle(cat *catalog.Catalog, id txlog.NodeID) bool {
	if r, ok := adm.Monitor.ReportOf(id); ok {
		for _, c := range r.Groups {
			if c.Leader == id.String() {
				return false
			}
		}
	}
	for _, other := range cat.Nodes {
		r, ok := adm.Monitor.ReportOf(other.ID)
		for _, c := range r.Groups {
			if ok && slices.ContainsFunc(c.Tasks, func(t monitor.TaskReport) bool { return t.Task != policy.TaskPrimary && t.Holder == id }) {
				return false
			}
		}
	}
	return true
}

// evacuate starts to move a replica off a draining node, or returns the reason why it can't yet.
func (adm *Admin) evacuate(ctx context.Context, sys *replica.Replica, g catalog.Group, row catalog.Node) (reason string, err error) {
	cat := adm.Catalog.Current()
	for _, p := range cat.Replicas(g.Name) {
		if p.Replaces == row.ID && !p.Leaving {
			return "", nil // already moving
		}
	}
	old, exists := cat.Replica(g.Name, row.ID)
	if !exists {
		return "", nil // its group was deleted in this round
	}
	if adm.isArriving(cat, g, old) {
		return adm.redirectMove(ctx, sys, cat, g, old)
	}
	c := adm.Placer.Cluster(cat)
	to, reason := adm.destination(cat, c, g, row, row)
	if reason != "" {
		return reason, nil
	}
	doc := catalog.Call("add_partition", map[string]any{
		"group": g.Name, "node": txlog.NodeID(to.ID).String(), "kind": kindAfter(old), "replaces": row.ID.String(), "from": "",
	})
	refused := c.Move(g.Name, row.Name, to.Name)
	there, has := cat.Replica(g.Name, txlog.NodeID(to.ID))
	hasData := has && there.Kind != catalog.KindWitness && !there.Leaving && !there.Away
	if hasData {
		// The successor already has the data, so this one only has to leave.
		refused = c.Remove(g.Name, row.Name)
		doc = catalog.Call("leave_partition", map[string]any{"group": g.Name, "node": row.ID.String()})
	}
	if refused != nil {
		return refused.Detail, nil
	}
	if adm.Self.Halted("evacuate " + g.Name) {
		return "", nil
	}
	return "", adm.Catalog.Apply(ctx, sys, doc)
}

// destination returns the drained node's successor, or else the best node for the replica on the node from.
func (adm *Admin) destination(cat *catalog.Catalog, c *plan.Cluster, g catalog.Group, from, drained catalog.Node) (to target.Node, reason string) {
	there, hasReplica := cat.Replica(g.Name, drained.Successor)
	isSuccessorTaken := hasReplica && !there.Leaving
	// The operator may have added that replica in the place of this one. After an automatic move, the group would shrink.
	mayBeMeant := from.ID == drained.ID && g.Settings().Moves == settings.MovesManual
	if drained.Successor != 0 && (!isSuccessorTaken || mayBeMeant) {
		next, ok := cat.Node(drained.Successor)
		if !ok {
			return to, fmt.Sprintf("the replacement node is gone: name another with lockstep node replace %s --with NODE", drained.Name)
		}
		return target.Node{ID: uint64(next.ID), Name: next.Name}, ""
	}
	if isBeingRemoved(drained) && adm.Moves != nil { // nobody has asked for this move, so it must not make things worse
		name, reason := adm.Moves.Destination(cat, g.Name, from.Name)
		next, _ := cat.NodeNamed(name)
		return target.Node{ID: uint64(next.ID), Name: next.Name}, reason
	}
	to, refused := c.Place(g.Name, uint64(from.ID))
	if refused != nil {
		return to, refused.Detail
	}
	return to, ""
}

// BlockedDrains returns why nodes can't drain, by their ids. Only the catalog's leader knows.
func (adm *Admin) BlockedDrains() map[string][]string {
	if sys := adm.Replicas.System(); sys == nil || !sys.Log.IsLeader() {
		return nil
	}
	adm.mu.Lock()
	defer adm.mu.Unlock()
	return maps.Clone(adm.blocked)
}
