package value

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// Rounding says which neighbour a number becomes that lies between two decimals.
type Rounding uint8

const (
	HalfUp   Rounding = iota // the nearer one; from the middle, away from zero
	HalfEven                 // the nearer one; from the middle, the even one
	HalfDown                 // the nearer one; from the middle, towards zero
	Up                       // away from zero
	Down                     // towards zero
	Ceiling                  // the larger one
	Floor                    // the smaller one
)

// RoundingNames lists the modes for messages, in the order of their constants.
const RoundingNames = "half_up, half_even, half_down, up, down, ceiling, floor"

var roundings = strings.Split(RoundingNames, ", ")

// ParseRounding returns the mode of a name.
func ParseRounding(name string) (Rounding, bool) {
	i := slices.Index(roundings, name)
	return Rounding(max(i, 0)), i >= 0
}

// String returns the name of the mode in the language.
func (r Rounding) String() string { return roundings[r] }

// step returns what to add to a quotient that lost a remainder. sign is that of the exact
// quotient, and half compares the remainder with half of the divisor.
func (r Rounding) step(sign, half int, odd bool) int64 {
	switch {
	case r == HalfUp && half >= 0,
		r == HalfEven && (half > 0 || half == 0 && odd),
		r == HalfDown && half > 0,
		r == Up,
		r == Ceiling && sign > 0,
		r == Floor && sign < 0:
		return int64(sign)
	}
	return 0
}

// DivDecimal returns a/b, rounded once to a scale. ok is false if it overflows, if b is zero, or
// if the scale is not from 0 to MaxScale.
func DivDecimal(a, b Value, scale int, mode Rounding) (quotient Value, ok bool) {
	if b.Sign() == 0 || scale < 0 || scale > MaxScale {
		return Value{}, false
	}
	sign, shift := a.Sign()*b.Sign(), scale+b.Scale()-a.Scale()
	x, xFits := a.narrow(max(shift, 0))
	y, yFits := b.narrow(max(-shift, 0))
	if xFits && yFits && x != math.MinInt64 {
		q := x / y
		if rest := magnitudeOf(x % y); rest != 0 {
			q += mode.step(sign, cmp.Compare(2*rest, magnitudeOf(y)), q&1 != 0)
		}
		return OfDecimal(q, scale), true
	}
	q, exact, half := divide(a.magnitude(max(shift, 0)), b.magnitude(max(-shift, 0)))
	if !exact && mode.step(sign, half, q[0]&1 != 0) != 0 {
		q.add(&powersOfTen[0])
	}
	return fit(q, sign < 0, scale)
}

// RoundDecimal rounds to a scale, or appends zeros. ok is false if the scale is not from 0 to MaxScale.
func RoundDecimal(a Value, scale int, mode Rounding) (rounded Value, ok bool) {
	return DivDecimal(a, OfInt(1), scale, mode)
}

// Rescale returns the same number with exactly this scale. Errors are ErrRounding, and ErrRange if
// it would have more than MaxDigits.
func Rescale(a Value, scale int) (Value, error) {
	if a.Kind() == Decimal && a.Scale() == scale {
		return a, nil
	}
	v, ok := RoundDecimal(a, scale, Down)
	switch {
	case !ok || v.Scale() != scale:
		return Value{}, ErrRange
	case compareDecimals(a, v) != 0:
		return Value{}, ErrRounding
	}
	return v, nil
}
