package policy

import (
	"time"

	"lockstep/engine/schema/tree"
)

// Overrides are hypothetical values of nodes' fields. Create them with ParseOverrides.
type Overrides struct {
	nodes tree.Cursor
}

// ParseOverrides reads an object such as {"n1": {"status": "unavailable"}}. The names of fields are
// those in expressions. Fields of the copy are under partition, and "partition": null removes the
// copy.
func ParseOverrides(src []byte) (Overrides, []Problem) {
	return parseWith(src, documentLimits(), readOverrides)
}

// readOverrides checks the names of the fields; Apply reads their values.
func readOverrides(at tree.Cursor) Overrides {
	if at.IsMap() {
		for _, e := range at.Entries() {
			readNode(e.Value, &Candidate{})
		}
	}
	return Overrides{nodes: at}
}

// Any reports whether a node is overridden.
func (o Overrides) Any() bool { return o.nodes.Here() }

// Apply returns the changed input, with the group's counts computed again. An unknown node is a
// problem.
func (o Overrides) Apply(in *Input) (*Input, []Problem) {
	out := in.Clone()
	if !o.nodes.Here() {
		return out, nil
	}
	var ps tree.Problems
	nodes := tree.Cursor{Node: o.nodes.Node, Path: o.nodes.Path, Problems: &ps}
	for _, e := range nodes.Entries() {
		found := false
		for i := range out.Candidates {
			if c := &out.Candidates[i]; c.Node.Name == e.Key {
				found = true
				readNode(e.Value, c)
			}
		}
		if !found {
			e.Value.Fail(tree.Invalid, "there is no node %s among the candidates", e.Key)
		}
	}
	if !ps.None() {
		return nil, ps.List()
	}
	out.Recount()
	return out, nil
}

// Question asks who would hold a task, like POST /v1/placements/explain.
type Question struct {
	Group, Task string
	Now         time.Time // zero: the current time
	Nodes       Overrides
	Policy      *Policy // a policy that isn't applied; nil: none
}

// ReadQuestion reads a question in JSON or YAML: {"group", "task", "nodes", "policy", "now"}. The
// last three are optional.
func (c *Compiler) ReadQuestion(src []byte) (*Question, []Problem) {
	limits := documentLimits()
	limits.Bytes, limits.Depth, limits.Nodes = 2*limits.Bytes, limits.Depth+1, 10*limits.Nodes
	root, problems := tree.Parse(src, limits)
	if problems != nil {
		return nil, problems
	}
	var ps tree.Problems
	top, q := tree.Root(root, &ps), &Question{}
	if top.Object([]string{"group", "task"}, "nodes", "policy", "now") {
		q.Group, _ = top.Field("group").Text()
		q.Task = readPossibleTask(top.Field("task"))
		if f := top.Field("nodes"); f.Here() {
			q.Nodes = readOverrides(f)
		}
		if f := top.Field("now"); f.Here() {
			q.Now = readInstant(f)
		}
	}
	if f := top.Field("policy"); f.Here() {
		d := readDocument(f, readPossibleTask)
		if !ps.None() {
			return nil, ps.List()
		}
		if q.Policy, problems = c.Compile(d); problems != nil {
			return nil, problems
		}
	}
	if !ps.None() {
		return nil, ps.List()
	}
	return q, nil
}

// Ask answers the question for the given state. An unknown node is a problem.
func (q *Question) Ask(set *Set, in *Input) (*Decision, *Explanation, []Problem) {
	in, problems := q.Nodes.Apply(in)
	if problems != nil {
		return nil, nil, problems
	}
	if !q.Now.IsZero() {
		in.Now = q.Now
	}
	if q.Policy != nil {
		set = set.With(q.Policy)
	}
	d, e := set.Explain(in)
	return d, e, nil
}
