package lang

import (
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/debug"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"lockstep/engine/value"
)

// Inspector finds what will fail in the expressions of a program that compiles: constants, fields
// of values that may be null, and comparisons that are never true. It gets them in the order in which
// they run. If in doubt, it finds nothing.
type Inspector struct {
	Env   *Env
	Meter *Meter // for evaluating constants
	// Excludes says why a field of an object never has a value. It returns "" if it can.
	// With it, the inspector finds only those comparisons, and without it only what fails.
	Excludes func(o *ObjectType, field string, v value.Value) string

	results  map[*defined]nullness
	names    map[string]Type // of the variables; json if that is not known
	reported map[string]bool // variables and fields, which need only one fix each

	src    string
	parsed *ast.AST
	found  []*Problem
}

// Declare gives a variable its type.
func (in *Inspector) Declare(name string, t Type) {
	if in.names == nil {
		in.names, in.reported = map[string]Type{}, map[string]bool{}
	}
	in.names[name] = t
	delete(in.reported, name)
}

// DeclareElement declares a variable for the elements of a list.
func (in *Inspector) DeclareElement(name, list string) {
	if parsed, p := in.Env.parse(list); p == nil {
		in.Declare(name, in.typeOf(parsed.Expr()).elem())
	}
}

// Let declares a variable for an expression, and returns what that says about it.
func (in *Inspector) Let(name, src string) Claim {
	parsed, p := in.Env.parse(src)
	if p != nil {
		return Claim{}
	}
	e := parsed.Expr()
	in.Declare(name, in.typeOf(e))
	return Claim{atom: name}.same(in.holds(e)).And(Claim{atom: "null " + name}.same(in.isNull(e)))
}

// Names reports whether a text is a variable or a field of one, and may be a string.
func (in *Inspector) Names(text string) bool {
	variable, field, dotted := strings.Cut(text, ".")
	t, ok := in.names[variable]
	if ok && dotted && t.Kind == KObject {
		_, t, ok = t.Object.Field(field)
	}
	return ok && (t.Kind == KString || t.Kind == KJSON)
}

// Holds returns the claim that a condition is true.
func (in *Inspector) Holds(src string) Claim {
	parsed, p := in.Env.parse(src)
	if p != nil {
		return Claim{atom: src}
	}
	return in.holds(parsed.Expr())
}

// MayBeNull reports whether an expression is a row, an object or a map that can be null while known is true.
func (in *Inspector) MayBeNull(src string, known Claim) bool {
	parsed, p := in.Env.parse(src)
	return p == nil && in.typeOf(parsed.Expr()).hasFields() && known.And(in.isNull(parsed.Expr())).possible()
}

// Inspect returns its findings in an expression that only runs if known is true.
func (in *Inspector) Inspect(src string, known Claim) []*Problem {
	parsed, p := in.Env.parse(src)
	if p != nil {
		return nil
	}
	in.src, in.parsed, in.found = src, parsed, nil
	in.visit(parsed.Expr(), known)
	return in.found
}

// warn notes what will abort.
func (in *Inspector) warn(at ast.Expr, message, hint string) { in.note(at, message, hint) }

func (in *Inspector) note(at ast.Expr, message, hint string) {
	name, _ := callOf(at)
	c := compiler{src: in.src, ast: in.parsed}
	in.found = append(in.found, c.callProblem(at.ID(), strings.TrimPrefix(name, definedMark), message, hint))
}

// callOf returns the function and the arguments of a call, starting with a method's target.
func callOf(e ast.Expr) (name string, args []ast.Expr) {
	if e.Kind() != ast.CallKind {
		return "", nil
	}
	call := e.AsCall()
	if call.IsMemberFunction() {
		args = []ast.Expr{call.Target()}
	}
	return call.FunctionName(), append(args, call.Args()...)
}

// builtIn is callOf without a name if the schema hides the function.
func (in *Inspector) builtIn(e ast.Expr) (name string, args []ast.Expr) {
	if name, args = callOf(e); in.Env.defined[name] != nil || (name == "when" || name == "coalesce") && len(args) != 2 {
		return "", args
	}
	return name, args
}

