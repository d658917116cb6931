package rolling

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
)

// maxLag is how many revisions a copy may be behind and still stand in for another. Nodes use the same
// limit for their readiness, but those of the first release don't report what a group tolerates.
const maxLag = 20_000

// view is the cluster as one node has described it.
type view struct {
	at      time.Time // just after the answer
	nodes   []client.NodeDetail
	Nodes   []api.NodeStatus  `json:"nodes"`
	Groups  []group           `json:"groups"`
	Catalog api.CatalogStatus `json:"catalog"`
	Format  api.FormatStatus  `json:"format"`
}

type group struct {
	Name       string                `json:"name"`
	Primary    string                `json:"primary"`
	Revision   uint64                `json:"revision"`
	Status     string                `json:"status"`
	Reason     string                `json:"reason"`
	Tolerates  *int                  `json:"tolerates"` // nil if it is unknown
	Partitions []api.PartitionStatus `json:"partitions"`
}

func look(ctx context.Context, c Cluster) (*view, error) {
	list, err := command.Decode[struct{ Nodes []client.NodeDetail }](c.Nodes(ctx))
	if err != nil {
		return nil, err
	}
	s, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	v := &view{at: time.Now(), nodes: list.Nodes}
	if err := cli.DecodeAnswer(s.Raw, v); err != nil {
		return nil, err
	}
	if v.Format.Version < 2 { // nodes of the first release may take part, and a newer one counts none of them
		for i := range v.Groups {
			v.Groups[i].Tolerates = nil
		}
	}
	return v, nil
}

// node returns a node's details. One that the cluster doesn't list has the status "unknown".
func (v *view) node(name string) *client.NodeDetail {
	if i := slices.IndexFunc(v.nodes, func(n client.NodeDetail) bool { return n.Name == name }); i >= 0 {
		return &v.nodes[i]
	}
	return &client.NodeDetail{Name: name, Status: "unknown"}
}

// uptime returns the age of a node's process, or 0 if there is no current report of it.
func (v *view) uptime(name string) time.Duration {
	for _, n := range v.Nodes {
		if n.Name == name {
			return time.Duration(n.UptimeSeconds) * time.Second
		}
	}
	return 0
}

// beganAfter reports whether a node runs, in a process that began after a time in Unix seconds.
func (v *view) beganAfter(name string, after int64) bool {
	up := v.uptime(name)
	return up > 0 && v.at.Add(-up).Unix() > after
}

func (g *group) copyOn(node string) *api.PartitionStatus {
	if i := slices.IndexFunc(g.Partitions, func(p api.PartitionStatus) bool { return p.Node == node }); i >= 0 {
		return &g.Partitions[i]
	}
	return nil
}

// unfit returns why a copy can't stand in for another now, or "".
func unfit(p *api.PartitionStatus) string {
	switch {
	case p.Status != "available":
		return "is " + p.Status
	case p.Reason != "":
		return "is not ready: " + p.Reason
	case !p.Votes && p.Role != api.KindStandby:
		return "is still joining"
	case p.Lag > maxLag:
		return fmt.Sprintf("is %d revisions behind", p.Lag)
	}
	return ""
}

// survives reports whether the copies that count, apart from a node's, are a majority with the data.
func (g *group) survives(without string, counts func(*api.PartitionStatus) bool) bool {
	voters, others, data := 0, 0, false
	for _, p := range g.Partitions {
		if !p.Votes {
			continue
		}
		voters++
		if p.Node != without && counts(&p) {
			others++
			data = data || p.Kind != "witness"
		}
	}
	return 2*others > voters && data
}

// needs reports whether the group stops without a node, even if all its other voters are well.
func (g *group) needs(node string) bool {
	p := g.copyOn(node)
	return p != nil && p.Votes && !g.survives(node, func(*api.PartitionStatus) bool { return true })
}

