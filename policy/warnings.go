package policy

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"time"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

var (
	looksLikeNumber  = regexp.MustCompile(`^-?[0-9]`)
	looksLikeVersion = regexp.MustCompile(`^v[0-9]|^[0-9]+[.][0-9]+[.]`)
	looksLikeField   = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	// Dates, times and numbers with leading zeros do sort as text.
	looksSortable = regexp.MustCompile(`^([0-9]{4}-[0-9]{2}|[0-9]{2}:[0-9]{2}|0[0-9])`)
)

// expressions returns all expressions of a policy.
func (p *Policy) expressions() []*expression {
	all := slices.Concat(p.require, p.prefer)
	if p.groups != nil {
		all = append(all, p.groups)
	}
	return all
}

// misreading is an expression that is correct, but doesn't do what it seems to.
type misreading struct {
	at     tree.Cursor
	detail string
}

// noteMisreadings finds those for Mistakes. A stored policy keeps them, so they are its warnings too.
func (p *Policy) noteMisreadings(env *lang.Env) {
	for _, x := range p.expressions() {
		var found []string
		for _, operands := range x.survey.Orders {
			a, b := operands[0], operands[1]
			found = append(found, textOrderMistake(a, b), percentMistake(a, b), versionMistake(a, b))
		}
		for _, src := range x.survey.Conversions {
			found = append(found, conversionMistake(env, src))
		}
		if p.hasLoophole(x) {
			found = append(found, loophole)
		}
		for _, detail := range found {
			if detail == "" {
				continue
			}
			p.misread = append(p.misread, misreading{x.at, detail})
			if !slices.Contains(p.Warnings, detail) {
				p.Warnings = append(p.Warnings, detail)
			}
		}
	}
}

// warnOfClamping notes the preferences that tell no typical nodes apart.
func (p *Policy) warnOfClamping() {
	for i, x := range p.prefer {
		if example, clamped := p.isAlwaysClamped(x); clamped {
			p.Warnings = append(p.Warnings, fmt.Sprintf("a preference counts from 0 to 1, but %s has values such as %s%s, which all count as 0 or 1: "+
				"divide it by its greatest value; to prefer less, write 1.0 - X for a share, and 1.0 / (1.0 + X) otherwise",
				p.Prefer[i].Expr, points(example), assumption(x)))
		}
	}
}

// assumption says what isAlwaysClamped has guessed about labels, or returns "".
func assumption(x *expression) string {
	readsLabel := slices.ContainsFunc(x.survey.Paths, func(path string) bool { return labelOf(path) != "" })
	if readsLabel && len(x.survey.Texts) == 0 {
		return " if its labels are counts"
	}
	return ""
}

// labelOf returns the name of the label that a path reads, or "".
func labelOf(path string) string {
	_, label, _ := strings.Cut(path, ".labels.")
	return label
}

func isText(o lang.Operand) bool { return o.Path == "node.version" || labelOf(o.Path) != "" }

// textOrderMistake explains the mistake if a label or a version is ordered as text, where '4' comes after '16'.
func textOrderMistake(a, b lang.Operand) string {
	if !isText(a) {
		a, b = b, a
	}
	operand := a.Path
	if label := labelOf(a.Path); label != "" && !looksLikeField.MatchString(label) {
		operand = strings.TrimSuffix(a.Path, "."+label) + "['" + label + "']"
	}
	isVersion := a.Path == "node.version" || b.Path == "node.version" || looksLikeVersion.MatchString(b.Text)
	isNumber := looksLikeNumber.MatchString(b.Text) && !looksSortable.MatchString(b.Text)
	switch {
	case !isText(a):
		return ""
	case isVersion:
		return fmt.Sprintf("%s is compared as text, where '0.9' comes after '0.10': write version(...) around both sides", operand)
	case isNumber, isText(b):
		return fmt.Sprintf("%s is compared as text, where '4' comes after '16': "+
			"compare double(%[1]s) with a number, or use version(...), or string(%[1]s) if you mean the order of text", operand)
	}
	return ""
}

