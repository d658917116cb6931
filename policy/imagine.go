package policy

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"lockstep/engine/lang"
)

// maxImagined limits the nodes and groups that a check makes up.
const maxImagined = 512

// imaginedNodes returns the nodes, and others with the names and labels that the policies tell apart.
// isComplete says that they stand for every node that could join.
func imaginedNodes(nodes []Node, policies []*Policy, groups ...Group) (all []Node, isComplete bool) {
	var conditions []*expression
	isComplete = true
	for _, p := range policies {
		conditions = append(conditions, p.require...)
		for i, x := range p.require {
			if readsPlace(&x.outline) && !onlyTestsEquality(p.Require[i], x.survey) {
				isComplete = false
			}
		}
	}
	var texts []string
	if slices.ContainsFunc(conditions, func(x *expression) bool { return x.names("group.name") || x.names("group.labels") }) {
		for _, g := range groups {
			texts = slices.AppendSeq(append(texts, g.Name), maps.Values(g.Labels))
		}
	}
	all = slices.Clone(nodes)
	others := imagine("node", conditions, texts)
	for _, o := range others {
		var n Node
		if len(nodes) > 0 {
			n = nodes[0] // for its version and system
		}
		n.Name, n.Labels = o.name, o.labels
		all = append(all, n)
	}
	return all, isComplete && len(others) < maxImagined
}

// withoutComputation matches literal texts, has, and calls that only test the group. computation matches any other call, or a sum.
var (
	withoutComputation = regexp.MustCompile(`'[^']*'|"[^"]*"|\bhas\(|\bgroup\.[\w.]+\.(startsWith|endsWith|contains|matches)\('[^']*'\)`)
	computation        = regexp.MustCompile(`\w\(|\+`)
)

// onlyTestsEquality reports whether a condition treats all names and labels alike that it doesn't spell out.
func onlyTestsEquality(src string, s lang.Survey) bool {
	isNeverImagined := func(path string) bool {
		return slices.Contains([]string{"node", "node.labels", "node.version", "node.os", "node.arch"}, path)
	}
	ordersText := func(operands [2]lang.Operand) bool {
		return slices.ContainsFunc(operands[:], func(o lang.Operand) bool { return isText(o) || o.Text != "" })
	}
	computes := computation.MatchString(withoutComputation.ReplaceAllString(src, " "))
	return !computes && !slices.ContainsFunc(s.Paths, isNeverImagined) && !slices.ContainsFunc(s.Orders, ordersText)
}

// imaginedGroups does the same for groups. A name that is taken stands for the group that has it.
// isComplete only says that no combination was left out. Otherwise two prefixes of names could never have their own policies.
func imaginedGroups(groups []Group, policies []*Policy) (all []Group, isComplete bool) {
	var conditions []*expression
	for _, p := range policies {
		if p.groups != nil {
			conditions = append(conditions, p.groups)
		}
	}
	all = slices.Clone(groups)
	others := imagine("group", conditions, nil)
	for _, o := range others {
		if !slices.ContainsFunc(groups, func(g Group) bool { return g.Name == o.name }) {
			all = append(all, Group{Name: o.name, Labels: o.labels})
		}
	}
	return all, len(others) < maxImagined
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
