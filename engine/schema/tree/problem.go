package tree

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/prose"
)

// MaxProblems is the maximum number of problems that are reported for a document.
const MaxProblems = 50

// Fault is the class of a problem, which determines the status and code of the response.
type Fault uint8

// The classes of problems.
const (
	Malformed    Fault = iota // the structure is wrong: 400 malformed
	Invalid                   // the structure is right, but the content is not: 422 invalid
	UnknownTable              // a transaction uses a table that the schema does not have: 404 unknown_table
)

// Problem is an error in a document.
type Problem struct {
	Fault       Fault
	Pointer     string // the place in readable form: procedures.transfer.steps[3].require.expr
	JSONPointer string // the place as a JSON pointer: /steps/3/require/expr
	File        string // of a schema; empty if the document has no name
	Line        int    // line in the original document, from 1; 0 if unknown
	Column      int    // column in that line in characters, from 1
	Detail      string // what is wrong, with a remedy if there is one
	Snippet     string // in an expression: its line with a caret below it; or empty

	// Hints use these. They are neither logged nor sent.
	UnknownField  string `json:"-"` // its name, if that is the problem
	Since         uint32 `json:"-"` // the first version that has what was refused, or 0
	NeedsLanguage uint32 `json:"-"` // the version that Detail advises, or 0

	Names *prose.Names `json:"-"` // that Detail offers, or nil

	Within Within `json:"-"` // its place in an expression, if it has one

	cut    bool   // one comma causes several problems, which are listed as one
	logged string // replaces Detail in a log, unless it is empty
}

// Logged returns the problem as the outcome of a log entry has it. That text never changes.
func (p Problem) Logged() Problem {
	p.Detail = cmp.Or(p.logged, p.Detail)
	return p
}

// String returns the problem in one line: place (line 12): detail.
func (p Problem) String() string {
	var b strings.Builder
	b.WriteString(p.Pointer)
	if where := Where(p.File, p.Line); where != "" {
		if p.Pointer != "" {
			b.WriteByte(' ')
		}
		fmt.Fprintf(&b, "(%s)", where)
	}
	if b.Len() > 0 {
		b.WriteString(": ")
	}
	b.WriteString(p.Detail)
	return b.String()
}

// Err returns a problem without a place as an error: line 12: detail.
func (p Problem) Err() error {
	if p.Line == 0 {
		return errors.New(p.Detail)
	}
	return fmt.Errorf("line %d: %s", p.Line, p.Detail)
}

// Shown returns the detail, followed by the indented lines of the snippet, if there is
// one.
func (p Problem) Shown(indent string) string { return Shown(p.Detail, p.Snippet, indent) }

// Shown returns a text, followed by the indented lines of a snippet, which may be empty.
func Shown(text, snippet, indent string) string {
	if snippet == "" {
		return text
	}
	return text + "\n" + indent + strings.ReplaceAll(snippet, "\n", "\n"+indent)
}

// Problems collects the errors in one document.
type Problems struct {
	list []Problem
}

func (ps *Problems) Add(p Problem) {
	if len(ps.list) < 20*MaxProblems { // keep more than MaxProblems, because List selects them by place
		ps.list = append(ps.list, p)
	}
}

// Hint adds a text to the last problem.
func (ps *Problems) Hint(text string) {
	if ps.None() || ps.list[len(ps.list)-1].cut {
		return
	}
	last := &ps.list[len(ps.list)-1]
	last.Detail += "; " + text
	if last.logged != "" {
		last.logged += "; " + text
	}
}

// None reports whether there are no problems so far.
func (ps *Problems) None() bool { return len(ps.list) == 0 }

// Len returns the number of problems so far.
func (ps *Problems) Len() int { return len(ps.list) }

// All returns the problems that were kept, which may be more than MaxProblems.
func (ps *Problems) All() []Problem { return ps.list }

// Noted returns up to MaxProblems problems in the order in which they were found. It is
// for generated texts, whose order has no meaning for users.
func (ps *Problems) Noted() []Problem { return ps.list[:min(len(ps.list), MaxProblems)] }

// List returns up to MaxProblems problems in the order of the document.
func (ps *Problems) List() []Problem {
	slices.SortStableFunc(ps.list, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column), cmp.Compare(a.Pointer, b.Pointer), cmp.Compare(a.Logged().Detail, b.Logged().Detail))
	})
	ps.list = slices.CompactFunc(ps.list, func(a, b Problem) bool { return a.cut && b.cut && a.String() == b.String() })
	if len(ps.list) > MaxProblems {
		return ps.list[:MaxProblems:MaxProblems]
	}
	return ps.list
}

// Worst returns the class that determines the response to a document with several
// problems: first a wrong structure, then unknown tables.
func Worst(list []Problem) Fault {
	worst := Invalid
	for _, p := range list {
		switch {
		case p.Fault == Malformed:
			return Malformed
		case p.Fault == UnknownTable:
			worst = UnknownTable
		}
	}
	return worst
}

func appendInt(dst []byte, i int) []byte { return strconv.AppendInt(dst, int64(i), 10) }