// percentMistake explains the mistake if a share is compared with a percentage.
func percentMistake(a, b lang.Operand) string {
	if a.Path == "" {
		a, b = b, a
	}
	isShare := slices.Contains([]string{"node.cpu", "node.memory_free", "node.disk_free"}, a.Path)
	if !isShare || b.Number <= 1 {
		return ""
	}
	return fmt.Sprintf("%s is a share from 0 to 1, but is compared with %g: write %g for %[2]g%%", a.Path, b.Number, b.Number/100)
}

// versionMistake explains the mistake if a version is compared with a number, which any version exceeds.
func versionMistake(a, b lang.Operand) string {
	if a.Function != versionFunction {
		a, b = b, a
	}
	if a.Function != versionFunction || b.Number == 0 {
		return ""
	}
	return "a version is compared with a number, which nearly all versions exceed: write both sides like version('1.10')"
}

// mixedOrderHint continues a compiler's error if the expression orders a text and a number. Otherwise it returns "".
func mixedOrderHint(s lang.Survey) string {
	for _, operands := range s.Orders {
		for i, a := range operands {
			switch b := operands[1-i]; {
			case a.Function == versionFunction && (b.Text != "" || isText(b)):
				return ": write version(...) around both sides"
			case labelOf(a.Path) != "" && b.Text == "" && !isText(b):
				return ": a label is text, so write double(...) around it"
			}
		}
	}
	return ""
}

// conversionMistake finds a call with a literal text that fails. The compiler accepts it, because stored policies must compile.
func conversionMistake(env *lang.Env, src string) string {
	x, problem := env.Compile(src, lang.NewScope(lang.TxNone), nil)
	if problem != nil {
		return ""
	}
	if _, fault := x.Eval(&lang.Frame{Meter: &lang.Meter{Limit: MaxCandidateCost}}); fault == nil {
		return ""
	}
	return src + " always fails: correct the text"
}

// isAlwaysClamped reports whether a preference leaves [0, 1] for typical nodes, and is never inside it.
func (p *Policy) isAlwaysClamped(x *expression) (example float64, clamped bool) {
	if x.Type().Kind == lang.KBool {
		return 0, false
	}
	for _, in := range typicalInputs(x.survey) {
		c := &in.Candidates[0]
		f := lang.Frame{Slots: make([]value.Value, slots), Meter: &lang.Meter{Limit: MaxCandidateCost}}
		f.Slots[slotNow], f.Slots[slotGroup] = instant(in.Now), p.scopes.group(&in.Group)
		f.Slots[slotNode], f.Slots[slotPartition] = p.scopes.node(&c.Node), p.scopes.partition(c.Partition)
		f.Slots[slotTask] = p.scopes.task(&in.Task, in.Holders[0], c.Node.Failures.Count)
		v, fault := x.Eval(&f)
		if fault != nil || !v.IsNumber() {
			continue
		}
		switch n := asFloat(v); {
		case n > 0 && n < 1:
			return 0, false
		case n < 0 || n > 1:
			example, clamped = rounded(n), true
		}
	}
	return example, clamped
}

func asFloat(v value.Value) float64 {
	switch v.Kind() {
	case value.Int:
		return float64(v.Int())
	case value.Uint:
		return float64(v.Uint())
	}
	return v.Double()
}

// maxTypicalTexts keeps a long list of names from slowing down each compilation.
const maxTypicalTexts = 32

