package policy

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Lifted returns the require for a group's data that ends if the policies become next, and the data belongs to the group then.
// It is nil unless a forbidden node becomes allowed, or may. That can be one of nodes, or one that could still join.
func (s *Set) Lifted(next *Set, g, then Group, nodes []Node, now time.Time) *Ban {
	return lifted(s.Guarding(g), next.Guarding(then), g, then, nodes, now)
}

func lifted(before, after []*Policy, g, then Group, nodes []Node, now time.Time) *Ban {
	changed := firstChanged(before, after, g, then)
	if changed == nil {
		return nil
	}
	tried, isComplete := imaginedNodes(nodes, slices.Concat(before, after), g, then)
	for _, n := range tried {
		if ban := firstBan(before, &g, &n, now); ban != nil && firstBan(after, &then, &n, now) == nil {
			return ban
		}
	}
	if isComplete {
		return nil
	}
	return changed
}

// firstChanged returns a require that forbids nodes, and may not mean the same afterwards. It is nil if there is none.
func firstChanged(before, after []*Policy, g, then Group) *Ban {
	for _, p := range before {
		for i, x := range p.require {
			stays := slices.ContainsFunc(after, func(q *Policy) bool { return q.keeps(p.Require[i]) })
			readsNewLabels := x.tellsApart(g.Labels, then.Labels)
			readsNewName := x.names("group.name") && g.Name != then.Name
			mayForbid := readsPlace(&x.outline) || x.names("group.labels") || x.names("group.name")
			if mayForbid && (!stays || readsNewLabels || readsNewName) {
				return &Ban{Policy: p.Name, Require: p.Require[i], Unproven: true}
			}
		}
	}
	return nil
}

// tellsApart reports whether two groups differ in a label that the expression reads.
func (x *expression) tellsApart(a, b map[string]string) bool {
	return slices.ContainsFunc(x.survey.Paths, func(path string) bool {
		label, isLabel := strings.CutPrefix(path, "group.labels.")
		if !isLabel {
			readsAll := path == "group" || path == "group.labels"
			return readsAll && !maps.Equal(a, b)
		}
		first, inFirst := a[label]
		second, inSecond := b[label]
		return first != second || inFirst != inSecond
	})
}

// keeps reports whether the policy requires a condition word for word: alone, or as the first or last of several.
func (p *Policy) keeps(condition string) bool {
	return slices.ContainsFunc(p.Require, func(own string) bool {
		isJoined := strings.HasPrefix(own, condition+" && ") || strings.HasSuffix(own, " && "+condition)
		hasAlternatives := strings.ContainsAny(own, "|?")
		return own == condition || isJoined && !hasAlternatives
	})
}

var orTrue = regexp.MustCompile(`\|\|\s*true\b`)

// waives reports whether the policy repeats a condition with || true, which is the consent to end it.
func (p *Policy) waives(condition string) bool {
	return slices.ContainsFunc(p.Require, func(own string) bool { return strings.Contains(own, condition) && orTrue.MatchString(own) })
}

// Takeovers is like Displacements for the task copy, but stricter, because data may leave its place. It also finds a
// condition that another on the same label replaces, and policies that meet only in a group that is still to come.
func (s *Set) Takeovers(name string, groups []Group, nodes []Node, now time.Time) (found []string) {
	for winner, loser := range s.rivals(name) {
		if !winner.placesCopies() || !loser.placesCopies() {
			continue
		}
		if ban := winner.takesAway(loser, groups, nodes, now); ban != nil {
			found = append(found, displacement(winner, loser, []string{ban.Require}))
		}
	}
	return found
}

// takesAway returns a require of another policy that this one neither keeps nor waives, or nil.
func (p *Policy) takesAway(other *Policy, groups []Group, nodes []Node, now time.Time) *Ban {
	rest := *other
	rest.Require, rest.require = nil, nil
	for i, src := range other.Require {
		if !p.waives(src) {
			rest.Require, rest.require = append(rest.Require, src), append(rest.require, other.require[i])
		}
	}
	before, after := []*Policy{&rest}, []*Policy{p}
	changed := firstChanged(before, after, Group{}, Group{})
	if changed == nil {
		return nil
	}
	tried, isComplete := imaginedGroups(groups, []*Policy{p, other})
	for _, g := range tried {
		if !p.appliesTo(&g).holds || !other.appliesTo(&g).holds {
			continue
		}
		if ban := lifted(before, after, g, g, nodes, now); ban != nil {
			return ban
		}
	}
	if isComplete {
		return nil
	}
	return changed
}

func displacement(winner, loser *Policy, lost []string) string {
	return fmt.Sprintf("where both apply, the policy %s decides alone, and what %s requires is not checked: "+
		"repeat %s in %[1]s (with || true after each to lift it), or give the policies different groups",
		winner.Name, loser.Name, strings.Join(lost, " and "))
}
