package lastcopy

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Replica is a group's data replica or witness on a node.
type Replica struct {
	Node    uint64
	Name    string // of the node
	Witness bool
	// Away means that a witness replaced it and its node has not returned.
	Away bool
	// Leaving means that it is being removed.
	Leaving bool
	// Member and Votes reflect the group's Raft membership.
	Member, Votes bool
	// Silent is how long its node has been unreachable, or 0.
	Silent time.Duration
}

// Candidate is a node that could take a witness.
type Candidate struct {
	Node uint64
	Name string
	Zone string
	Held int // its replicas, of all groups
}

// Group is the current state of a group.
type Group struct {
	// Serve enables witnesses. One replaces a replica whose node has been silent for ReplaceAfter.
	Serve        bool
	ReplaceAfter time.Duration
	Replicas     []Replica
	Free         []Candidate
	// Zones has the zone of each node with a replica.
	Zones map[uint64]string
}

// Action is the kind of a Step.
type Action string

// The actions.
const (
	Nothing  Action = ""
	Return   Action = "return"   // a replaced replica rejoins under a new replica id
	Exchange Action = "exchange" // a new witness replaces a silent one
	Drop     Action = "drop"     // an unneeded witness leaves
	Replace  Action = "replace"  // a witness replaces a silent replica
	Add      Action = "add"      // a witness joins to make the number of voters odd
)

// Step is one change. Node has the affected replica, and On gets the new witness.
type Step struct {
	Do       Action
	Node, On uint64
	Why      string
}

// Next returns the step that is due.
func Next(g *Group) Step {
	for _, c := range g.Replicas {
		if c.Away && c.Silent == 0 && !c.Member { // a member must keep its data
			return Step{Do: Return, Node: c.Node, Why: fmt.Sprintf("node %s is back", c.Name)}
		}
	}
	if g.inProgress() {
		return Step{}
	}
	for _, next := range []func() Step{g.exchange, g.drop, g.replace, g.add} {
		if s := next(); s.Do != Nothing {
			return s
		}
	}
	return Step{}
}

// inProgress reports whether the previous step is unfinished. It ignores joining replicas, which
// may take hours.
func (g *Group) inProgress() bool {
	return slices.ContainsFunc(g.Replicas, func(c Replica) bool {
		return (c.Away || c.Leaving) && c.Member || c.Witness && !c.Leaving && !c.Votes
	})
}

func (g *Group) count(is func(c *Replica) bool) (n int) {
	for i := range g.Replicas {
		if is(&g.Replicas[i]) {
			n++
		}
	}
	return n
}

func (g *Group) witnesses() int {
	return g.count(func(c *Replica) bool { return c.Witness && !c.Leaving })
}

// voters counts the data replicas that vote.
func (g *Group) voters() int {
	return g.count(func(c *Replica) bool { return !c.Witness && !c.Leaving && !c.Away && c.Votes })
}
func (g *Group) away() int { return g.count(func(c *Replica) bool { return c.Away && !c.Leaving }) }
func (g *Group) joining() int {
	return g.count(func(c *Replica) bool { return !c.Witness && !c.Leaving && !c.Away && !c.Votes })
}

// witnessesNeeded rounds least up so that the total number of voters is odd.
func witnessesNeeded(voters, least int) int {
	if (voters+least)%2 == 0 {
		return least + 1
	}
	return least
}

func (g *Group) exchange() Step {
	on, free := g.place()
	if !g.Serve || !free {
		return Step{}
	}
	for _, c := range g.Replicas {
		if c.Witness && !c.Leaving && c.Silent >= g.ReplaceAfter {
			return Step{Do: Exchange, Node: c.Node, On: on.Node, Why: fmt.Sprintf("the witness on node %s has been away for %s: one on node %s takes its place", c.Name, c.Silent.Round(time.Second), on.Name)}
		}
	}
	return Step{}
}

func (g *Group) drop() Step {
	// A witness stays until the returning replica votes.
	missing := g.away() + g.joining()
	needed := witnessesNeeded(g.voters(), missing)
	if !g.Serve && missing == 0 {
		needed = 0 // updates need a majority of the data replicas
	}
	if g.witnesses() <= needed {
		return Step{}
	}
	var found *Replica
	for i := range g.Replicas {
		c := &g.Replicas[i]
		if c.Witness && !c.Leaving && (found == nil || c.Silent > found.Silent || c.Silent == found.Silent && c.Name > found.Name) {
			found = c
		}
	}
	return Step{Do: Drop, Node: found.Node, Why: fmt.Sprintf("%d copies vote: the witness on node %s is not needed", g.voters(), found.Name)}
}

func (g *Group) replace() Step {
	on, free := g.place()
	if !g.Serve || !free || g.voters() < 2 {
		return Step{}
	}
	var longest *Replica
	for i := range g.Replicas {
		c := &g.Replicas[i]
		if !c.Witness && !c.Leaving && !c.Away && c.Votes && c.Silent >= g.ReplaceAfter && (longest == nil || c.Silent > longest.Silent) {
			longest = c
		}
	}
	if longest == nil {
		return Step{}
	}
	return Step{Do: Replace, Node: longest.Node, On: on.Node, Why: fmt.Sprintf("the copy on node %s has been away for %s: a witness on node %s takes its place", longest.Name, longest.Silent.Round(time.Second), on.Name)}
}

func (g *Group) add() Step {
	on, free := g.place()
	if !g.Serve || !free || g.witnesses() >= witnessesNeeded(g.voters(), g.away()) {
		return Step{}
	}
	return Step{Do: Add, On: on.Node, Why: fmt.Sprintf("%d voters tolerate no more failures than %d: a witness on node %s makes the number odd", g.voters()+g.witnesses(), g.voters()+g.witnesses()-1, on.Name)}
}

// place chooses the node for a witness. It prefers the zone with the fewest of the group's members,
// then the node with the fewest replicas, then the first name.
func (g *Group) place() (Candidate, bool) {
	if len(g.Free) == 0 {
		return Candidate{}, false
	}
	zones := map[string]int{}
	for _, c := range g.Replicas {
		if c.Member && !c.Away && !c.Leaving {
			zones[g.Zones[c.Node]]++
		}
	}
	return slices.MinFunc(g.Free, func(a, b Candidate) int {
		return cmp.Or(cmp.Compare(zones[a.Zone], zones[b.Zone]), cmp.Compare(a.Held, b.Held), cmp.Compare(a.Name, b.Name))
	}), true
}
