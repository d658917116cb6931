package lang

import (
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/debug"
)

// nullness says when a function returns null. Unlike its type, this knows what it has checked.
type nullness uint8

const (
	neverNull   nullness = iota
	nullForNull          // only if an argument is null
	sometimesNull
)

// function returns the function of the schema that an expression calls, or nil.
func (in *Inspector) function(e ast.Expr) *defined {
	if e.Kind() != ast.CallKind || e.AsCall().IsMemberFunction() {
		return nil
	}
	return in.Env.defined[e.AsCall().FunctionName()]
}

// givesNull returns the claim that a call of a schema's function returns null.
func (in *Inspector) givesNull(call ast.Expr) Claim {
	d, null := in.function(call), Claim{atom: "null " + debug.ToDebugString(call)}
	if !d.body.typ.hasFields() {
		return null
	}
	if v, ft, constant := in.evaluate(call); constant {
		return Claim{negated: ft != nil || !v.IsNull()}
	}
	cause := Claim{}.Not()
	switch in.nullnessOf(d) {
	case sometimesNull:
		return null
	case nullForNull:
		for i, arg := range call.AsCall().Args() {
			if t := in.typeOf(arg); d.Params[i].Type.Nullable && (t.Kind != KJSON || nullLiteral(arg)) {
				cause = cause.Or(in.isNull(arg))
			}
		}
	}
	return null.And(cause)
}

func (in *Inspector) nullnessOf(d *defined) nullness {
	if in.results == nil {
		in.results = map[*defined]nullness{}
	}
	result, done := in.results[d]
	if done {
		return result
	}
	body, given := Inspector{Env: in.Env, Meter: in.Meter, results: in.results}, Claim{}
	for _, p := range d.Params {
		body.Declare(p.Name, p.Type)
		given = given.And(Claim{atom: "null " + p.Name, negated: true})
	}
	if body.MayBeNull(d.Source, given) {
		result = sometimesNull
	} else if body.MayBeNull(d.Source, Claim{}) {
		result = nullForNull
	}
	in.results[d] = result
	return result
}
