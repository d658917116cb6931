package placer

import (
	"slices"

	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/txlog"
)

// Cluster describes the cluster for package plan.
func (pl *Placer) Cluster(cat *catalog.Catalog) *plan.Cluster {
	c := &plan.Cluster{Standby: cat.Sites.Standby, AwayStays: cat.Version < catalog.MovesVersion}
	reports := map[txlog.NodeID]monitor.NodeReport{}
	for _, row := range cat.Nodes {
		if r, ok := pl.Monitor.ReportOf(row.ID); ok {
			reports[row.ID] = r
		}
		c.Nodes = append(c.Nodes, plan.Node{
			ID: uint64(row.ID), Name: row.Name, Zone: cat.ZoneOf(row), Site: row.Site(), Passive: cat.Passive(row), Available: row.ID == pl.Self.ID || pl.Monitor.Reachable(row.ID),
			Draining: row.State != "", Leaving: row.Leaving, Dedicated: row.Dedicated,
		})
	}
	c.Catalog = pl.catalogReplicas(cat)
	for _, g := range cat.Groups {
		group := plan.Group{Name: g.Name, Votes: g.Votes}
		voters := pl.Monitor.VotersOf(cat, g)
		for _, p := range cat.Replicas(g.Name) {
			if p.Away && p.Kind != catalog.KindStandby {
				group.Away = append(group.Away, uint64(p.Node))
				continue
			}
			report, ok := reports[p.Node]
			group.Replicas = append(group.Replicas, plan.Replica{
				Node: uint64(p.Node), Witness: p.Kind == catalog.KindWitness, Standby: p.Kind == catalog.KindStandby, Leaving: p.Leaving, Replaces: uint64(p.Replaces),
				Votes:     slices.Contains(voters, p.ID),
				Available: ok && report.Groups[g.Name].Diverged == nil,
			})
		}
		c.Groups = append(c.Groups, group)
	}
	return c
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

// RankedCluster is like Cluster, but lets the policies for the task "copy" rank the nodes for new
// replicas. labels applies to a group that isn't in the catalog yet.
func (pl *Placer) RankedCluster(cat *catalog.Catalog, labels map[string]string) *plan.Cluster {
	c := pl.Cluster(cat)
	c.Rank = func(g *plan.Group, from uint64) plan.Ranking { return pl.rankNodes(cat, c, g, from, labels) }
	return c
}

// rankNodes asks the policies to rank the nodes for a group's next replica. It ignores the replica
// on the node from, which the new one replaces.
func (pl *Placer) rankNodes(cat *catalog.Catalog, c *plan.Cluster, g *plan.Group, from uint64, labels map[string]string) plan.Ranking {
	in := pl.rankInput(cat, c, g, labels)
	if from != 0 {
		in.Holders = []policy.Holder{{Node: cat.NodeName(txlog.NodeID(from))}}
	}
	d, e := pl.PolicySet().Explain(in)
	pl.CountFailures(d.Policy, g.Name, in.Task.Name, d.Failures)
	r := plan.Ranking{Policy: e.Policy, Scores: map[uint64]float64{}, Refused: map[uint64]string{}}
	for i := range e.Candidates {
		x := &e.Candidates[i]
		row, _ := cat.NodeNamed(x.Node)
		r.Scores[uint64(row.ID)] = x.Score
		if !x.Eligible {
			r.Refused[uint64(row.ID)] = x.Reason
		}
	}
	for _, name := range d.Best {
		row, _ := cat.NodeNamed(name)
		r.Order = append(r.Order, uint64(row.ID))
	}
	return r
}

// rankInput includes the nodes that already have a replica, because they determine the group's size
// and zones.
func (pl *Placer) rankInput(cat *catalog.Catalog, c *plan.Cluster, g *plan.Group, labels map[string]string) *policy.Input {
	if row, ok := cat.Group(g.Name); ok {
		labels = row.Labels
	}
	counts := map[uint64]int64{} // c may have replicas that are only planned
	for _, other := range c.Groups {
		for _, o := range other.Replicas {
			counts[o.Node]++
		}
	}
	in := &policy.Input{Now: pl.Self.Clock.Now().UTC(), Group: policy.Group{Name: g.Name, Labels: labels}, Task: policy.Task{Name: policy.TaskCopy}}
	for i, n := range pl.NodesForCopies(cat) {
		id := uint64(cat.Nodes[i].ID)
		x := policy.Candidate{Node: n}
		x.Node.Partitions = counts[id] + catalogCopy
		for _, o := range g.Replicas {
			if o.Node != id || o.Leaving {
				continue
			}
			x.Partition = &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Available}
			if o.Witness {
				x.Partition.Role = policy.RoleWitness
			} else if o.Standby {
				x.Partition.Role = policy.RoleStandby
			}
		}
		in.Candidates = append(in.Candidates, x)
	}
	in.Recount()
	return in
}

// catalogCopy is a node's replica of the system group, which node.partitions includes.
const catalogCopy = 1

// NodesForCopies describes the catalog's nodes for the task copy, in their order. It counts their replicas in
// the catalog, because reports lag behind the decisions that went before.
func (pl *Placer) NodesForCopies(cat *catalog.Catalog) []policy.Node {
	states := pl.Monitor.States(catalog.SystemGroup)
	nodes := make([]policy.Node, len(cat.Nodes))
	for i, row := range cat.Nodes {
		nodes[i] = pl.candidate(row, states).Node
		nodes[i].Partitions = int64(cat.CountOn(row.ID)) + catalogCopy
		if cat.Sites.On() {
			nodes[i].Site = row.Site()
		}
	}
	return nodes
}
