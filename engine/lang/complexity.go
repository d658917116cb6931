package lang

import (
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
)

// complexity estimates how long the type checker will take for a syntax tree. The checker
// has one table of type variables and copies it for each comparison. To search the table,
// it formats whole types at each of their levels. So a few kilobytes of `[],`, or a chain
// of `.map(x, [x])`, would take seconds. The estimate depends only on the source and the
// types in scope, so that all replicas reject the same expressions.
type complexity struct {
	env    *Env
	scope  *Scope
	locals []typeSize // variables of the enclosing comprehensions, innermost last

	nodes     int
	variables int // approximate number of the checker's type variables, and of comparisons of deep types
	depth     int // deepest nesting of containers
	largest   int // size of the largest type
	squares   int // sum of the squared sizes of all types
	growth    int // how much types may grow when the checker infers the element types of empty lists
}

// typeSize is an upper bound for the size of a node's type (Type.size). open means that
// the type may have unknown element types, because it comes from an empty list or map.
type typeSize struct {
	name string // of a variable
	size int
	open bool
	used bool // open, and a variable: what one use of it determines affects all other uses
}

// scalar is the size of numbers, text and bools.
var scalar = typeSize{size: 1}

// work returns a number that is proportional to the checker's time: about 0.2 µs per
// unit.
func (x *complexity) work() int {
	if x.growth > 0 {
		return x.nodes * (x.variables + (x.largest+x.growth)*(x.largest+x.growth))
	}
	return x.nodes*x.variables + x.squares
}

// tooComplex returns the reason and a remedy if the expression must be rejected.
func (x *complexity) tooComplex() (message, hint string) {
	switch {
	case x.depth > MaxContainerDepth:
		return "lists, maps and comprehensions are nested too deeply", hintUseLet
	case x.largest+x.growth > MaxTypeSize:
		return "its type holds too many lists and maps inside each other", "dyn(...) around a part of it makes that json"
	case x.work() > MaxCheckWork:
		return "the expression is too complex", hintUseLet
	}
	return "", ""
}

// hintUseLet is the remedy for expressions that are too long.
const hintUseLet = "name a part of it with a let step"

// visit measures a tree. depth is the number of enclosing containers.
func (x *complexity) visit(e ast.Expr, depth int) typeSize {
	x.nodes++
	x.depth = max(x.depth, depth)
	t := x.typeOf(e, depth)
	t.size = min(t.size, MaxTypeSize+1)
	x.largest = max(x.largest, t.size)
	x.squares += t.size * t.size
	return t
}

func (x *complexity) typeOf(e ast.Expr, depth int) typeSize {
	switch e.Kind() {
	case ast.IdentKind:
		return x.variable(e.AsIdent())
	case ast.SelectKind:
		return x.field(e.AsSelect(), depth)
	case ast.CallKind:
		return x.call(e.AsCall(), depth)
	case ast.ListKind:
		x.variables += depth / 4
		if e.AsList().Size() == 0 {
			x.variables++
		}
		elem := x.combined(e.AsList().Elements(), depth+1)
		return typeSize{size: 1 + elem.size, open: elem.open}
	case ast.MapKind:
		return x.mapping(e.AsMap(), depth)
	case ast.StructKind:
		for _, field := range e.AsStruct().Fields() {
			x.visit(field.AsStructField().Value(), depth+1)
		}
	case ast.ComprehensionKind:
		return x.comprehension(e.AsComprehension(), depth)
	}
	return scalar
}

// variable returns the size of a variable's type.
func (x *complexity) variable(name string) typeSize {
	for i := len(x.locals) - 1; i >= 0; i-- {
		if x.locals[i].name == name {
			return x.locals[i]
		}
	}
	if v, ok := x.scope.Lookup(strings.TrimPrefix(name, ".")); ok {
		return typeSize{size: v.Type.size(MaxTypeSize + 1)}
	}
	return scalar
}

// field returns the size of the type of a.b. It is only known exactly if a is a declared
// name or a field of one.
func (x *complexity) field(sel ast.SelectExpr, depth int) typeSize {
	of := x.visit(sel.Operand(), depth)
	if t, ok := x.declared(sel.Operand()); ok && t.Kind == KObject && t.Object != nil {
		_, field, _ := t.Object.Field(sel.FieldName())
		return typeSize{size: field.size(MaxTypeSize + 1)}
	}
	return typeSize{size: max(of.size, maxFieldSize), open: of.open}
}