func (in *Inspector) visit(e ast.Expr, known Claim) {
	if in.Excludes == nil && in.constant(e) {
		return
	}
	switch e.Kind() {
	case ast.SelectKind:
		in.field(e, known)
	case ast.CallKind:
		name, args := in.builtIn(e)
		for i, a := range args {
			in.visit(a, known.And(in.matters(name, args, i)))
		}
		in.comparison(name, args)
	case ast.ListKind:
		for _, el := range e.AsList().Elements() {
			in.visit(el, known)
		}
	case ast.MapKind:
		for _, entry := range e.AsMap().Entries() {
			in.visit(entry.AsMapEntry().Key(), known)
			in.visit(entry.AsMapEntry().Value(), known)
		}
	case ast.ComprehensionKind:
		comp := e.AsComprehension()
		hidden := in.names[comp.IterVar()]
		in.visit(comp.IterRange(), known)
		in.Declare(comp.IterVar(), in.typeOf(comp.IterRange()).elem())
		in.visit(comp.LoopStep(), known)
		in.Declare(comp.IterVar(), hidden)
	}
}

// matters returns when a fault of a call's i-th argument is the fault of the call.
func (in *Inspector) matters(name string, args []ast.Expr, i int) Claim {
	switch {
	case name == operators.LogicalAnd:
		return in.holds(args[1-i])
	case name == operators.LogicalOr:
		return in.holds(args[1-i]).Not()
	case i == 1 && (name == operators.Conditional || name == "when"):
		return in.holds(args[0])
	case i == 2 && name == operators.Conditional:
		return in.holds(args[0]).Not()
	case i == 1 && name == "coalesce":
		return in.isNull(args[0])
	}
	return Claim{}
}

func (in *Inspector) field(e ast.Expr, known Claim) {
	of := e.AsSelect().Operand()
	in.visit(of, known)
	if in.Excludes != nil {
		return
	}
	if t := in.typeOf(of); !t.hasFields() || !t.Nullable || of.Kind() == ast.CallKind && in.function(of) == nil {
		return
	}
	if key, name := debug.ToDebugString(of), shortText(of); !in.reported[key] && known.And(in.isNull(of)).possible() {
		in.reported[key] = true
		in.warn(e, name+" may be null here, and "+name+"."+e.AsSelect().FieldName()+" then aborts with evaluation_error",
			"check "+name+" != null first, with require, if, && or ?:")
	}
}

func (t Type) hasFields() bool { return t.Kind == KObject || t.Kind == KMap }

// shortText names a value in a message, without arguments and indexes.
func shortText(e ast.Expr) string {
	switch name, args := callOf(e); {
	case e.Kind() == ast.IdentKind:
		return e.AsIdent()
	case e.Kind() == ast.SelectKind:
		return shortText(e.AsSelect().Operand()) + "." + e.AsSelect().FieldName()
	case name == operators.Index:
		return shortText(args[0]) + "[…]"
	case IsColumnName(name):
		return name + "(…)"
	}
	return "(…)"
}

// comparison notes if a field is compared with a constant that it can't have.
func (in *Inspector) comparison(operator string, args []ast.Expr) {
	switch {
	case operator == operators.Equals, operator == operators.NotEquals:
		in.compared(args[0], args[1])
		in.compared(args[1], args[0])
	case operator == operators.In && args[1].Kind() == ast.ListKind:
		for _, element := range args[1].AsList().Elements() {
			in.compared(args[0], element)
		}
	}
}

func (in *Inspector) compared(field, other ast.Expr) {
	if field.Kind() != ast.SelectKind || field.AsSelect().IsTestOnly() || in.Excludes == nil {
		return
	}
	of := in.typeOf(field.AsSelect().Operand())
	if of.Kind != KObject {
		return
	}
	if v, ft, ok := in.evaluate(other); ok && ft == nil {
		if why := in.Excludes(of.Object, field.AsSelect().FieldName(), v); why != "" {
			name := shortText(field)
			in.note(other, name+" never equals "+show(v)+": "+why, "correct the constant, or allow it, or compare dyn("+name+") if you mean it")
		}
	}
}

// constant evaluates a call that uses no variable, and reports whether e is one.
func (in *Inspector) constant(e ast.Expr) bool {
	if e.Kind() != ast.CallKind && e.Kind() != ast.ComprehensionKind {
		return false
	}
	_, ft, ok := in.evaluate(e)
	if ft != nil && ft.Kind != FaultCost {
		in.warn(e, "this constant always fails: "+ft.Message(), in.remedy(ft))
	}
	return ok
}

// evaluate returns the result of an expression, if it uses no variable.
func (in *Inspector) evaluate(e ast.Expr) (v value.Value, ft *Fault, constant bool) {
	uses := outliner{env: in.Env}
	if uses.visit(e); len(uses.Reads) > 0 {
		return v, nil, false
	}
	alone := ast.NewAST(ast.NewExprFactory().CopyExpr(e), ast.NewSourceInfo(nil))
	x, p := in.Env.compileTree(in.src, alone, NewScope(TxNone))
	if p != nil {
		return v, nil, false
	}
	v, ft = x.Eval(&Frame{Meter: in.Meter})
	return v, ft, true
}

