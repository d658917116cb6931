package mover

import (
	"fmt"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/heal"
	"lockstep/router/node/monitor"
)

// describeNodes returns the cluster without its groups. Its nodes are in the catalog's order.
func (s *Service) describeNodes(cat *catalog.Catalog) *heal.Cluster {
	c := &heal.Cluster{Now: s.Self.Clock.Now().UTC(), Policies: s.Placer.PolicySet(), Halt: s.halt(cat)}
	c.PolicyVersions = map[string]uint64{}
	for _, row := range cat.Policies {
		c.PolicyVersions[row.Name] = row.Version
	}
	for i, described := range s.Placer.NodesForCopies(cat) {
		row := cat.Nodes[i]
		heard, _ := s.Monitor.CachedReport(row.ID)
		isStopping := described.Answers && described.Status == policy.Draining
		described.Drained = described.Drained || isStopping
		c.Nodes = append(c.Nodes, heal.Node{Node: described, Emptied: row.Evacuate || row.Leaving, Misses: reportOf(&heard).Misses})
	}
	return c
}

// halt says why no move may begin.
func (s *Service) halt(cat *catalog.Catalog) heal.Obstacle {
	switch {
	case cat.Restore.Pauses():
		return heal.Obstacle{Why: "the restored cluster is paused", Do: "lockstep cluster resume"}
	case cat.Moves.Paused:
		return heal.Obstacle{Why: "moves are paused", Do: "lockstep partition moves --resume"}
	case s.Fenced() != "":
		return heal.Obstacle{Why: "the site is fenced"}
	}
	if unknown := s.Placer.Uncompiled(); unknown != "" {
		return heal.Obstacle{
			Why: fmt.Sprintf("%s can't compile the policy %s", s.Self.Config.Name, unknown),
			Do:  fmt.Sprintf("upgrade that node, or correct the policy; lockstep policy list says what is wrong with %s", unknown),
		}
	}
	return heal.Obstacle{}
}

func (s *Service) describeGroups(cat *catalog.Catalog) []heal.Group {
	reports := map[string]monitor.NodeReport{}
	for _, row := range cat.Nodes {
		reports[row.Name], _ = s.Monitor.CachedReport(row.ID) // a silent node's last one still tells the sizes
	}
	groups := make([]heal.Group, len(cat.Groups))
	for i, row := range cat.Groups {
		groups[i] = s.describeGroup(cat, row)
		for _, o := range groups[i].Copies {
			groups[i].Bytes = max(groups[i].Bytes, reports[o.Node].Groups[row.Name].SizeBytes)
		}
	}
	return groups
}

func (s *Service) describeGroup(cat *catalog.Catalog, row catalog.Group) heal.Group {
	set, status := row.Settings(), s.Monitor.GroupStatus(cat, row)
	g := heal.Group{Name: row.Name, Labels: row.Labels, Mode: set.Moves, HealAfter: set.HealAfter, Pinned: status.Pinned}
	if health := status.GroupHealth.Status; health == api.HealthAvailable || health == api.HealthDegraded {
		g.Primary = status.Primary
	}
	for i, p := range cat.Replicas(row.Name) {
		is := status.Partitions[i]
		o := heal.Copy{
			Node: is.Node, Kind: p.Kind, Votes: is.Votes, Works: monitor.Works(is), Joining: is.Role == monitor.RoleJoining,
			Leaving: p.Leaving, Away: p.Away, Replaces: is.Replaces, Overruled: cat.IsOverruled(p),
		}
		if is.Progress != nil {
			o.Progress = *is.Progress
		}
		g.Copies = append(g.Copies, o)
	}
	now := s.Self.Clock.Now()
	for _, m := range cat.Moves.ByGroup[row.Name] {
		g.Moves = append(g.Moves, heal.Record{
			ID: m.ID, From: cat.NodeName(m.From), To: cat.NodeName(m.To), Cause: m.Cause, Reason: m.Reason, Status: m.Status,
			Age: max(now.Sub(m.Changed), 0),
		})
	}
	return g
}

// outlineGroup describes only what the catalog knows of a group, which costs much less than its status.
func outlineGroup(cat *catalog.Catalog, row *catalog.Group) *heal.Group {
	g := &heal.Group{Name: row.Name, Labels: row.Labels, Mode: row.Settings().Moves}
	for _, p := range cat.Replicas(row.Name) {
		g.Copies = append(g.Copies, heal.Copy{Node: cat.NodeName(p.Node), Kind: p.Kind, Leaving: p.Leaving, Overruled: cat.IsOverruled(p)})
	}
	return g
}
