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

// Of returns what an expression needs. sizes has the variables that are just the size of a list, with its name.
func (t *Totals) Of(src string, sizes map[string]string) Needs {
	s := needsWalk{Totals: t, sizes: sizes, explained: map[int64]bool{}}
	if parsed, p := t.Env.parse(src); p == nil {
		ast.PreOrderVisit(parsed.Expr(), ast.NewExprVisitor(s.visit))
	}
	return s.Needs
}

// SizeOf returns the name of a list if an expression is just its size, or else "".
func (t *Totals) SizeOf(src string, sizes map[string]string) string {
	parsed, p := t.Env.parse(src)
	if p != nil {
		return ""
	}
	return (&needsWalk{Totals: t, sizes: sizes}).namedSize(parsed.Expr())
}

// needsWalk visits an expression from its top.
type needsWalk struct {
	*Totals
	Needs
	sizes     map[string]string
	explained map[int64]bool // the sizes that are no count, because of the operation above them
}

func (s *needsWalk) visit(e ast.Expr) {
	name, args := callOf(e)
	switch d := s.Env.defined[name]; {
	case s.explained[e.ID()]:
	case s.namedSize(e) != "":
		s.Counted = append(s.Counted, s.namedSize(e))
	case e.Kind() == ast.ComprehensionKind && macroOf(e.AsComprehension()).macro != macroMap:
		s.Summed = append(s.Summed, s.lists(e.AsComprehension().IterRange())...)
	case d != nil && len(d.Params) == len(args):
		s.call(d, args)
	case name == "size":
		s.Counted = append(s.Counted, s.lists(args...)...)
	case name == operators.In:
		s.Summed = append(s.Summed, s.lists(args[1])...)
	case slices.Contains([]string{"sum", "avg", "min", "max", "least", "greatest", "join"}, strings.TrimPrefix(name, ".")):
		s.Summed = append(s.Summed, s.lists(args...)...)
	case (name == operators.Index || name == "slice") && len(args) > 0 && comesFromSort(args[0]): // it picks the least or the greatest
		s.Summed = append(s.Summed, s.lists(args[0])...)
	case name == operators.Index && args[0].Kind() == ast.IdentKind: // as in page[size(page) - 1]
		ast.PreOrderVisit(args[1], ast.NewExprVisitor(func(part ast.Expr) {
			s.explained[part.ID()] = s.explained[part.ID()] || s.namedSize(part) == args[0].AsIdent()
		}))
	case slices.Contains(sizeComparisons, name):
		s.compare(name, 0, args)
		s.compare(name, 1, args)
	}
}

func comesFromSort(list ast.Expr) bool {
	name, args := callOf(list)
	return name == "sort" || name == "reverse" && len(args) == 1 && comesFromSort(args[0])
}

// namedSize is SizeOf for a tree.
func (s *needsWalk) namedSize(e ast.Expr) string {
	if e.Kind() == ast.IdentKind {
		return s.sizes[e.AsIdent()]
	}
	name, args := callOf(e)
	if name != "size" || s.Env.defined[name] != nil || len(args) != 1 || args[0].Kind() != ast.IdentKind {
		return ""
	}
	return args[0].AsIdent()
}

// call notes what a function of the schema needs of its arguments.
func (s *needsWalk) call(d *defined, args []ast.Expr) {
	within := s.within(d)
	for i, param := range d.Params {
		if (&Outline{Reads: within.Summed}).Names(param.Name) {
			s.Summed = append(s.Summed, s.lists(args[i])...)
		}
		if (&Outline{Reads: within.Counted}).Names(param.Name) {
			s.Counted = append(s.Counted, s.lists(args[i])...)
		}
	}
}

// compare notes one side of a comparison. Comparing a computed list, such as a filtered one, is a search.
func (s *needsWalk) compare(operator string, side int, sides []ast.Expr) {
	operand, other := sides[side], sides[1-side]
	function, of := callOf(operand)
	switch {
	case s.namedSize(operand) != "":
		s.explained[operand.ID()] = true
		s.Compared = append(s.Compared, ComparedSize{s.namedSize(operand), leastLimit(operator, side, other)})
	case function == "size":
		s.Summed = append(s.Summed, s.lists(of...)...)
	case other.Kind() != ast.ListKind:
	case operand.Kind() == ast.IdentKind:
		s.Compared = append(s.Compared, ComparedSize{operand.AsIdent(), int64(other.AsList().Size()) + 1})
	default:
		s.Summed = append(s.Summed, s.lists(operand)...)
	}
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
		needs := t.Of(d.Source, nil)
		for _, size := range needs.Compared { // it can't know its caller's limit
			if size.Least > 1 {
				needs.Summed = append(needs.Summed, size.List)
			}
		}
		needs.Summed = slices.Compact(slices.Sorted(slices.Values(needs.Summed)))
		needs.Counted = slices.Compact(slices.Sorted(slices.Values(needs.Counted)))
		t.functions[d] = needs
	}
	return t.functions[d]
}
