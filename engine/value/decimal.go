package value

import (
	"cmp"
	"math"
	"math/bits"
	"unsafe"
)

// A Decimal is coefficient × 10^-scale. It keeps its scale, as PostgreSQL's numeric does: 1.50
// equals 1.5, but is printed differently. Nearly every amount has a coefficient of 64 bits, which
// is stored in the Value. A wider one is a wideCoefficient that never changes.
//
// The functions for decimals also take an Int or a Uint, whose scale is 0.
const (
	// MaxDigits limits the coefficient, which so fits the 128 bits that other databases have for it.
	MaxDigits = 38
	// MaxScale limits the digits after the point.
	MaxScale = 38
)

type wideCoefficient struct {
	low, high uint64
	negative  bool
}

// narrowDigits is the number of digits that always fit into an int64.
const narrowDigits = 18

// OfDecimal makes a Decimal. The scale must be from 0 to MaxScale.
func OfDecimal(coefficient int64, scale int) Value {
	return Value{head: uint64(Decimal) | uint64(scale)<<scaleShift, bits: uint64(coefficient)}
}

// fit makes a Decimal, and drops as few zeros from the end of the fraction as the limits require.
func fit(c wide, negative bool, scale int) (Value, bool) {
	if scale > MaxScale || c.compare(&powersOfTen[MaxDigits]) >= 0 {
		zeros, exact := max(scale-MaxScale, c.digits()-MaxDigits), false
		if c, exact, _ = divide(c, powersOfTen[zeros]); scale < zeros || !exact {
			return Value{}, false
		}
		scale -= zeros
	}
	switch {
	case c[1] == 0 && negative && c[0] <= -math.MinInt64:
		return OfDecimal(int64(-c[0]), scale), true
	case c[1] == 0 && c[0] <= math.MaxInt64:
		return OfDecimal(int64(c[0]), scale), true
	}
	v := OfDecimal(0, scale)
	v.ptr = unsafe.Pointer(&wideCoefficient{c[0], c[1], negative})
	return v, true
}

// IsExact reports whether the value is a Decimal, an Int or a Uint.
func (v Value) IsExact() bool { return v.Kind() == Decimal || v.Kind() == Int || v.Kind() == Uint }

// Scale returns the number of digits after the point of a Decimal.
func (v Value) Scale() int { return int(uint16(v.head) >> scaleShift) }

// Sign returns -1, 0 or 1 for a Decimal.
func (v Value) Sign() int {
	switch c := (*wideCoefficient)(v.ptr); {
	case c != nil && c.negative:
		return -1
	case c != nil, v.Kind() == Uint && v.bits != 0:
		return 1
	}
	return cmp.Compare(v.Int(), 0)
}

// narrow returns the coefficient with zeros appended, if that fits into 64 bits.
func (v Value) narrow(zeros int) (int64, bool) {
	switch {
	case v.ptr != nil || zeros > narrowDigits || v.Kind() == Uint && v.Int() < 0:
		return 0, false
	case zeros == 0:
		return v.Int(), true
	}
	return multiply(v.Int(), int64(powersOfTen[zeros][0]))
}

// halves returns the two words of the coefficient without its sign.
func (v Value) halves() (low, high uint64) {
	switch c := (*wideCoefficient)(v.ptr); {
	case c != nil:
		return c.low, c.high
	case v.Kind() == Uint:
		return v.bits, 0
	}
	return magnitudeOf(v.Int()), 0
}

// magnitude returns the coefficient without its sign, and with zeros appended.
func (v Value) magnitude(zeros int) (m wide) {
	m[0], m[1] = v.halves()
	if zeros == 0 {
		return m
	}
	return m.times(&powersOfTen[zeros])
}

func multiply(a, b int64) (int64, bool) {
	hi, lo := bits.Mul64(magnitudeOf(a), magnitudeOf(b))
	return a * b, hi == 0 && lo <= math.MaxInt64
}

func magnitudeOf(i int64) uint64 {
	if i < 0 {
		return -uint64(i)
	}
	return uint64(i)
}

// AsDecimal converts an Int or a Uint to a Decimal, and returns any other value as it is.
func AsDecimal(v Value) Value {
	if v.Kind() == Int || v.Kind() == Uint {
		v, _ = RoundDecimal(v, 0, Down)
	}
	return v
}

