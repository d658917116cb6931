package placer

import (
	"slices"

	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/target"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/txlog"
)

// Cluster describes the cluster for package plan.
func (pl *Placer) Cluster(cat *catalog.Catalog) *plan.Cluster {
	c := &plan.Cluster{
		Standby: cat.Sites.Standby, AwayStays: cat.Version < catalog.MovesVersion,
		Now: pl.Self.Clock.Now().UTC(), Policies: pl.PolicySet(), Uncompiled: pl.Uncompiled(),
		CountFailures: func(group string, d *policy.Decision) { pl.CountFailures(d.Policy, group, policy.TaskCopy, d.Failures) },
	}
	reports := map[txlog.NodeID]monitor.NodeReport{}
	for _, row := range cat.Nodes {
		if r, ok := pl.Monitor.ReportOf(row.ID); ok {
			reports[row.ID] = r
		}
	}
	c.Nodes = pl.describeNodes(cat, func(id txlog.NodeID) (monitor.NodeReport, bool) {
		return reports[id], id == pl.Self.ID || pl.Monitor.Reachable(id)
	})
	c.Catalog, c.Groups = pl.catalogReplicas(cat), pl.plannedGroups(cat, reports)
	return c
}

func (pl *Placer) plannedGroups(cat *catalog.Catalog, reports map[txlog.NodeID]monitor.NodeReport) (groups []plan.Group) {
	for _, g := range cat.Groups {
		group := plan.Group{Name: g.Name, Labels: g.Labels, Votes: g.Votes}
		voters := pl.Monitor.VotersOf(cat, g)
		for _, p := range cat.Replicas(g.Name) {
			if p.Away && p.Kind != catalog.KindStandby {
				group.Away = append(group.Away, uint64(p.Node))
				continue
			}
			report, ok := reports[p.Node]
			bytes := report.Groups[g.Name].SizeBytes
			group.Bytes = max(group.Bytes, bytes)
			group.Replicas = append(group.Replicas, plan.Replica{
				Node: uint64(p.Node), Witness: p.Kind == catalog.KindWitness, Standby: p.Kind == catalog.KindStandby, Leaving: p.Leaving, Replaces: uint64(p.Replaces),
				Votes:     slices.Contains(voters, p.ID),
				Available: ok && report.Groups[g.Name].Diverged == nil,
				Bytes:     bytes,
			})
		}
		groups = append(groups, group)
	}
	return groups
}

// catalogReplicas describes the system group for package plan. No replica votes if no leader has
// reported the voters.
func (pl *Placer) catalogReplicas(cat *catalog.Catalog) []plan.Replica {
	var out []plan.Replica
	voters := pl.Monitor.CatalogVoters()
	for _, row := range cat.Nodes {
		out = append(out, plan.Replica{Node: uint64(row.ID), Votes: slices.Contains(voters, row.Replica), Available: row.ID == pl.Self.ID || pl.Monitor.Reachable(row.ID)})
	}
	return out
}

// NodesForCopies describes the catalog's nodes for the task copy, in their order. It counts their replicas in
// the catalog, because reports lag behind the decisions that went before.
func (pl *Placer) NodesForCopies(cat *catalog.Catalog) []target.Node {
	return pl.describeNodes(cat, pl.Monitor.CachedReport)
}

// describeNodes is NodesForCopies with another source of reports. An operator's request needs newer ones than a loop does.
func (pl *Placer) describeNodes(cat *catalog.Catalog, heard func(txlog.NodeID) (r monitor.NodeReport, answers bool)) []target.Node {
	states := pl.Monitor.States(catalog.SystemGroup)
	nodes := make([]target.Node, len(cat.Nodes))
	for i, row := range cat.Nodes {
		r, answers := heard(row.ID)
		n := target.Node{
			Node: pl.candidate(row, states).Node, ID: uint64(row.ID), Answers: answers,
			Drained: row.State != "" || row.Leaving, BeingRemoved: row.Leaving, Passive: cat.Passive(row),
			Disk: r.Disk, DiskLow: answers && r.DiskLow,
		}
		n.Partitions = int64(cat.CountOn(row.ID)) + plan.CatalogCopy
		if cat.Sites.On() {
			n.Site = row.Site()
		}
		for _, reserved := range cat.Reservations {
			if _, goesOn := heard(reserved.By); goesOn && reserved.On == row.ID {
				n.Disk.Room -= reserved.Bytes
			}
		}
		nodes[i] = n
	}
	return nodes
}
