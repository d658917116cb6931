package tree

import (
	"slices"
	"strings"

	"lockstep/engine/prose"
)

// Cursor refers to a node of a document. If the node is not what the caller expects, its
// methods add a problem and return a zero value. The zero Cursor stands for a missing
// node, and adds no problems.
type Cursor struct {
	Node     *Node
	Path     *Path
	Problems *Problems
}

// Root returns a cursor at the top of a document.
func Root(n *Node, ps *Problems) Cursor { return Cursor{Node: n, Problems: ps} }

// Here reports whether the node exists.
func (c Cursor) Here() bool { return c.Node != nil }

// Fail adds a problem at this place.
func (c Cursor) Fail(fault Fault, format string, args ...any) {
	c.FailAt(fault, prose.Sprintf(format, args...), "")
}

// FailOffering is Fail for a wrong name. The right ones follow the text.
func (c Cursor) FailOffering(fault Fault, names *prose.Names, format string, args ...any) {
	c.Report(Problem{Fault: fault, Detail: prose.Sprintf(format, args...) + names.String(), Names: names})
}

// FailAt is Fail with the snippet of an expression.
func (c Cursor) FailAt(fault Fault, detail, snippet string) {
	c.Report(Problem{Fault: fault, Detail: detail, Snippet: snippet})
}

// FailReworded adds a problem that keeps an earlier text in a log.
func (c Cursor) FailReworded(p Problem, logged string) {
	p.logged = logged
	c.Report(p)
}

// Report adds a problem, and gives it the cursor's place.
func (c Cursor) Report(p Problem) {
	if c.Problems == nil {
		return
	}
	p.Pointer, p.JSONPointer = c.Path.String(), c.Path.Pointer()
	if c.Node != nil {
		p.File, p.Line, p.Column = c.Node.File, c.Node.Line, c.Node.Column
		if x := c.Node.Excerpt; x != nil && c.Problems.Len() < 2*MaxProblems { // that takes time
			x.Place(&p, c.Node.Text)
		} else if len(c.Node.typed) > 0 && p.Within.Line > 0 {
			p.Line, p.Column = c.Node.inDocument(offsetOf(c.Node.Text, p.Within))
		}
		if cut := c.Node.cut; cut != nil {
			p = Problem{Fault: p.Fault, File: p.File, Detail: cut.Detail, cut: true}
			p.Pointer, p.JSONPointer, p.Line, p.Column = cut.Pointer, cut.JSONPointer, cut.Line, cut.Column
		}
	}
	c.Problems.Add(p)
}

// Object checks that the node is an object with all required fields and no unknown ones.
// It returns true if the node is an object, even if fields are wrong, so that the rest
// can be read.
func (c Cursor) Object(required []string, optional ...string) bool {
	if !c.IsMap() {
		return false
	}
	for i, key := range c.Node.Keys {
		if !slices.Contains(required, key) && !slices.Contains(optional, key) {
			detail := prose.Sprintf("unknown field %q; known here: %s", key, strings.Join(slices.Concat(required, optional), ", "))
			c.at(i).Report(Problem{Fault: Malformed, Detail: detail, UnknownField: key})
		}
	}
	for _, key := range required {
		if c.Node.Get(key) == nil {
			c.Fail(Malformed, "the field %q is missing", key)
		}
	}
	return true
}

// IsMap checks that the node is an object.
func (c Cursor) IsMap() bool { return c.is(Map, "an object") }

// IsList checks that the node is a list.
func (c Cursor) IsList() bool { return c.is(List, "a list") }

func (c Cursor) is(kind Kind, what string) bool {
	if c.Node == nil {
		return false
	}
	if c.Node.Kind != kind {
		c.Fail(Malformed, "%s is wanted here, not %s", what, c.Node.Kind)
		return false
	}
	return true
}

// Field returns the value of a field, or a zero Cursor with its place.
func (c Cursor) Field(key string) Cursor {
	f := Cursor{Path: c.Path.Key(key), Problems: c.Problems}
	if c.Node != nil && c.Node.Kind == Map {
		f.Node = c.Node.Get(key)
	}
	return f
}

// at returns the i-th entry of an object, at the place of its key.
func (c Cursor) at(i int) Cursor {
	n := *c.Node.Items[i]
	n.Line, n.Column = c.Node.KeyLine[i], 1
	return Cursor{Node: &n, Path: c.Path.Key(c.Node.Keys[i]), Problems: c.Problems}
}

// Entry is a field of an object.
type Entry struct {
	Key   string
	Value Cursor
}

// Entries returns the fields of an object in byte order of their names, in which all
// named things are processed.
func (c Cursor) Entries() []Entry {
	if c.Node == nil || c.Node.Kind != Map {
		return nil
	}
	list := make([]Entry, len(c.Node.Keys))
	for i, key := range c.Node.Keys {
		list[i] = Entry{key, Cursor{Node: c.Node.Items[i], Path: c.Path.Key(key), Problems: c.Problems}}
	}
	slices.SortFunc(list, func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
	return list
}

// Elements returns the elements of a list.
func (c Cursor) Elements() []Cursor {
	if c.Node == nil || c.Node.Kind != List {
		return nil
	}
	list := make([]Cursor, len(c.Node.Items))
	for i, item := range c.Node.Items {
		list[i] = Cursor{Node: item, Path: c.Path.Index(i), Problems: c.Problems}
	}
	return list
}

// Text returns the content of a text node. ok is false if the node is missing, or
// something else, which adds a problem.
func (c Cursor) Text() (text string, ok bool) {
	if !c.is(String, "text") {
		return "", false
	}
	return c.Node.Text, true
}

// Flag returns the content of a boolean node; false if it is missing.
func (c Cursor) Flag() bool {
	return c.is(Bool, "true or false") && c.Node.Bool
}
