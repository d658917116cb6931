package plan

import (
	"cmp"
	"strings"

	"lockstep/router/node/internal/target"
)

// groupsOn returns the groups that have a replica on a node, except replicas that are leaving.
// One that a witness has replaced counts only if it can move, so that it doesn't hold back the others.
func (c *Cluster) groupsOn(node uint64) (groups []*Group, names []string) {
	for i := range c.Groups {
		o := c.Groups[i].onOrAway(node)
		if c.AwayStays {
			o = c.Groups[i].on(node)
		}
		if o != nil && !o.Leaving {
			groups, names = append(groups, &c.Groups[i]), append(names, c.Groups[i].Name)
		}
	}
	return groups, names
}

// Drain checks that a node can give up its primaries and, with evacuate, its replicas.
func (c *Cluster) Drain(node string, evacuate bool) *Refusal {
	n, r := c.node(node)
	if r != nil {
		return r
	}
	groups, _ := c.groupsOn(n.ID)
	for _, g := range groups {
		if evacuate {
			if g.replacement(n.ID) != nil {
				continue
			}
			if _, r := c.Place(g.Name, n.ID); r != nil {
				return r
			}
			continue
		}
		if !c.canLeadElsewhere(g, n.ID) {
			return refuse(LastCopy, "no node could be primary of group %s without node %s: lockstep node drain %s --partitions moves its copy to another node, or lockstep partition add %s NODE adds one", g.Name, node, node, g.Name)
		}
	}
	return nil
}

// canLeadElsewhere reports whether another node could be the group's primary.
func (c *Cluster) canLeadElsewhere(g *Group, node uint64) bool {
	for _, o := range g.Replicas {
		if at := c.byID(o.Node); o.Node != node && o.Votes && o.stays() && o.Available && !at.Drained {
			return true
		}
	}
	return false
}

// RemoveNode checks that a node can be removed together with its remaining replicas.
func (c *Cluster) RemoveNode(node string, force bool) *Refusal {
	n, r := c.node(node)
	if r != nil {
		return r
	}
	if n.BeingRemoved {
		return nil
	}
	if len(c.Nodes) == 1 {
		return refuse(LastCopy, "node %s is the last of the cluster: to end the cluster, stop it and remove its data folder", node)
	}
	groups, names := c.groupsOn(n.ID)
	if len(groups) > 0 && n.Answers && !n.Drained && !force {
		return refuse(InUse, "node %s has copies of %s: lockstep node drain %s --partitions moves them to other nodes, lockstep node replace %s --with NODE to that one; --force removes them with the node", node, strings.Join(names, ", "), node, node)
	}
	return c.Abandon(node)
}

// Abandon checks that the groups and the catalog can do without a node's replicas.
func (c *Cluster) Abandon(node string) *Refusal {
	n, r := c.node(node)
	if r != nil {
		return r
	}
	groups, _ := c.groupsOn(n.ID)
	for _, g := range groups {
		if r := c.without(g, n.ID); r != nil {
			return r
		}
	}
	return c.withoutCatalog(n)
}

// withoutCatalog checks that the catalog keeps a reachable majority without the node.
func (c *Cluster) withoutCatalog(n *target.Node) *Refusal {
	voters, live := 0, 0
	for _, o := range c.Catalog {
		if !o.Votes || o.Node == n.ID {
			continue
		}
		voters++
		if o.Available {
			live++
		}
	}
	if voters > 0 && 2*live <= voters {
		return refuse(NoMajority, "without node %s only %d of the catalog's %d voting copies would answer, which is no majority: bring back nodes that are away first", n.Name, live, voters)
	}
	return nil
}

// ReplaceNode checks that the node named with can take all replicas of a node, which then leaves.
func (c *Cluster) ReplaceNode(node, with string) *Refusal {
	n, r := c.node(node)
	if r != nil {
		return r
	}
	next, r := c.node(with)
	if r != nil {
		return r
	}
	if n == next {
		return refuse(InUse, "node %s can't replace itself: name another node", node)
	}
	groups, _ := c.groupsOn(n.ID)
	for _, g := range groups {
		if g.replacement(n.ID) != nil {
			continue
		}
		if r := checkOccupied(g, next); r != nil && r.Code == InProgress {
			return r
		} else if r != nil {
			return refuse(InUse, "%s", r.Detail)
		}
		if g.on(next.ID) != nil {
			return refuse(InUse, "node %s has a copy of group %s itself, and can't have that of %s as well: choose another node, or lockstep partition remove %s %s", with, g.Name, node, g.Name, node)
		}
		if r := c.checkEligible(g, next); r != nil && (r.Code != Dedicated || next.Dedicated != n.Dedicated) {
			return r
		}
		if r := cmp.Or(c.checkVote(next, g.onOrAway(n.ID).Standby), c.checkMajority(g)); r != nil {
			return r
		}
		if r := c.checkSuccessor(g, n, next); r != nil {
			return r
		}
	}
	if next.Drained {
		return c.checkEligible(&Group{}, next)
	}
	return c.withoutCatalog(n)
}

// checkSuccessor is checkNamed for the replacement of a node.
func (c *Cluster) checkSuccessor(g *Group, old, next *target.Node) *Refusal {
	r := c.checkNamed(g, old.ID, next)
	if r != nil && r.Code == PolicyForbids {
		r.Detail = strings.TrimSuffix(r.Detail, overruleHint) + overruleFirst(g.Name, old.Name, next.Name)
	}
	return r
}

// Dedicate checks that a node can be dedicated to an existing group.
func (c *Cluster) Dedicate(node, group string) *Refusal {
	n, r := c.node(node)
	if r != nil || group == "" {
		return r
	}
	if _, r := c.group(group); r != nil && n.Dedicated != group {
		return refuse(UnknownGroup, "%s: create it first (lockstep group create %s), or see lockstep group list", r.Detail, group)
	}
	groups, _ := c.groupsOn(n.ID)
	for _, g := range groups {
		if g.Name != group {
			return refuse(InUse, "node %s has a copy of group %s, so it can't be dedicated to %s: lockstep partition move %s --from %s --to NODE first", node, g.Name, group, g.Name, node)
		}
	}
	return nil
}