// AddDecimal returns the exact sum, with the larger scale. ok is false if it overflows.
func AddDecimal(a, b Value) (sum Value, ok bool) {
	scale := max(a.Scale(), b.Scale())
	x, xFits := a.narrow(scale - a.Scale())
	y, yFits := b.narrow(scale - b.Scale())
	if xFits && yFits && (x+y > x) == (y > 0) {
		return OfDecimal(x+y, scale), true
	}
	m, n := a.magnitude(scale-a.Scale()), b.magnitude(scale-b.Scale())
	switch {
	case a.Sign() == b.Sign():
		m.add(&n)
	case m.compare(&n) < 0:
		n.subtract(&m)
		return fit(n, b.Sign() < 0, scale)
	default:
		m.subtract(&n)
	}
	return fit(m, a.Sign() < 0, scale)
}

// SubDecimal is AddDecimal for the difference.
func SubDecimal(a, b Value) (difference Value, ok bool) { return AddDecimal(a, NegDecimal(b)) }

// MulDecimal returns the exact product, with the sum of the scales. ok is false if it overflows.
func MulDecimal(a, b Value) (product Value, ok bool) {
	scale := a.Scale() + b.Scale()
	x, xFits := a.narrow(0)
	y, yFits := b.narrow(0)
	if z, fits := multiply(x, y); fits && xFits && yFits && scale <= MaxScale {
		return OfDecimal(z, scale), true
	}
	m, n := a.magnitude(0), b.magnitude(0)
	return fit(m.times(&n), a.Sign() != b.Sign(), scale)
}

// NegDecimal returns -a.
func NegDecimal(a Value) Value {
	if c, ok := a.narrow(0); ok && c != math.MinInt64 {
		return OfDecimal(-c, a.Scale())
	}
	v, _ := fit(a.magnitude(0), a.Sign() > 0, a.Scale())
	return v
}

// AbsDecimal returns a without its sign.
func AbsDecimal(a Value) Value {
	if a.Sign() < 0 {
		return NegDecimal(a)
	}
	return AsDecimal(a)
}

// TrimDecimal returns a without zeros at the end of its fraction. So equal decimals become the Same.
func TrimDecimal(a Value) Value {
	for a.Scale() > 0 {
		shorter, err := Rescale(a, a.Scale()-1)
		if err != nil {
			break
		}
		a = shorter
	}
	return AsDecimal(a)
}

// DecimalToInt cuts off the fraction. ok is false if the rest exceeds an int.
func DecimalToInt(a Value) (i int64, ok bool) {
	whole, _ := RoundDecimal(a, 0, Down)
	return whole.narrow(0)
}

// DecimalToDouble returns the nearest double.
func DecimalToDouble(a Value) float64 {
	// The quotient gets 63 or 64 bits, of which the last stands for the remainder. So it is rounded once.
	x, y := a.magnitude(0), powersOfTen[a.Scale()]
	by := 63 + y.bitLen() - x.bitLen()
	x.shift(by)
	y.shift(-by)
	q, exact, _ := divide(x, y)
	if !exact {
		q[0] |= 1
	}
	return math.Ldexp(float64(a.Sign())*float64(q[0]), -by)
}

func compareDecimals(a, b Value) int {
	scale := max(a.Scale(), b.Scale())
	x, xFits := a.narrow(scale - a.Scale())
	y, yFits := b.narrow(scale - b.Scale())
	if xFits && yFits {
		return cmp.Compare(x, y)
	}
	sign := a.Sign()
	if sign != b.Sign() {
		return cmp.Compare(sign, b.Sign())
	}
	if a.Scale() > b.Scale() {
		a, b, sign = b, a, -sign
	}
	// Searching a list costs only a unit for each element, so this keeps to two words.
	low, high := a.halves()
	power := &powersOfTen[scale-a.Scale()]
	over, cross := bits.Mul64(high, power[0])
	if power[1] != 0 {
		over, cross = bits.Mul64(low, power[1])
		over |= high
	}
	carry, low := bits.Mul64(low, power[0])
	high, carry = bits.Add64(cross, carry, 0)
	if over|carry != 0 {
		return sign
	}
	otherLow, otherHigh := b.halves()
	return sign * cmp.Or(cmp.Compare(high, otherHigh), cmp.Compare(low, otherLow))
}
