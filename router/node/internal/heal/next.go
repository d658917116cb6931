package heal

import (
	"slices"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/internal/target"
)

// Action is what the caller does about a move.
type Action string

// The actions.
const (
	Begin Action = "begin"
	Wait  Action = "wait" // the Obstacle says for what
	Run   Action = "run"  // it has begun, and needs nothing
	// These close the Record of an automatic move. With Withdraw, the new copy has to leave.
	Finish   Action = "finish"
	Withdraw Action = "withdraw"
	Abandon  Action = "abandon" // something else has ended it
)

// Step is one group's move.
type Step struct {
	Do            Action
	Group         string
	From, To      string // To is empty if no node can take the copy
	Cause, Reason string
	// Obstacle says why it waits, or why it is withdrawn or abandoned.
	Obstacle Obstacle
	// Question is what the policies were asked to choose To. It is nil if the move has begun.
	Question *policy.Input
}

// planner is one decision in progress.
type planner struct {
	*Cluster
	split map[string]bool
	// added is how many copies the steps so far add to each node, or take from it.
	added map[string]int64
	// receiving has the nodes on which a copy catches up, or is about to.
	receiving map[string]bool
	// involved has the nodes of the groups that those copies belong to.
	involved map[string]bool
	// begun has the groups whose move begins in this round.
	begun map[string]bool
	// moving means that a copy is on its way somewhere, or about to be.
	moving bool
	// freeing has the nodes that a copy has just left. Their disks don't show that yet.
	freeing map[string]bool
}

func newPlanner(c *Cluster) *planner {
	return &planner{
		Cluster: c, split: c.splitSites(), freeing: c.freeingNodes(),
		added: map[string]int64{}, receiving: map[string]bool{}, involved: map[string]bool{}, begun: map[string]bool{},
	}
}

// Next returns the moves that run, and then each other group's next one, in the order in which they begin.
// Each choice counts the earlier ones as done.
func Next(c *Cluster) []Step {
	p := newPlanner(c)
	var steps []Step
	var idle []*Group
	for i := range c.Groups {
		g := &c.Groups[i]
		running := p.follow(g)
		if running == nil {
			idle = append(idle, g)
			continue
		}
		steps = append(steps, running...)
		steps = append(steps, p.behindRunning(g)...)
	}
	steps = append(steps, p.healAll(idle)...)
	steps = append(steps, p.mendAll(idle)...)
	return append(steps, p.balanceAll(idle)...)
}

// Question returns what the policies are asked about a group's next copy, or nil if there is no such group.
// That is the question behind its next automatic move, or else the one that a drain or a new copy would cause.
func Question(c *Cluster, steps []Step, group string) *policy.Input {
	for _, s := range steps {
		if s.Group == group && s.Question != nil {
			return s.Question
		}
	}
	i := slices.IndexFunc(c.Groups, func(g Group) bool { return g.Name == group })
	if i < 0 {
		return nil
	}
	p, g := newPlanner(c), &c.Groups[i]
	var lost *Copy
	if silent := p.silentCopies(g); silent != nil {
		lost = silent[0]
	}
	q := p.plainQuestion(g, lost)
	if lost == nil {
		q.Zones = target.AnyZone
	}
	return target.Choose(q).Input
}

// take notes a step for the choices that follow.
func (p *planner) take(g *Group, s Step) {
	if s.To != "" {
		p.added[s.From]--
		p.added[s.To]++
	}
	if s.Do == Begin {
		p.begun[g.Name] = true
		p.receiving[s.To] = true
		p.involve(g, s.To)
		p.moving = true
	}
}

// involve notes the nodes that work for a move.
func (p *planner) involve(g *Group, target string) {
	if g.isSmall() {
		return
	}
	p.involved[target] = true
	for _, o := range g.Copies {
		p.involved[o.Node] = true
	}
}

// Status returns a step's state for the API.
func (s *Step) Status() string {
	switch {
	case s.Do == Begin:
		return api.MoveNext
	case s.Obstacle.Do != "":
		return api.MoveBlocked
	case s.Do == Wait:
		return api.MoveWaiting
	}
	return api.MoveRunning
}

// unless returns the step as one that begins, or as one that waits for the first obstacle that exists.
func (s Step) unless(obstacles ...Obstacle) Step {
	s.Do = Begin
	for _, o := range obstacles {
		if o.exists() {
			s.Do, s.Obstacle = Wait, o
			break
		}
	}
	return s
}
