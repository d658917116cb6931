package heal

import (
	"slices"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/measure"
)

// Destination decides where a group's copy on a node goes when the removal of a node forces it to move. Nobody has
// named a target, so the rules of healing choose one. But an operator waits, so nothing delays it that only time would
// end: heal_after, other moves, a new node's first minute, or a rest. The step is zero if the group has no such copy.
func Destination(c *Cluster, group, from string) Step {
	i := slices.IndexFunc(c.Groups, func(g Group) bool { return g.Name == group })
	if i < 0 || c.Groups[i].on(from) == nil {
		return Step{}
	}
	p, g := newPlanner(c.afterArrivals()), c.Groups[i].withoutReplacementOf(from)
	g.Moves = nil
	chosen := p.best(g, func(t targets) choice {
		t.unsteady = true
		return p.choose(g, p.forcedQuestion(g, g.on(from), t))
	})
	s := Step{Group: group, From: from, To: chosen.to, Cause: api.CauseOperator, Reason: "a node is being removed"}
	return s.unless(p.Halt, p.noTarget(g, chosen))
}

// afterArrivals shows the disks without the room that copies on their way will need.
func (c *Cluster) afterArrivals() *Cluster {
	after := *c
	after.Nodes = slices.Clone(c.Nodes)
	for i := range c.Groups {
		g := &c.Groups[i]
		for _, o := range g.Copies {
			if g.isArriving(&o) {
				after.node(o.Node).Room -= measure.RoomFactor * g.Bytes
			}
		}
	}
	return &after
}

// withoutReplacementOf shows the group as if a move of that copy were cancelled, because its target is being removed.
func (g *Group) withoutReplacementOf(node string) *Group {
	after := *g
	after.Copies = slices.Clone(g.Copies)
	for i := range after.Copies {
		if o := &after.Copies[i]; o.Replaces == node {
			o.Leaving, o.Replaces = true, ""
		}
	}
	return &after
}

// forcedQuestion bars the copy's own node, which a policy may well admit.
func (p *planner) forcedQuestion(g *Group, moving *Copy, t targets) *policy.Input {
	in := p.question(g, moving, t)
	holder := slices.IndexFunc(p.Nodes, func(n Node) bool { return n.Name == moving.Node })
	in.Candidates[holder].Node.Failures.Barred = "the copy has to leave it"
	return in
}