func (v *view) catalogNeeds(node string) bool {
	return slices.Contains(v.Catalog.Voters, node) && len(v.Catalog.Voters) < 3
}

// stoppedBy returns what accepts no updates while a node is away, however long one waits before.
func (v *view) stoppedBy(node string) (stopped []string) {
	for _, g := range v.Groups {
		if g.needs(node) {
			stopped = append(stopped, "group "+g.Name)
		}
	}
	if v.catalogNeeds(node) {
		stopped = append(stopped, "the catalog")
	}
	return stopped
}

// obstacle returns why a node may not stop now, or nil. With downtime, it accepts what stoppedBy lists.
func (v *view) obstacle(node string, downtime bool) error {
	if n := v.node(node); n.Evacuating || n.Removing {
		return fmt.Errorf("the copies of %s are moving to other nodes", node)
	}
	if c := v.Catalog; c.Status != api.HealthAvailable {
		return fmt.Errorf("the catalog accepts no changes: %s", cmp.Or(c.Reason, c.Status))
	} else if slices.Contains(c.Voters, node) && !(downtime && v.catalogNeeds(node)) {
		away := slices.DeleteFunc(slices.Clone(c.Away), func(name string) bool { return name == node })
		if 2*(len(c.Voters)-len(away)-1) <= len(c.Voters) {
			return fmt.Errorf("the catalog would lose its majority: of its voters %v, these are away: %v", c.Voters, away)
		}
	}
	for _, g := range v.Groups {
		if err := g.obstacle(node, downtime); err != nil {
			return err
		}
	}
	return nil
}

func (g *group) obstacle(node string, downtime bool) error {
	own := g.copyOn(node)
	switch {
	case own == nil, own.Role == api.KindStandby:
		return nil
	case g.Status != api.HealthAvailable && g.Status != api.HealthDegraded:
		return fmt.Errorf("group %s has the status %s: %s", g.Name, g.Status, g.Reason)
	case !own.Votes:
		return fmt.Errorf("the copy of %s on %s is still joining", g.Name, node)
	case downtime && g.needs(node):
		return nil
	case !g.survives(node, func(p *api.PartitionStatus) bool { return unfit(p) == "" }):
		why := "it has too few other copies"
		for _, p := range g.Partitions {
			if p.Node != node && p.Votes && unfit(&p) != "" {
				why = "its copy on " + p.Node + " " + unfit(&p)
			}
		}
		return fmt.Errorf("group %s would stop: %s", g.Name, why)
	case g.Tolerates != nil && *g.Tolerates < 1 && own.Kind != "witness" && unfit(own) == "":
		// The group knows more, such as full disks and changes of its members. Its figure is for the
		// loss of any member, so it says nothing about a witness or a copy that is of no use already.
		return fmt.Errorf("group %s tolerates no failure now; lockstep status says why", g.Name)
	}
	return nil
}

// behind returns what a restarted node still lacks, or nil. goals has the revision that each copy must
// reach. It is fixed when it is first seen, because a copy under load is always a little behind.
func (v *view) behind(node string, goals map[string]uint64) error {
	if v.uptime(node) == 0 {
		return fmt.Errorf("%s has stopped answering", node)
	}
	if slices.Contains(v.Catalog.Away, node) {
		return fmt.Errorf("the catalog doesn't count the vote of %s yet", node)
	}
	for _, g := range v.Groups {
		p := g.copyOn(node)
		if p == nil {
			continue
		}
		if why := unfit(p); why != "" {
			return fmt.Errorf("its copy of %s %s", g.Name, why)
		}
		if g.Primary == "" {
			return fmt.Errorf("group %s has no primary", g.Name)
		}
		if _, known := goals[g.Name]; !known {
			goals[g.Name] = g.Revision
		}
		if p.Kind != "witness" && p.Revision < goals[g.Name] {
			return fmt.Errorf("its copy of %s is at revision %d of %d", g.Name, p.Revision, goals[g.Name])
		}
	}
	return nil
}
