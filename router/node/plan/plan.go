package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/policy"
	"lockstep/router/node/internal/target"
)

// Replica is a group's replica on a node.
type Replica struct {
	Node      uint64
	Witness   bool // it votes and has no data
	Standby   bool // it has data, and has no vote or will lose it
	Leaving   bool
	Votes     bool // it counts in majorities now
	Available bool
	Replaces  uint64 // the node whose replica leaves when this one votes, or 0
	Bytes     int64  // its reported size
}

// stays reports whether the replica has data and keeps or gets a vote.
func (o *Replica) stays() bool { return !o.Witness && !o.Standby && !o.Leaving }

// Group is a redundancy group.
type Group struct {
	Name     string
	Labels   map[string]string
	Bytes    int64 // of its largest replica
	Replicas []Replica
	Votes    int      // as in Arrangement
	Away     []uint64 // the nodes whose replicas witnesses have replaced; Replicas lacks them
}

// Cluster combines the catalog with the known status of nodes and replicas.
type Cluster struct {
	Nodes   []target.Node
	Groups  []Group
	Catalog []Replica // of the system group
	Standby string    // the standby site, or empty
	// AwayStays means that the catalog is too old to move a replica that a witness has replaced.
	AwayStays bool

	// These are as in target.Question.
	Now        time.Time
	Policies   *policy.Set
	Uncompiled string
	Overrule   bool
	// CountFailures learns of each decision of the policies, unless it is nil.
	CountFailures func(group string, d *policy.Decision)
}

// Refusal says why a change is not made, and what to do instead.
type Refusal struct {
	Code   string // the API's problem code
	Detail string
}

func (r *Refusal) Error() string { return r.Detail }

// Codes of refusals.
const (
	UnknownGroup  = "unknown_group"
	NotFound      = "not_found"
	AlreadyExists = "already_exists"
	Unavailable   = "node_unavailable" // the node does not answer
	Draining      = "node_draining"
	Dedicated     = "node_dedicated"
	NoMajority    = "quorum_at_risk" // the group would have no reachable majority
	LastCopy      = "last_copy"
	TooFewNodes   = "too_few_nodes"
	NoRoom        = "no_room"
	PolicyForbids = "policy_forbids"
	InUse         = "node_in_use"
	Invalid       = "invalid"
	InProgress    = "change_in_progress" // a later retry may succeed
)

func refuse(code, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Detail: fmt.Sprintf(format, args...)}
}

func (c *Cluster) group(name string) (*Group, *Refusal) {
	for i := range c.Groups {
		if c.Groups[i].Name == name {
			return &c.Groups[i], nil
		}
	}
	return nil, refuse(UnknownGroup, "there is no group %q", name)
}

func (c *Cluster) node(name string) (*target.Node, *Refusal) {
	for i := range c.Nodes {
		if c.Nodes[i].Name == name {
			return &c.Nodes[i], nil
		}
	}
	return nil, refuse(NotFound, "the cluster has no node %q", name)
}

func (c *Cluster) byID(id uint64) *target.Node {
	for i := range c.Nodes {
		if c.Nodes[i].ID == id {
			return &c.Nodes[i]
		}
	}
	return &target.Node{ID: id, Name: fmt.Sprintf("%016x", id)}
}

func (g *Group) on(node uint64) *Replica {
	for i := range g.Replicas {
		if g.Replicas[i].Node == node {
			return &g.Replicas[i]
		}
	}
	return nil
}

// onOrAway is like on, but also finds a replica that a witness has replaced. That has no vote.
func (g *Group) onOrAway(node uint64) *Replica {
	if slices.Contains(g.Away, node) {
		return &Replica{Node: node}
	}
	return g.on(node)
}

// checkMovable refuses to move a replica that a witness has replaced, if the catalog can't record that.
func (c *Cluster) checkMovable(g *Group, n *target.Node) *Refusal {
	if !c.AwayStays || !slices.Contains(g.Away, n.ID) {
		return nil
	}
	return refuse(InUse, "a witness has replaced the copy of group %s on node %s, and moving that needs format 9: "+
		"run lockstep partition add %[1]s NODE, and then lockstep partition remove %[1]s %[2]s", g.Name, n.Name)
}

// Add checks that a node can take a replica of a group. It succeeds if the node already has one.
func (c *Cluster) Add(group, node string) *Refusal {
	g, r := c.group(group)
	if r != nil {
		return r
	}
	n, r := c.node(node)
	if r != nil {
		return r
	}
	if r := checkOccupied(g, n); r != nil || g.on(n.ID) != nil {
		return r
	}
	return cmp.Or(c.checkEligible(g, n), c.checkMajority(g), c.checkNamed(g, 0, n))
}

