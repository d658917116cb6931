package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/router/node/process"
	"lockstep/txlog"
)

// confirmWait limits the wait for a suspect node after a change is complete.
const confirmWait = 2 * time.Second

// AddPartition adds a replica of a group to a node. It reports whether the replica is new.
func (adm *Admin) AddPartition(ctx context.Context, group string, spec api.PartitionSpec, wait bool) (api.PartitionStatus, bool, error) {
	var at catalog.Node
	created, err := adm.changer(wait)(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		kind, err := kindToAdd(cat, group, spec)
		if err != nil {
			return nil, err
		}
		if err := orNil(checkAdd(adm.Placer.Cluster(cat), group, spec)); err != nil {
			return nil, err
		}
		at, _ = cat.NodeNamed(spec.Node)
		if spec.OverrulePolicy {
			g, _ := cat.Group(group)
			if err := adm.checkOverruling(cat, policy.Group{Name: group, Labels: g.Labels}, g.Settings().Moves, at); err != nil {
				return nil, err
			}
		}
		if p, ok := cat.Replica(group, at.ID); ok && !p.Leaving {
			return nil, nil
		}
		if len(cat.Members(group)) >= maxReplicas {
			return nil, &api.Problem{Code: "invalid", Group: group, Detail: fmt.Sprintf("a group has 1 to %d copies", maxReplicas)}
		}
		replaces := ""
		if old, ok := cat.NodeNamed(spec.Replaces); ok {
			replaces = old.ID.String()
		}
		return catalog.Call("add_partition", map[string]any{"group": group, "node": at.ID.String(), "kind": kind, "replaces": replaces, "from": spec.From}), nil
	})
	if err == nil && spec.OverrulePolicy {
		err = adm.KeepOverruled(ctx, group, at)
	}
	if err != nil {
		return api.PartitionStatus{}, false, err
	}
	s, err := adm.awaitPartition(ctx, group, spec, wait)
	return s, created, err
}

// SetPartitionKind gives a replica its vote or makes it a standby.
func (adm *Admin) SetPartitionKind(ctx context.Context, group, node, kind string, wait bool) (api.PartitionStatus, error) {
	_, err := adm.changer(wait)(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		standby := kind == catalog.KindStandby
		if err := orNil(adm.Placer.Cluster(cat).SetKind(group, node, standby)); err != nil {
			return nil, err
		}
		at, _ := cat.NodeNamed(node)
		if p, _ := cat.Replica(group, at.ID); p.Kind == kind {
			return nil, nil
		}
		return Arrange(cat, group, plan.Arrangement{Changes: []plan.Change{{Node: uint64(at.ID), Standby: standby}}}), CheckStandbys(cat)
	})
	if err != nil {
		return api.PartitionStatus{}, err
	}
	return adm.awaitPartition(ctx, group, api.PartitionSpec{Node: node}, wait)
}

// Arrange returns the transaction that makes changes to the kinds of a group's replicas.
func Arrange(cat *catalog.Catalog, group string, a plan.Arrangement) map[string]any {
	var copies []map[string]any
	for _, change := range a.Changes {
		node, kind := txlog.NodeID(change.Node), catalog.KindData
		if change.Standby {
			kind = catalog.KindStandby
		}
		p, _ := cat.Replica(group, node)
		copies = append(copies, map[string]any{"node": node.String(), "replica": p.ID, "kind": kind})
	}
	g, _ := cat.Group(group)
	return catalog.Call("arrange_partitions", map[string]any{"group": group, "shard": g.Shard, "votes": a.Votes, "copies": copies})
}

// CheckStandbys refuses standbys while the cluster may have older nodes, which would give them votes.
func CheckStandbys(cat *catalog.Catalog) error {
	switch {
	case cat.Format < engine.FormatGuards:
		return &api.Problem{Code: "invalid", Detail: fmt.Sprintf("copies without a vote need format %d, and the cluster writes format %d: upgrade all nodes, then run lockstep cluster format %[1]d", engine.FormatGuards, max(cat.Format, engine.FirstFormat))}
	case cat.Version < catalog.StandbyVersion:
		return &api.Problem{Code: "unavailable", Detail: "the catalog is still being upgraded: try again"}
	}
	return nil
}

// kindToAdd returns the kind of a new replica. One that moves keeps its kind.
func kindToAdd(cat *catalog.Catalog, group string, spec api.PartitionSpec) (string, error) {
	kind := cmp.Or(spec.Kind, catalog.KindData)
	from, _ := cat.NodeNamed(spec.Replaces)
	if old, ok := cat.Replica(group, from.ID); ok {
		if kind = kindAfter(old); spec.Kind != "" && spec.Kind != kind {
			return "", api.Invalid("/kind", "a copy that moves keeps its kind, "+kind+": promote or demote it afterwards")
		}
	}
	if kind == catalog.KindStandby {
		return kind, CheckStandbys(cat)
	}
	return kind, nil
}

// kindAfter returns the kind of the replica that replaces another.
func kindAfter(old catalog.Replica) string {
	if old.Kind == catalog.KindStandby {
		return old.Kind
	}
	return catalog.KindData
}

