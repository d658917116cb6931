package placer

import (
	"fmt"
	"slices"

	"lockstep/engine/lang"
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
	nodes, now := catalogNodes(cat), pl.Self.Clock.Now().UTC()
	known := slices.Concat(set.Displacements(p.Name, groups), set.Takeovers(p.Name, groups, nodes, now))
	for _, text := range slices.Concat(set.With(p).Displacements(p.Name, groups), set.With(p).Takeovers(p.Name, groups, nodes, now)) {
		if !slices.Contains(known, text) {
			mistakes = append(mistakes, policy.Problem{Fault: tree.Invalid, Pointer: "require", JSONPointer: "/require", Detail: text})
			known = append(known, text)
		}
	}
	stored := pl.stored(p.Name)
	keepsTask := stored != nil && stored.Task == p.Task
	if text := misspeltTask(cat, p); text != "" && !keepsTask {
		mistakes = append(mistakes, policy.Problem{Fault: tree.Invalid, Pointer: "task", JSONPointer: "/task", Detail: text})
	}
	return mistakes
}

// stored returns the policy with a name, or nil.
func (pl *Placer) stored(name string) *policy.Policy {
	for _, p := range pl.PolicySet().Policies() {
		if p.Name == name {
			return p
		}
	}
	return nil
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
	set, rows, _ := pl.compiledPolicies()
	if len(rows) == 0 {
		return nil
	}
	cat := pl.Catalog.Current()
	var groups []policy.Group
	if len(rows) > 1 {
		groups = pl.groupsOf(cat)
	}
	for _, edit := range editsOf(cat, set, groups) {
		troubles = append(troubles, api.Trouble{
			Severity: api.Notice, What: edit.Detail,
			Affects: fmt.Sprintf("it doesn't do what it seems to say, and its groups can't switch to language %d", lang.SafetyVersion),
			Do:      "lockstep policy get NAME shows a policy; edit it and run lockstep policy apply FILE",
		})
	}
	return troubles[:min(len(troubles), maxNamedMistakes)]
}

// EditsFor returns those of NeededEdits that concern the policies of one group.
func (pl *Placer) EditsFor(group string) []api.RoleBreach {
	set, cat := pl.PolicySet(), pl.Catalog.Current()
	g, found := cat.Group(group)
	if !found {
		return nil
	}
	own := pl.idealCopyInput(cat, g).Group
	for _, p := range set.Policies() {
		if !p.AppliesIn(own) {
			set = set.Without(p.Name)
		}
	}
	return editsOf(cat, set, []policy.Group{own})
}

// editsOf returns the first mistake of each policy, and the requirements that some groups lose.
func editsOf(cat *catalog.Catalog, set *policy.Set, groups []policy.Group) (edits []api.RoleBreach) {
	for _, p := range set.Policies() {
		text := misspeltTask(cat, p)
		if mistakes := p.Mistakes(""); mistakes != nil {
			text = mistakes[0].Pointer + ": " + mistakes[0].Detail
		}
		if text != "" {
			edits = append(edits, api.RoleBreach{Policies: []string{p.Name}, Detail: "the policy " + p.Name + " needs an edit: " + text})
		}
	}
	places := map[string]int{} // in edits; both policies of a displacement report it
	for _, p := range set.Policies() {
		for _, text := range set.Displacements(p.Name, groups) {
			if _, known := places[text]; !known {
				places[text] = len(edits)
				edits = append(edits, api.RoleBreach{Detail: "a policy needs an edit: " + text})
			}
			edit := &edits[places[text]]
			edit.Policies = append(edit.Policies, p.Name)
		}
	}
	return edits
}
