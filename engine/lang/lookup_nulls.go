package lang

import (
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"lockstep/engine/value"
)

// The lookups of roles are Lazy variables. A user without a team must not get all rows without one
// through row.team == me.team. So from TenantsVersion on, a comparison that involves a lookup can't
// tell whether two nulls are equal. It fails, and && and || treat that like SQL's unknown.
// All other results stay, so no condition permits more than before.

// nullRule says how the running comparison treats two nulls.
type nullRule uint8

const (
	nullsEqual nullRule = iota
	nullsUnknown
	nullsMet // they are unknown, and it has met such a pair
)

// comparesValues reports whether a function uses Frame.same.
func comparesValues(function string) bool {
	switch function {
	case operators.Equals, operators.NotEquals, operators.In, "indexOf", "lastIndexOf", "distinct", "sets.contains", "sets.intersects", "sets.equivalent":
		return true
	}
	return false
}

// ComparesLookedUpNulls reports whether a null from a Lazy variable may meet another null, so that
// the result depends on TenantsVersion. Only warnings use it.
func (x *Expr) ComparesLookedUpNulls() bool { return x.nulls }

// withNullRule gives a compiled call its rule for two nulls.
func (c *compiler) withNullRule(call ast.Expr, n node, args []node) node {
	function := call.AsCall().FunctionName()
	if len(c.scope.lazy) == 0 || !comparesValues(function) {
		return n
	}
	rule := nullsEqual
	operands := ast.NavigateExpr(c.ast, call).Children()
	if slices.ContainsFunc(operands, c.mayBeLookedUp) && !asksForNull(function, operands) {
		rule = nullsUnknown
		neverNull := slices.ContainsFunc(args, func(a node) bool { return !a.typ.mayHaveNull() })
		c.nulls = c.nulls || !neverNull && !c.excludesNull(call, operands)
	}
	if c.env.version >= TenantsVersion {
		n.eval = rule.apply(function, n.eval)
	}
	return n
}

func (rule nullRule) apply(function string, compare evalFn) evalFn {
	return func(f *Frame) (value.Value, *Fault) {
		outer := f.nulls
		f.nulls = rule
		v, ft := compare(f)
		met := f.nulls == nullsMet
		f.nulls = outer
		matchedOthers := function != operators.NotEquals && v.Kind() == value.Bool && v.Bool()
		if met && ft == nil && !matchedOthers {
			return value.Value{}, fault(FaultNull, "comparison")
		}
		return v, ft
	}
}

// mayBeLookedUp reports whether an expression uses a lookup, or the variable of a macro, which can carry one.
func (c *compiler) mayBeLookedUp(e ast.NavigableExpr) bool {
	return slices.ContainsFunc(identifiersIn(e), func(ident ast.NavigableExpr) bool {
		name := strings.TrimPrefix(ident.AsIdent(), ".")
		return c.scope.lazy[name] != nil || slices.ContainsFunc(c.locals, func(l local) bool { return l.name == name })
	})
}

func identifiersIn(e ast.NavigableExpr) []ast.NavigableExpr {
	return ast.MatchDescendants(e, ast.KindMatcher(ast.IdentKind))
}

// asksForNull reports whether a null would match one that the author has written, as in me.team == null.
func asksForNull(function string, operands []ast.NavigableExpr) bool {
	inList := function == operators.In && operands[1].Kind() == ast.ListKind
	if inList && slices.ContainsFunc(operands[1].AsList().Elements(), isWrittenNull) {
		return true
	}
	return slices.ContainsFunc(operands, func(e ast.NavigableExpr) bool { return len(identifiersIn(e)) == 0 })
}

func isWrittenNull(e ast.Expr) bool { return e.AsLiteral() == types.NullValue }

func (t Type) mayHaveNull() bool {
	return t.takesNull() || (t.Kind == KList || t.Kind == KMap) && t.elem().mayHaveNull()
}

// excludesNull reports whether && joins a comparison with a test that one of its operands is not null.
func (c *compiler) excludesNull(comparison ast.Expr, operands []ast.NavigableExpr) bool {
	isComparison := func(e ast.NavigableExpr) bool { return e.ID() == comparison.ID() }
	for _, and := range ast.MatchDescendants(ast.NavigateAST(c.ast), ast.FunctionMatcher(operators.LogicalAnd)) {
		tested := func(operand ast.NavigableExpr) bool { return provesNotNull(and, operand) }
		if len(ast.MatchDescendants(and, isComparison)) > 0 && slices.ContainsFunc(operands, tested) {
			return true
		}
	}
	return false
}

// provesNotNull recognises field != null and has(field), also as parts of &&.
func provesNotNull(test, field ast.Expr) bool {
	isField := func(e ast.Expr) bool { return sameSelection(e, field) }
	if test.Kind() != ast.CallKind {
		return isField(test) && test.Kind() == ast.SelectKind && test.AsSelect().IsTestOnly()
	}
	switch call := test.AsCall(); call.FunctionName() {
	case operators.LogicalAnd:
		return slices.ContainsFunc(call.Args(), func(part ast.Expr) bool { return provesNotNull(part, field) })
	case operators.NotEquals:
		return slices.ContainsFunc(call.Args(), isField) && slices.ContainsFunc(call.Args(), isWrittenNull)
	}
	return false
}

func sameSelection(a, b ast.Expr) bool {
	if a.Kind() != ast.SelectKind || b.Kind() != ast.SelectKind {
		return a.Kind() == ast.IdentKind && a.AsIdent() == b.AsIdent()
	}
	return a.AsSelect().FieldName() == b.AsSelect().FieldName() && sameSelection(a.AsSelect().Operand(), b.AsSelect().Operand())
}
