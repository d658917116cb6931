package heal

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/measure"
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

const (
	inOtherSite = "it is in another site"
	fewerZones  = "the group's votes would span fewer zones, or depend on one"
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
	from, to string // to is empty if the copy must go and no node can take it
	why      string
	isForced bool // the copy's node may not keep it
	gain     policy.Gain
}

func (c *choice) stays() bool { return c.to == c.from }

func (p *planner) choose(g *Group, question *policy.Input) choice {
	d := p.Policies.Decide(question)
	c := choice{question: question, from: question.Holders[0].Node, to: d.Choice(), why: d.Reason(), gain: d.Gain}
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
func (p *planner) question(g *Group, moving *Copy, t targets) *policy.Input {
	in := p.plainQuestion(g, moving)
	for i := range in.Candidates {
		if n := &p.Nodes[i]; g.on(n.Name) == nil {
			in.Candidates[i].Node.Failures.Barred = p.whyUnfit(g, moving, n, t)
		}
	}
	return in
}

// plainQuestion leaves the choice to the policies alone. moving is nil for an additional copy.
func (p *planner) plainQuestion(g *Group, moving *Copy) *policy.Input {
	in := &policy.Input{Now: p.Now, Group: policy.Group{Name: g.Name, Labels: g.Labels}, Task: policy.Task{Name: policy.TaskCopy}}
	if moving != nil {
		in.Holders = []policy.Holder{{Node: moving.Node, Held: g.heldFor(moving.Node)}}
	}
	in.Candidates = make([]policy.Candidate, len(p.Nodes))
	for i := range p.Nodes {
		n, c := &p.Nodes[i], &in.Candidates[i]
		o := g.on(n.Name)
		c.Node, c.Partition = n.Node, partitionOf(o)
		c.Node.Partitions += p.added[n.Name]
		switch {
		case !n.Answers:
			c.Node.Failures.Barred = "the node is silent" // a policy may admit unavailable nodes
		case o != nil && o.Leaving:
			c.Node.Failures.Barred = "it is still removing its copy"
		}
	}
	in.Recount()
	return in
}

func partitionOf(o *Copy) *policy.Partition {
	switch {
	case o == nil || o.Leaving:
		return nil
	case o.Kind == api.KindData:
		return &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Available}
	case o.Kind == api.KindStandby:
		return &policy.Partition{Role: policy.RoleStandby, Status: policy.Available}
	}
	return &policy.Partition{Role: policy.RoleWitness, Status: policy.Available}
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

// whyUnfit says why a node without a copy can't take this one, whatever the policies say, or returns "".
func (p *planner) whyUnfit(g *Group, moving *Copy, n *Node, t targets) string {
	switch {
	case !n.Answers:
		return "the node is silent"
	case n.Drained:
		return "the node is drained"
	case !p.isInRightSite(moving, n):
		return inOtherSite
	case g.Primary != "" && !p.hears(g, n.Name):
		return "the group's primary doesn't hear it"
	case !n.hasRoomFor(g):
		return "its disk lacks room for twice the copy's size"
	case g.restsFrom(n):
		return "a move to it was cancelled less than " + settings.Span(restTime) + " ago"
	case !t.anyZone && p.harmsZones(g, moving, n):
		return fewerZones
	case t.onlyIdle && p.receiving[n.Name]:
		return "it receives another copy"
	case !t.unsteady && g.steadyLeft(n) > 0:
		return g.whyUnsteady(n)
	}
	return ""
}

func (n *Node) hasRoomFor(g *Group) bool {
	disk := measure.Space{Total: n.DiskBytes, Room: n.Room}
	return !n.DiskLow && disk.HasRoomFor(g.Bytes)
}

func (g *Group) restsFrom(n *Node) bool {
	return slices.ContainsFunc(g.Moves, func(r Record) bool {
		return r.To == n.Name && r.Status == api.MoveCancelled && r.Age < restTime
	})
}

// isInRightSite keeps the copies of a standby site there, and all others in the active site.
func (p *planner) isInRightSite(moving *Copy, n *Node) bool {
	if moving != nil && moving.Kind == api.KindStandby && p.node(moving.Node).Passive {
		return n.Site == p.node(moving.Node).Site
	}
	return !n.Passive
}

// harmsZones reports whether a vote would leave a zone without one, or give one zone the majority.
func (p *planner) harmsZones(g *Group, moving *Copy, n *Node) bool {
	if moving.Kind != api.KindData {
		return false
	}
	zonesBefore, survivedBefore := p.spread(g, moving, p.node(moving.Node))
	zonesAfter, survivesAfter := p.spread(g, moving, n)
	return zonesAfter < zonesBefore || (survivedBefore && !survivesAfter)
}

// spread counts the zones of a group's votes with one of them on a node, and tells whether any zone may fail.
func (p *planner) spread(g *Group, moving *Copy, at *Node) (zones int, survivesZone bool) {
	votes, all := map[string]int{at.Labels["zone"]: 1}, 1
	for _, o := range g.Copies {
		if o.Kind == api.KindData && !o.Leaving && o.Node != moving.Node {
			votes[p.node(o.Node).Labels["zone"]]++
			all++
		}
	}
	return len(votes), 2*slices.Max(slices.Collect(maps.Values(votes))) < all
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
	_, e := p.Policies.Explain(c.question)
	var reasons []string
	for _, x := range e.Candidates {
		if g.on(x.Node) == nil && len(reasons) < maxReasons {
			reasons = append(reasons, x.Node+": "+withoutOtherGroup(p.node(x.Node), g, x.Reason))
		}
	}
	if reasons == nil {
		return Obstacle{Why: "every node has a copy already", Do: "add a node"}
	}
	do := fmt.Sprintf("add a node, or make one fit; lockstep partition move %s --from %s --to NODE overrules the policies", g.Name, c.from)
	if slices.ContainsFunc(e.Candidates, func(x policy.CandidateExplanation) bool { return strings.Contains(x.Reason, fewerZones) }) {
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
