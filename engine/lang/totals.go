package lang

import (
	"math"
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/debug"
	"cel.dev/cel-go/common/operators"
)

// Totals finds the lists of which expressions need every element. It names them as GrowsWith does.
// From SafetyVersion on, outcomes depend on what it finds.
type Totals struct {
	Env       *Env
	functions map[*defined]Needs // of their params
}

// Needs says in which ways an expression depends on all elements of lists.
type Needs struct {
	Summed   []string // it takes a sum or the like, or searches them
	Counted  []string // it uses their size, other than in Compared
	Compared []ComparedSize
}

// ComparedSize is a comparison of a list's size.
type ComparedSize struct {
	List string
	// Least is the lowest limit of a scan with which the comparison learns what it asks for.
	Least int64
}

// Of returns what an expression needs.
func (t *Totals) Of(src string) (needs Needs) {
	parsed, p := t.Env.parse(src)
	if p != nil {
		return needs
	}
	isCompared := map[int64]bool{} // by the id of a call of size
	ast.PreOrderVisit(parsed.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		name, args := callOf(e)
		switch d := t.Env.defined[name]; {
		case e.Kind() == ast.ComprehensionKind && macroOf(e.AsComprehension()).macro != macroMap:
			needs.Summed = append(needs.Summed, t.lists(e.AsComprehension().IterRange())...)
		case d != nil && len(d.Params) == len(args):
			for i, param := range d.Params {
				within := t.within(d)
				if (&Outline{Reads: within.Summed}).Names(param.Name) {
					needs.Summed = append(needs.Summed, t.lists(args[i])...)
				}
				if (&Outline{Reads: within.Counted}).Names(param.Name) {
					needs.Counted = append(needs.Counted, t.lists(args[i])...)
				}
			}
		case name == "size" && !isCompared[e.ID()]:
			needs.Counted = append(needs.Counted, t.lists(args...)...)
		case name == operators.In:
			needs.Summed = append(needs.Summed, t.lists(args[1])...)
		case slices.Contains([]string{"sum", "avg", "min", "max", "least", "greatest"}, strings.TrimPrefix(name, ".")):
			needs.Summed = append(needs.Summed, t.lists(args...)...)
		case slices.Contains(sizeComparisons, name):
			for side, operand := range args {
				function, of := callOf(operand)
				if function != "size" || len(of) != 1 {
					continue
				}
				isCompared[operand.ID()] = true
				if of[0].Kind() == ast.IdentKind {
					needs.Compared = append(needs.Compared, ComparedSize{of[0].AsIdent(), leastLimit(name, side, args[1-side])})
				} else {
					needs.Summed = append(needs.Summed, t.lists(of...)...) // the size of a filtered list is a search
				}
			}
		}
	}))
	return needs
}

var sizeComparisons = []string{operators.Equals, operators.NotEquals, operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals}

// leastLimit is ComparedSize.Least for a size on one side of an operator. Equality with the limit asks whether a page is full.
func leastLimit(operator string, side int, other ast.Expr) int64 {
	n, isLiteral := literalOf[int64](other)
	if !isLiteral || n == math.MaxInt64 {
		return math.MaxInt64
	}
	asksForMore := operator == operators.Greater || operator == operators.LessEquals
	if side == 1 {
		asksForMore = operator == operators.Less || operator == operators.GreaterEquals
	}
	if asksForMore {
		return n + 1
	}
	return n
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

func (t *Totals) lists(args ...ast.Expr) []string {
	w := outliner{env: t.Env, growth: true}
	for _, a := range args {
		w.visit(a)
	}
	return w.Reads
}

func (t *Totals) within(d *defined) Needs {
	if t.functions == nil {
		t.functions = map[*defined]Needs{}
	}
	if _, done := t.functions[d]; !done {
		needs := t.Of(d.Source)
		needs.Summed = slices.Compact(slices.Sorted(slices.Values(needs.Summed)))
		needs.Counted = slices.Compact(slices.Sorted(slices.Values(needs.Counted)))
		t.functions[d] = needs
	}
	return t.functions[d]
}
