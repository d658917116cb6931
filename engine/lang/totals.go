package lang

import (
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/debug"
	"cel.dev/cel-go/common/operators"
)

// Totals finds the lists of which expressions need every element. It names them as GrowsWith does.
type Totals struct {
	Env       *Env
	functions map[*defined][]string // the params that each one totals
}

// Of returns the lists of which an expression takes a sum or the like, and those that it counts.
func (t *Totals) Of(src string) (summed, counted []string) {
	t.calls(src, func(name string, args []ast.Expr) {
		switch d := t.Env.defined[name]; {
		case d != nil && len(d.Params) == len(args):
			for i, param := range d.Params {
				if (&Outline{Reads: t.within(d)}).Names(param.Name) {
					summed = append(summed, t.lists(args[i])...)
				}
			}
		case name == "size":
			counted = append(counted, t.lists(args...)...)
		case slices.Contains([]string{"sum", "avg", "min", "max", "least", "greatest"}, strings.TrimPrefix(name, ".")):
			summed = append(summed, t.lists(args...)...)
		}
	})
	return summed, counted
}

// Below reports whether a condition demands that a list is shorter than a limit, which is a source too.
func (t *Totals) Below(src, list, limit string) bool {
	condition, p := t.Env.parse(src)
	bound, q := t.Env.parse(limit)
	return p == nil && q == nil && below(condition.Expr(), list, bound.Expr())
}

func below(condition ast.Expr, list string, limit ast.Expr) bool {
	operator, sides := callOf(condition)
	if operator == operators.LogicalAnd {
		return below(sides[0], list, limit) || below(sides[1], list, limit)
	}
	if operator != operators.Less && operator != operators.LessEquals {
		return false
	}
	name, args := callOf(sides[0])
	n, literal := literalOf[int64](sides[1])
	most, _ := literalOf[int64](limit)
	return name == "size" && len(args) == 1 && args[0].AsIdent() == list &&
		(literal && n < most || operator == operators.Less && debug.ToDebugString(sides[1]) == debug.ToDebugString(limit))
}

func (t *Totals) calls(src string, visit func(name string, args []ast.Expr)) {
	if parsed, p := t.Env.parse(src); p == nil {
		ast.PostOrderVisit(parsed.Expr(), ast.NewExprVisitor(func(e ast.Expr) { visit(callOf(e)) }))
	}
}

func (t *Totals) lists(args ...ast.Expr) []string {
	w := outliner{env: t.Env, growth: true}
	for _, a := range args {
		w.visit(a)
	}
	return w.Reads
}

func (t *Totals) within(d *defined) []string {
	if t.functions == nil {
		t.functions = map[*defined][]string{}
	}
	if _, done := t.functions[d]; !done {
		t.functions[d], _ = t.Of(d.Source)
	}
	return t.functions[d]
}
