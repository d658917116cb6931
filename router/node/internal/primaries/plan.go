package primaries

import (
	"fmt"
	"slices"
	"time"

	"lockstep/policy"
	"lockstep/router/node/timing"
)

const (
	// settleTime is how long a node must have run before it gets a primary, and a primary must have led before it moves.
	settleTime = 30 * time.Second
	// maxLagTime is how far a copy may be behind. Requests wait while the next primary catches up.
	maxLagTime = time.Second
)

// Group is a group that has a primary.
type Group struct {
	// Input is for the task primary, and has one holder.
	*policy.Input
	// Pinned is the node that an operator has chosen, or "".
	Pinned string
	// Busy means that it must stay as it is for now.
	Busy bool
	// Barred are nodes that it must not go to.
	Barred []string
}

// Handover is one step of a plan.
type Handover struct {
	Group string `json:"group"`
	From  string `json:"from"`
	To    string `json:"to"`
	Why   string `json:"why"`
}

// Plan returns the handovers that spread the primaries, at most one for each group.
func Plan(policies *policy.Set, groups []Group) []Handover {
	p := planner{policies: policies, leads: map[string]int{}, gained: map[string]int{}}
	for i := range groups {
		p.leads[groups[i].primary()]++
	}
	counting := map[string][]*Group{} // by primary
	var free []*Group
	for i := range groups {
		switch g := &groups[i]; {
		case g.Busy:
		case g.isPinned():
			if g.mayGoTo(policies, g.Pinned) {
				p.add(g, g.Pinned, "an operator has pinned it to "+g.Pinned)
			}
		case policies.DependsOnCounts(g.Input):
			counting[g.primary()] = append(counting[g.primary()], g)
		default:
			free = append(free, g)
		}
	}
	p.followPolicies(counting)
	p.evenOut(free)
	return p.handovers
}

type planner struct {
	policies  *policy.Set
	leads     map[string]int // by node, after the handovers so far
	gained    map[string]int // how these have changed it
	handovers []Handover
}

func (p *planner) add(g *Group, to, why string) {
	from := g.primary()
	p.handovers = append(p.handovers, Handover{Group: g.Group.Name, From: from, To: to, Why: why})
	p.leads[from]--
	p.gained[from]--
	p.leads[to]++
	p.gained[to]++
}

// followPolicies asks each group's policy once. The node that leads most goes first, so that no node gives
// away a primary only to get another.
func (p *planner) followPolicies(byPrimary map[string][]*Group) {
	for len(byPrimary) > 0 {
		fullest := ""
		for node := range byPrimary {
			if fullest == "" || p.leads[node] > p.leads[fullest] || p.leads[node] == p.leads[fullest] && node < fullest {
				fullest = node
			}
		}
		waiting := byPrimary[fullest]
		p.followPolicy(waiting[0])
		byPrimary[fullest] = waiting[1:]
		if len(waiting) == 1 {
			delete(byPrimary, fullest)
		}
	}
}

func (p *planner) followPolicy(g *Group) {
	in := g.among(g.isReady)
	for i := range in.Candidates {
		n := &in.Candidates[i].Node
		n.Primaries = int64(p.leads[n.Name])
		n.Tasks += int64(p.gained[n.Name])
	}
	d := p.policies.Decide(in)
	to := d.Choice()
	if to == g.primary() {
		return
	}
	// A policy that forgets to count the group itself always finds the other node better.
	pair := (&Group{Input: in}).among(func(node string) bool { return node == to })
	if p.policies.WouldKeep(pair, to) {
		p.add(g, to, d.Reason())
	}
}

func (p *planner) evenOut(groups []*Group) {
	choices := make([]choice, len(groups))
	for i, g := range groups {
		choices[i] = choice{home: g.primary(), others: g.equals(p.policies)}
	}
	for i, to := range even(p.leads, choices) {
		if from := groups[i].primary(); to != from {
			p.add(groups[i], to, fmt.Sprintf("%s handed over to spread the primaries", from))
		}
	}
}

func (g *Group) primary() string { return g.Holders[0].Node }

func (g *Group) candidate(node string) *policy.Candidate {
	i := slices.IndexFunc(g.Candidates, func(c policy.Candidate) bool { return c.Node.Name == node })
	if i < 0 {
		return nil
	}
	return &g.Candidates[i]
}

// among returns the input with only the primary and some other nodes.
func (g *Group) among(takes func(node string) bool) *policy.Input {
	in := *g.Input
	in.Candidates = slices.DeleteFunc(slices.Clone(in.Candidates), func(c policy.Candidate) bool {
		return c.Node.Name != g.primary() && !takes(c.Node.Name)
	})
	return &in
}

// isPinned is false while the chosen node has no copy, because the group couldn't return there.
func (g *Group) isPinned() bool { return g.candidate(g.Pinned) != nil }

// isReady reports whether a node could take over now, whatever the policy says.
func (g *Group) isReady(node string) bool {
	c := g.candidate(node)
	if c == nil || c.Partition == nil || slices.Contains(g.Barred, node) {
		return false
	}
	n, part := &c.Node, c.Partition
	isSteady := n.Status == policy.Available && n.Uptime >= settleTime
	isOpen := n.Dedicated == "" || n.Dedicated == g.Group.Name
	follows := part.Role == policy.RoleSubscriber && part.Status == policy.Available && !part.Diverged
	keepsUp := part.Lag <= timing.ReadyLag && part.LagTime <= maxLagTime
	return isSteady && isOpen && follows && keepsUp
}

// equals returns the nodes that could take over only to make the counts even.
func (g *Group) equals(policies *policy.Set) []string {
	if g.Holders[0].Held < settleTime {
		return nil
	}
	return slices.DeleteFunc(policies.Equals(g.Input), func(node string) bool { return !g.isReady(node) })
}

// mayGoTo checks all about a handover that doesn't depend on other groups.
func (g *Group) mayGoTo(policies *policy.Set, node string) bool {
	if g.Busy || !g.isReady(node) {
		return false
	}
	held, hold := g.Holders[0].Held, policies.Deciding(g.Input).Hold
	switch {
	case g.isPinned() && (node != g.Pinned || held < max(hold, settleTime)):
		return false
	case policies.DependsOnCounts(g.Input):
		return policies.AllowsWithoutCounts(g.Input, node)
	case g.isPinned():
		return policies.WouldKeep(g.Input, node)
	}
	return slices.Contains(g.equals(policies), node)
}
