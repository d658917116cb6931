package heal

import (
	"slices"

	"lockstep/router/api"
	"lockstep/router/node/internal/target"
	"lockstep/router/node/measure"
)

// Destination decides where a group's copy on a node goes when the removal of a node forces it to move. Nobody has
// named a target, so the rules of healing choose one. But an operator waits, so nothing delays it that only time would
// end: heal_after, the load, a new node's first minute, or a rest. The step is zero if the group has no such copy.
func Destination(c *Cluster, group, from string) Step {
	i := slices.IndexFunc(c.Groups, func(g Group) bool { return g.Name == group })
	if i < 0 || c.Groups[i].on(from) == nil {
		return Step{}
	}
	g := c.Groups[i].withoutReplacementOf(from)
	g.Moves = nil
	now, later := newPlanner(c), newPlanner(c.afterArrivals())
	var admitted targets
	possible := now.best(g, func(t targets) choice {
		admitted = t
		admitted.unsteady = true
		return now.choose(g, now.forcedQuestion(g, g.on(from), admitted))
	})
	// Room that is only reserved is worth waiting for, so it never costs a zone.
	chosen := later.choose(g, later.forcedQuestion(g, g.on(from), admitted))
	var crowded Obstacle
	if chosen.to == "" {
		crowded.Why = "other copies arrive on " + possible.to + " first, and may leave no room"
	}
	s := Step{Group: group, From: from, To: chosen.to, Cause: api.CauseOperator, Reason: "a node is being removed"}
	return s.unless(c.Halt, now.noTarget(g, possible), crowded)
}

// afterArrivals shows the disks without the room that copies on their way will need.
func (c *Cluster) afterArrivals() *Cluster {
	after := *c
	after.Nodes = slices.Clone(c.Nodes)
	for i := range c.Groups {
		g := &c.Groups[i]
		for _, o := range g.Copies {
			n := after.node(o.Node)
			goesOn := g.isArriving(&o) && g.hasMajority() && !g.isStuck(&o)
			if goesOn && n.Disk.Total > 0 {
				n.Disk.Room -= measure.RoomFactor * g.Bytes
				n.DiskFree = max(n.DiskFree-float64(g.Bytes)/float64(n.Disk.Total), 0)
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
func (p *planner) forcedQuestion(g *Group, moving *Copy, t targets) target.Question {
	q := p.question(g, moving, t)
	q.MayStay = false
	return q
}
