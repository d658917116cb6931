package heal

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/internal/target"
	"lockstep/router/settings"
)

const (
	// steadyTime is how long a target must have answered, unless heal_after is shorter.
	steadyTime = time.Minute
	// restTime is how long a group avoids a node after a cancelled move, or after leaving it.
	restTime = time.Hour
	// busyCPU is the share of its processors above which a node is busy. A node at its peak rate often stays
	// below 0.9, because it also waits for its disk.
	busyCPU = 0.7
	// smallBytes is the size below which a copy moves in a moment, so that clients don't notice it.
	smallBytes = 4 << 20
	// busyTime is how long a lost copy waits for other moves. Then it ignores the load, and takes the next best node
	// if the best one still receives a copy.
	busyTime = 10 * time.Minute
	// maxReasons limits the nodes that a refusal lists.
	maxReasons = 6
)

// targets says which nodes a choice admits.
type targets struct {
	unsteady bool // also those that have not answered for long enough
	leftOnce bool // for balancing, also those that the group's copy has left once
	anyZone  bool // also those that harm the spread over zones
	onlyIdle bool // none that receives another copy
}

// choice is the policies' answer about one copy.
type choice struct {
	question *policy.Input
	refusals []target.Refusal
	from, to string // to is empty if the copy must go and no node can take it
	why      string
	isForced bool // the copy's node may not keep it
	gain     policy.Gain
}

func (c *choice) stays() bool { return c.to == c.from }

func (p *planner) choose(g *Group, q target.Question) choice {
	answer := target.Choose(q)
	d := answer.Decision
	c := choice{question: answer.Input, refusals: answer.Refusals, from: q.From, to: answer.Node, why: d.Reason(), gain: d.Gain}
	c.isForced = !slices.Contains(d.Best, c.from)
	if c.isForced {
		reason, _, _ := strings.Cut(strings.TrimPrefix(c.why, c.from+": "), "; ") // the rest is about the other nodes
		c.why = c.from + ": " + withoutOtherGroup(p.node(c.from), g, reason)
	}
	return c
}

// best keeps a group's zones if any node allows that. Under balance, a copy that must go takes the others too.
func (p *planner) best(g *Group, choose func(targets) choice) choice {
	c := p.preferSteady(targets{}, choose)
	if c.to == "" && g.Mode == settings.MovesBalance {
		return p.preferSteady(targets{anyZone: true}, choose)
	}
	return c
}

// preferSteady chooses among the steady nodes. If that gives no move, it names the node that is worth waiting for.
func (p *planner) preferSteady(t targets, choose func(targets) choice) choice {
	c := choose(t)
	hasNewcomer := slices.ContainsFunc(p.Nodes, func(n Node) bool { return n.Answers && n.Steady < steadyTime })
	if hasNewcomer && (c.stays() || c.to == "") {
		t.unsteady = true
		return choose(t)
	}
	return c
}

// question asks where a copy should go by itself.
func (p *planner) question(g *Group, moving *Copy, t targets) target.Question {
	q := p.plainQuestion(g, moving)
	q.Zones = target.KeepZones
	if t.anyZone {
		q.Zones = target.AnyZone
	}
	for i := range q.Nodes {
		q.Nodes[i].Avoided = p.whyAvoided(g, &p.Nodes[i], t)
	}
	return q
}

// plainQuestion has none of the rules of this package. moving is nil for an additional copy.
func (p *planner) plainQuestion(g *Group, moving *Copy) target.Question {
	q := target.Question{Now: p.Now, Policies: p.Policies, Group: g.Name, Labels: g.Labels, Bytes: g.Bytes, MayStay: true}
	if moving != nil {
		q.From, q.Held, q.Standby = moving.Node, g.heldFor(moving.Node), moving.Kind != api.KindData
		if at := p.node(moving.Node); moving.Kind == api.KindStandby && at.Passive {
			q.Site = at.Site
		}
	}
	q.Nodes = make([]target.Candidate, len(p.Nodes))
	for i := range p.Nodes {
		n, shown := &p.Nodes[i], &q.Nodes[i]
		shown.Node = n.Node
		shown.Partitions += p.added[n.Name]
		if o := g.on(n.Name); o != nil {
			shown.Has, shown.Leaving = o.Kind, o.Leaving
		}
	}
	return q
}

// deciding returns the policy that decides on a question.
func (p *planner) deciding(q target.Question) *policy.Policy {
	return p.Policies.Deciding(q.PlainInput())
}

// heldFor returns how long ago a move brought a copy to its node. Other copies are older than any hold.
func (g *Group) heldFor(node string) time.Duration {
	for _, r := range slices.Backward(g.Moves) {
		if r.To == node && r.Status == api.MoveDone {
			return r.Age
		}
	}
	return policy.MaxHold
}

// whyAvoided says why no copy goes to a node by itself now, although the node may have it, or returns "".
func (p *planner) whyAvoided(g *Group, n *Node, t targets) string {
	switch {
	case g.Primary != "" && !p.hears(g, n.Name):
		return "the group's primary doesn't hear it"
	case g.restsFrom(n):
		return "a move to it was cancelled less than " + settings.Span(restTime) + " ago"
	case t.onlyIdle && p.receiving[n.Name]:
		return "it receives another copy"
	case !t.unsteady && g.steadyLeft(n) > 0:
		return g.whyUnsteady(n)
	}
	return ""
}

func (g *Group) restsFrom(n *Node) bool {
	return slices.ContainsFunc(g.Moves, func(r Record) bool {
		return r.To == n.Name && r.Status == api.MoveCancelled && r.Age < restTime
	})
}

func (g *Group) steadyLeft(n *Node) time.Duration { return min(steadyTime, g.HealAfter) - n.Steady }

func (g *Group) whyUnsteady(n *Node) string {
	return fmt.Sprintf("%s has answered for less than %s", n.Name, settings.Span(min(steadyTime, g.HealAfter)))
}

// targetObstacle says why a chosen node can't begin yet.
func (p *planner) targetObstacle(g *Group, to string) Obstacle {
	n := p.node(to)
	switch {
	case to == "":
		return Obstacle{}
	case g.steadyLeft(n) > 0:
		return Obstacle{Why: g.whyUnsteady(n), Left: g.steadyLeft(n)}
	case p.receiving[to]:
		return Obstacle{Why: to + " receives another copy first"}
	}
	return Obstacle{}
}

// noTarget lists why the nodes can't take a copy, if none can.
func (p *planner) noTarget(g *Group, c choice) Obstacle {
	if c.to != "" {
		return Obstacle{}
	}
	var reasons []string
	for _, r := range c.refusals[:min(len(c.refusals), maxReasons)] {
		reasons = append(reasons, r.Node+": "+r.Why)
	}
	if reasons == nil {
		return Obstacle{Why: "every node has a copy already", Do: "add a node"}
	}
	do := fmt.Sprintf("add a node, or make one fit; lockstep partition move %s --from %s --to NODE takes any zone, "+
		"and overrules the policies with --overrule-policy", g.Name, c.from)
	if slices.ContainsFunc(c.refusals, func(r target.Refusal) bool { return r.Why == target.FewerZones }) {
		do += "; moves=balance accepts another zone until this one returns"
	}
	return Obstacle{Why: "no node can take it (" + strings.Join(reasons, "; ") + ")", Do: do}
}

func withoutOtherGroup(n *Node, g *Group, reason string) string {
	if n.Dedicated != "" && n.Dedicated != g.Name {
		return "the node is dedicated to another group"
	}
	return reason
}
