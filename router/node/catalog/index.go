package catalog

import (
	"slices"
	"strings"

	"lockstep/txlog"
)

// index finds groups and their replicas by name. Several loops visit all groups regularly. Without
// it, their time would grow with the square of the number of groups.
type index struct {
	of       *Catalog // a copy of the catalog may have been changed, so it doesn't use the index
	groups   map[string]int
	replicas map[string][]Replica // sorted by node name
	counts   map[txlog.NodeID]int
}

// buildIndex indexes a catalog that won't change any more.
func (c *Catalog) buildIndex() {
	c.index = index{of: c, groups: make(map[string]int, len(c.Groups)), replicas: make(map[string][]Replica, len(c.Groups)), counts: map[txlog.NodeID]int{}}
	for i := range c.Groups {
		c.index.groups[c.Groups[i].Name] = i
	}
	for _, p := range c.AllReplicas {
		c.index.replicas[p.Group] = append(c.index.replicas[p.Group], p)
		c.index.counts[p.Node]++
	}
	for _, replicas := range c.index.replicas {
		c.sortByNode(replicas)
	}
}

// findGroup returns a group's position in Groups.
func (c *Catalog) findGroup(name string) (i int, ok bool) {
	if c.index.of == c {
		i, ok = c.index.groups[name]
		return i, ok
	}
	i = slices.IndexFunc(c.Groups, func(g Group) bool { return g.Name == name })
	return i, i >= 0
}

// findReplicas returns a group's replicas, sorted by node name. The caller must not change them.
func (c *Catalog) findReplicas(group string) (out []Replica) {
	if c.index.of == c {
		return c.index.replicas[group]
	}
	for _, p := range c.AllReplicas {
		if p.Group == group {
			out = append(out, p)
		}
	}
	c.sortByNode(out)
	return out
}

// CountOn returns the number of replicas on a node.
func (c *Catalog) CountOn(node txlog.NodeID) (n int) {
	if c.index.of == c {
		return c.index.counts[node]
	}
	for _, p := range c.AllReplicas {
		if p.Node == node {
			n++
		}
	}
	return n
}

func (c *Catalog) sortByNode(replicas []Replica) {
	slices.SortFunc(replicas, func(a, b Replica) int { return strings.Compare(c.NodeName(a.Node), c.NodeName(b.Node)) })
}
