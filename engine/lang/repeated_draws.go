package lang

import (
	"fmt"
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
)

// repeatedDraw is a call of tx.uuid or tx.random that gives all elements of a comprehension the same value.
type repeatedDraw struct {
	id   int64
	text string
}

// RepeatedDraws returns the calls of tx.uuid and tx.random in a comprehension whose argument ignores its element.
// Each is written as tx.uuid(0), or as tx.uuid(…) if the argument is no literal.
func (x *Expr) RepeatedDraws() (calls []string) {
	for _, draw := range x.repeated {
		calls = append(calls, draw.text)
	}
	return calls
}

// noteRepeatedDraws looks at the body of a comprehension that has been compiled.
func (c *compiler) noteRepeatedDraws(comp ast.ComprehensionExpr) {
	over := comp.IterRange()
	runsOnce := over.Kind() == ast.ListKind && over.AsList().Size() <= 1
	if !c.draws || runsOnce {
		return
	}
	varying := []string{comp.IterVar(), comp.AccuVar()}
	ast.PreOrderVisit(comp.LoopStep(), ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() == ast.ComprehensionKind && namesAny(e.AsComprehension().IterRange(), varying) {
			varying = append(varying, e.AsComprehension().IterVar()) // it comes from the element, as in order.lines.map(line, …)
		}
		if e.Kind() != ast.CallKind {
			return
		}
		call := e.AsCall()
		isDraw := call.FunctionName() == "tx.uuid" || call.FunctionName() == "tx.random"
		if !isDraw || namesAny(call.Args()[0], varying) || c.hasNotedDraw(e.ID()) {
			return
		}
		argument := "…"
		if n, ok := call.Args()[0].AsLiteral().(types.Int); ok {
			argument = fmt.Sprint(int64(n))
		}
		c.repeated = append(c.repeated, repeatedDraw{e.ID(), call.FunctionName() + "(" + argument + ")"})
	}))
}

// hasNotedDraw reports whether an inner comprehension has found the call already.
func (c *compiler) hasNotedDraw(id int64) bool {
	return slices.ContainsFunc(c.repeated, func(draw repeatedDraw) bool { return draw.id == id })
}

func namesAny(e ast.Expr, names []string) (found bool) {
	ast.PreOrderVisit(e, ast.NewExprVisitor(func(part ast.Expr) {
		found = found || slices.ContainsFunc(names, func(name string) bool { return isIdent(part, name) })
	}))
	return found
}
