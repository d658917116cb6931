package model

import (
	"encoding/json"
	"slices"
	"strconv"

	"cel.dev/cel-go/common/ast"
)

// needsAll reports whether a scan must abort instead of stopping at its limit, because its rows are
// counted, or the procedure's result is a total of them.
func (x *run) needsAll(scan map[string]any) bool {
	switch {
	case scan["limit"] == nil || truth(scan["partial"]):
		return false
	case truth(scan["count"]):
		return scan["limit"] != json.Number("1")
	}
	result, isExpression := x.procedure.returns.(string)
	return isExpression && totals(x.g.source.tree(result), str(scan["as"]))
}

// loopNeedsAll is needsAll for a loop over a table, in which a variable may build on itself.
func (x *run) loopNeedsAll(loop map[string]any) bool {
	if truth(object(loop["scan"])["partial"]) {
		return false
	}
	return slices.ContainsFunc(list(loop["do"]), func(step any) bool {
		assign := object(object(step)["assign"])
		value, isExpression := assign["value"].(string)
		return isExpression && mentions(x.g.source.tree(value), str(assign["name"]))
	})
}

func failCut(s *stretch) {
	fail("limit_exceeded", "more rows of "+s.table.name+" match than the limit of "+strconv.FormatInt(s.limit, 10)+
		", so a total over them would be wrong; raise the limit, or add partial if you want only the first rows")
}

// totals reports whether an expression is a sum or the like over a list.
func totals(e ast.Expr, name string) bool {
	return e.Kind() == ast.CallKind && slices.Contains([]string{"sum", "min", "max"}, e.AsCall().FunctionName()) && mentions(e, name)
}

func mentions(e ast.Expr, name string) (found bool) {
	ast.PreOrderVisit(e, ast.NewExprVisitor(func(e ast.Expr) {
		found = found || e.Kind() == ast.IdentKind && e.AsIdent() == name
	}))
	return found
}