// typicalInputs returns nodes from small and idle to large and busy. Their labels are numbers, or the
// texts that an expression names. The exact values don't matter: each field only grows through its usual range.
func typicalInputs(s lang.Survey) (inputs []*Input) {
	texts := slices.Compact(slices.Sorted(slices.Values(s.Texts)))
	texts = texts[:min(len(texts), maxTypicalTexts)]
	for i, count := range []int64{1, 2, 4, 16, 64, 256} {
		for _, text := range append([]string{fmt.Sprint(count)}, texts...) {
			labels := map[string]string{"zone": text}
			for _, path := range s.Paths {
				labels[labelOf(path)] = text
			}
			share, span := 0.05+0.18*float64(i), time.Duration(count*count)*time.Second
			node := Node{
				Name: text, Status: Available, Labels: labels, Version: text, OS: text, Arch: text,
				CPU: share, MemoryFree: 1 - share, DiskFree: 1 - share, HeartbeatAge: span / 1000, Uptime: span,
				Tasks: count, Primaries: count, Partitions: count, Failures: Failures{Count: int64(i)},
			}
			part := &Partition{
				Role: RoleSubscriber, Status: Available, Revision: count << 10, Lag: count, LagTime: span / 1000,
				ApplyRate: float64(count * count), SizeBytes: count * count << 20,
			}
			inputs = append(inputs, &Input{
				Now:        time.Date(2026, 1, 4+i, 1+4*i, 10*i, 0, 0, time.UTC),
				Group:      Group{Name: text, Labels: labels, Size: 3, Available: 3, Zones: map[string]int64{text: int64(i % 3)}},
				Task:       Task{Name: text, Labels: labels},
				Holders:    []Holder{{Node: text, Held: span}},
				Candidates: []Candidate{{Node: node, Partition: part}},
			})
		}
	}
	return inputs
}

// Displacements names each require that is lost because only one policy decides: the named one
// precedes its policy, or the other way round. groups are those that exist. Without them, two different
// conditions on groups are taken to mean different groups. An empty name stands for all policies.
func (s *Set) Displacements(name string, groups []Group) (found []string) {
	for winner, loser := range s.rivals(name) {
		if lost := winner.lacks(loser); lost != nil && overlap(winner, loser, groups) {
			found = append(found, displacement(winner, loser, lost))
		}
	}
	return found
}

// rivals yields each pair with the named policy, or all pairs without a name. The first precedes the second.
func (s *Set) rivals(name string) iter.Seq2[*Policy, *Policy] {
	return func(yield func(winner, loser *Policy) bool) {
		list := s.Policies()
		for i, winner := range list {
			for _, loser := range list[i+1:] {
				isAsked := name == "" || winner.Name == name || loser.Name == name
				if isAsked && !yield(winner, loser) {
					return
				}
			}
		}
	}
}

// overlap reports whether two policies apply to one task of one group.
func overlap(a, b *Policy, groups []Group) bool {
	task := a.Task
	if !matchesTask(b.Task, task) {
		task = b.Task
	}
	switch {
	case !a.Enabled || !b.Enabled || !matchesTask(a.Task, task):
		return false
	case task == TaskCopy && !(a.takesCopy() && b.takesCopy()):
		return false
	case a.Groups == "" || b.Groups == "" || a.Groups == b.Groups:
		return true
	}
	return slices.ContainsFunc(groups, func(g Group) bool {
		in := &Input{Group: g, Task: Task{Name: task}}
		_, first := a.matches(in)
		_, second := b.matches(in)
		return first && second
	})
}

// lacks returns what another policy requires and this one doesn't. A condition on the same fields counts
// as its replacement.
func (p *Policy) lacks(other *Policy) (lost []string) {
	var own []string
	for _, x := range p.require {
		own = append(own, x.survey.Paths...)
	}
	for i, x := range other.require {
		isUnread := func(path string) bool { return isVariable(path) && !slices.Contains(own, path) }
		if slices.ContainsFunc(x.survey.Paths, isUnread) {
			lost = append(lost, other.Require[i])
		}
	}
	return lost
}

// isVariable is false for the names that a macro such as exists binds.
func isVariable(path string) bool {
	name, _, _ := strings.Cut(path, ".")
	return slices.Contains([]string{"node", "partition", "group", "task", "now"}, name)
}

// ReadsLoad reports whether an expression reads what changes with a node's work. Balancing ignores that.
func (p *Policy) ReadsLoad() bool {
	reads := func(list []*expression, fields ...string) bool {
		return slices.ContainsFunc(list, func(x *expression) bool { return slices.ContainsFunc(fields, x.names) })
	}
	load := []string{"node.cpu", "node.memory_free", "node.heartbeat_age", "node.uptime", "node.tasks", "node.primaries"}
	return reads(p.require, load...) || reads(p.prefer, load...) || reads(p.prefer, "node.disk_free")
}
