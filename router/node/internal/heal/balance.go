package heal

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/internal/target"
	"lockstep/router/node/measure"
	"lockstep/router/settings"
)

// diskSettles is how long a node may take to wipe a copy that has left, and to report the space.
const diskSettles = 10 * time.Second

// balanceAll returns a step for each healthy group that would be better off elsewhere. They take turns: the one
// that has moved last comes last.
func (p *planner) balanceAll(groups []*Group) (steps []Step) {
	groups = slices.DeleteFunc(slices.Clone(groups), func(g *Group) bool {
		return g.Mode != settings.MovesBalance || p.begun[g.Name] || !p.isSound(g)
	})
	slices.SortStableFunc(groups, func(a, b *Group) int { return cmp.Compare(a.lastMove(), b.lastMove()) })
	// The move that may begin rests on the real counts. Only the later ones count those before them as done.
	first := slices.IndexFunc(groups, p.wantsToMove)
	if first < 0 {
		return p.restingMoves(groups)
	}
	if ready := slices.IndexFunc(groups[first:], p.hasReadyTarget); ready > 0 {
		g := groups[first+ready]
		groups = slices.Insert(slices.Delete(groups, first+ready, first+ready+1), first, g)
	}
	halt, unrest := Obstacle{Why: p.Halt.Why}, p.unrest() // nothing is urgent, so a pause causes no warning
	var turn Obstacle
	for _, g := range groups[first:] {
		c, wanted := p.bestMove(g)
		if !wanted {
			continue
		}
		if p.moving {
			turn.Why = "another copy moves first"
		}
		s := Step{Group: g.Name, From: c.from, To: c.to, Cause: api.CauseBalance, Reason: c.why, Question: c.question}
		s = s.unless(halt, p.noTarget(g, c), unrest, p.targetObstacle(g, c.to), turn)
		p.take(g, s)
		p.moving = p.moving || s.To != ""
		steps = append(steps, s)
	}
	return steps
}

func (p *planner) wantsToMove(g *Group) bool {
	_, wanted := p.bestMove(g)
	return wanted
}

func (p *planner) hasReadyTarget(g *Group) bool {
	c, _ := p.bestMove(g)
	return c.to != "" && !p.targetObstacle(g, c.to).exists()
}

func (g *Group) lastMove() uint64 {
	if len(g.Moves) == 0 {
		return 0
	}
	return g.Moves[len(g.Moves)-1].ID
}

// isSound reports whether all votes of a group are in place and work. A standby may be away, as a standby site often is.
func (p *planner) isSound(g *Group) bool {
	isAmiss := func(o Copy) bool {
		isReady := o.Works && !o.Joining
		return o.Leaving || (o.Kind == api.KindData && !isReady)
	}
	return !p.groupObstacle(g).exists() && !slices.ContainsFunc(g.Copies, isAmiss)
}

// unrest says why the cluster can't afford a move that nothing urges.
func (p *planner) unrest() Obstacle {
	for i := range p.Groups {
		g := &p.Groups[i]
		for _, o := range g.Copies {
			if p.node(o.Node).Drained {
				return Obstacle{Why: o.Node + " is drained"}
			}
		}
		if !p.isSound(g) && !p.moving { // a group that moves is never sound, and the turn says more
			return Obstacle{Why: "not all groups are healthy"}
		}
	}
	version := ""
	for i := range p.Nodes {
		n := &p.Nodes[i]
		if !n.Answers {
			continue
		}
		if version != "" && n.Version != version {
			return Obstacle{Why: "the nodes run different versions"}
		}
		version = n.Version
	}
	return Obstacle{}
}

// bestMove returns the most useful move of one of a group's copies.
func (p *planner) bestMove(g *Group) (best choice, wanted bool) {
	var choices []choice
	for i := range g.Copies {
		o := &g.Copies[i]
		if !o.Works || o.Joining || o.Overruled {
			continue
		}
		c := p.best(g, func(t targets) choice { return p.weigh(g, o, t) })
		isPinned := o.Node == g.Pinned && !c.isForced // the primary couldn't stay without the copy
		if !c.stays() && !isPinned {
			choices = append(choices, c)
		}
	}
	if choices == nil {
		return best, false
	}
	return slices.MinFunc(choices, func(a, b choice) int {
		return cmp.Or(
			trueFirst(a.to != "", b.to != ""),
			trueFirst(a.isForced, b.isForced),
			cmp.Compare(b.gain.Score, a.gain.Score),
			cmp.Compare(b.gain.Zone, a.gain.Zone),
			cmp.Compare(b.gain.Copies, a.gain.Copies),
			trueFirst(a.from != g.Primary, b.from != g.Primary), // that spares a handover
		)
	}), true
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// weigh asks the policies whether a healthy copy should move. A score alone never takes it back.
func (p *planner) weigh(g *Group, o *Copy, t targets) choice {
	t.leftOnce = true
	c := p.choose(g, p.balancingQuestion(g, o, t))
	if c.gain.Score > 0 {
		t.leftOnce = false
		return p.choose(g, p.balancingQuestion(g, o, t))
	}
	return c
}

// balancingQuestion shows each disk as it will be. Otherwise the next round could send the copy away again.
func (p *planner) balancingQuestion(g *Group, o *Copy, t targets) target.Question {
	q := p.question(g, o, t)
	deciding := p.deciding(q)
	for i := range q.Nodes {
		n, shown := &p.Nodes[i], &q.Nodes[i]
		isTarget := g.on(n.Name) == nil
		if isTarget && n.Disk.Total > 0 {
			shown.DiskFree = max(n.DiskFree-float64(measure.RoomFactor*g.Bytes)/float64(n.Disk.Total), 0)
		}
		if isTarget && shown.Avoided == "" {
			shown.Avoided = p.whyNoReturn(g, n.Name, deciding, t.leftOnce)
		}
		if n.Name == o.Node && (p.freeing[n.Name] || p.added[n.Name] < 0) {
			shown.DiskFree = 1
		}
		if n.Answers && shown.Status == policy.Unavailable { // only heal_after may take a copy for lost
			shown.Status = policy.Suspect
		}
	}
	return q
}

func (c *Cluster) freeingNodes() map[string]bool {
	nodes := map[string]bool{}
	for i := range c.Groups {
		for _, r := range c.Groups[i].Moves {
			if r.Age < diskSettles {
				nodes[r.From] = true
			}
		}
	}
	return nodes
}

// whyNoReturn says why balancing must not take a copy back to a node, or returns "". leftOnce allows one return.
func (p *planner) whyNoReturn(g *Group, node string, deciding *policy.Policy, leftOnce bool) string {
	window := max(deciding.Hold, restTime)
	departures := 0
	for _, r := range g.Moves {
		isRecent := r.Age < window && r.ID > p.PolicyVersions[deciding.Name] // another policy may well want the opposite
		if r.From != node || r.Status != api.MoveDone || !isRecent {
			continue
		}
		departures++
		isAllowed := departures == 1 && (leftOnce || r.Cause == api.CauseHeal)
		if !isAllowed {
			return fmt.Sprintf("the group's copy left it less than %s ago", settings.Span(window))
		}
	}
	return ""
}
