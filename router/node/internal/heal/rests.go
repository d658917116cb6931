package heal

import (
	"cmp"
	"slices"
	"time"

	"lockstep/policy"
	"lockstep/router/api"
)

// restingMoves returns the moves that only a group's earlier moves hold back. Without them, uneven nodes
// would have no explanation.
func (p *planner) restingMoves(groups []*Group) (steps []Step) {
	for _, g := range groups {
		if s, rests := p.restingMove(g); rests {
			p.take(g, s)
			steps = append(steps, s)
		}
	}
	return steps
}

func (p *planner) restingMove(g *Group) (s Step, rests bool) {
	if !p.avoidsAnyNode(g) {
		return s, false
	}
	withoutPast := *g
	withoutPast.Moves = nil
	c, _ := p.bestMove(&withoutPast)
	if c.to == "" {
		return s, false
	}
	lenient := targets{unsteady: true, anyZone: true, leftOnce: c.gain.Score <= 0}
	q := p.balancingQuestion(g, g.on(c.from), lenient)
	question := q.Input()
	target := slices.IndexFunc(p.Nodes, func(n Node) bool { return n.Name == c.to })
	why := question.Candidates[target].Node.Failures.Barred
	s = Step{Do: Wait, Group: g.Name, From: c.from, To: c.to, Cause: api.CauseBalance, Reason: c.why, Question: question}
	s.Obstacle = Obstacle{Why: c.to + ": " + why, Rests: true}
	if other := cmp.Or(p.Halt.Why, p.unrest().Why); other != "" {
		s.Obstacle.Why += "; " + other
	} else {
		s.Obstacle.Left = p.restLeft(g, c.to, p.Policies.Deciding(question))
	}
	return s, why != ""
}

// restLeft returns how long a group's earlier moves still hold back a move to a node. That ends when one of them is
// old enough. It returns 0 if another move comes first.
func (p *planner) restLeft(g *Group, to string, deciding *policy.Policy) time.Duration {
	var waits []time.Duration
	for _, r := range g.Moves {
		waits = append(waits, restTime-r.Age, deciding.Hold-r.Age)
	}
	slices.Sort(waits)
	for _, wait := range waits {
		if wait <= 0 {
			continue
		}
		switch next, _ := p.bestMove(g.after(wait)); {
		case next.to == to:
			return wait
		case next.to != "":
			return 0
		}
	}
	return 0
}

// after returns the group with all its moves that much older.
func (g *Group) after(d time.Duration) *Group {
	later := *g
	later.Moves = slices.Clone(g.Moves)
	for i := range later.Moves {
		later.Moves[i].Age += d
	}
	return &later
}

// avoidsAnyNode spares most groups a second round of questions.
func (p *planner) avoidsAnyNode(g *Group) bool {
	if len(g.Moves) == 0 {
		return false
	}
	deciding := p.deciding(p.plainQuestion(g, nil))
	return slices.ContainsFunc(p.Nodes, func(n Node) bool {
		isAvoided := g.restsFrom(&n) || p.whyNoReturn(g, n.Name, deciding, false) != ""
		return isAvoided && g.on(n.Name) == nil
	})
}
