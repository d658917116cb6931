package lang

import (
	"math"
	"slices"
	"strings"

	"cel.dev/cel-go/common/operators"

	"lockstep/engine/value"
)

// NewMixedEnv returns an environment in which ints and doubles mix, for values whose types the
// author of an expression doesn't see. An int beside a double becomes a double, and a whole double
// stands for an int where no double is allowed. No log depends on it, so it has no other versions.
func NewMixedEnv() (*Env, error) {
	arithmetic := map[string]operation{operators.Add: add, operators.Subtract: subtract, operators.Multiply: multiply, operators.Divide: divide}
	table := functions()
	for i := range table {
		fn := &table[i]
		if op := arithmetic[fn.name]; op != nil {
			fn.build = buildArithmetic(operatorText(fn.name), mixing(op))
			fn.signatures = slices.Concat(fn.signatures, mixedSignatures(2, "double"))
		} else if fn.takes(3, "double") { // math.least and math.greatest
			fn.build = asOneList(fn.adapting())
			fn.signatures = slices.Concat(fn.signatures, mixedSignatures(2, "double"), mixedSignatures(3, "double"), mixedSignatures(4, "double"))
		} else {
			fn.build = fn.adapting()
		}
	}
	e, err := newEnv(ServicesVersion, table)
	if err != nil {
		return nil, err
	}
	return e.extend(ApplicationsVersion, table)
}

// mixedSignatures returns the signatures of n numbers with both ints and a wider type among them.
func mixedSignatures(n int, wider string) (all []string) {
	for places := 1; places < 1<<n-1; places++ {
		args := make([]string, n)
		for i := range args {
			args[i] = [...]string{"int", wider}[places>>i&1]
		}
		all = append(all, strings.Join(args, ", ")+" -> "+wider)
	}
	return all
}

// asOneList passes several arguments as a list to a function that takes either.
func asOneList(build builder) builder {
	gather := variadic(func(_ *Frame, args []value.Value) (value.Value, *Fault) { return value.OfList(slices.Clone(args)), nil })
	return func(c *compiler, id int64, args []node, t Type) (node, *Problem) {
		if len(args) > 1 {
			list, _ := gather(c, id, args, Type{Kind: KList})
			args = []node{list}
		}
		return build(c, id, args, t)
	}
}

func mixing(op operation) operation {
	return func(f *Frame, a, b value.Value) (value.Value, *Fault) {
		if a.Kind() == value.Double || b.Kind() == value.Double {
			a, b = widened(a), widened(b)
		}
		return op(f, a, b)
	}
}

// adapting returns the function's builder with arguments that are converted to what it takes.
func (fn function) adapting() builder {
	return func(c *compiler, id int64, args []node, t Type) (node, *Problem) {
		args = slices.Clone(args)
		for i := range args {
			switch {
			case !args[i].typ.open():
			case fn.takes(i, "int") && !fn.takes(i, "double"):
				args[i] = converted(args[i], narrowed)
			case fn.takes(i, "list(double)"):
				args[i] = converted(args[i], evened)
			}
		}
		return fn.build(c, id, args, t)
	}
}

// takes reports whether a signature has a type at a position.
func (fn function) takes(position int, name string) bool {
	return slices.ContainsFunc(fn.signatures, func(s string) bool {
		in, _, _ := strings.Cut(strings.TrimPrefix(s, "."), " -> ")
		args := splitTypes(in)
		return position < len(args) && args[position] == name
	})
}

func converted(n node, convert func(*Frame, value.Value) (value.Value, *Fault)) node {
	return node{typ: n.typ, cost: n.cost, eval: func(f *Frame) (value.Value, *Fault) {
		v, ft := n.eval(f)
		if ft != nil {
			return v, ft
		}
		return convert(f, v)
	}}
}

func widened(v value.Value) value.Value {
	if v.Kind() == value.Int {
		return value.OfDouble(float64(v.Int()))
	}
	return v
}

func narrowed(_ *Frame, v value.Value) (value.Value, *Fault) {
	if v.Kind() == value.Double && v.Double() == math.Trunc(v.Double()) && math.Abs(v.Double()) < 1<<63 {
		return value.OfInt(int64(v.Double())), nil
	}
	return v, nil
}

// evened turns the ints of a list into doubles, if it has any double.
func evened(f *Frame, v value.Value) (value.Value, *Fault) {
	if v.Kind() != value.List {
		return v, nil
	}
	if ft := f.Meter.Charge(uint64(len(v.Elems())) / 8); ft != nil {
		return v, ft
	}
	if !slices.ContainsFunc(v.Elems(), func(e value.Value) bool { return e.Kind() == value.Double }) {
		return v, nil
	}
	elems := make([]value.Value, len(v.Elems()))
	for i, e := range v.Elems() {
		elems[i] = widened(e)
	}
	return value.OfList(elems), nil
}

// Member returns the type of the member of a JSON object, or of any element of a JSON list, that
// was written from a value of this type.
func (t Type) Member(name string) Type {
	known := t.shown()
	if t.Kind == KObject {
		known = t.Object.fields()
	}
	if known != nil {
		if i := slices.Index(known.names, name); i >= 0 {
			return known.types[i]
		}
	}
	return t.elem()
}
