package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// maxImagined limits the nodes and groups that a check makes up.
const maxImagined = 512

// Lifted returns the require for a group's copies that ends if the policies become next, and the group becomes then.
// It is nil unless a forbidden node becomes allowed. That may be one of nodes, or one that could still join.
func (s *Set) Lifted(next *Set, g, then Group, nodes []Node, now time.Time) *Ban {
	before, after := s.Guarding(g), next.Guarding(then)
	if slices.Equal(before, after) && maps.Equal(g.Labels, then.Labels) {
		return nil
	}
	tried := imaginedNodes(nodes, slices.Concat(before, after), g, then)
	for _, n := range tried {
		if ban := firstBan(before, &g, &n, now); ban != nil && firstBan(after, &then, &n, now) == nil {
			return ban
		}
	}
	if len(tried)-len(nodes) >= maxImagined { // the search was cut off, and doubt asks for consent
		return firstChanged(before, after, maps.Equal(g.Labels, then.Labels))
	}
	return nil
}

// firstChanged returns a require on the place of copies that may not mean the same afterwards, or nil.
func firstChanged(before, after []*Policy, sameLabels bool) *Ban {
	for _, p := range before {
		for i, x := range p.require {
			stays := slices.ContainsFunc(after, func(q *Policy) bool { return slices.Contains(q.Require, p.Require[i]) })
			readsNewLabels := !sameLabels && x.names("group.labels")
			if readsPlace(&x.outline) && (!stays || readsNewLabels) {
				return &Ban{Policy: p.Name, Require: p.Require[i]}
			}
		}
	}
	return nil
}

// Takeovers is like Displacements for the task copy, but stricter, because data may leave its place. It also finds a
// condition that another on the same label replaces, and policies that meet only in a group that is still to come.
func (s *Set) Takeovers(name string, groups []Group, nodes []Node, now time.Time) (found []string) {
	list := slices.DeleteFunc(s.Policies(), func(p *Policy) bool { return !p.placesCopies() })
	for i, winner := range list {
		for _, loser := range list[i+1:] {
			if winner.Name != name && loser.Name != name {
				continue
			}
			if ban := winner.takesAway(loser, groups, nodes, now); ban != nil {
				found = append(found, displacement(winner, loser, []string{ban.Require}))
			}
		}
	}
	return found
}

// takesAway returns a require of another policy that this one neither keeps nor repeats, or nil.
func (p *Policy) takesAway(other *Policy, groups []Group, nodes []Node, now time.Time) *Ban {
	unrepeated := *other
	unrepeated.Require, unrepeated.require = nil, nil
	for i, src := range other.Require {
		if !slices.ContainsFunc(p.Require, func(own string) bool { return strings.Contains(own, src) }) {
			unrepeated.Require, unrepeated.require = append(unrepeated.Require, src), append(unrepeated.require, other.require[i])
		}
	}
	if unrepeated.require == nil {
		return nil
	}
	both := []*Policy{p, other}
	for _, g := range imaginedGroups(groups, both) {
		if !p.appliesTo(&g).holds || !other.appliesTo(&g).holds {
			continue
		}
		for _, n := range imaginedNodes(nodes, both, g) {
			if ban := unrepeated.forbids(&g, &n, now); ban != nil && p.forbids(&g, &n, now) == nil {
				return ban
			}
		}
	}
	return nil
}

// imaginedNodes returns the nodes, and others with the names and labels that the policies tell apart.
func imaginedNodes(nodes []Node, policies []*Policy, groups ...Group) []Node {
	var conditions []*expression
	for _, p := range policies {
		conditions = append(conditions, p.require...)
	}
	var texts []string
	for _, g := range groups {
		texts = slices.AppendSeq(append(texts, g.Name), maps.Values(g.Labels))
	}
	all := slices.Clone(nodes)
	for _, o := range imagine("node", conditions, texts) {
		var n Node
		if len(nodes) > 0 {
			n = nodes[0] // for its version and system
		}
		n.Name, n.Labels = o.name, o.labels
		all = append(all, n)
	}
	return all
}

// imaginedGroups does the same for groups. A name that is taken stands for the group that has it.
func imaginedGroups(groups []Group, policies []*Policy) []Group {
	var conditions []*expression
	for _, p := range policies {
		if p.groups != nil {
			conditions = append(conditions, p.groups)
		}
	}
	all := slices.Clone(groups)
	for _, o := range imagine("group", conditions, nil) {
		if !slices.ContainsFunc(groups, func(g Group) bool { return g.Name == o.name }) {
			all = append(all, Group{Name: o.name, Labels: o.labels})
		}
	}
	return all
}

type imagined struct {
	name   string
	labels map[string]string
}

// imagine combines values for the name and the labels that conditions read of a variable. Each is missing, is one of
// the texts of those conditions, or is something else.
func imagine(variable string, conditions []*expression, more []string) []imagined {
	values := map[string][]string{}
	for _, x := range conditions {
		for _, path := range x.survey.Paths {
			if path == variable+".name" || strings.HasPrefix(path, variable+".labels.") {
				values[path] = slices.Concat(values[path], x.survey.Texts, more, []string{"-"})
			}
		}
	}
	all := []imagined{{labels: map[string]string{}}}
	for _, path := range slices.Sorted(maps.Keys(values)) {
		without := all
		for _, text := range slices.Compact(slices.Sorted(slices.Values(values[path]))) {
			room := max(maxImagined-len(all), 1) // each value is tried at least alone
			for _, o := range without[:min(len(without), room)] {
				o.labels = maps.Clone(o.labels)
				if label := labelOf(path); label != "" {
					o.labels[label] = text
				} else {
					o.name = text
				}
				all = append(all, o)
			}
		}
	}
	return all
}

func displacement(winner, loser *Policy, lost []string) string {
	return fmt.Sprintf("where both apply, the policy %s decides alone, and what %s requires is not checked: "+
		"repeat %s in %[1]s (with || true after each to lift it), or give the policies different groups",
		winner.Name, loser.Name, strings.Join(lost, " and "))
}
