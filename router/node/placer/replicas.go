package placer

import (
	"slices"

	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/plan"
	"lockstep/txlog"
)

// RankedCluster is the cluster as package plan sees it, where a node is to be chosen for a
// copy: the policies for the task copy rank the nodes (interface.md, "for task: copy
// (where new copies go) the candidates are nodes without one"). labels are of groups that
// the catalog does not have yet.
func (pl *Placer) RankedCluster(cat *catalog.Catalog, labels map[string]string) *plan.Cluster {
	c := pl.Cluster(cat)
	c.Rank = func(g *plan.Group, from uint64) plan.Ranking { return pl.rankPlaces(cat, g, from, labels) }
	return c
}

// rankPlaces asks the policies where a group's next copy may go, and how well. The copy
// on from does not count: the new one is in its place.
func (pl *Placer) rankPlaces(cat *catalog.Catalog, g *plan.Group, from uint64, labels map[string]string) plan.Ranking {
	in := pl.placesInput(cat, g, from, labels)
	d, e := pl.PolicySet().Explain(in)
	pl.CountFailures(d.Policy, g.Name, in.Task.Name, d.Failures)
	r := plan.Ranking{Policy: e.Policy, Scores: map[uint64]float64{}, Refused: map[uint64]string{}}
	for i := range e.Candidates {
		x := &e.Candidates[i]
		row, _ := cat.NodeNamed(x.Node)
		if r.Scores[uint64(row.ID)] = x.Score; !x.Eligible {
			r.Refused[uint64(row.ID)] = x.Reason
		}
	}
	return r
}

// placesInput is what policies are asked with: all nodes, those with a copy too, for the
// size and the zones of the group are counted from them.
func (pl *Placer) placesInput(cat *catalog.Catalog, g *plan.Group, from uint64, labels map[string]string) *policy.Input {
	if row, ok := cat.Group(g.Name); ok {
		labels = row.Labels
	}
	in := &policy.Input{Now: pl.Self.Clock.Now().UTC(), Group: policy.Group{Name: g.Name, Labels: labels}, Task: policy.Task{Name: policy.TaskCopy}}
	states := pl.Monitor.States(catalog.SystemGroup)
	for _, row := range cat.Nodes {
		x := pl.candidate(row, states)
		for _, o := range g.Copies {
			if txlog.NodeID(o.Node) != row.ID || o.Node == from || o.Leaving {
				continue
			}
			x.Partition = &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Available}
			if o.Witness {
				x.Partition.Role = policy.RoleWitness
			}
		}
		in.Candidates = append(in.Candidates, x)
	}
	in.Recount()
	return in
}

// Cluster is the cluster as package plan sees it.
func (pl *Placer) Cluster(cat *catalog.Catalog) *plan.Cluster {
	c := &plan.Cluster{}
	for _, row := range cat.Nodes {
		c.Nodes = append(c.Nodes, plan.Node{
			ID: uint64(row.ID), Name: row.Name, Zone: row.Labels["zone"], Available: row.ID == pl.Self.ID || pl.Monitor.Reachable(row.ID),
			Draining: row.State != "", Leaving: row.Leaving, Dedicated: row.Dedicated,
		})
	}
	c.Catalog = pl.judgedCatalog(cat)
	for _, g := range cat.Groups {
		group := plan.Group{Name: g.Name}
		voters := pl.Monitor.VotersOf(cat, g)
		for _, p := range cat.Replicas(g.Name) {
			if p.Away {
				continue // its place is a witness's
			}
			report, ok := pl.Monitor.ReportOf(p.Node)
			group.Copies = append(group.Copies, plan.Copy{
				Node: uint64(p.Node), Witness: p.Kind == catalog.KindWitness, Leaving: p.Leaving, Replaces: uint64(p.Replaces),
				Votes:     slices.Contains(voters, p.ID),
				Available: ok && report.Groups[g.Name].Diverged == nil,
			})
		}
		c.Groups = append(c.Groups, group)
	}
	return c
}

// judgedCatalog is the system group as package plan sees it; nothing where nobody says
// that it leads it.
func (pl *Placer) judgedCatalog(cat *catalog.Catalog) []plan.Copy {
	var out []plan.Copy
	voters := pl.Monitor.CatalogVoters()
	for _, row := range cat.Nodes {
		out = append(out, plan.Copy{Node: uint64(row.ID), Votes: slices.Contains(voters, row.Replica), Available: row.ID == pl.Self.ID || pl.Monitor.Reachable(row.ID)})
	}
	return out
}
