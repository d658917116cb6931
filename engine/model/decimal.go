package model

import (
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Decimal is an exact fraction, and the number of digits that it shows after the point.
type Decimal struct {
	rat   *big.Rat
	scale int
}

const maxDigits = 38

func (d Decimal) String() string { return d.rat.FloatString(d.scale) }

// exact reports whether the scale shows the whole value.
func (d Decimal) exact() bool {
	digits, ends := d.rat.FloatPrec()
	return ends && digits <= d.scale
}

func (d Decimal) tooLong() bool {
	return d.scale > maxDigits || len(strings.TrimLeft(strings.Replace(d.String(), ".", "", 1), "-0")) > maxDigits
}

// shortened drops as few trailing zeros as needed. It reports whether that was enough.
func (d Decimal) shortened() (Decimal, bool) {
	for d.scale >= 0 && d.tooLong() {
		d.scale--
	}
	return d, d.exact()
}

func decimalResult(op string, r *big.Rat, scale int) Decimal {
	d, ok := Decimal{r, scale}.shortened()
	if !ok {
		fail("evaluation_error", "overflow in "+op)
	}
	return d
}

var numeral = regexp.MustCompile(`^[-+]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][-+]?[0-9]+)?$`)

func parseDecimal(s string) (Decimal, bool) {
	digits, exponent, _ := strings.Cut(strings.ToLower(s), "e")
	_, fraction, _ := strings.Cut(digits, ".")
	shift, _ := strconv.Atoi(exponent)
	if !numeral.MatchString(s) {
		return Decimal{}, false
	}
	r, ok := new(big.Rat).SetString(s)
	if !ok {
		return Decimal{}, false
	}
	return Decimal{r, max(0, len(fraction)-shift)}.shortened()
}

// asDecimal accepts a decimal or an int.
func asDecimal(v any) (Decimal, bool) {
	if n, ok := plain(v).(int64); ok {
		return Decimal{rat: big.NewRat(n, 1)}, true
	}
	d, ok := v.(Decimal)
	return d, ok
}

func isDecimal(v any) bool {
	_, ok := v.(Decimal)
	return ok
}

func decimalArithmetic(op string, a, b any) any {
	x, isX := asDecimal(a)
	y, isY := asDecimal(b)
	switch {
	case !isX || !isY:
	case op == "+":
		return decimalResult(op, new(big.Rat).Add(x.rat, y.rat), max(x.scale, y.scale))
	case op == "-":
		return decimalResult(op, new(big.Rat).Sub(x.rat, y.rat), max(x.scale, y.scale))
	case op == "*":
		return decimalResult(op, new(big.Rat).Mul(x.rat, y.rat), x.scale+y.scale)
	}
	return noOperation(op, a, b)
}

// decimals implements the functions that make or take a decimal.
func (x *evaluator) decimals(name string, args []any) (any, bool) {
	switch name {
	case "decimal":
		return toDecimal(args[0])
	case "div":
		return x.quotient(name, args[0], args[1], args[2], args[3])
	case "round":
		return x.quotient(name, args[0], int64(1), args[1], args[2])
	}
	d, ok := args[0].(Decimal)
	switch {
	case ok && name == "math.abs":
		return Decimal{new(big.Rat).Abs(d.rat), d.scale}, true
	case ok && name == "math.sign":
		return asDecimal(int64(d.rat.Sign()))
	}
	return nil, false
}

func toDecimal(v any) (any, bool) {
	switch v.(type) {
	case string, uint64:
		if d, ok := parseDecimal(text(v)); ok {
			return d, true
		}
		return unconvertible("decimal", v), true
	}
	return asDecimal(v)
}

var roundingModes = []string{"half_up", "half_even", "half_down", "up", "down", "ceiling", "floor"}

// quotient divides exactly, and chooses one of the two neighbours that have the scale.
func (x *evaluator) quotient(op string, dividend, divisor, digits, rounding any) (any, bool) {
	a, isA := asDecimal(dividend)
	b, isB := asDecimal(divisor)
	scale, isScale := digits.(int64)
	mode, isMode := rounding.(string)
	switch {
	case !isA || !isB || !isScale || !isMode:
		return nil, false
	case scale < 0 || scale > maxDigits:
		cannotTake(op, "the scale "+show(scale))
	case !slices.Contains(roundingModes, mode):
		cannotTake(op, "the mode "+show(mode))
	case b.rat.Sign() == 0:
		fail("evaluation_error", "division by zero in "+op)
	}
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(scale), nil)
	r := new(big.Rat).Quo(a.rat, b.rat)
	r.Mul(r, new(big.Rat).SetInt(unit))
	n := new(big.Int).Div(r.Num(), r.Denom()) // the lower neighbour
	half := new(big.Rat).Sub(r, new(big.Rat).SetInt(n)).Cmp(big.NewRat(1, 2))
	direction, nearest := strings.CutPrefix(mode, "half_")
	higher := half > 0
	if !r.IsInt() && (!nearest || half == 0) {
		x.count("rounded " + mode)
		higher = map[string]bool{"up": r.Sign() > 0, "down": r.Sign() < 0, "ceiling": true, "even": n.Bit(0) == 1}[direction]
	}
	n.Add(n, big.NewInt(int64(rank(higher))))
	return decimalResult(op, new(big.Rat).SetFrac(n, unit), int(scale)), true
}

// sumOfDecimals adds from left to right, so it may overflow on the way.
func sumOfDecimals(l List) any {
	sum := Decimal{rat: new(big.Rat)}
	for _, e := range l {
		d, ok := asDecimal(e)
		if !ok {
			return noOperation("sum", l[0], e)
		}
		sum = decimalResult("sum", new(big.Rat).Add(sum.rat, d.rat), max(sum.scale, d.scale))
	}
	return sum
}
