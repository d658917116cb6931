package catalog

import (
	"strings"

	"lockstep/engine/entry"
	"lockstep/engine/value"
)

const (
	// SiteLabel is the label by which a node names its site.
	SiteLabel = "site"
	// EraCounter is the name of the counter of failovers.
	EraCounter = "era"
	// MarkCounter and a group's name are the name of its StandbyMark.
	MarkCounter = "standby_mark/"
	// EraGap is how many revisions and epochs a failover skips.
	EraGap = entry.EraGap
)

// Sites names the site that votes and its standby. Both are empty if the cluster has no standby.
type Sites struct {
	Active, Standby string
	// Era counts the failovers.
	Era uint64
	// Revision is the one that last named the sites.
	Revision uint64
}

// On reports whether the cluster has a standby site.
func (s *Sites) On() bool { return s.Standby != "" }

// Other returns the site that a node of the given one must ask about failovers.
func (s *Sites) Other(site string) string {
	if site == s.Standby {
		return s.Active
	}
	return s.Standby
}

func (c *Catalog) addSite(row value.Value) error {
	if c.Sites.Revision = uint64(Number(row, "_revision")); Text(row, "role") == "active" {
		c.Sites.Active = Text(row, "name")
	} else {
		c.Sites.Standby = Text(row, "name")
	}
	return nil
}

// StandbyMark returns a revision that a group had reached while the standby answered, or else its beginning.
func (c *Catalog) StandbyMark(group string) uint64 {
	return max(c.marks[group], c.BeginsAfter(group).Revision)
}

// BeginsAfterFailover returns the revision after which a group continues if a failover keeps the given one.
func (c *Catalog) BeginsAfterFailover(group string, kept uint64) uint64 {
	return max(kept, c.marks[group]) + EraGap
}

func (c *Catalog) addMark(row value.Value) {
	if group, ok := strings.CutPrefix(Text(row, "name"), MarkCounter); ok {
		if c.marks == nil {
			c.marks = map[string]uint64{}
		}
		c.marks[group] = uint64(Number(row, "next"))
	}
}

// Site returns the name of the node's site, or "".
func (row *Node) Site() string { return row.Labels[SiteLabel] }

// Passive reports whether a node must get no vote, because it is outside the active site.
func (c *Catalog) Passive(row Node) bool { return c.Sites.On() && row.Site() != c.Sites.Active }

// ZoneOf returns a node's zone, which is its value of a label. Two sites may use the same names for theirs.
func (c *Catalog) ZoneOf(row Node, label string) string {
	if c.Sites.On() {
		return row.Site() + "/" + row.Labels[label]
	}
	return row.Labels[label]
}

// NodesIn returns the nodes of a site.
func (c *Catalog) NodesIn(site string) (nodes []Node) {
	for _, row := range c.Nodes {
		if row.Site() == site {
			nodes = append(nodes, row)
		}
	}
	return nodes
}
