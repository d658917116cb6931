package lang

import (
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
)

// Connective joins conditions.
type Connective int

// The connectives.
const (
	NoConnective Connective = iota
	ConnectiveAnd
	ConnectiveOr
	ConnectiveNot
	ConnectiveIf // its parts are the condition and the two branches
)

// Logic is a condition that is taken apart, so that its parts can be evaluated one by one.
type Logic struct {
	Outline
	Connective Connective
	Parts      []*Logic // with a connective
	Expr       *Expr    // without one
}

// Logic takes apart a condition that Compile has accepted. A part stays whole unless split asks for more.
func (e *Env) Logic(src string, s *Scope, split func(*Outline) bool) (*Logic, *Problem) {
	parsed, problem := e.parse(src)
	if problem != nil {
		return nil, problem
	}
	var take func(x ast.Expr) *Logic
	take = func(x ast.Expr) *Logic {
		w := outliner{env: e}
		w.visit(x)
		slices.Sort(w.Reads)
		w.Reads = slices.Compact(w.Reads)
		l := &Logic{Outline: w.Outline}
		if split(&l.Outline) {
			l.Connective = connectiveOf(x)
		}
		switch {
		case l.Connective != NoConnective:
			for _, part := range x.AsCall().Args() {
				l.Parts = append(l.Parts, take(part))
			}
		case problem == nil:
			l.Expr, problem = e.compileTree(src, ast.NewAST(x, parsed.SourceInfo()), s)
		}
		return l
	}
	whole := take(parsed.Expr())
	if problem != nil {
		return nil, problem
	}
	return whole, nil
}

func connectiveOf(x ast.Expr) Connective {
	if x.Kind() != ast.CallKind {
		return NoConnective
	}
	switch x.AsCall().FunctionName() {
	case operators.LogicalAnd:
		return ConnectiveAnd
	case operators.LogicalOr:
		return ConnectiveOr
	case operators.LogicalNot:
		return ConnectiveNot
	case operators.Conditional:
		return ConnectiveIf
	}
	return NoConnective
}
