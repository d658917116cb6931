package lang

import (
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
)

// Outline lists what an expression uses, without evaluating it.
type Outline struct {
	// Reads has the variables and the fields of variables that it uses, as "now" and
	// "node.status", ascending. A variable that is used as a whole is listed by its name.
	Reads []string

	// Compared has the texts that a field is compared with by ==, != or in, in the order
	// of the source.
	Compared []Comparison
}

// Comparison is a field and a text that it is compared with.
type Comparison struct{ Field, Text string }

// Names reports whether a variable ("now") or a field ("node.status") is used. A variable
// is also used if one of its fields is.
func (o *Outline) Names(what string) bool {
	return slices.ContainsFunc(o.Reads, func(r string) bool {
		return r == what || strings.HasPrefix(r, what) && r[len(what)] == '.'
	})
}

// Outline analyses a source without checking its types. Compile must have accepted the
// source.
func (e *Env) Outline(src string) (o Outline, problem *Problem) {
	parsed, problem := e.parse(src)
	if problem != nil {
		return o, problem
	}
	w := outliner{env: e}
	w.visit(parsed.Expr())
	slices.Sort(w.Reads)
	w.Reads = slices.Compact(w.Reads)
	return w.Outline, nil
}

type outliner struct {
	Outline
	env    *Env
	growth bool     // only what GrowsWith returns
	bound  []string // variables of the enclosing comprehensions
}

// field returns the name of a variable or of its field; empty for anything else. dyn() is
// ignored, because it only hides the type.
func (w *outliner) field(e ast.Expr) string {
	switch e.Kind() {
	case ast.IdentKind:
		name := strings.TrimPrefix(e.AsIdent(), ".")
		if strings.HasPrefix(name, "@") || slices.Contains(w.bound, name) {
			return ""
		}
		return name
	case ast.SelectKind:
		of := w.field(e.AsSelect().Operand())
		if of == "" || strings.Contains(of, ".") {
			return ""
		}
		return of + "." + e.AsSelect().FieldName()
	case ast.CallKind:
		if call := e.AsCall(); call.FunctionName() == "dyn" && len(call.Args()) == 1 {
			return w.field(call.Args()[0])
		}
	}
	return ""
}

func (w *outliner) visit(e ast.Expr) {
	if name := w.field(e); name != "" {
		w.Reads = append(w.Reads, name)
		return
	}
	switch e.Kind() {
	case ast.SelectKind:
		w.visit(e.AsSelect().Operand())
	case ast.CallKind:
		if !w.growth || w.env.carries(e.AsCall().FunctionName()) {
			w.call(e.AsCall())
		}
	case ast.ListKind:
		for _, el := range e.AsList().Elements() {
			w.visit(el)
		}
	case ast.MapKind:
		for _, entry := range e.AsMap().Entries() {
			w.visit(entry.AsMapEntry().Key())
			w.visit(entry.AsMapEntry().Value())
		}
	case ast.ComprehensionKind:
		c := e.AsComprehension()
		if w.growth && macroOf(c).macro != macroMap {
			return
		}
		w.visit(c.IterRange())
		w.visit(c.AccuInit())
		outer := len(w.bound)
		w.bound = append(w.bound, c.IterVar(), c.IterVar2(), c.AccuVar())
		w.visit(c.LoopCondition())
		w.visit(c.LoopStep())
		w.visit(c.Result())
		w.bound = w.bound[:outer]
	}
}

func (w *outliner) call(call ast.CallExpr) {
	args := call.Args()
	switch call.FunctionName() {
	case operators.Equals, operators.NotEquals:
		w.compared(args[0], args[1])
		w.compared(args[1], args[0])
	case operators.In:
		if args[1].Kind() == ast.ListKind {
			for _, el := range args[1].AsList().Elements() {
				w.compared(args[0], el)
			}
		}
	}
	if call.IsMemberFunction() && w.env.builders[w.field(call.Target())+"."+call.FunctionName()] == nil { // the target of lists.range is not a variable
		w.visit(call.Target())
	}
	for _, a := range args {
		w.visit(a)
	}
}

func (w *outliner) compared(field, with ast.Expr) {
	name := w.field(field)
	if name == "" || with.Kind() != ast.LiteralKind {
		return
	}
	if text, ok := with.AsLiteral().Value().(string); ok {
		w.Compared = append(w.Compared, Comparison{name, text})
	}
}

// GrowsWith returns the variables and fields, named as in Outline.Reads, whose number of elements
// may carry over to the value of an expression. A sum or one element of a list doesn't grow with it.
func (e *Env) GrowsWith(src string) []string {
	w := outliner{env: e, growth: true}
	if parsed, p := e.parse(src); p == nil {
		w.visit(parsed.Expr())
	}
	return w.Reads
}

// carries reports whether the result of a function may have all elements of an argument.
func (e *Env) carries(function string) bool {
	if d := e.defined[function]; d != nil {
		return d.body.typ.Kind >= KJSON
	}
	return slices.Contains([]string{operators.Add, operators.Conditional, "coalesce", "when", "dyn", "flatten", "distinct", "reverse", "sort"}, function)
}
