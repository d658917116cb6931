package policy

import (
	"maps"
	"slices"
	"strings"
)

// Decider decides repeatedly on one task of one group. It evaluates expressions only if something
// has changed that the policies read. It is not safe for concurrent use.
type Decider struct {
	set      *Set
	policy   *Policy
	in       *Input
	decision *Decision
}

// Decide is like Set.Decide. The result must not be changed. If it is the same pointer as before,
// nothing has changed.
func (d *Decider) Decide(set *Set, in *Input) *Decision {
	if in.Task.Name == TaskCopy { // its ties depend on more than current compares
		return set.Decide(in)
	}
	if d.set == set && d.current(in) {
		return d.decision
	}
	d.set, d.policy, d.in = set, set.decides(in), in.Clone()
	d.decision = d.policy.decide(d.in, d.policy.judge(d.in, false))
	return d.decision
}

// current reports whether the last decision is still valid.
func (d *Decider) current(in *Input) bool {
	was, p := d.in, d.policy
	passed := in.Now.Sub(was.Now)
	switch {
	case p.LooksAtTime() || passed < 0 || d.decision.Recheck > 0 && passed >= d.decision.Recheck:
		return false
	case was.Task.Name != in.Task.Name || !maps.Equal(was.Task.Labels, in.Task.Labels) || !sameGroup(&was.Group, &in.Group):
		return false
	case len(was.Holders) != len(in.Holders) || len(was.Candidates) != len(in.Candidates):
		return false
	}
	for i := range in.Holders {
		if was.Holders[i].Node != in.Holders[i].Node || in.Holders[i].Held < was.Holders[i].Held {
			return false // another node, or it was reassigned
		}
	}
	for i := range in.Candidates {
		if !p.same(&was.Candidates[i], &in.Candidates[i]) {
			return false
		}
	}
	return true
}

func sameGroup(a, b *Group) bool {
	return a.Name == b.Name && a.Size == b.Size && a.Available == b.Available && maps.Equal(a.Labels, b.Labels) && maps.Equal(a.Zones, b.Zones)
}

// same reports whether two candidates are equal in everything that the policy reads.
func (p *Policy) same(a, b *Candidate) bool {
	x, y, m, n := a.Partition, b.Partition, &a.Node, &b.Node
	if m.Name != n.Name || m.Status != n.Status || m.Dedicated != n.Dedicated || m.Failures != n.Failures || (x == nil) != (y == nil) {
		return false
	}
	if x != nil && (x.Role != y.Role || x.Status != y.Status || x.Diverged != y.Diverged) {
		return false
	}
	if p.reads[slotNode] {
		if m.Version != n.Version || m.OS != n.OS || m.Arch != n.Arch || !maps.Equal(m.Labels, n.Labels) || m.Tasks != n.Tasks ||
			m.Primaries != n.Primaries || m.Partitions != n.Partitions || p.measures && (m.CPU != n.CPU || m.MemoryFree != n.MemoryFree ||
			m.DiskFree != n.DiskFree || m.HeartbeatAge != n.HeartbeatAge || m.Uptime != n.Uptime) {
			return false
		}
	}
	return !p.follows || x == nil || *x == *y
}

// noteFields finds out which of the frequently changing fields the policy reads.
func (p *Policy) noteFields() {
	named := func(fields ...string) bool {
		return slices.ContainsFunc(slices.Concat(p.require, p.prefer), func(x *expression) bool {
			return slices.ContainsFunc(fields, x.names)
		})
	}
	p.measures = named("node.cpu", "node.memory_free", "node.disk_free", "node.heartbeat_age", "node.uptime")
	p.timed = named("now", "task.held_for")
	p.follows = named("partition.revision", "partition.lag", "partition.lag_time", "partition.apply_rate", "partition.size_bytes")
}

// names reports whether an expression reads a field, or the whole variable that contains it.
func (x *expression) names(field string) bool {
	variable, _, _ := strings.Cut(field, ".")
	return slices.Contains(x.outline.Reads, variable) || x.outline.Names(field)
}
