package policy

import (
	"fmt"
	"slices"
	"time"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// Ban is the reason why a node must not store any data of a group.
type Ban struct {
	Policy  string
	Require string // the expression that excludes the node
	Failure string // set if the expression fails for the node
	// Unproven is set by Lifted if it has found no such node, but couldn't try all.
	Unproven bool
}

func (b *Ban) String() string {
	text := fmt.Sprintf("the policy %s requires %s", b.Policy, b.Require)
	if b.Failure != "" {
		text += " (" + b.Failure + ")"
	}
	return text
}

// Forbids returns why a node must not store any data of a group, or nil. It is the definition of the guarantee:
// a node is forbidden if a require for the task copy excludes it, whatever its load, free space and health are,
// and wherever the other copies are.
//
// It reads the name and labels of the group, and the name, labels, version, os and arch of the node. An expression
// that fails forbids. If the group's size or zones choose among several policies, each of them may forbid.
func (s *Set) Forbids(g Group, n Node, now time.Time) *Ban {
	return firstBan(s.Guarding(g), &g, &n, now)
}

func firstBan(policies []*Policy, g *Group, n *Node, now time.Time) *Ban {
	for _, p := range policies {
		if ban := p.forbids(g, n, now); ban != nil {
			return ban
		}
	}
	return nil
}

// Guarding returns the policies that may decide on a group's copies. That is one, unless groups reads more than
// names and labels.
func (s *Set) Guarding(g Group) (list []*Policy) {
	for _, p := range s.policies {
		if !p.placesCopies() {
			continue
		}
		applies := p.appliesTo(&g)
		if applies.holds {
			list = append(list, p)
		}
		if applies.holds && !applies.isFalse && applies.failure == "" {
			break
		}
	}
	return list
}

func (p *Policy) placesCopies() bool {
	return p.Enabled && matchesTask(p.Task, TaskCopy) && p.takesCopy()
}

// appliesTo returns the results that groups can have for a group's name and labels.
func (p *Policy) appliesTo(g *Group) possible {
	if p.groups == nil {
		return possible{holds: true}
	}
	return p.possibilities(p.groups.logic, g, &Node{}, time.Time{})
}

// SpreadLabel returns the label of nodes whose values a group's copies spread over.
func (s *Set) SpreadLabel(g Group) string {
	return s.decides(&Input{Group: g, Task: Task{Name: TaskCopy}}).spreadLabel()
}

func (p *Policy) forbids(g *Group, n *Node, now time.Time) *Ban {
	for i, x := range p.require {
		for _, term := range terms(x.logic) {
			saysOnlyWhen := term.Names("now") && !readsPlace(&term.Outline)
			if saysOnlyWhen {
				continue
			}
			if result := p.possibilities(term, g, n, now); !result.holds {
				return &Ban{Policy: p.Name, Require: p.Require[i], Failure: result.failure}
			}
		}
	}
	return nil
}

// terms returns the parts that && joins.
func terms(l *lang.Logic) (list []*lang.Logic) {
	if l.Connective != lang.ConnectiveAnd {
		return []*lang.Logic{l}
	}
	for _, part := range l.Parts {
		list = append(list, terms(part)...)
	}
	return list
}

// readsPlace reports whether an expression reads what a node is, as opposed to how it is doing.
func readsPlace(o *lang.Outline) bool {
	return slices.ContainsFunc(o.Reads, func(name string) bool {
		return slices.Contains([]string{"node", "node.name", "node.labels", "node.version", "node.os", "node.arch"}, name)
	})
}

// readsState reports whether an expression reads load, free space, health, or the places of copies.
func readsState(o *lang.Outline) bool {
	lasting := []string{
		"node.name", "node.labels", "node.version", "node.os", "node.arch",
		"group.name", "group.labels", "task.name", "task.kind", "task.labels", "now",
	}
	return slices.ContainsFunc(o.Reads, func(name string) bool { return !slices.Contains(lasting, name) })
}

// logicOf separates the parts of a condition that read a state or the time from those that don't.
func logicOf(env *lang.Env, src string, scope *lang.Scope, x *expression) *lang.Logic {
	l, problem := env.Logic(src, scope, func(o *lang.Outline) bool { return readsState(o) || o.Names("now") })
	if problem != nil {
		return &lang.Logic{Outline: x.outline, Expr: x.Expr}
	}
	return l
}

// possible has the results that a condition can have in some state of the cluster.
type possible struct {
	holds, isFalse bool
	failure        string
}

func (p *Policy) possibilities(l *lang.Logic, g *Group, n *Node, now time.Time) possible {
	return combine(l, func(part *lang.Logic) possible { return p.possibleValues(part, g, n, now) })
}

// combine returns the results of a condition, given those of its parts without a connective.
func combine(l *lang.Logic, resultsOf func(*lang.Logic) possible) (all possible) {
	if l.Connective == lang.NoConnective {
		return resultsOf(l)
	}
	var parts []possible
	for _, part := range l.Parts {
		result := combine(part, resultsOf)
		parts = append(parts, result)
		if all.failure == "" {
			all.failure = result.failure
		}
	}
	a, b := parts[0], parts[len(parts)-1]
	switch l.Connective {
	case lang.ConnectiveNot:
		all.holds, all.isFalse = a.isFalse, a.holds
	case lang.ConnectiveAnd:
		all.holds, all.isFalse = a.holds && b.holds, a.isFalse || b.isFalse
	case lang.ConnectiveOr:
		all.holds, all.isFalse = a.holds || b.holds, a.isFalse && b.isFalse
	case lang.ConnectiveIf:
		then, otherwise := parts[1], parts[2]
		all.holds = a.holds && then.holds || a.isFalse && otherwise.holds
		all.isFalse = a.holds && then.isFalse || a.isFalse && otherwise.isFalse
	}
	return all
}

// possibleValues evaluates a condition without a connective. One that reads only a state can have both results.
// One that mixes a state with names or labels has those that it shows in a few states, so that doubt forbids.
func (p *Policy) possibleValues(l *lang.Logic, g *Group, n *Node, now time.Time) (all possible) {
	readsGroup := l.Names("group.name") || l.Names("group.labels") || slices.Contains(l.Reads, "group")
	states := 1
	if readsState(&l.Outline) {
		if !readsPlace(&l.Outline) && !readsGroup {
			return possible{holds: true, isFalse: true}
		}
		states = sampleStates
	}
	for i := range states {
		group, node := sampleState(g, n, int64(i))
		f := lang.Frame{Slots: make([]value.Value, slots), Meter: &lang.Meter{Limit: MaxCandidateCost}}
		f.Slots[slotNow], f.Slots[slotGroup], f.Slots[slotNode] = instant(now), p.scopes.group(&group), p.scopes.node(&node)
		f.Slots[slotTask] = p.scopes.task(&Task{Name: TaskCopy}, Holder{}, 0)
		switch v, fault := l.Expr.Eval(&f); {
		case fault != nil:
			all.failure = fault.Message()
		case v.Kind() != value.Bool:
			all.failure = "it is neither true nor false"
		case v.Bool():
			all.holds = true
		default:
			all.isFalse = true
		}
	}
	return all
}

// sampleStates covers the usual sizes of a group.
const sampleStates = 6

// sampleState returns a healthy node, and a group with some other copies. With none, the node is idle and empty.
func sampleState(g *Group, n *Node, copies int64) (Group, Node) {
	load := float64(copies) / sampleStates
	group := Group{Name: g.Name, Labels: g.Labels, Size: copies, Available: copies, Zones: map[string]int64{}}
	if copies > 1 {
		group.Zones[n.Labels[zoneLabel]] = copies / 2
	}
	return group, Node{
		Name: n.Name, Labels: n.Labels, Version: n.Version, OS: n.OS, Arch: n.Arch,
		Status: Available, Uptime: MaxHold, CPU: load, MemoryFree: 1 - load, DiskFree: 1 - load,
		Tasks: copies, Primaries: copies, Partitions: copies,
	}
}