// checkOccupied rejects a node that has a witness or a leaving replica of the group.
func checkOccupied(g *Group, n *target.Node) *Refusal {
	have := g.on(n.ID)
	switch {
	case have == nil:
		return nil
	case have.Leaving:
		return refuse(InProgress, "node %s is still removing its data of group %s: ask again when it is gone (lockstep partition list %s)", n.Name, g.Name, g.Name)
	case !have.Witness:
		return nil
	}
	return refuse(AlreadyExists, "node %s has a witness of group %s, and can't have a copy beside it: choose another node, or ask again when the witness is gone; %s", n.Name, g.Name, witnessHint(g.Name))
}

// witnessHint explains when witnesses leave (package lastcopy).
func witnessHint(group string) string {
	return fmt.Sprintf("witnesses come and go by themselves: one leaves when the missing copies are back or removed, and an odd number of copies vote without it; after that, lockstep group settings %s last_copy=stop prevents new ones", group)
}

// checkEligible rejects a node that can't take a replica of the group.
func (c *Cluster) checkEligible(g *Group, n *target.Node) *Refusal {
	switch {
	case n.BeingRemoved:
		return refuse(Draining, "node %s is being removed from the cluster: choose another", n.Name)
	case n.Drained:
		return refuse(Draining, "node %s is drained or draining: lockstep node undrain %s, or choose another", n.Name, n.Name)
	case n.Dedicated != "" && n.Dedicated != g.Name:
		return refuse(Dedicated, "node %s is dedicated to group %s: choose another, or lockstep node set %s --dedicated ''", n.Name, n.Dedicated, n.Name)
	case !n.Answers:
		return refuse(Unavailable, "node %s does not answer: start it, or choose another", n.Name)
	}
	return nil
}

// TakeOut is Remove for an operator's request. It also rejects removing a witness, which would only
// reappear on another node.
func (c *Cluster) TakeOut(group, node string) *Refusal {
	if g, r := c.group(group); r == nil {
		if n, r := c.node(node); r == nil {
			if have := g.on(n.ID); have != nil && have.Witness && !have.Leaving {
				return refuse(InUse, "node %s has a witness of group %s, not a copy, and it would only go to another node: %s", node, group, witnessHint(group))
			}
			if c.returns(g, n) {
				return refuse(InUse, "node %s is in the standby site %s, which would get this copy of group %s again: move it (lockstep partition move %s --from %s --to NODE), drain the node first, or end the standby (lockstep site standby %[2]s --off)", node, c.Standby, group, group, node)
			}
		}
	}
	return c.Remove(group, node)
}

// Remove checks that a node's replica can leave its group.
func (c *Cluster) Remove(group, node string) *Refusal {
	g, r := c.group(group)
	if r != nil {
		return r
	}
	n, r := c.node(node)
	if r != nil {
		return r
	}
	have := g.onOrAway(n.ID)
	if have == nil {
		return refuse(NotFound, "group %s has no copy on node %s", group, node)
	}
	if have.Leaving {
		return nil
	}
	return c.without(g, n.ID)
}

// without checks that the group keeps its data and its majority without the node's replica.
func (c *Cluster) without(g *Group, gone uint64) *Refusal {
	leaving := g.onOrAway(gone)
	name := c.byID(gone).Name
	if !leaving.Votes {
		if !slices.ContainsFunc(g.Replicas, func(o Replica) bool { return o.Node != gone && o.stays() }) {
			return refuse(LastCopy, "the copy on node %s is the last of group %s: lockstep group delete %s deletes the whole group", name, g.Name, g.Name)
		}
		return nil // the group doesn't depend on a non-voting replica
	}
	data, voters, live := 0, 0, 0
	var away []string
	for _, o := range g.Replicas {
		if !o.Votes {
			continue
		}
		if o.Node == gone || o.Leaving || o.Standby {
			continue
		}
		voters++
		if !o.Available {
			away = append(away, c.byID(o.Node).Name)
			continue
		}
		live++
		if !o.Witness {
			data++
		}
	}
	switch standby := slices.IndexFunc(g.Replicas, func(o Replica) bool { return o.Standby && !o.Leaving && o.Node != gone && !c.byID(o.Node).Passive }); {
	case data == 0 && len(away) == 0 && standby >= 0:
		return refuse(LastCopy, "the copy on node %s is the last of group %s that votes: give another a vote first (lockstep partition promote %[2]s %s)", name, g.Name, c.byID(g.Replicas[standby].Node).Name)
	case data == 0 && len(away) == 0:
		return refuse(LastCopy, "the copy on node %s is the last of group %s that is complete: add another first (lockstep partition add %s NODE), or lockstep group delete %s deletes the whole group", name, g.Name, g.Name, g.Name)
	case data == 0:
		return refuse(LastCopy, "without the copy on node %s group %s would have no complete copy that answers: bring back %s, or add another first (lockstep partition add %s NODE)", name, g.Name, strings.Join(away, ", "), g.Name)
	}
	if r := c.checkMajority(g); r != nil {
		return r
	}
	if 2*live <= voters {
		return refuse(NoMajority, "without the copy on node %s only %d of the %d voting copies of group %s would answer, which is no majority: bring back %s, or add another copy first (lockstep partition add %s NODE)", name, live, voters, g.Name, strings.Join(away, ", "), g.Name)
	}
	return nil
}

