package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// New chooses the nodes for a new group's replicas.
func (c *Cluster) New(group string, replicas int) ([]Node, *Refusal) {
	g := &Group{Name: group}
	var chosen []Node
	for len(chosen) < replicas {
		n, refused := c.best(g, 0, isActive)
		if n == nil {
			return nil, refuse(TooFewNodes, "%d copies need as many nodes, but only %d of the cluster's %d are eligible: a node must not be away, draining or dedicated to another group%s%s", replicas, len(chosen), len(c.Nodes), c.standbyHint(), refused)
		}
		g.Replicas = append(g.Replicas, Replica{Node: n.ID})
		chosen = append(chosen, *n)
	}
	return chosen, nil
}

// On checks the nodes that an operator chose for a new group's replicas.
func (c *Cluster) On(group string, nodes []string) ([]Node, *Refusal) {
	g := &Group{Name: group}
	var chosen []Node
	for _, name := range nodes {
		n, r := c.node(name)
		if r != nil {
			return nil, r
		}
		if r := cmp.Or(c.checkEligible(g, n), c.checkVote(n, false)); r != nil {
			return nil, r
		}
		chosen = append(chosen, *n)
	}
	return chosen, nil
}

// Place chooses a new node for the group's replica on the node from.
func (c *Cluster) Place(group string, from uint64) (Node, *Refusal) {
	g, r := c.group(group)
	if r != nil {
		return Node{}, r
	}
	fits := isActive
	if old, at := g.on(from), c.byID(from); old != nil && old.Standby && at.Passive {
		fits = func(n *Node) bool { return n.Site == at.Site }
	}
	n, refused := c.best(g, from, fits)
	if n == nil {
		return Node{}, refuse(TooFewNodes, "no other node may have the copy of group %s that is on node %s: add a node, or remove the copy (lockstep partition remove %s %s)%s", group, c.byID(from).Name, group, c.byID(from).Name, refused)
	}
	return *n, nil
}

// best returns the node that fits for a group's next replica, ignoring the replica on the node from. It
// prefers the highest policy score, then the zone with the fewest of the group's replicas, then the
// node with the fewest replicas, then the first name. If no node is eligible, it returns nil and
// describes the nodes that only the policies exclude.
func (c *Cluster) best(g *Group, from uint64, fits func(*Node) bool) (best *Node, refused string) {
	var candidates []*Node
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if fits(n) && g.on(n.ID) == nil && !slices.Contains(g.Away, n.ID) && c.checkEligible(g, n) == nil {
			candidates = append(candidates, n)
		}
	}
	var ranking Ranking
	if c.Rank != nil && len(candidates) > 0 {
		ranking = c.Rank(g, from)
		candidates, refused = ranking.allowed(candidates)
	}
	if len(candidates) == 0 {
		return nil, refused
	}
	for _, id := range ranking.Order {
		if i := slices.IndexFunc(candidates, func(n *Node) bool { return n.ID == id }); i >= 0 {
			return candidates[i], ""
		}
	}
	zones := map[string]int{}
	for _, o := range g.Replicas {
		if o.Node != from && !o.Leaving {
			zones[c.byID(o.Node).Zone]++
		}
	}
	held := map[uint64]int{}
	for _, other := range c.Groups {
		for _, o := range other.Replicas {
			held[o.Node]++
		}
	}
	return slices.MinFunc(candidates, func(a, b *Node) int {
		return cmp.Or(cmp.Compare(ranking.Scores[b.ID], ranking.Scores[a.ID]), cmp.Compare(zones[a.Zone], zones[b.Zone]), cmp.Compare(held[a.ID], held[b.ID]), cmp.Compare(a.Name, b.Name))
	}), ""
}

// maxReasons limits the nodes that a refusal lists.
const maxReasons = 8

// allowed returns the nodes that the policies accept, and the reasons against the others.
func (r *Ranking) allowed(nodes []*Node) (left []*Node, refused string) {
	var reasons []string
	for _, n := range nodes {
		why, excluded := r.Refused[n.ID]
		switch {
		case !excluded:
			left = append(left, n)
		case len(reasons) < maxReasons:
			reasons = append(reasons, n.Name+": "+why)
		}
	}
	if len(reasons) > 0 {
		refused = fmt.Sprintf("; the policy %s refuses %s (see lockstep policy get %s)", r.Policy, strings.Join(reasons, "; "), r.Policy)
	}
	return left, refused
}
