package lang

import (
	"slices"
	"strconv"

	"cel.dev/cel-go/common/operators"

	"lockstep/engine/value"
)

func decimalTable() []function {
	const rounded = ", int, string -> decimal"
	return slices.Concat(
		[]function{
			{"decimal", unaryOf(toDecimal), []string{"string -> decimal", "int -> decimal", "uint -> decimal", "decimal -> decimal"}},
			{"round", buildRounding("round"), []string{"decimal" + rounded, "int" + rounded}},
			{"div", buildRounding("div"), []string{"decimal, decimal" + rounded, "decimal, int" + rounded, "int, decimal" + rounded, "int, int" + rounded}},
			{"int", nil, []string{"decimal -> int"}},
			{"double", nil, []string{"decimal -> double"}},
			{"sum", nil, []string{"list(decimal) -> decimal"}},
		},
		comparisons("decimal, int -> bool", "int, decimal -> bool"),
		overloads(append(mixedSignatures(2, "decimal"), "decimal, decimal -> decimal"), operators.Add, operators.Subtract, operators.Multiply),
		overloads([]string{"decimal -> decimal"}, operators.Negate, "math.abs", "math.sign"),
		overloads(slices.Concat(mixedSignatures(2, "decimal"), mixedSignatures(3, "decimal"), mixedSignatures(4, "decimal")), "math.least", "math.greatest"))
}

func decimalOrInt(v value.Value) bool { return v.Kind() == value.Decimal || v.Kind() == value.Int }

// ofDecimals applies an operator to operands that are not both ints.
func ofDecimals(f *Frame, op string, compute func(a, b value.Value) (value.Value, bool), a, b value.Value) (value.Value, *Fault) {
	if !decimalOrInt(a) || !decimalOrInt(b) {
		return noOperation(op, a, b)
	}
	if ft := f.Meter.Charge(decimalUnits); ft != nil {
		return value.Value{}, ft
	}
	v, ok := compute(a, b)
	if !ok {
		return overflow(op)
	}
	return v, nil
}

// amongDecimals aggregates elements of which at least one is a decimal.
func amongDecimals(f *Frame, name string, elems []value.Value, fn aggregate) (value.Value, *Fault) {
	if ft := f.Meter.Charge(decimalUnits * uint64(len(elems))); ft != nil {
		return value.Value{}, ft
	}
	for _, e := range elems {
		if !decimalOrInt(e) {
			return noOperation(name, value.OfDecimal(0, 0), e)
		}
	}
	v, ft := fn(elems, value.Decimal)
	return value.AsDecimal(v), ft
}

func sumDecimals(elems []value.Value) (value.Value, *Fault) {
	total := value.OfDecimal(0, 0)
	for _, e := range elems {
		var ok bool
		if total, ok = value.AddDecimal(total, e); !ok {
			return overflow("sum")
		}
	}
	return total, nil
}

func toDecimal(f *Frame, a value.Value) (value.Value, *Fault) {
	if a.IsExact() {
		return value.AsDecimal(a), nil
	}
	if a.Kind() != value.String {
		return noOperation("decimal", a)
	}
	if ft := f.chargeText(decimalUnits*bytesPerUnit + len(a.Str())); ft != nil {
		return value.Value{}, ft
	}
	v, err := value.ParseDecimal(a.Str())
	if err != nil {
		return unconvertible("decimal", a)
	}
	return v, nil
}

// wholePart converts a decimal to an int, towards zero.
func wholePart(f *Frame, a value.Value) (value.Value, *Fault) {
	if ft := f.Meter.Charge(roundUnits); ft != nil {
		return value.Value{}, ft
	}
	i, ok := value.DecimalToInt(a)
	if !ok {
		return unconvertible("int", a)
	}
	return value.OfInt(i), nil
}

func validScale(v value.Value) bool { return v.Int() >= 0 && v.Int() <= value.MaxScale }

// buildRounding compiles round and div, whose last arguments are a scale and a mode.
func buildRounding(name string) builder {
	build := variadic(func(_ *Frame, args []value.Value) (value.Value, *Fault) { return rounding(name, args) })
	return func(c *compiler, id int64, args []node, t Type) (node, *Problem) {
		scale, mode := args[len(args)-2], args[len(args)-1]
		if scale.lit && !validScale(scale.val) {
			return node{}, c.callProblem(id, name, name+" can't take the scale "+show(scale.val), "a scale is from 0 to "+strconv.Itoa(value.MaxScale))
		}
		if _, ok := value.ParseRounding(mode.val.Str()); mode.lit && !ok {
			return node{}, c.callProblem(id, name, name+" can't take the mode "+show(mode.val), "modes are "+value.RoundingNames)
		}
		n, p := build(c, id, args, t)
		n.cost = roundUnits
		return n, p
	}
}

func rounding(name string, args []value.Value) (value.Value, *Fault) {
	n := len(args)
	a, b, scale, modeName := args[0], args[n-3], args[n-2], args[n-1]
	if !decimalOrInt(a) || !decimalOrInt(b) || scale.Kind() != value.Int || modeName.Kind() != value.String {
		return noOperation(name, args...)
	}
	var v value.Value
	mode, ok := value.ParseRounding(modeName.Str())
	switch {
	case !validScale(scale):
		return v, fault2(FaultArgument, name, "the scale "+show(scale))
	case !ok:
		return v, fault2(FaultArgument, name, "the mode "+show(modeName))
	case name == "round":
		v, ok = value.RoundDecimal(a, int(scale.Int()), mode)
	case value.AsDecimal(b).Sign() == 0:
		return v, fault(FaultDivideByZero, name)
	default:
		v, ok = value.DivDecimal(a, b, int(scale.Int()), mode)
	}
	if !ok {
		return overflow(name)
	}
	return v, nil
}
