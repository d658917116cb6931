package target

import (
	"slices"

	"lockstep/policy"
)

// Choice answers a Question.
type Choice struct {
	// Node gets the copy. It is empty if none can, and From if the copy should stay.
	Node string
	// Input is what the policies were asked, and Decision what they have answered.
	Input    *policy.Input
	Decision *policy.Decision
	// Refusals says why the nodes without a copy can't have this one. It is set only if Node is empty.
	Refusals []Refusal
}

// Refusal says why a node can't have a copy.
type Refusal struct {
	Node, Why string
	By        Rule
}

// Rule is what excludes a node.
type Rule int

// The rules.
const (
	ByState  Rule = iota // its health, site or zone, or the caller's reason
	ByRoom               // its disk
	ByPolicy             // Question.Overrule lifts it
)

// Choose returns the node that gets a copy.
func Choose(q Question) Choice {
	if q.Named != "" {
		q = q.onlyNamed()
	}
	c := q.chooseByZones(q.Policies)
	if c.Node != "" || !q.Overrule {
		return c
	}
	guarantees := q.Policies
	q.label = guarantees.SpreadLabel(q.group())
	for _, p := range guarantees.Policies() {
		q.Policies = q.Policies.Without(p.Name)
	}
	q.Uncompiled = ""
	// A node that is only too busy for the policy is better than one that it forbids.
	if c := q.chooseByZones(guarantees); c.Node != "" {
		return c
	}
	return q.chooseByZones(q.Policies)
}

// onlyNamed returns the question with one candidate. The other nodes stay, because a require may count their copies.
func (q Question) onlyNamed() Question {
	q.Nodes, q.Zones, q.Site = slices.Clone(q.Nodes), AnyZone, ""
	for i := range q.Nodes {
		n := &q.Nodes[i]
		n.Avoided = "another node was named"
		if n.Name == q.Named {
			n.Avoided, n.Passive = "", false
			n.Status = policy.Available // the caller has just heard from it, and heartbeats may lag
		}
	}
	return q
}

func (q Question) chooseByZones(guarantees *policy.Set) Choice {
	c := q.choose(guarantees)
	if c.Node == "" && q.Zones == KeepZonesIfPossible {
		q.Zones = AnyZone
		return q.choose(guarantees)
	}
	return c
}

// choose takes the best node of the deciding policy that guarantees doesn't forbid. The two can differ, for example
// if another policy decides once the group has grown.
func (q *Question) choose(guarantees *policy.Set) Choice {
	c := Choice{Input: q.Input()}
	var forbidden []string
	for {
		c.Decision = q.Policies.Decide(c.Input)
		c.Node = c.Decision.Choice()
		if c.Node == "" {
			c.Refusals = q.refusals(c.Input, forbidden)
			return c
		}
		n := &c.Input.Candidates[q.index(c.Node)].Node
		if c.Node == q.From {
			return c
		}
		n.Failures.Barred = q.whyForbidden(guarantees, n)
		if n.Failures.Barred == "" {
			return c
		}
		forbidden = append(forbidden, c.Node)
	}
}

func (q *Question) whyForbidden(guarantees *policy.Set, n *policy.Node) string {
	if q.Uncompiled != "" {
		return "the deciding node can't compile the policy " + q.Uncompiled + ", which may forbid it"
	}
	if ban := guarantees.Forbids(q.group(), *n, q.Now); ban != nil {
		return ban.String()
	}
	return ""
}

func (q *Question) refusals(in *policy.Input, forbidden []string) (all []Refusal) {
	_, e := q.Policies.Explain(in)
	for _, x := range e.Candidates {
		n := &q.Nodes[q.index(x.Node)]
		if n.Has != "" || q.Named != "" && q.Named != n.Name {
			continue
		}
		r := Refusal{Node: n.Name, Why: x.Reason}
		isOpen := in.Candidates[q.index(x.Node)].Node.Failures.Barred == "" && n.Status != policy.Unavailable
		switch {
		case n.Dedicated != "" && n.Dedicated != q.Group:
			r.Why = "the node is dedicated to another group" // callers may see only their own
		case x.Reason == q.whyNoRoom():
			r.By = ByRoom
		case isOpen || slices.Contains(forbidden, n.Name):
			r.By = ByPolicy
		}
		all = append(all, r)
	}
	return all
}
