package lang

import (
	"cmp"
	"slices"
	"strings"

	"cel.dev/cel-go/checker"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/decls"
	"cel.dev/cel-go/common/types"

	"lockstep/engine/value"
)

// declare tells the checker the type of the result. callDefined checks the arguments, because
// the checker compares objects by name.
func (d *defined) declare(env *checker.Env, reg *registry) error {
	name, args := definedMark+d.Name, slices.Repeat([]*types.Type{types.DynType}, len(d.Params))
	decl, err := decls.NewFunction(name, decls.Overload(name, args, reg.celType(d.body.typ)))
	if err != nil {
		return err
	}
	return env.AddFunctions(decl)
}

func (d *defined) usage() string {
	names := make([]string, len(d.Params))
	for i, p := range d.Params {
		names[i] = p.Name
	}
	return "it is " + d.Name + "(" + strings.Join(names, ", ") + ")"
}

// callDefined compiles a call of a schema's function. The arguments and the body's own variables
// live in the caller's locals, so that a call allocates nothing.
func (c *compiler) callDefined(d *defined, args []ast.Expr) (node, *Problem) {
	first, end := len(c.locals), len(c.locals)+len(args)
	c.locals = append(c.locals, make([]local, len(args))...)
	c.maxLocals = max(c.maxLocals, end+d.body.locals)
	c.zones = c.zones || d.body.zones
	c.foldVersion = max(c.foldVersion, d.body.foldVersion)
	n, evals := node{typ: d.body.typ, cost: 1}, make([]evalFn, len(args))
	for i, param := range d.Params {
		arg, p := c.compile(args[i])
		if p != nil {
			return node{}, p
		}
		if err := cmp.Or(fitsByFields(param.Name, arg.typ, param.Type, true), strayKey(param.Name, arg.typ, param.Type, new(int))); err != nil {
			return node{}, c.problem(args[i].ID(), "in the call of "+d.Name+", "+err.Error(), d.usage())
		}
		if assignable(arg.typ, param.Type) != always {
			arg = converted(arg, func(f *Frame, v value.Value) (value.Value, *Fault) { return d.blame(f.argument(v, param.Type)) })
		}
		evals[i], n.cost = arg.eval, n.cost+arg.cost
	}
	c.locals = c.locals[:first]
	n.eval = func(f *Frame) (v value.Value, ft *Fault) {
		slots, locals := f.Slots, f.locals
		for i, eval := range evals {
			if locals[first+i], ft = eval(f); ft != nil {
				return value.Value{}, ft
			}
		}
		f.Slots, f.locals = locals[first:end], locals[end:]
		v, ft = d.body.Eval(f)
		f.Slots, f.locals = slots, locals
		return d.blame(v, ft)
	}
	return n, nil
}

// blame names the function in a fault. It is not to blame for being the last to use the budget.
func (d *defined) blame(v value.Value, ft *Fault) (value.Value, *Fault) {
	if ft != nil && ft.In == "" && ft.Kind != FaultCost {
		ft = &Fault{Kind: ft.Kind, A: ft.A, B: ft.B, In: d.Name, hint: ft.hint}
	}
	return v, ft
}

// argument is like conform, but takes the wanted fields of any object, such as a row.
func (f *Frame) argument(v value.Value, t Type) (value.Value, *Fault) {
	switch {
	case t.Kind == KList && v.Kind() == value.List:
		out, changed, ft := f.conformAll(v.Elems(), func(e value.Value) (value.Value, *Fault) { return f.argument(e, t.elem()) })
		if ft != nil || !changed {
			return v, ft
		}
		return bounded(value.OfList(out))
	case t.Kind == KObject && v.Kind() == value.Map:
		return f.conformObject(v, t.Object, f.argument)
	case t.Kind != KObject || v.Kind() != value.Object:
		return f.conform(v, t)
	}
	if ft := f.Meter.Charge(uint64(len(t.Object.Fields))); ft != nil {
		return value.Value{}, ft
	}
	fields := make([]value.Value, len(t.Object.Fields))
	for i, want := range t.Object.Fields {
		field, ft := getField(v, value.OfString(t.Object.Shape.Fields[i]))
		if ft == nil || want.takesNull() {
			fields[i], ft = f.argument(field, want)
		}
		if ft != nil {
			return value.Value{}, ft
		}
	}
	return bounded(value.OfObject(t.Object.Shape, fields))
}
