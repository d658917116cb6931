package policy

import "fmt"

// FailureLimit is the number of failures after which a task leaves a node by default.
const FailureLimit = 3

// Failures says how the task to decide on has recently failed on a node.
type Failures struct {
	Count  int64 // the value of task.failures
	Unable bool  // the node lacks the program, or its configuration doesn't allow the task
}

// ReadsFailures reports whether an expression names task.failures, which older programs don't know.
func (p *Policy) ReadsFailures() bool { return p.readsFailures }

// avoidFailing excludes the candidates on which the task fails, as long as enough others remain.
// A task that fails everywhere stays with its holder, which keeps trying.
func (p *Policy) avoidFailing(in *Input, list []judged) {
	spare := -p.Count
	for i := range list {
		if list[i].eligible() {
			spare++
		}
	}
	// The worst go first. A node that can start the program is better than one that can't.
	for _, unable := range []bool{true, false} {
		for _, holds := range []bool{false, true} {
			for i := len(list) - 1; i >= 0 && spare > 0; i-- {
				j := &list[i]
				why := p.failing(j.Node.Failures)
				if why == "" || !j.eligible() || j.Node.Failures.Unable != unable {
					continue
				}
				if holds == (holderAs(in.Holders, j.Node.Name).Node == j.Node.Name) {
					j.excluded = why
					spare--
				}
			}
		}
	}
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
