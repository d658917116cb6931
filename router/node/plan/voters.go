package plan

import (
	"cmp"
	"maps"
	"slices"
)

// MaxVoters is the most replicas of the catalog that vote.
const MaxVoters = 5

// Member is a member of the system group: one node's replica of the catalog.
type Member struct {
	Replica, Node uint64
	Zone          string
	Votes         bool
	Self          bool // it leads the group
	Available     bool // it answers
	Away          bool // silent for long enough to lose its vote
	CaughtUp      bool
	Draining      bool
	Passive       bool // it is outside the active site
	// Gone means that its node has left the cluster or has a newer replica id.
	Gone bool
}

// Step is the next change of the system group's members.
type Step struct {
	Kind StepKind
	Member
}

// StepKind is the action of a Step.
type StepKind int

// The kinds of steps.
const (
	Nothing  StepKind = iota
	TakeOut           // remove the member
	HandOver          // let another leader continue
	Promote           // give the member its vote
	Demote            // let its node rejoin without a vote, under a new replica id
)

// NextMember returns the next step towards at most limit reachable voters, spread over zones. No
// step leaves the system group without a reachable majority.
//
// It aims for an odd number of voters, because an even one tolerates no more failures and has one
// more node that can fail. So a fourth node doesn't vote until a fifth joins or a voter stays away.
// In a cluster of two, both vote, so that both have every acknowledged change.
func NextMember(members []Member, limit int) Step {
	voters, live, away := 0, 0, 0
	zones := map[string]int{}
	for _, m := range members {
		if m.Votes {
			voters++
			live += count(m.Available)
			away += count(m.Away)
			zones[m.Zone]++
		}
	}
	// safe reports whether a voter can be removed.
	safe := func(m Member) bool { return voters > 1 && 2*(live-count(m.Available)) > voters-1 && 2*live > voters }
	for _, m := range members {
		switch {
		case !m.Gone:
		case !m.Votes, !m.Self && safe(m):
			return Step{TakeOut, m}
		case m.Self:
			return Step{HandOver, m}
		}
	}
	if slices.ContainsFunc(members, func(m Member) bool { return m.Votes && m.Passive }) {
		return leavePassive(members, limit, safe)
	}
	able := promotable(members, zones)
	old, unfit := worstVoter(members, zones, able, safe)
	odd := voters > 1 && voters%2 == 1
	switch {
	case len(able) > 0 && voters < limit && (!odd || len(able) > 1 || unfit && old.Available):
		return Step{Promote, able[0]}
	case unfit && (len(able) > 0 || !odd && voters > 2 || old.Away && away > 1):
		return Step{Demote, old}
	}
	return Step{}
}

// leavePassive moves the votes to the active site. That site first gets all the votes that it will have.
func leavePassive(members []Member, limit int, safe func(Member) bool) Step {
	active := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Passive || m.Gone })
	if step := NextMember(active, limit); step.Kind == Promote {
		return step
	}
	for i := range active {
		active[i].CaughtUp = true
	}
	if NextMember(active, limit).Kind == Promote || !slices.ContainsFunc(active, func(m Member) bool { return m.Votes && m.Available }) {
		return Step{}
	}
	passive := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return !m.Votes || !m.Passive })
	if i := slices.IndexFunc(passive, func(m Member) bool { return m.Self }); i >= 0 {
		return Step{HandOver, passive[i]}
	}
	slices.SortStableFunc(passive, func(a, b Member) int { return count(a.Available) - count(b.Available) })
	if safe(passive[0]) {
		return Step{Demote, passive[0]}
	}
	return Step{}
}

func count(is bool) int {
	if is {
		return 1
	}
	return 0
}

// promotable returns the members that could vote, those in the zones with the fewest voters first.
func promotable(members []Member, zones map[string]int) []Member {
	able := slices.DeleteFunc(slices.Clone(members), func(m Member) bool {
		return m.Votes || m.Gone || !m.Available || !m.CaughtUp || m.Draining || m.Passive
	})
	slices.SortFunc(able, func(a, b Member) int {
		return cmp.Or(cmp.Compare(zones[a.Zone], zones[b.Zone]), cmp.Compare(a.Replica, b.Replica))
	})
	return able
}

// worstVoter returns the voter to demote first: one that is away, then a draining one, then one in
// a zone with too many voters.
func worstVoter(members []Member, zones map[string]int, able []Member, safe func(Member) bool) (Member, bool) {
	fewest := 0
	if len(able) > 0 {
		fewest = zones[able[0].Zone]
	} else if len(zones) > 0 {
		fewest = slices.Min(slices.Collect(maps.Values(zones)))
	}
	for _, unfit := range []func(Member) bool{
		func(m Member) bool { return m.Away },
		func(m Member) bool { return m.Draining },
		func(m Member) bool { return zones[m.Zone] >= fewest+2 },
	} {
		for _, m := range members {
			if m.Votes && unfit(m) && !m.Self && safe(m) {
				return m, true
			}
		}
	}
	return Member{}, false
}
