package heal

import (
	"slices"

	"lockstep/policy"
	"lockstep/router/api"
)

// Destination decides where a group's copy on a node goes when the removal of a node forces it to move. Nobody has
// named a target, so the rules of healing choose one. But an operator waits, so nothing delays it that only time would
// end: heal_after, the load, a new node's first minute, or a rest. The step is zero if the group has no such copy.
func Destination(c *Cluster, group, from string) Step {
	p := newPlanner(c)
	for i := range c.Groups {
		p.follow(&c.Groups[i])
	}
	i := slices.IndexFunc(c.Groups, func(g Group) bool { return g.Name == group })
	if i < 0 || c.Groups[i].on(from) == nil {
		return Step{}
	}
	g := c.Groups[i].withoutReplacementOf(from)
	g.Moves = nil
	chosen := p.best(g, func(t targets) choice {
		t.unsteady = true
		return p.choose(g, p.questionWithoutStaying(g, g.on(from), t))
	})
	var turn Obstacle
	if p.receiving[chosen.to] {
		turn = receivesFirst(chosen.to)
	}
	s := Step{Group: group, From: from, To: chosen.to, Cause: api.CauseOperator, Reason: "a node is being removed"}
	return s.unless(p.Halt, p.noTarget(g, chosen), turn)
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

// questionWithoutStaying bars the copy's own node, which a policy may well admit.
func (p *planner) questionWithoutStaying(g *Group, moving *Copy, t targets) *policy.Input {
	in := p.question(g, moving, t)
	holder := slices.IndexFunc(p.Nodes, func(n Node) bool { return n.Name == moving.Node })
	in.Candidates[holder].Node.Failures.Barred = "the copy has to leave it"
	return in
}
