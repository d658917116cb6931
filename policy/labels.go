package policy

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"lockstep/engine/schema/tree"
)

// CheckLabels refuses labels that exceed the limits. stored are those that they replace; what these exceed may stay.
func CheckLabels(labels, stored map[string]string) error {
	if len(labels) > max(MaxLabels, len(stored)) {
		return fmt.Errorf("there may be at most %d labels: remove some", MaxLabels)
	}
	isPlain := func(text string) bool {
		hasControls := strings.ContainsFunc(text, func(r rune) bool { return r < 0x20 || r == 0x7f })
		return len(text) <= MaxLabelBytes && utf8.ValidString(text) && !hasControls
	}
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if old, has := stored[name]; has && old == labels[name] {
			continue
		}
		if name == "" || !isPlain(name) || !isPlain(labels[name]) {
			return fmt.Errorf("correct the label %.40q: a name has 1 to %d bytes and a value at most as many, without control characters", name, MaxLabelBytes)
		}
	}
	return nil
}

// labelTest finds a label that is only asked for, as in 'ssd' in node.labels.
var labelTest = regexp.MustCompile(`['"]([^'"]+)['"]\s*in\s+node\.labels\s*($|[^.\[\s])`)

// nodeLabels returns the labels of nodes that a policy reads, each with a field that does.
func (p *Policy) nodeLabels() map[string]string {
	fields := map[string]string{}
	note := func(field, src string, x *expression) {
		for _, path := range x.survey.Paths {
			if label, ok := strings.CutPrefix(path, "node.labels."); ok {
				fields[label] = field
			}
		}
		for _, match := range labelTest.FindAllStringSubmatch(src, -1) {
			fields[match[1]] = field
		}
	}
	for i, x := range p.prefer {
		note("prefer", p.Prefer[i].Expr, x)
	}
	for i, x := range p.require {
		note("require", p.Require[i], x)
	}
	if p.Spread != "" {
		fields[p.Spread] = "spread"
	}
	return fields
}

// UnknownLabels returns a problem for each label that the policy reads and no node has. A missing label reads as
// empty, so a misspelt one would let every node pass. stored is the policy that it replaces, or nil; its labels may stay.
func (p *Policy) UnknownLabels(nodes []Node, stored *Policy) (problems []Problem) {
	known := map[string]string{}
	for _, n := range nodes {
		maps.Copy(known, n.Labels)
	}
	have := "they have no labels"
	if names := slices.Sorted(maps.Keys(known)); len(names) > 0 {
		have = "they have " + strings.Join(names[:min(len(names), MaxLabels)], ", ")
	}
	if stored != nil {
		maps.Copy(known, stored.nodeLabels())
	}
	read := p.nodeLabels()
	for _, label := range slices.Sorted(maps.Keys(read)) {
		if _, ok := known[label]; ok || slices.Contains(p.FutureLabels, label) {
			continue
		}
		problems = append(problems, Problem{
			Fault: tree.Invalid, Pointer: read[label], JSONPointer: "/" + read[label],
			Detail: fmt.Sprintf("no node has the label %s (%s): correct the name, label a node first, "+
				"or write future_labels: [%[1]s] if nodes will get it later", label, have),
		})
	}
	return problems
}
