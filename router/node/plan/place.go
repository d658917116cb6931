package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/internal/target"
	"lockstep/router/node/measure"
)

// New chooses the nodes for the replicas of a new group, which has only its name, labels and size.
func (c *Cluster) New(g Group, replicas int) ([]target.Node, *Refusal) {
	var chosen []target.Node
	for len(chosen) < replicas {
		q := c.question(&g, 0)
		q.Votes = replicas
		n, refused := c.best(q, overruleHint)
		if n == nil {
			const few = "%d copies need as many nodes, but only %d of the cluster's %d are eligible: a node must not be away, draining or dedicated to another group%s%s"
			return nil, refuse(TooFewNodes, few, replicas, len(chosen), len(c.Nodes), c.standbyHint(), refused)
		}
		g.Replicas = append(g.Replicas, Replica{Node: n.ID})
		chosen = append(chosen, *n)
	}
	return chosen, nil
}

// On is like New, but checks the nodes that an operator has named.
func (c *Cluster) On(g Group, nodes []string) ([]target.Node, *Refusal) {
	var chosen []target.Node
	for _, name := range nodes {
		n, r := c.node(name)
		if r != nil {
			return nil, r
		}
		if r := cmp.Or(c.checkEligible(&g, n), c.checkVote(n, false), c.checkNamed(&g, 0, n)); r != nil {
			return nil, r
		}
		g.Replicas = append(g.Replicas, Replica{Node: n.ID})
		chosen = append(chosen, *n)
	}
	return chosen, nil
}

// Place chooses a new node for the group's replica on the node from.
func (c *Cluster) Place(group string, from uint64) (target.Node, *Refusal) {
	g, r := c.group(group)
	if r != nil {
		return target.Node{}, r
	}
	q := c.question(g, from)
	n, refused := c.best(q, overruleFirst(group, q.From, "NODE"))
	if n == nil {
		const none = "no other node may have the copy of group %s that is on node %s: add a node, or remove the copy (lockstep partition remove %[1]s %[2]s)%[3]s"
		return target.Node{}, refuse(TooFewNodes, none, group, c.byID(from).Name, refused)
	}
	return *n, nil
}

// overruleFirst names the way around a policy for the commands that empty a node. They have no flag, because it would
// cover all groups at once, also those that come to need it while the node is being emptied.
func overruleFirst(group, from, to string) string {
	return fmt.Sprintf("; to overrule the policy, first run lockstep partition move %s --from %s --to %s --overrule-policy", group, from, to)
}

// CouldPlace reports whether Place finds a node once the disks have room and all policies compile.
func (c *Cluster) CouldPlace(group string, from uint64) bool {
	_, refused := c.later().Place(group, from)
	return refused == nil
}

func (c *Cluster) later() *Cluster {
	later := *c
	later.Nodes, later.Uncompiled = slices.Clone(c.Nodes), ""
	for i := range later.Nodes {
		later.Nodes[i].Disk, later.Nodes[i].DiskLow = measure.Space{}, false
	}
	return &later
}

// CheckShrinking refuses a removal that costs a group a replica only because its policy excludes the free nodes.
// The operator sees those nodes, and expects the replica to move.
func (c *Cluster) CheckShrinking(group string, from uint64) *Refusal {
	later := c.later()
	_, refused := later.Place(group, from)
	later.Overrule = true
	if _, anyway := later.Place(group, from); refused == nil || anyway != nil {
		return nil
	}
	return refuse(PolicyForbids, "%s; with --force the removal goes on, and its groups keep one copy fewer", refused.Detail)
}

// question asks for a group's next replica, which replaces the one on the node from (0 for none).
func (c *Cluster) question(g *Group, from uint64) target.Question {
	q := target.Question{
		Now: c.Now, Policies: c.Policies, Uncompiled: c.Uncompiled, Overrule: c.Overrule,
		Group: g.Name, Labels: g.Labels, Bytes: g.Bytes,
	}
	if old, at := g.onOrAway(from), c.byID(from); old != nil {
		q.From, q.Standby = at.Name, old.Standby
		if old.Standby && at.Passive {
			q.Site = at.Site
		}
	}
	replicas, promised := c.usage()
	for i := range c.Nodes {
		n := &c.Nodes[i]
		shown := target.Candidate{Node: *n}
		shown.Partitions = replicas[n.ID] + CatalogCopy
		shown.Disk.Room -= promised[n.ID]
		if o := g.on(n.ID); o != nil {
			shown.Has, shown.Leaving = o.kind(), o.Leaving
		}
		if slices.Contains(g.Away, n.ID) {
			shown.Avoided = "a witness replaces its copy"
		}
		q.Nodes = append(q.Nodes, shown)
	}
	return q
}