// Move checks that a replica can move to another node. The old replica leaves when the new one
// votes.
func (c *Cluster) Move(group, from, to string) *Refusal {
	g, r := c.group(group)
	if r != nil {
		return r
	}
	old, r := c.node(from)
	if r != nil {
		return r
	}
	next, r := c.node(to)
	if r != nil {
		return r
	}
	if r := checkOccupied(g, next); r != nil && old != next {
		return r
	}
	have, there := g.onOrAway(old.ID), g.on(next.ID)
	switch {
	case old == next:
		return refuse(AlreadyExists, "the copy is on node %s already", to)
	case there != nil && (have == nil || have.Leaving || there.Replaces == old.ID):
		return nil // in progress or done
	case there != nil:
		return refuse(AlreadyExists, "node %s has a copy of group %s already: choose another node, or lockstep partition remove %s %s", to, group, group, from)
	case have == nil:
		return refuse(NotFound, "group %s has no copy on node %s", group, from)
	case have.Leaving:
		return refuse(NotFound, "the copy of group %s on node %s is being removed already: lockstep partition add %s %s", group, from, group, to)
	}
	if g.onOrAway(have.Replaces) != nil { // the copy that it replaces would stay
		const arriving = "the copy of group %s is still arriving on node %s: wait for that, or cancel it with lockstep partition remove %[1]s %[2]s"
		return refuse(InProgress, arriving, group, from)
	}
	if other := g.replacement(old.ID); other != nil { // a second move would leave an extra replica
		at := c.byID(other.Node).Name
		return refuse(AlreadyExists, "the copy of group %s on node %s is on its way to node %s already: cancel that with lockstep partition remove %s %s, or move it again when it has arrived", group, from, at, group, at)
	}
	if r := cmp.Or(c.checkMovable(g, old), c.checkEligible(g, next), c.checkVote(next, have.Standby)); r != nil {
		return r
	}
	return cmp.Or(c.checkMajority(g), c.checkNamed(g, old.ID, next))
}

// replacement returns the replica that replaces the one on a node, or nil.
func (g *Group) replacement(node uint64) *Replica {
	for i := range g.Replicas {
		if o := &g.Replicas[i]; o.Replaces == node && !o.Leaving {
			return o
		}
	}
	return nil
}

// checkMajority rejects a change if too few voters are reachable to commit it.
func (c *Cluster) checkMajority(g *Group) *Refusal {
	voters, live := 0, 0
	for _, o := range g.Replicas {
		if o.Votes {
			voters++
			if o.Available {
				live++
			}
		}
	}
	if 2*live <= voters {
		return refuse(NoMajority, "only %d of the %d voting copies of group %s answer, and changing them needs a majority: bring back nodes that are away (lockstep status says how)", live, voters, g.Name)
	}
	return nil
}

// Across checks that a node can leave one group and join another (patent claims 6 and 7).
func (c *Cluster) Across(from, to, node string) *Refusal {
	if from == to {
		return refuse(AlreadyExists, "name two groups: the one that node %s leaves, and the one that it joins", node)
	}
	source, r := c.group(from)
	if r != nil {
		return r
	}
	g, r := c.group(to)
	if r != nil {
		return r
	}
	n, r := c.node(node)
	if r != nil {
		return r
	}
	if r := checkOccupied(g, n); r != nil {
		return r
	}
	old, there := source.on(n.ID), g.on(n.ID)
	switch {
	case there != nil && (old == nil || old.Leaving):
		return nil // in progress or done
	case there != nil:
		return refuse(AlreadyExists, "node %s has a copy of group %s already: lockstep partition remove %s %s", node, to, from, node)
	case old == nil:
		return refuse(NotFound, "group %s has no copy on node %s: lockstep partition add %s %s", from, node, to, node)
	}
	if r := cmp.Or(c.checkEligible(g, n), c.checkMajority(g), c.checkNamed(g, 0, n)); r != nil {
		return r
	}
	return c.Remove(from, node)
}
