package placer

import (
	"fmt"

	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/settings"
)

// warningsInCluster says what a policy does beside the cluster's other policies and groups that its author may not expect.
func (pl *Placer) warningsInCluster(cat *catalog.Catalog, p *policy.Policy) []string {
	set := pl.PolicySet().With(p)
	var copies, spares []*policy.Input
	movesData := false
	for _, g := range cat.Groups {
		in := pl.idealCopyInput(cat, g)
		copies = append(copies, in)
		if g.Settings().Moves != settings.MovesManual {
			spare := *in
			_, spare.Candidates = pl.idealCandidates(cat, g.Name)
			spares = append(spares, &spare)
		}
		if set.Deciding(in) == p && g.Settings().Moves == settings.MovesBalance {
			movesData = true
		}
	}
	var warnings []string
	if list := set.Unsatisfied(p.Name, copies); len(list) > 0 {
		warnings = append(warnings, "no copy can be created or replaced until a node meets the requirements: "+list[0].String())
	} else if list := set.Unsatisfied(p.Name, spares); len(list) > 0 {
		warnings = append(warnings, fmt.Sprintf("a lost copy of %s can't be replaced: no node without a copy meets the requirements", list[0].Group))
	}
	if movesData {
		warnings = append(warnings, BalancingNotes(p)...)
	}
	return warnings
}

// BalancingNotes says what may surprise if a policy decides for a group with moves=balance.
func BalancingNotes(p *policy.Policy) (notes []string) {
	hasExpressions := len(p.Require)+len(p.Prefer) > 0
	if p.Task != policy.TaskCopy && hasExpressions {
		notes = append(notes, fmt.Sprintf("the policy %s is for the tasks %q, which include copy, so it moves the data of groups with moves=balance: "+
			"add a policy for the task copy if it shouldn't", p.Name, p.Task))
	}
	if p.ReadsLoad() {
		notes = append(notes, fmt.Sprintf("the policy %s reads the load of nodes, but no healthy copy moves because of load: "+
			"it only chooses among the nodes that could take a copy", p.Name))
	}
	return notes
}

// Uncompiled returns the name of a policy that this node ignores because it can't compile it, or "".
func (pl *Placer) Uncompiled() string {
	_, rows, list := pl.compiledPolicies()
	for i, c := range list {
		if c.Policy == nil {
			return rows[i].Name
		}
	}
	return ""
}

// Draft compiles a policy that isn't applied.
func (pl *Placer) Draft(document []byte) (*policy.Policy, error) {
	p, problems := pl.policies.compiler.Read(document)
	if problems != nil {
		return nil, catalog.InvalidDocument("the policy", problems)
	}
	return p, nil
}
