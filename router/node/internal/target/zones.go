package target

import (
	"cmp"

	"lockstep/router/api"
)

// Zones says what a new vote must do for the spread of its group. A zone is one value of the label that the
// group's policy spreads over.
type Zones int

// The demands. Keeping the zones means that the votes span as many as before, and that none gains the majority.
const (
	KeepZonesIfPossible Zones = iota
	KeepZones
	AnyZone    // zones only break ties
	BetterZone // it has at least two votes fewer than the zone of From, so such moves end
)

// spread has the votes that stay where they are.
type spread struct {
	q     *Question
	label string
	votes map[string]int // by zone
	from  *Candidate     // nil for an additional copy
}

func (q *Question) spread() spread {
	s := spread{q: q, label: cmp.Or(q.label, q.Policies.SpreadLabel(q.group())), votes: map[string]int{}}
	for i := range q.Nodes {
		switch n := &q.Nodes[i]; {
		case n.Name == q.From:
			s.from = n
		case n.Has == api.KindData && !n.Leaving && !n.Passive:
			s.votes[n.Labels[s.label]]++
		}
	}
	return s
}

// KeepsZones reports whether the copy can go to a node without harm to its group's zones.
func (q *Question) KeepsZones(node string) bool { return q.spread().keeps(&q.Nodes[q.index(node)]) }

func (s spread) admits(n *Candidate) bool {
	switch s.q.Zones {
	case AnyZone:
		return true
	case BetterZone:
		zone := n.Labels[s.label]
		return zone != "" && s.votes[zone] < s.votes[s.from.Labels[s.label]]
	}
	return s.keeps(n)
}

func (s spread) objection() string {
	if s.q.Zones == BetterZone {
		return "it is in no " + s.label + " with fewer of the group's votes"
	}
	return FewerZones
}

func (s spread) keeps(n *Candidate) bool {
	if s.q.Standby {
		return true
	}
	if s.from == nil {
		there := s.votes[n.Labels[s.label]]
		return there == 0 || 2*(there+1) <= s.q.Votes
	}
	zonesBefore, survivedBefore := s.with(s.from)
	zonesAfter, survivesAfter := s.with(n)
	return zonesAfter >= zonesBefore && (survivesAfter || !survivedBefore)
}

// with counts the zones if one more vote is on a node, and tells whether any zone may fail then.
func (s spread) with(n *Candidate) (zones int, survivesZone bool) {
	there := s.votes[n.Labels[s.label]]
	all, most := 1, there+1
	for _, count := range s.votes {
		all += count
		most = max(most, count)
	}
	zones = len(s.votes)
	if there == 0 {
		zones++
	}
	return zones, 2*most < all
}
