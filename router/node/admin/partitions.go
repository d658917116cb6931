package admin

import (
	"context"
	"fmt"
	"slices"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/router/node/process"
	"lockstep/txlog"
)

// AddPartition adds a replica of a group to a node. It reports whether the replica is new.
func (adm *Admin) AddPartition(ctx context.Context, group string, spec api.PartitionSpec, wait bool) (api.PartitionStatus, bool, error) {
	change := adm.Change
	if wait {
		change = adm.changeWhenFree
	}
	created, err := change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if err := orNil(checkAdd(adm.Placer.Cluster(cat), group, spec)); err != nil {
			return nil, err
		}
		at, _ := cat.NodeNamed(spec.Node)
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
		return catalog.Call("add_partition", map[string]any{"group": group, "node": at.ID.String(), "kind": catalog.KindData, "replaces": replaces, "from": spec.From}), nil
	})
	if err != nil {
		return api.PartitionStatus{}, false, err
	}
	status := func() (s api.PartitionStatus, done bool) { return adm.addedStatus(group, spec) }
	if s, _ := status(); !wait {
		return s, created, nil
	}
	s, err := process.Await(ctx, adm.Self, status)
	if err != nil {
		detail := "the copy is not in place yet"
		if p := s.Progress; p != nil {
			detail = fmt.Sprintf("the copy has revision %d of %d", p.Revision, p.Of)
		}
		cat := adm.Catalog.Current()
		if g, ok := cat.Group(group); ok && adm.Monitor.ReportedVoters(cat, g) == nil {
			detail += ", and group " + group + " has no primary that could add it: bring back nodes that are away (lockstep status says how)"
		}
		return s, created, &api.Problem{Code: "outcome_unknown", Group: group, Detail: detail + "; the change continues: repeat the request to wait for it"}
	}
	return s, created, nil
}

func checkAdd(c *plan.Cluster, group string, spec api.PartitionSpec) *plan.Refusal {
	switch {
	case spec.Replaces != "":
		return c.Move(group, spec.Replaces, spec.Node)
	case spec.From != "":
		return c.Across(spec.From, group, spec.Node)
	}
	return c.Add(group, spec.Node)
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
	return s, s.Status == "available" && s.Role != monitor.RoleJoining && slices.Contains(adm.Monitor.ReportedVoters(cat, g), p.ID) && !source && !replaced
}

// RemovePartition removes a node's replica from its group.
func (adm *Admin) RemovePartition(ctx context.Context, group, node string, wait bool) (api.Removal, error) {
	var shard uint64
	var at txlog.NodeID
	_, err := adm.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if err := orNil(adm.Placer.Cluster(cat).TakeOut(group, node)); err != nil {
			return nil, err
		}
		row, _ := cat.NodeNamed(node)
		g, _ := cat.Group(group)
		p, _ := cat.Replica(group, row.ID)
		if at, shard = row.ID, g.Shard; p.Leaving {
			return nil, nil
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
