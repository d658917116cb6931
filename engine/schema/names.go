package schema

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
)

// The slots of these names are the same in every scope, so that checks can run in the
// frame of the program that writes the row.
const (
	ParamsSlot = 0 // params, an object
	RowSlot    = 1 // row, if it is in scope
	FirstSlot  = 2 // first slot for names that steps bind
)

// RevisionField is the last field of every row: the revision that last wrote it.
const RevisionField = "_revision"

// systemCodes are the system's own codes. Users can't use them, so that clients can
// distinguish the two.
var systemCodes = []string{
	"aborted", "already_exists", "ambiguous", "behind", "change_in_progress", "changed", "compacted", "conflict",
	"cost_exceeded", "deadline_exceeded", "disk_full", "diverged", "draining", "evaluation_error", "fenced", "forbidden",
	"held", "idempotency_key_reused", "internal", "invalid", "limit_exceeded", "malformed", "no_primary", "no_quorum",
	"not_found", "outcome_unknown", "overloaded", "starting", "too_large", "unauthenticated", "unique_violation",
	"unknown_group", "unknown_procedure", "unknown_table", "unknown_transaction",
}

// ColumnName checks the name of a table, column, param or field, and adds a problem if it
// is invalid.
func ColumnName(c tree.Cursor, what, name string) bool {
	if !Name(c, what, name) {
		return false
	}
	if !lang.IsColumnName(name) {
		c.Fail(tree.Invalid, "%s name %q is a word of the expression language; choose another", what, name)
		return false
	}
	return true
}

// BoundName checks a name that as, into or let binds.
func BoundName(c tree.Cursor, name string) bool {
	if name == "tx" || name == "params" || name == "row" {
		c.Fail(tree.Invalid, "the name %q can't be bound: tx, params and row mean something already", name)
		return false
	}
	return ColumnName(c, "bound", name)
}

// Name checks a name that expressions can't use, like that of an index or a procedure.
func Name(c tree.Cursor, what, name string) bool {
	if !plainName(name) {
		c.Fail(tree.Invalid, "%s name %q: names match [a-z][a-z0-9_]* and have at most %d characters", what, name, MaxNameBytes)
		return false
	}
	return true
}

// plainName reports whether the name matches [a-z][a-z0-9_]* and is not too long.
func plainName(name string) bool {
	if name == "" || len(name) > MaxNameBytes || name[0] < 'a' || name[0] > 'z' {
		return false
	}
	for i := range len(name) {
		if c := name[i]; (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '_' {
			return false
		}
	}
	return true
}

// Code reads the code of an abort, which a user chose.
func Code(c tree.Cursor) (string, bool) {
	code, ok := c.Text()
	switch {
	case !ok:
		return "", false
	case !plainName(code):
		c.Fail(tree.Invalid, "code %q: codes match [a-z][a-z0-9_]* and have at most %d characters", code, MaxNameBytes)
		return "", false
	case slices.Contains(systemCodes, code):
		c.Fail(tree.Invalid, "code %q is one of the system's own; choose another, such as %q", code, "my_"+code)
		return "", false
	}
	return code, true
}

// Expression compiles an expression and adds a problem if it is invalid. A number, a
// boolean or null is a literal.
func Expression(c tree.Cursor, env *lang.Env, scope *lang.Scope, want *lang.Type) *lang.Expr {
	if !c.Here() {
		return nil
	}
	switch c.Node.Kind {
	case tree.String:
		if c.Problems.Len() >= tree.MaxProblems {
			return nil // there are enough errors, and wrong expressions take longer than correct ones
		}
		x, problem := env.Compile(c.Node.Text, scope, want)
		if problem != nil {
			within := tree.Within{Line: problem.Line, Column: problem.Column, Intro: len(placeOf(problem))}
			p := Problem{Fault: tree.Invalid, Detail: describe(problem), Within: within, Snippet: problem.Snippet, Since: problem.Since}
			p.Names = prose.NearFunction(problem.Near)
			logged, hint := "", tree.QuotingHint(c.Node.Text)
			if wantsText := want != nil && want.Kind == lang.KString; wantsText && hint != "" && c.Node.FromYAML() {
				logged, p.Detail = p.Detail, p.Detail+hint
			}
			c.FailReworded(p, logged)
			return nil
		}
		return x
	case tree.List, tree.Map:
		c.Fail(tree.Malformed, "an expression is wanted here, not %s; write it as text, such as \"%s\"", c.Node.Kind, map[tree.Kind]string{tree.List: "[1, 2]", tree.Map: "{'name': 1}"}[c.Node.Kind])
		return nil
	}
	v, t, problem := literal(c.Node, want)
	if problem != "" {
		asTyped := strings.Replace(problem, "the number "+c.Node.Text, "the number "+c.Node.Written(), 1)
		c.FailReworded(Problem{Fault: tree.Invalid, Detail: asTyped}, problem)
		return nil
	}
	return lang.Literal(v, t)
}

// describe formats a problem of an expression with its place and remedy.
func describe(p *lang.Problem) string {
	text := placeOf(p) + p.Message
	if p.Hint != "" {
		text += "; " + p.Hint
	}
	return text
}

func placeOf(p *lang.Problem) string {
	if p.Line > 1 {
		return fmt.Sprintf("line %d, column %d of the expression: ", p.Line, p.Column)
	}
	return fmt.Sprintf("column %d of the expression: ", p.Column)
}
