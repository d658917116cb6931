package heal

import (
	"fmt"
	"time"

	"lockstep/router/api"
	"lockstep/router/settings"
)

const (
	// openingTime is how long a node may take to open a new copy, and to report that.
	openingTime = time.Minute
	// A new copy may show no progress for stallTime, and for as long as it takes to load its bytes at slowestDisk.
	stallTime   = 10 * time.Minute
	slowestDisk = 10 << 20 // bytes per second
)

// follow returns the steps for a group's moves that have begun, or nil if it has none.
func (p *planner) follow(g *Group) (steps []Step) {
	automatic := g.running()
	if automatic != nil {
		steps = append(steps, p.followAutomatic(g, automatic))
	}
	for i := range g.Copies {
		o := &g.Copies[i]
		isNew := g.isReplacement(o) || g.isArriving(o)
		isOpening := p.node(o.Node).Answers && o.Stalled < openingTime
		goesOn := (o.Works || isOpening) && g.hasMajority() && !g.isStuck(o)
		if isNew && goesOn { // one that can't go on must not keep others from its node
			p.receiving[o.Node] = true
		}
		if isNew && goesOn && o.Kind == api.KindData { // a lost vote must not wait for a standby
			p.involve(g, o.Node)
		}
		if g.isReplacement(o) && (automatic == nil || automatic.To != o.Node) {
			steps = append(steps, p.followOperator(g, o))
		}
	}
	p.moving = p.moving || steps != nil
	return steps
}

func (p *planner) followAutomatic(g *Group, r *Record) Step {
	s := Step{Do: Run, Group: g.Name, From: r.From, To: r.To, Cause: r.Cause, Reason: r.Reason}
	old, added := g.on(r.From), g.on(r.To)
	switch {
	case added == nil || added.Leaving:
		s.Do, s.Obstacle.Why = Abandon, "its new copy was removed"
	case old == nil:
		s.Do = Finish
	case old.Leaving && g.hasMajority() && p.lostCopies(g) != nil: // with too few other votes, it stays until those are replaced
		s.Do = Finish
	case !old.Leaving && added.Replaces != r.From:
		s.Do, s.Obstacle.Why = Abandon, "the group's copies were changed"
	case !g.hasMajority():
		s.Obstacle.Why = "the group has no majority"
	case old.Leaving || added.Votes:
		// The group counts on the new copy already, so there is no way back.
	default:
		s.Obstacle.Why = p.whyHopeless(g, added)
		if s.Obstacle.exists() {
			s.Do = Withdraw
		}
	}
	return s
}

// whyHopeless says why a new copy won't arrive, or returns "".
func (p *planner) whyHopeless(g *Group, added *Copy) string {
	switch {
	case added.Lost >= g.HealAfter:
		return fmt.Sprintf("%s has been silent for %s", added.Node, settings.Span(g.HealAfter))
	case p.node(added.Node).DiskLow:
		return fmt.Sprintf("the disk of %s is nearly full", added.Node)
	case p.node(added.Node).Emptied:
		return added.Node + " gives up its copies"
	case g.isStuck(added):
		return g.stuckObstacle(added).Why
	}
	return ""
}

func (g *Group) patience() time.Duration {
	return max(g.HealAfter, stallTime) + time.Duration(g.Bytes/slowestDisk)*time.Second
}

func (g *Group) isStuck(o *Copy) bool { return o.Stalled >= g.patience() }

// stuckObstacle is for a copy that only an operator may give up.
func (g *Group) stuckObstacle(o *Copy) Obstacle {
	return Obstacle{
		Why: fmt.Sprintf("the copy on %s has made no progress for %s", o.Node, settings.Span(g.patience())),
		Do:  fmt.Sprintf("look at the log and the disk of %s, or give the copy up with lockstep partition remove %s %[1]s", o.Node, g.Name),
	}
}

func (p *planner) followOperator(g *Group, added *Copy) Step {
	s := Step{Do: Run, Group: g.Name, From: added.Replaces, To: added.Node, Cause: api.CauseOperator, Reason: "it was asked for"}
	if p.node(added.Replaces).Emptied {
		s.Reason = added.Replaces + " gives up its copies"
	}
	if g.isStuck(added) {
		s.Obstacle = g.stuckObstacle(added)
	}
	if added.Lost >= g.HealAfter {
		s.Obstacle = Obstacle{
			Why: added.Node + " is silent, and a move that was asked for is never cancelled",
			Do:  fmt.Sprintf("start %s, or cancel the move with lockstep partition remove %s %[1]s", added.Node, g.Name),
		}
	}
	return s
}