func (in *Inspector) remedy(ft *Fault) string {
	switch kind, _ := KindAt(ft.A, NewestVersion); {
	case ft.Kind == FaultZone:
		return "add it there"
	case ft.Kind != FaultConversion:
	case kind == KDuration && in.Env.version < ApplicationsVersion:
		return `write h, m, s, ms, us and ns, as 1h30m; days need version 7 of the language: "lockstep schema upgrade"`
	case kind == KDuration:
		return "write d, h, m, s, ms, us and ns, as 1d12h"
	case forms(kind) != "":
		return strings.TrimPrefix(forms(kind), ": ")
	}
	return "correct it, or abort on purpose with a require step"
}

// typeOf follows variables, results of functions and their fields. For most other expressions it returns json.
func (in *Inspector) typeOf(e ast.Expr) Type {
	switch name, args := in.builtIn(e); {
	case e.Kind() == ast.IdentKind:
		return in.names[e.AsIdent()]
	case e.Kind() == ast.SelectKind && !e.AsSelect().IsTestOnly():
		return in.typeOf(e.AsSelect().Operand()).Member(e.AsSelect().FieldName())
	case name == operators.Index:
		return in.typeOf(args[0]).elem()
	case e.Kind() == ast.MapKind:
		return Type{Kind: KMap}
	case name == "coalesce":
		return in.typeOfEither(args)
	case name == "when", name == operators.Conditional:
		return in.typeOfEither(args[1:])
	case in.function(e) != nil:
		if t := in.function(e).body.typ; t.hasFields() {
			return Type{Kind: t.Kind, Object: t.Object, Nullable: t.Nullable}
		}
	}
	return Type{Kind: KJSON}
}

// typeOfEither returns the type of one of several values. It is nullable, and isNull says when.
func (in *Inspector) typeOfEither(values []ast.Expr) Type {
	result := Type{Kind: KMap, Nullable: true}
	for _, v := range values {
		if t := in.typeOf(v); t.Kind == KObject {
			t.Nullable = true
			return t
		} else if t.Kind != KMap && !nullLiteral(v) {
			result = Type{Kind: KJSON}
		}
	}
	return result
}

func nullLiteral(e ast.Expr) bool {
	return e.Kind() == ast.LiteralKind && e.AsLiteral().Type() == types.NullType
}

// isNull returns the claim that an expression is null.
func (in *Inspector) isNull(e ast.Expr) Claim {
	switch name, args := in.builtIn(e); {
	case nullLiteral(e):
		return Claim{}
	case name == "when":
		return in.holds(args[0]).Not().Or(in.isNull(args[1]))
	case name == "coalesce":
		return in.isNull(args[0]).And(in.isNull(args[1]))
	case name == operators.Conditional:
		return in.holds(args[0]).choose(in.isNull(args[1]), in.isNull(args[2]))
	case !in.typeOf(e).takesNull():
		return Claim{}.Not()
	case in.function(e) != nil:
		return in.givesNull(e)
	}
	return Claim{atom: "null " + debug.ToDebugString(e)}
}

func (in *Inspector) holds(e ast.Expr) Claim {
	switch name, args := in.builtIn(e); {
	case literalBool(e):
		return Claim{negated: e.AsLiteral() == types.False}
	case e.Kind() == ast.SelectKind && e.AsSelect().IsTestOnly():
		return in.isNull(ast.NewExprFactory().NewSelect(0, e.AsSelect().Operand(), e.AsSelect().FieldName())).Not()
	case name == operators.LogicalNot:
		return in.holds(args[0]).Not()
	case name == operators.LogicalAnd:
		return in.holds(args[0]).And(in.holds(args[1]))
	case name == operators.LogicalOr:
		return in.holds(args[0]).Or(in.holds(args[1]))
	case name == operators.Conditional:
		return in.holds(args[0]).choose(in.holds(args[1]), in.holds(args[2]))
	case name == operators.Equals:
		return in.equal(args)
	case name == operators.NotEquals:
		return in.equal(args).Not()
	case name == "": // a function of the schema may be the check for null
		holds := Claim{atom: debug.ToDebugString(e)}
		for _, a := range args {
			holds = holds.And(in.isNull(a).Not())
		}
		return holds
	}
	return Claim{atom: debug.ToDebugString(e)}
}

func (in *Inspector) equal(sides []ast.Expr) Claim {
	if i := slices.IndexFunc(sides, nullLiteral); i >= 0 {
		return in.isNull(sides[1-i])
	}
	return Claim{atom: debug.ToDebugString(sides[0]) + " == " + debug.ToDebugString(sides[1])}
}
