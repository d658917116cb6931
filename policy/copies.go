package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// The task copy chooses the node for a new copy. Its holder, if it has one, is the node whose copy may move.
// New groups, drains, automatic moves, explanations and tests all decide here, so they agree.

// zoneLabel is the label that copies spread over, unless their policy names another. Here, a zone is one value of that label.
const zoneLabel = "zone"

func (p *Policy) spreadLabel() string { return cmp.Or(p.Spread, zoneLabel) }

// crowd breaks ties between nodes for a copy. It is zero for other tasks.
type crowd struct {
	inZone int64 // the group's other copies in the node's zone
	onNode int64 // the node's copies of all groups, without the one that moves
}

// Gain is what improves if a copy moves.
type Gain struct {
	Score  float64 // it is 0 unless it reaches the margin
	Zone   int64   // how many fewer copies of the group share its zone
	Copies int64   // how many fewer other copies share its node
}

// withoutMovingCopy returns the input as it is once the holder's copy is gone. So its node competes like any
// other, and a move doesn't change the comparison that caused it.
func (in *Input) withoutMovingCopy() *Input {
	if in.copyHolder() == nil {
		return in
	}
	out := *in
	out.Candidates, out.Group.Zones = slices.Clone(in.Candidates), maps.Clone(in.Group.Zones)
	from := out.copyHolder()
	out.moving, from.Partition = from.Partition, nil
	from.Node.Partitions = max(from.Node.Partitions-1, 0)
	if out.moving != nil && out.moving.kind() == kindData {
		out.Group.forget(&from.Node)
	}
	return &out
}

// copyHolder returns the node whose copy may move, or nil.
func (in *Input) copyHolder() *Candidate {
	if in.Task.Name != TaskCopy || len(in.Holders) == 0 {
		return nil
	}
	return in.candidate(in.Holders[0].Node)
}

// isBalancing reports whether the question is about a copy that works where it is. Load must not move such a
// copy: it changes faster than a copy moves, and it follows the copy. The input is that of withoutMovingCopy.
func (in *Input) isBalancing() bool {
	holder := in.copyHolder()
	if holder == nil || in.moving == nil {
		return false
	}
	return holder.Node.Status == Available || holder.Node.Status == Suspect
}

// withoutLoad returns a node as it would be while idle. Its disk stays, because that doesn't recover by itself.
func (n *Node) withoutLoad() *Node {
	idle := *n
	idle.CPU, idle.MemoryFree = 0, 1
	idle.Tasks, idle.Primaries = 0, 0
	idle.HeartbeatAge, idle.Uptime = 0, MaxHold
	if idle.Status == Suspect {
		idle.Status = Available
	}
	return &idle
}

// forBalancing returns a node as its score sees it. With the disks in a score, each compaction could move a copy.
func (n *Node) forBalancing() *Node {
	idle := n.withoutLoad()
	idle.DiskFree = 1
	return idle
}

func (in *Input) candidate(name string) *Candidate {
	i := slices.IndexFunc(in.Candidates, func(c Candidate) bool { return c.Node.Name == name })
	if i < 0 {
		return nil
	}
	return &in.Candidates[i]
}

// forget takes a node's data copy out of the group's counts.
func (g *Group) forget(n *Node) {
	g.Size = max(g.Size-1, 0)
	if n.Status == Available {
		g.Available = max(g.Available-1, 0)
	}
	zone := n.Labels[zoneLabel]
	if g.Zones[zone] > 1 {
		g.Zones[zone]--
	} else {
		delete(g.Zones, zone)
	}
}

