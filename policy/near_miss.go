package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// shortestTypo is the length from which two names that differ by one character are taken for the same.
const shortestTypo = 4

// NearMiss describes a label that seems mistyped, so that the group escapes a require. It returns "" if there is none.
// stored has the group's earlier labels, which may stay. A value only misses by case or spaces, because eu1 and eu2 may both be meant.
func (s *Set) NearMiss(g Group, stored map[string]string, nodes []Node, now time.Time) string {
	names, values := s.spelledLabels()
	for _, name := range slices.Sorted(maps.Keys(g.Labels)) {
		value := g.Labels[name]
		if old, has := stored[name]; has && old == value {
			continue
		}
		meantName := spelledAs(name, names, func(known string) bool {
			_, isTaken := g.Labels[known]
			return !isTaken && (strings.EqualFold(name, known) || len(known) >= shortestTypo && oneTypo(name, known))
		})
		meantValue := spelledAs(value, values, func(known string) bool { return strings.EqualFold(strings.TrimSpace(value), known) })
		if meantName == name && meantValue == value {
			continue
		}
		meant := Group{Name: g.Name, Labels: maps.Clone(g.Labels)}
		delete(meant.Labels, name)
		meant.Labels[meantName] = meantValue
		if ban := s.Lifted(s, meant, g, nodes, now); ban != nil {
			return fmt.Sprintf("the label %s=%s looks like %s=%s, for which the policy %s requires %s, but that would not bind %s",
				name, value, meantName, meantValue, ban.Policy, ban.Require, g.Name)
		}
	}
	return ""
}

// spelledLabels returns the labels of groups that the policies for copies read, and the texts of those conditions.
func (s *Set) spelledLabels() (names, values []string) {
	for _, p := range s.policies {
		for _, x := range p.expressions() {
			if !p.placesCopies() || !x.names("group.labels") {
				continue
			}
			values = append(values, x.survey.Texts...)
			for _, path := range x.survey.Paths {
				if name, isLabel := strings.CutPrefix(path, "group.labels."); isLabel {
					names = append(names, name)
				}
			}
		}
	}
	return names, values
}

// spelledAs returns the known text that a text resembles, or the text itself if it is known or resembles none.
func spelledAs(text string, known []string, resembles func(string) bool) string {
	if i := slices.IndexFunc(known, resembles); i >= 0 && !slices.Contains(known, text) {
		return known[i]
	}
	return text
}