// declared returns the type of a declared name, or of a field of one.
func (x *complexity) declared(e ast.Expr) (Type, bool) {
	switch e.Kind() {
	case ast.IdentKind:
		name := e.AsIdent()
		for _, l := range x.locals {
			if l.name == name {
				return Type{}, false
			}
		}
		v, ok := x.scope.Lookup(strings.TrimPrefix(name, "."))
		return v.Type, ok
	case ast.SelectKind:
		if t, ok := x.declared(e.AsSelect().Operand()); ok && t.Kind == KObject && t.Object != nil {
			_, field, found := t.Object.Field(e.AsSelect().FieldName())
			return field, found
		}
	}
	return Type{}, false
}

// combined returns the size of the element type of a list: that of its largest element.
// The element type is only open if all elements are.
func (x *complexity) combined(es []ast.Expr, depth int) typeSize {
	all := typeSize{size: 1, open: true}
	used := false
	for _, e := range es {
		t := x.visit(e, depth)
		all.size, all.open, used = max(all.size, t.size), all.open && t.open, used || t.used
	}
	if used {
		x.growth += all.size
	}
	return all
}

func (x *complexity) mapping(m ast.MapExpr, depth int) typeSize {
	x.variables += depth / 4
	if m.Size() == 0 {
		x.variables += 2
	}
	var keys, values []ast.Expr
	for _, entry := range m.Entries() {
		keys, values = append(keys, entry.AsMapEntry().Key()), append(values, entry.AsMapEntry().Value())
	}
	key, val := x.combined(keys, depth+1), x.combined(values, depth+1)
	if len(keys) > 0 && key.open { // the only case in which a type can double in size repeatedly
		x.growth += MaxTypeSize
	}
	return typeSize{size: 1 + key.size + val.size, open: val.open}
}

// comprehension measures the trees of macros.
func (x *complexity) comprehension(c ast.ComprehensionExpr, depth int) typeSize {
	x.variables++
	over := x.visit(c.IterRange(), depth)
	outer := len(x.locals)
	x.locals = append(x.locals,
		typeSize{name: c.AccuVar(), size: 1},
		typeSize{name: c.IterVar(), size: max(over.size-1, 1), open: over.open, used: over.open})
	result := x.visit(c.LoopStep(), depth+1)
	x.locals = x.locals[:outer]
	return typeSize{size: result.size, open: result.open}
}

func (x *complexity) call(call ast.CallExpr, depth int) typeSize {
	name := call.FunctionName()
	switch name {
	case operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot, operators.Equals, operators.NotEquals,
		operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals,
		operators.Subtract, operators.Multiply, operators.Divide, operators.Modulo, operators.Negate:
		for _, a := range call.Args() {
			x.visit(a, depth)
		}
		return scalar
	case operators.Add:
		if !arithmeticOnly(call) {
			x.variables++
		}
	default:
		x.variables++
	}
	args := call.Args()
	if call.IsMemberFunction() {
		args = append([]ast.Expr{call.Target()}, args...)
	}
	of := x.result(name, args, depth)
	if d := x.env.resolved(name); d != nil {
		return typeSize{size: d.body.typ.size(MaxTypeSize + 1)}
	}
	return of
}

// result returns the size of a call's type. A function's result is never larger than its
// arguments, except for lists of text and numbers.
func (x *complexity) result(name string, args []ast.Expr, depth int) typeSize {
	of := typeSize{size: 2}
	sum, open := 0, 0
	for i, a := range args {
		t := x.visit(a, depth)
		if i == 0 && name == operators.Conditional {
			continue
		}
		of.size, sum = max(of.size, t.size), sum+t.size
		if t.open {
			open++
		}
		of.used = of.used || t.used
	}
	switch name {
	case "dyn":
		return scalar
	case operators.Add, operators.Conditional, "coalesce", "when": // all arguments have the same type
		of.open = open == len(args) || name == operators.Conditional && open == len(args)-1 || name == "when" && open > 0
		if of.used {
			x.growth += sum
		}
	default: // an open type turns out to be a list, or a map with such a key
		of.open = open > 0
		if open > 0 {
			x.growth += 1 + sum
		}
		if open > 1 && (name == operators.Index || name == operators.In) { // used as an open key
			x.growth += MaxTypeSize
		}
	}
	of.used = false
	return of
}

// arithmeticOnly reports whether a sum has a literal operand, so that it can't be a sum
// of lists.
func arithmeticOnly(call ast.CallExpr) bool {
	for _, a := range call.Args() {
		if a.Kind() == ast.LiteralKind {
			return true
		}
	}
	return false
}
