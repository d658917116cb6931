package policy

import (
	"math"
	"slices"
)

// The questions in this file are for the one place that spreads the primaries of all groups. Their input has
// the task primary, and its holder.

// DependsOnCounts reports whether a primary may stay except for the counts of primaries or tasks that its policy
// reads. Each handover changes those counts for all groups, so groups that decide alone all run to the same node.
func (s *Set) DependsOnCounts(in *Input) bool {
	p := s.decides(in)
	counts := func(x *expression) bool { return x.names("node.primaries") || x.names("node.tasks") }
	if !slices.ContainsFunc(p.require, counts) && !slices.ContainsFunc(p.prefer, counts) {
		return false
	}
	return len(in.Holders) == 1 && s.AllowsWithoutCounts(in, in.Holders[0].Node)
}

// AllowsWithoutCounts reports whether a node could be primary if it had no other primary or task.
func (s *Set) AllowsWithoutCounts(in *Input, node string) bool {
	idle := in.afterHandover(node)
	for i := range idle.Candidates {
		idle.Candidates[i].Node.Primaries, idle.Candidates[i].Node.Tasks = 0, 0
	}
	j := find(s.decides(idle).judge(idle, false), node)
	return j != nil && j.eligible()
}

// Equals returns the other nodes that are as good as the holder, and could keep the primary. There are none
// during hold, or if a margin demands a better node.
func (s *Set) Equals(in *Input) (nodes []string) {
	p := s.decides(in)
	if len(in.Holders) != 1 || p.Margin > 0 || in.Holders[0].Held < p.Hold {
		return nil
	}
	list := p.judge(in, false)
	holder := find(list, in.Holders[0].Node)
	if holder == nil || !holder.eligible() {
		return nil
	}
	for _, j := range rank(list) {
		switch {
		case j.score > holder.score:
			return nil // the policy itself moves the primary
		case j != holder && j.score == holder.score && s.WouldKeep(in, j.Node.Name):
			nodes = append(nodes, j.Node.Name)
		}
	}
	return nodes
}

// WouldKeep reports whether the policy would leave the primary on a node after a handover, also beyond hold.
func (s *Set) WouldKeep(in *Input, node string) bool {
	d := s.Decide(in.afterHandover(node))
	return d.Choice() == node && slices.Contains(d.Best, node)
}

// afterHandover returns the input long after a node has become primary.
func (in *Input) afterHandover(to string) *Input {
	out := *in
	out.Holders = []Holder{{Node: to, Held: math.MaxInt64}}
	out.Candidates = slices.Clone(in.Candidates)
	for i := range out.Candidates {
		c := &out.Candidates[i]
		switch {
		case c.Partition == nil:
		case c.Node.Name == to && c.Partition.Role == RoleSubscriber:
			c.changeRole(RolePrimary, 1)
		case c.Node.Name != to && c.Partition.Role == RolePrimary:
			c.changeRole(RoleSubscriber, -1)
		}
	}
	return &out
}

func (c *Candidate) changeRole(role string, gained int64) {
	part := *c.Partition // other inputs share it
	part.Role = role
	c.Partition = &part
	c.Node.Primaries += gained
	c.Node.Tasks += gained
}