// crowdOf counts the copies around a node. Votes and standbys spread separately: a vote must not leave
// its zone to standbys, which can't form a majority.
func (in *Input) crowdOf(n *Node, label string) crowd {
	c := crowd{onNode: n.Partitions}
	zone, knowsCopies := n.Labels[label], in.moving != nil
	for i := range in.Candidates {
		other := &in.Candidates[i]
		if other.Partition == nil {
			continue
		}
		knowsCopies = true
		sameZone := other.Node.Site == n.Site && other.Node.Labels[label] == zone
		sameKind := in.moving == nil || (in.moving.Role == RoleStandby) == (other.Partition.Role == RoleStandby)
		if sameZone && sameKind {
			c.inZone++
		}
	}
	if !knowsCopies && label == zoneLabel { // a test may give only the counts
		c.inZone = in.Group.Zones[zone]
	}
	return c
}

// winsTie says why a node is better for a copy than another with the same score, or returns "".
func (j *judged) winsTie(other *judged, label string) string {
	switch {
	case j.score != other.score:
		return ""
	case j.crowd.inZone < other.crowd.inZone:
		return j.Node.Name + " is in the " + label + " with the fewest copies of the group"
	case j.crowd.onNode < other.crowd.onNode:
		return j.Node.Name + " has the fewest copies"
	}
	return ""
}

// improveCopy moves a copy that may stay to the best node that is worth it, if hold allows that.
func (c *choosing) improveCopy() {
	s := &c.Slots[0]
	holder := find(c.list, s.Was)
	if holder == nil || s.Changes() {
		return
	}
	for _, j := range c.ranked {
		gain, why := c.gainOfMove(holder, j)
		if gain == (Gain{}) {
			if j == c.ranked[0] && why != "" {
				s.Why = why
			}
			continue
		}
		held := c.in.Holders[0].Held
		if held < c.policy.Hold {
			s.Why = fmt.Sprintf("%s, but it is held for %s of %s", why, held, c.policy.Hold)
			c.Recheck = c.policy.Hold - held
			return
		}
		s.Node, s.Cause, s.Why, c.Gain = j.Node.Name, Normal, why, gain
		return
	}
}

// gainOfMove returns what improves if a copy moves, and says so. No such move crowds a zone. One without a higher
// score spreads the group over more zones, or evens out two nodes. Neither can undo the other, so these moves end.
func (c *choosing) gainOfMove(from, to *judged) (gain Gain, why string) {
	label := c.policy.spreadLabel()
	score := rounded(to.score - from.score)
	zone := from.crowd.inZone - to.crowd.inZone
	copies := from.crowd.onNode - to.crowd.onNode
	scores := fmt.Sprintf("%s scores %s, %s %s", to.Node.Name, points(to.score), from.Node.Name, points(from.score))
	switch {
	case score < 0, score == 0 && zone < 0:
		return Gain{}, ""
	case zone < 0:
		return Gain{}, fmt.Sprintf("%s, but its %s has more copies of the group, and only require may crowd a %[2]s", scores, label)
	case score > 0 && score >= c.policy.Margin:
		return Gain{Score: score, Zone: zone, Copies: copies}, scores
	case zone > 0:
		return Gain{Zone: zone, Copies: copies}, fmt.Sprintf("the %s of %s has fewer copies of the group than that of %s", label, to.Node.Name, from.Node.Name)
	case zone == 0 && copies > 0:
		return Gain{Copies: copies}, fmt.Sprintf("%s has %d copies more than %s", from.Node.Name, copies+1, to.Node.Name)
	case score > 0:
		return Gain{}, fmt.Sprintf("%s, which is less than the margin of %s better", scores, points(c.policy.Margin))
	}
	return Gain{}, ""
}

// moveCopy carries out a decision on a copy. A copy that has no node to go to stays where it is.
func (in *Input) moveCopy(s Slot) {
	from, to := in.candidate(s.Was), in.candidate(s.Node)
	if to == nil && from != nil && from.Partition != nil {
		in.Holders[0].Node = s.Was
	}
	if to == nil || !s.Changes() {
		return
	}
	to.Node.Partitions++
	if from == nil {
		return
	}
	from.Node.Partitions = max(from.Node.Partitions-1, 0)
	if from.Partition != nil {
		to.Partition, from.Partition = from.Partition, nil
		to.Partition.Status = Available
		in.Recount()
	}
}
