package heal

import (
	"cmp"
	"fmt"
	"slices"

	"lockstep/router/api"
	"lockstep/router/settings"
)

// healAll returns a step for each group that has a copy on a silent node. Those closest to an outage come first.
func (p *planner) healAll(groups []*Group) (steps []Step) {
	groups = slices.Clone(groups)
	slices.SortStableFunc(groups, func(a, b *Group) int { return cmp.Compare(a.spareVotes(), b.spareVotes()) })
	for _, g := range groups {
		if s, needed := p.heal(g); needed {
			p.take(g, s)
			steps = append(steps, s)
		}
	}
	return steps
}

// spareVotes is by how many the working votes exceed the others.
func (g *Group) spareVotes() (spare int) {
	for _, o := range g.Copies {
		switch {
		case o.Votes && o.Works:
			spare++
		case o.Votes:
			spare--
		}
	}
	return spare
}

// heal returns the first replacement that can begin. If all wait, it returns the most urgent one.
func (p *planner) heal(g *Group) (first Step, needed bool) {
	for _, lost := range p.lostCopies(g) {
		if needed && first.Obstacle.Do == "" && lost.Kind != api.KindData {
			break // a standby would take the group's one move from a vote that is about to get it
		}
		s := p.replace(g, lost)
		if s.Do == Begin {
			return s, true
		}
		if !needed {
			first, needed = s, true
		}
	}
	return first, needed
}

// behindRunning shows a lost copy that waits for its group's other move.
func (p *planner) behindRunning(g *Group) []Step {
	lost := p.lostCopies(g)
	if lost == nil {
		return nil
	}
	s := Step{Group: g.Name, From: lost[0].Node, Cause: api.CauseHeal, Reason: lost[0].Node + " is silent"}
	return []Step{s.unless(Obstacle{Why: "the group's other move ends first"})}
}

// lostCopies returns the silent copies that healing is responsible for. A drain moves those of its node itself.
func (p *planner) lostCopies(g *Group) (lost []*Copy) {
	for _, o := range p.silentCopies(g) {
		if g.Mode != settings.MovesManual && !p.node(o.Node).Emptied {
			lost = append(lost, o)
		}
	}
	return lost
}

// silentCopies returns the copies whose nodes don't answer, votes before standbys. It leaves out both ends of a move.
func (p *planner) silentCopies(g *Group) (silent []*Copy) {
	for _, kind := range []string{api.KindData, api.KindStandby} {
		for i := range g.Copies {
			o := &g.Copies[i]
			if o.Kind == kind && !p.node(o.Node).Answers && !g.isMoving(o) {
				silent = append(silent, o)
			}
		}
	}
	return silent
}

func (g *Group) isMoving(o *Copy) bool {
	isReplaced := slices.ContainsFunc(g.Copies, func(other Copy) bool { return other.Replaces == o.Node && !other.Leaving })
	return o.Leaving || isReplaced || g.isReplacement(o)
}

func (p *planner) replace(g *Group, lost *Copy) Step {
	c := p.best(g, func(t targets) choice { return p.choose(g, p.question(g, lost, t)) })
	isOverdue := lost.Lost >= g.HealAfter+busyTime
	if p.receiving[c.to] && isOverdue {
		q := p.plainQuestion(g, lost)
		nextBest := targets{onlyIdle: true, anyZone: !q.KeepsZones(c.to)}
		if idle := p.choose(g, p.question(g, lost, nextBest)); idle.to != "" {
			c = idle
		}
	}
	halt := p.Halt
	if lost.Lost < g.HealAfter {
		halt.Do = "" // it holds nothing back yet
	}
	var load Obstacle
	if !isOverdue && !g.isSmall() {
		load = p.loadObstacle(g, c.to)
	}
	s := Step{Group: g.Name, From: lost.Node, To: c.to, Cause: api.CauseHeal, Reason: lost.Node + " is silent", Question: c.question}
	return s.unless(
		halt,
		p.groupObstacle(g),
		p.sourceObstacle(g, lost),
		p.noTarget(g, c),
		p.targetObstacle(g, c.to),
		load,
	)
}

// loadObstacle lets a busy node take part in one move at a time. Each further one would take its time from the clients.
// Slowing the moves down instead could keep a large copy from ever catching up.
func (p *planner) loadObstacle(g *Group, to string) Obstacle {
	for i := range p.Nodes {
		n := &p.Nodes[i]
		takesPart := n.Answers && (n.Name == to || g.on(n.Name) != nil)
		if takesPart && p.involved[n.Name] && n.CPU > busyCPU {
			return Obstacle{Why: n.Name + " is busy, so another copy moves first"}
		}
	}
	return Obstacle{}
}

// isSmall is false if no node has reported a size.
func (g *Group) isSmall() bool { return 0 < g.Bytes && g.Bytes < smallBytes }

// groupObstacle says why the members of a group must not change now.
func (p *planner) groupObstacle(g *Group) Obstacle {
	if !g.hasMajority() {
		return Obstacle{Why: "the group has no majority"}
	}
	if g.Primary == "" {
		return Obstacle{Why: "the group takes no changes"}
	}
	for _, o := range g.Copies {
		n := p.node(o.Node)
		votesInPassiveSite := o.Kind == api.KindData && n.Passive
		votesAsStandby := o.Kind == api.KindStandby && o.Votes
		isAwaited := o.Kind == api.KindData && g.isArriving(&o) && n.Answers
		switch {
		case o.Kind == api.KindWitness || o.Away:
			return Obstacle{Why: "the group has a witness"}
		case (votesInPassiveSite || votesAsStandby) && !o.Leaving:
			return Obstacle{Why: "the group's votes are moving to other copies"}
		case isAwaited && g.isStuck(&o):
			return g.stuckObstacle(&o)
		case isAwaited:
			return Obstacle{Why: fmt.Sprintf("the copy on %s is still joining", o.Node)}
		}
	}
	return Obstacle{}
}

// sourceObstacle says why a copy doesn't count as lost.
func (p *planner) sourceObstacle(g *Group, lost *Copy) Obstacle {
	n := p.node(lost.Node)
	switch {
	case p.split[n.Site]:
		return Obstacle{
			Why: "more than a third of the nodes are silent, so the network may be split",
			Do:  fmt.Sprintf("bring them back; if %s is gone for good, run lockstep node drain %[1]s --partitions", n.Name),
		}
	case p.hears(g, n.Name):
		return Obstacle{Why: fmt.Sprintf("the group's primary still hears %s", n.Name)}
	case n.Drained && lost.Lost < g.HealAfter:
		return Obstacle{Why: n.Name + " is drained"}
	case n.Drained:
		return Obstacle{
			Why: n.Name + " is drained, so it is expected back",
			Do:  fmt.Sprintf("start it; if it is gone for good, run lockstep node undrain %s", n.Name),
		}
	case lost.Lost < g.HealAfter:
		return Obstacle{Why: fmt.Sprintf("%s has been silent for less than %s", n.Name, settings.Span(g.HealAfter)), Left: g.HealAfter - lost.Lost}
	}
	return Obstacle{}
}
