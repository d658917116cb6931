package policy

import (
	"fmt"
	"slices"
)

// FailureLimit is the number of failures after which a task leaves a node by default.
const FailureLimit = 3

// Failures says how the task to decide on has recently failed on a node.
type Failures struct {
	Count  int64 // the value of task.failures
	Unable bool  // the node lacks the program, or its configuration doesn't allow the task

	// These have the reason why a node is worse than the others for a deployed task, if it is. A Barred
	// node is no candidate. A Hindered one loses the task to a node without any such reason. An Unready
	// one keeps it, and gets it last.
	Barred, Hindered, Unready string
}

// ReadsFailures reports whether an expression names task.failures, which older programs don't know.
func (p *Policy) ReadsFailures() bool { return p.readsFailures }

// avoidFailing excludes the candidates on which the task fails, as long as enough others remain.
// A task that fails everywhere stays with its holder, which keeps trying.
func (p *Policy) avoidFailing(in *Input, list []judged) {
	if !slices.ContainsFunc(list, func(j judged) bool { return j.Node.Failures != Failures{} }) {
		return
	}
	ranked := rank(list)
	spare := len(ranked) - p.Count
	for level := cannotStart; level > noFault; level-- {
		for _, j := range slices.Backward(ranked) { // so the preference decides among equal faults
			if fault, why := p.faultOf(in, &j.Node); fault == level && spare > 0 {
				j.excluded = why
				spare--
			}
		}
	}
}

// The faults of a candidate. Higher ones are excluded first, so a holder gives way only to a better node.
const (
	noFault = iota
	hinderedHolder
	unready
	hindered
	failingHolder
	failsThere
	holderCannotStart
	cannotStart
)

func (p *Policy) faultOf(in *Input, n *Node) (fault int, why string) {
	f, holds := &n.Failures, holderAs(in.Holders, n.Name).Node == n.Name
	switch why = p.failing(*f); {
	case f.Unable && holds:
		return holderCannotStart, why
	case f.Unable:
		return cannotStart, why
	case why != "" && holds:
		return failingHolder, why
	case why != "":
		return failsThere, why
	case f.Hindered != "" && holds:
		return hinderedHolder, f.Hindered
	case f.Hindered != "":
		return hindered, f.Hindered
	case f.Unready != "" && !holds && len(in.Holders) > 0: // a new task doesn't go to the fastest download
		return unready, f.Unready
	}
	return noFault, ""
}

// failing returns why a node with these failures is avoided, or an empty string.
func (p *Policy) failing(f Failures) string {
	switch {
	case f.Unable:
		return "it can't run the task"
	case f.Count >= FailureLimit && !p.limitsFailures:
		return fmt.Sprintf("the task failed there %d times", f.Count)
	}
	return ""
}
