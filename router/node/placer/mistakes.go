package placer

import (
	"fmt"
	"slices"

	"lockstep/engine/schema/tree"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// maxNamedMistakes limits what policies add to the status.
const maxNamedMistakes = 50

// newMistakes returns the reasons why a policy would not apply as it says, or keep another from that, given the
// cluster's other policies and tasks. Those that the stored policies have already hold up no other change.
func (pl *Placer) newMistakes(cat *catalog.Catalog, p *policy.Policy) (mistakes []policy.Problem) {
	set, groups := pl.PolicySet(), pl.groupsOf(cat)
	known := set.Displacements(p.Name, groups)
	for _, text := range set.With(p).Displacements(p.Name, groups) {
		if !slices.Contains(known, text) {
			mistakes = append(mistakes, policy.Problem{Fault: tree.Invalid, Pointer: "require", JSONPointer: "/require", Detail: text})
		}
	}
	keepsTask := slices.ContainsFunc(set.Policies(), func(was *policy.Policy) bool { return was.Name == p.Name && was.Task == p.Task })
	if text := misspeltTask(cat, p); text != "" && !keepsTask {
		mistakes = append(mistakes, policy.Problem{Fault: tree.Invalid, Pointer: "task", JSONPointer: "/task", Detail: text})
	}
	return mistakes
}

func (pl *Placer) groupsOf(cat *catalog.Catalog) (groups []policy.Group) {
	for _, g := range cat.Groups {
		groups = append(groups, pl.idealCopyInput(cat, g).Group)
	}
	return groups
}

// misspeltTask explains why a policy probably misses the built-in task that it is for, or returns "".
func misspeltTask(cat *catalog.Catalog, p *policy.Policy) string {
	meant := policy.BuiltinTaskLike(p.Task)
	if meant == "" || slices.ContainsFunc(cat.Tasks, func(t catalog.Task) bool { return t.Name == p.Task }) {
		return ""
	}
	return fmt.Sprintf(`no task is named %s, and the built-in one is %s; correct the name, or write "%[1]s*" for a task that is still to come`, p.Task, meant)
}

// NeededEdits names the stored policies that would be refused as new ones. They are notices, because
// monitoring that passed before an upgrade must still pass.
func (pl *Placer) NeededEdits() (troubles []api.Trouble) {
	set, rows, list := pl.compiledPolicies()
	if len(rows) == 0 {
		return nil
	}
	cat := pl.Catalog.Current()
	add := func(what string) {
		troubles = append(troubles, api.Trouble{
			Severity: api.Notice, What: what, Affects: "it doesn't do what it seems to say, and would be refused as a new policy",
			Do: "lockstep policy get NAME shows a policy; edit it and run lockstep policy apply FILE",
		})
	}
	for _, c := range list {
		if c.Policy == nil {
			continue
		}
		if mistakes := c.Mistakes(""); mistakes != nil {
			add(fmt.Sprintf("the policy %s needs an edit: %s: %s", c.Name, mistakes[0].Pointer, mistakes[0].Detail))
		} else if text := misspeltTask(cat, c.Policy); text != "" {
			add(fmt.Sprintf("the policy %s needs an edit: %s", c.Name, text))
		}
	}
	if len(rows) > 1 {
		for _, text := range set.Displacements("", pl.groupsOf(cat)) {
			add("a policy needs an edit: " + text)
		}
	}
	return troubles[:min(len(troubles), maxNamedMistakes)]
}