// CatalogCopy is a node's replica of the system group, which node.partitions of the policies includes.
const CatalogCopy = 1

// usage returns each node's replicas, and the room that those on their way will still need. Both include planned ones.
func (c *Cluster) usage() (replicas, promised map[uint64]int64) {
	replicas, promised = map[uint64]int64{}, map[uint64]int64{}
	for _, g := range c.Groups {
		for _, o := range g.Replicas {
			replicas[o.Node]++
			hasArrived := o.Votes || o.Standby && 2*o.Bytes >= g.Bytes // compactions make sizes differ
			if !hasArrived && !o.Witness && !o.Leaving {
				promised[o.Node] += measure.RoomFactor * max(g.Bytes-o.Bytes, 0)
			}
		}
	}
	return replicas, promised
}

func (o *Replica) kind() string {
	switch {
	case o.Witness:
		return api.KindWitness
	case o.Standby:
		return api.KindStandby
	}
	return api.KindData
}

func (c *Cluster) choose(q target.Question) target.Choice {
	choice := target.Choose(q)
	if c.CountFailures != nil {
		c.CountFailures(q.Group, choice.Decision)
	}
	return choice
}

const (
	// maxReasons limits the nodes that a refusal lists.
	maxReasons   = 8
	overruleHint = "; --overrule-policy admits such nodes"
)

// best returns the node for a replica. If there is none, it describes the nodes that only a disk or the policy excludes.
// hint follows the policy's reasons.
func (c *Cluster) best(q target.Question, hint string) (best *target.Node, refused string) {
	choice := c.choose(q)
	if choice.Node != "" {
		best, _ = c.node(choice.Node)
		return best, ""
	}
	reasons := map[target.Rule][]string{}
	for _, r := range choice.Refusals {
		if len(reasons[r.By]) < maxReasons {
			reasons[r.By] = append(reasons[r.By], r.Node+": "+r.Why)
		}
	}
	if full := reasons[target.ByRoom]; full != nil {
		refused = "; " + strings.Join(full, "; ")
	}
	if excluded := reasons[target.ByPolicy]; excluded != nil {
		name := cmp.Or(c.Uncompiled, choice.Decision.Policy)
		refused += fmt.Sprintf("; the policy %s refuses %s (see lockstep policy get %[1]s)%[3]s", name, strings.Join(excluded, "; "), hint)
	}
	return nil, refused
}

// checkNamed checks the disk and the policy for a node that an operator has named. The replica replaces the one on
// the node from (0 for none). The caller checks that the node is eligible, and in the right site.
func (c *Cluster) checkNamed(g *Group, from uint64, n *target.Node) *Refusal {
	if slices.Contains(g.Away, n.ID) {
		return nil // it has the data already
	}
	q := c.question(g, from)
	q.Named = n.Name
	choice := c.choose(q)
	if choice.Refusals == nil {
		return nil
	}
	r := choice.Refusals[0]
	switch r.By {
	case target.ByRoom:
		return refuse(NoRoom, "node %s can't take a copy of group %s, because %s: make room, or choose another node", n.Name, g.Name, r.Why)
	case target.ByPolicy:
		const forbids = "the policy %s refuses node %s a copy of group %s (%s): choose another node, or change the policy%s"
		return refuse(PolicyForbids, forbids, cmp.Or(c.Uncompiled, choice.Decision.Policy), n.Name, g.Name, r.Why, overruleHint)
	}
	return refuse(Invalid, "node %s can't take a copy of group %s, because %s: choose another node", n.Name, g.Name, r.Why)
}

// Overruled reports whether a group's replica on a node needs the policy to be overruled, and the verdict for that.
// Neither the group nor the replica has to exist yet.
func (c *Cluster) Overruled(group policy.Group, node uint64) (verdict int64, is bool) {
	n := c.byID(node)
	others := Group{Name: group.Name, Labels: group.Labels}
	if g, r := c.group(group.Name); r == nil {
		own := cmp.Or(g.on(node), &Replica{})
		others.Replicas = slices.DeleteFunc(slices.Clone(g.Replicas), func(o Replica) bool { return o.Node == node || o.Node == own.Replaces })
	}
	strict := *c
	strict.Overrule = false
	refused := strict.checkNamed(&others, 0, n)
	isExcluded := refused != nil && refused.Code == PolicyForbids
	isForbidden := c.Policies.Forbids(group, n.Node, c.Now) != nil // a refusal for room would hide that
	return target.Verdict(c.Policies, group, n.Node, c.Now), isExcluded || isForbidden
}
