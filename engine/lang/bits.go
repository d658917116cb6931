package lang

import (
	"math"

	"lockstep/engine/value"
)

// bitTable has the bitwise functions, and those that select the least or greatest number.
func bitTable() []function {
	two := []string{"int, int -> int", "uint, uint -> uint"}
	shifts := []string{"int, int -> int", "uint, int -> uint"}
	var several []string
	for _, kind := range []string{"int", "uint", "double"} {
		args := kind
		for range 3 { // two to four arguments, which is the maximum for variadic
			args += ", " + kind
			several = append(several, args+" -> "+kind)
		}
		several = append(several, "list("+kind+") -> "+kind)
	}
	return []function{
		{"math.bitAnd", bitsOf("math.bitAnd", func(a, b uint64) uint64 { return a & b }), two},
		{"math.bitOr", bitsOf("math.bitOr", func(a, b uint64) uint64 { return a | b }), two},
		{"math.bitXor", bitsOf("math.bitXor", func(a, b uint64) uint64 { return a ^ b }), two},
		{"math.bitNot", unaryOf(bitNot), []string{"int -> int", "uint -> uint"}},
		{"math.bitShiftLeft", shiftOf("math.bitShiftLeft", func(a, n uint64) uint64 { return a << n }), shifts},
		{"math.bitShiftRight", shiftOf("math.bitShiftRight", func(a, n uint64) uint64 { return a >> n }), shifts},
		{"math.least", buildExtreme("math.least", -1), several},
		{"math.greatest", buildExtreme("math.greatest", 1), several},
		{"math.sqrt", unaryOf(squareRoot), []string{"double -> double", "int -> double", "uint -> double"}},
	}
}

// ofBits returns an integer of the same type as another one.
func ofBits(like value.Value, bits uint64) value.Value {
	if like.Kind() == value.Uint {
		return value.OfUint(bits)
	}
	return value.OfInt(int64(bits))
}

func isInteger(v value.Value) bool { return v.Kind() == value.Int || v.Kind() == value.Uint }

func bitsOf(name string, fn func(a, b uint64) uint64) builder {
	return binaryOf(func(_ *Frame, a, b value.Value) (value.Value, *Fault) {
		if !isInteger(a) || a.Kind() != b.Kind() {
			return noOperation(name, a, b)
		}
		return ofBits(a, fn(a.Uint(), b.Uint())), nil
	})
}

func bitNot(_ *Frame, a value.Value) (value.Value, *Fault) {
	if !isInteger(a) {
		return noOperation("math.bitNot", a)
	}
	return ofBits(a, ^a.Uint()), nil
}

// shiftOf compiles a bit shift. It fills up with zeros on both sides, and a shift by 64
// or more gives 0, as in CEL.
func shiftOf(name string, fn func(a, n uint64) uint64) builder {
	return binaryOf(func(_ *Frame, a, n value.Value) (value.Value, *Fault) {
		if !isInteger(a) || n.Kind() != value.Int {
			return noOperation(name, a, n)
		}
		if n.Int() < 0 {
			return value.Value{}, fault2(FaultArgument, name, show(n))
		}
		return ofBits(a, fn(a.Uint(), uint64(n.Int()))), nil
	})
}

// buildExtreme compiles the least or greatest of the arguments, or of a list.
func buildExtreme(name string, want int) builder {
	best := func(elems []value.Value, _ value.Kind) (value.Value, *Fault) { return extreme(name, elems, want) }
	ofList := buildAggregate(name, best)
	ofArgs := variadic(func(f *Frame, args []value.Value) (value.Value, *Fault) {
		for _, a := range args {
			if a.Kind() == value.Decimal {
				return amongDecimals(f, name, args, best)
			}
			if !a.IsNumber() && a.Kind() != value.Date || a.Kind() != args[0].Kind() {
				return noOperation(name, args[0], a)
			}
		}
		return extreme(name, args, want)
	})
	return func(c *compiler, id int64, args []node, t Type) (node, *Problem) {
		if len(args) == 1 {
			return ofList(c, id, args, t)
		}
		n, p := ofArgs(c, id, args, t)
		return c.computed(n), p
	}
}

// squareRoot is exact to the last bit on every processor, because IEEE 754 defines its
// rounding.
func squareRoot(_ *Frame, a value.Value) (value.Value, *Fault) {
	switch a.Kind() {
	case value.Int:
		return number("math.sqrt", math.Sqrt(float64(a.Int())))
	case value.Uint:
		return number("math.sqrt", math.Sqrt(float64(a.Uint())))
	case value.Double:
		return number("math.sqrt", math.Sqrt(a.Double()))
	}
	return noOperation("math.sqrt", a)
}
