package lang

import (
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"

	"lockstep/engine/prose"
)

// Survey lists the details of an expression that a review looks at. Nothing is evaluated.
type Survey struct {
	// Paths has the variables that it reads, each with all fields and keys that the source names, as in
	// node.labels.zone. They ascend.
	Paths []string
	// Texts has its literal texts.
	Texts []string
	// Orders has the operands of each <, <=, > and >=.
	Orders [][2]Operand
	// Conversions has the source of each call whose only argument is a literal text, such as duration("1h").
	Conversions []string
}

// Operand is a path as in Survey.Paths, a literal text, a literal number or a call. It is zero for anything else.
type Operand struct {
	Path, Text string
	Number     float64
	Function   string
}

// Survey analyses a source that Compile has accepted.
func (e *Env) Survey(src string) Survey {
	var s Survey
	parsed, problem := e.parse(src)
	if problem != nil {
		return s
	}
	partOfPath := map[int64]bool{}
	ast.PreOrderVisit(parsed.Expr(), ast.NewExprVisitor(func(x ast.Expr) {
		if partOfPath[x.ID()] {
			return
		}
		switch o := operandOf(x); {
		case o.Path != "":
			s.Paths = append(s.Paths, o.Path)
			ast.PreOrderVisit(x, ast.NewExprVisitor(func(part ast.Expr) { partOfPath[part.ID()] = true }))
		case o.Text != "":
			s.Texts = append(s.Texts, o.Text)
		case isOrder(x):
			args := x.AsCall().Args()
			s.Orders = append(s.Orders, [2]Operand{operandOf(args[0]), operandOf(args[1])})
		case isConversion(x):
			call := x.AsCall()
			s.Conversions = append(s.Conversions, call.FunctionName()+"("+prose.Quote(operandOf(call.Args()[0]).Text)+")")
		}
	}))
	slices.Sort(s.Paths)
	s.Paths = slices.Compact(s.Paths)
	return s
}

func isOrder(x ast.Expr) bool {
	orders := []string{operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals}
	return x.Kind() == ast.CallKind && slices.Contains(orders, x.AsCall().FunctionName())
}

func isConversion(x ast.Expr) bool {
	if x.Kind() != ast.CallKind {
		return false
	}
	call := x.AsCall()
	return !call.IsMemberFunction() && len(call.Args()) == 1 && operandOf(call.Args()[0]).Text != ""
}

func operandOf(x ast.Expr) Operand {
	switch x.Kind() {
	case ast.LiteralKind:
		switch v := x.AsLiteral().Value().(type) {
		case string:
			return Operand{Text: v}
		case int64:
			return Operand{Number: float64(v)}
		case float64:
			return Operand{Number: v}
		}
	case ast.IdentKind:
		return Operand{Path: x.AsIdent()}
	case ast.SelectKind:
		return operandOf(x.AsSelect().Operand()).member(x.AsSelect().FieldName())
	case ast.CallKind:
		call := x.AsCall()
		if call.FunctionName() == operators.Index {
			return operandOf(call.Args()[0]).member(operandOf(call.Args()[1]).Text)
		}
		return Operand{Function: call.FunctionName()}
	}
	return Operand{}
}

func (o Operand) member(name string) Operand {
	if o.Path == "" || name == "" {
		return Operand{}
	}
	return Operand{Path: o.Path + "." + name}
}
