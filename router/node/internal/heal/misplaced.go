package heal

import (
	"fmt"
	"slices"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/internal/target"
	"lockstep/router/settings"
)

// Misplaced returns a group's copies that its policy forbids, or that give a zone the majority needlessly.
// It is empty for a group whose copies don't move by themselves, and lacks overruled copies. It reads only what the catalog knows of a copy.
func (c *Cluster) Misplaced(g *Group) []policy.Misplaced {
	if g.Mode == settings.MovesManual {
		return nil
	}
	p := planner{Cluster: c}
	q := p.plainQuestion(g, nil)
	q.Zones = target.AnyZone
	return slices.DeleteFunc(c.Policies.Misplaced(q.Input()), func(m policy.Misplaced) bool { return g.on(m.Node).Overruled })
}

// mendAll returns a step for each sound group with a misplaced copy. A group that balances gets one only if it begins,
// because balancing usually moves that copy sooner.
func (p *planner) mendAll(groups []*Group) (steps []Step) {
	for _, g := range groups {
		if p.begun[g.Name] || !p.isSound(g) {
			continue
		}
		s, needed := p.mend(g)
		if needed && (s.Do == Begin || g.Mode != settings.MovesBalance) {
			p.take(g, s)
			steps = append(steps, s)
		}
	}
	return steps
}

// mend returns the first move that can begin. If all wait, it returns the most urgent one.
func (p *planner) mend(g *Group) (first Step, needed bool) {
	all := p.Misplaced(g)
	slices.SortStableFunc(all, func(a, b policy.Misplaced) int {
		if forbiddenFirst := trueFirst(a.Ban != nil, b.Ban != nil); forbiddenFirst != 0 {
			return forbiddenFirst
		}
		return trueFirst(a.Node != g.Primary, b.Node != g.Primary) // that spares a handover
	})
	for _, m := range all {
		if o := g.on(m.Node); !o.Works || o.Joining {
			continue
		}
		s := p.relocate(g, m)
		if s.Do == Begin {
			return s, true
		}
		if !needed {
			first, needed = s, true
		}
	}
	return first, needed
}

func (p *planner) relocate(g *Group, m policy.Misplaced) Step {
	moving := g.on(m.Node)
	zones, reason := target.BetterZone, fmt.Sprintf("%s %s has most of the votes", m.Label, m.Value)
	if m.Ban != nil {
		zones, reason = target.KeepZonesIfPossible, m.Node+": "+m.Ban.String()
	}
	c := p.preferSteady(targets{}, func(t targets) choice {
		ask := p.question
		if m.Ban == nil && g.Mode == settings.MovesBalance { // or balancing could send the copy away again
			ask, t.leftOnce = p.balancingQuestion, true
		}
		q := ask(g, moving, t)
		q.Zones, q.MayStay = zones, false
		return p.choose(g, q)
	})
	halt := p.Halt
	if moving.Misplaced < g.HealAfter {
		halt.Do = "" // it holds nothing back yet
	}
	var load Obstacle
	if !g.isSmall() {
		load = p.loadObstacle(g, c.to)
	}
	s := Step{Group: g.Name, From: m.Node, To: c.to, Cause: api.CausePolicy, Reason: reason, Question: c.question}
	return s.unless(halt, p.misplacedObstacle(g, moving), p.noTarget(g, c), p.targetObstacle(g, c.to), load)
}

// misplacedObstacle gives an operator heal_after to correct a label, or to keep a copy with moves=manual.
func (p *planner) misplacedObstacle(g *Group, o *Copy) Obstacle {
	switch n := p.node(o.Node); {
	case p.split[n.Site]:
		return Obstacle{Why: "more than a third of the nodes are silent, so the network may be split"}
	case n.Drained:
		return Obstacle{Why: n.Name + " is drained"}
	case o.Misplaced < g.HealAfter:
		return Obstacle{Why: "it has been misplaced for less than " + settings.Span(g.HealAfter), Left: g.HealAfter - o.Misplaced}
	}
	return Obstacle{}
}
