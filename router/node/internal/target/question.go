package target

import (
	"slices"
	"time"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/measure"
)

// Question asks for the node of one new copy.
type Question struct {
	Now      time.Time
	Policies *policy.Set
	// Uncompiled names a policy that Policies lacks. It may forbid any node.
	Uncompiled string
	Nodes      []Candidate

	Group  string
	Labels map[string]string
	Bytes  int64 // the expected size of the copy

	// From is the node whose copy the new one replaces, if any. Held is how long it has had that.
	From string
	Held time.Duration
	// MayStay lets From compete, so that the answer can be that nothing moves.
	MayStay bool

	// Standby means that the copy has no vote. Site is its site, if that isn't the active one.
	Standby bool
	Site    string
	Zones   Zones
	// Votes is how many votes a new group will have.
	Votes int

	// Named is the node that an operator has chosen. The caller checks rule 1 for it, and says how to put it right.
	Named string
	// Overrule makes the nodes that the policy excludes the last choice.
	Overrule bool

	label string // the label to spread over, once the policies are overruled
}

// Node is a node of the cluster, as every decision on copies sees it.
type Node struct {
	policy.Node
	ID           uint64
	Answers      bool
	Drained      bool // or draining, or being removed
	BeingRemoved bool
	Passive      bool // it is outside the active site, and gets no vote
	Disk         measure.Space
	DiskLow      bool
}

// Candidate is a node with its part in the question's group.
type Candidate struct {
	Node
	// Has is the kind of its copy of the group, such as api.KindData, or empty. Leaving means that it is removing that.
	Has     string
	Leaving bool
	// Avoided is the caller's own reason against giving it a copy.
	Avoided string
}

// Reasons that callers look for.
const (
	InOtherSite = "it is in another site"
	FewerZones  = "the group's votes would span fewer zones, or depend on one"
)

func (q *Question) index(name string) int {
	return slices.IndexFunc(q.Nodes, func(n Candidate) bool { return n.Name == name })
}

func (q *Question) group() policy.Group { return policy.Group{Name: q.Group, Labels: q.Labels} }

// PlainInput describes the question for the policies. It bars only the nodes that can't take any copy.
func (q *Question) PlainInput() *policy.Input {
	in := &policy.Input{Now: q.Now, Group: q.group(), Task: policy.Task{Name: policy.TaskCopy}}
	if q.From != "" {
		in.Holders = []policy.Holder{{Node: q.From, Held: q.Held}}
	}
	in.Candidates = make([]policy.Candidate, len(q.Nodes))
	for i := range q.Nodes {
		n, c := &q.Nodes[i], &in.Candidates[i]
		c.Node, c.Partition = n.Node.Node, n.partition()
		switch {
		case !n.Answers:
			c.Node.Failures.Barred = "the node is silent" // a policy may admit unavailable nodes
		case n.Leaving:
			c.Node.Failures.Barred = "it is still removing its copy"
		case n.Has == "" && !q.isInSite(n):
			c.Node.Failures.Barred = InOtherSite
		}
	}
	in.Recount()
	return in
}

// Input is like PlainInput, but bars all nodes that can't take this copy, whatever the policies say.
func (q *Question) Input() *policy.Input {
	in, spread := q.PlainInput(), q.spread()
	for i := range q.Nodes {
		n, barred := &q.Nodes[i], &in.Candidates[i].Node.Failures.Barred
		switch {
		case *barred != "":
		case n.Name == q.From && !q.MayStay:
			*barred = "the copy has to leave it"
		case n.Has != "":
		case n.Drained:
			*barred = "the node is drained"
		case !q.hasRoom(n):
			*barred = q.whyNoRoom()
		case !spread.admits(n):
			*barred = spread.objection()
		default:
			*barred = n.Avoided
		}
	}
	return in
}

func (n *Candidate) partition() *policy.Partition {
	switch {
	case n.Has == "" || n.Leaving:
		return nil
	case n.Has == api.KindData:
		return &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Available}
	case n.Has == api.KindStandby:
		return &policy.Partition{Role: policy.RoleStandby, Status: policy.Available}
	}
	return &policy.Partition{Role: policy.RoleWitness, Status: policy.Available}
}

func (q *Question) isInSite(n *Candidate) bool {
	if q.Site != "" {
		return n.Site == q.Site
	}
	return !n.Passive
}

func (q *Question) hasRoom(n *Candidate) bool { return !n.DiskLow && n.Disk.HasRoomFor(q.Bytes) }

func (q *Question) whyNoRoom() string {
	if q.Bytes == 0 {
		return "its disk is nearly full"
	}
	return "its disk lacks room for twice the copy's size"
}