// awaitPartition returns the status of a replica that was added or changed. With wait, it first waits
// until the change is complete.
func (adm *Admin) awaitPartition(ctx context.Context, group string, spec api.PartitionSpec, wait bool) (api.PartitionStatus, error) {
	var last api.PartitionStatus
	began := adm.Catalog.Current().Revision
	status := func() (api.PartitionStatus, bool) {
		s, done := adm.addedStatus(group, spec)
		if s.Node != "" {
			last = s
		}
		if isBalancedAway(adm.Catalog.Current(), group, spec.Node, began) {
			return last, true
		}
		return s, done
	}
	if s, _ := status(); !wait {
		return s, nil
	}
	s, err := process.Await(ctx, adm.Self, status)
	if err != nil {
		detail := "the copy is not in place yet"
		if p := s.Progress; p != nil {
			detail = fmt.Sprintf("the copy has revision %d of %d", p.Revision, p.Of)
		}
		if s.Reason != "" {
			detail += fmt.Sprintf(" (%s: %s)", s.Status, s.Reason)
		}
		cat := adm.Catalog.Current()
		if g, ok := cat.Group(group); ok && adm.Monitor.ReportedVoters(cat, g) == nil {
			detail += ", and group " + group + " has no primary that could add it: bring back nodes that are away (lockstep status says how)"
		}
		return s, &api.Problem{Code: "outcome_unknown", Group: group, Detail: detail + "; the change continues: repeat the request to wait for it"}
	}
	return confirmed(ctx, adm.Self, func() (api.PartitionStatus, bool) { s, _ := status(); return s, s.Status != "suspect" }), nil
}

// confirmed returns the status after a complete change. A node that is new to a group is suspect for a
// few heartbeats, which is worth waiting for. One whose heartbeats are often late may stay so.
func confirmed[T any](ctx context.Context, self *process.Process, status func() (s T, noSuspect bool)) T {
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	s, _ := process.Await(ctx, self, status)
	return s
}

func checkAdd(c *plan.Cluster, group string, spec api.PartitionSpec) (r *plan.Refusal) {
	c.Overrule = spec.OverrulePolicy
	switch {
	case spec.Replaces != "":
		return c.Move(group, spec.Replaces, spec.Node)
	case spec.From != "":
		r = c.Across(spec.From, group, spec.Node)
	default:
		r = c.Add(group, spec.Node)
	}
	if r != nil {
		return r
	}
	return c.AddAs(group, spec.Node, spec.Kind == catalog.KindStandby)
}

// addedStatus returns the status of a new replica and whether the change is complete. The replica
// votes once it has caught up, and only the primary can confirm that.
func (adm *Admin) addedStatus(group string, spec api.PartitionSpec) (s api.PartitionStatus, done bool) {
	cat := adm.Catalog.Current()
	at, _ := cat.NodeNamed(spec.Node)
	g, ok := cat.Group(group)
	p, there := cat.Replica(group, at.ID)
	if !ok || !there {
		return s, false
	}
	for _, s = range adm.Monitor.GroupStatus(cat, g).Partitions {
		if s.Node == spec.Node {
			break
		}
	}
	_, source := cat.Replica(spec.From, at.ID)
	old, _ := cat.NodeNamed(spec.Replaces)
	_, replaced := cat.Replica(group, old.ID)
	placed := s.Role != monitor.RoleJoining && slices.Contains(adm.Monitor.ReportedVoters(cat, g), p.ID)
	if p.Kind == catalog.KindStandby {
		placed = adm.Monitor.StandsBy(cat, p)
	}
	return s, monitor.Works(s) && placed && !source && !replaced
}

// RemovePartition removes a node's replica from its group.
func (adm *Admin) RemovePartition(ctx context.Context, group, node string, wait bool) (api.Removal, error) {
	var shard uint64
	var at txlog.NodeID
	_, err := adm.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		row, _ := cat.NodeNamed(node)
		g, _ := cat.Group(group)
		p, has := cat.Replica(group, row.ID)
		at, shard = row.ID, g.Shard
		report, _ := adm.Monitor.ReportOf(at)
		if _, runs := report.Groups[group]; !has && (runs || slices.Contains(report.Kept, shard)) {
			return nil, nil // a repeated request waits for the node too
		}
		if err := orNil(adm.Placer.Cluster(cat).TakeOut(group, node)); err != nil || p.Leaving {
			return nil, err
		}
		return catalog.Call("leave_partition", map[string]any{"group": group, "node": row.ID.String()}), nil
	})
	if err != nil {
		return api.Removal{}, err
	}
	r := api.Removal{Group: group, Node: node, Status: "removing"}
	if !wait {
		return r, nil
	}
	return adm.awaitRemoved(ctx, r, shard, []txlog.NodeID{at})
}

// awaitRemoved waits until the reachable nodes have wiped their replicas of a shard. The other
// nodes wipe theirs when they return.
func (adm *Admin) awaitRemoved(ctx context.Context, r api.Removal, shard uint64, at []txlog.NodeID) (api.Removal, error) {
	waiting, err := process.Await(ctx, adm.Self, func() (waiting []string, done bool) {
		cat := adm.Catalog.Current()
		done = true
		for _, id := range at {
			_, still := cat.Replica(r.Group, id)
			g, exists := cat.Group(r.Group)
			still = still && exists && g.Shard == shard
			report, ok := adm.Monitor.ReportOf(id)
			if still || !ok || report.Catalog < cat.Revision || slices.Contains(report.Kept, shard) {
				waiting = append(waiting, cat.NodeName(id))
				done = done && !still && !ok
			}
		}
		return waiting, done
	})
	if err != nil {
		return r, &api.Problem{Code: "outcome_unknown", Group: r.Group, Detail: fmt.Sprintf("not all copies are gone yet (%v); the change continues: repeat the request to wait for it", waiting)}
	}
	r.Status, r.Waiting = "removed", waiting
	return r, nil
}
