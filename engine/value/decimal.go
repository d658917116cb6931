package value

import (
	"cmp"
	"math"
	"math/big"
	"math/bits"
	"strconv"
	"unsafe"
)

// A Decimal is coefficient × 10^-scale. It keeps its scale, as PostgreSQL's numeric does: 1.50
// equals 1.5, but is printed differently. Nearly every amount has a coefficient of 64 bits, which
// is stored in the Value. A wider one is a big.Int that never changes.
//
// The functions for decimals also take an Int or a Uint, whose scale is 0.
const (
	// MaxDigits limits the coefficient, which so fits the 128 bits that other databases have for it.
	MaxDigits = 38
	// MaxScale limits the digits after the point.
	MaxScale = 38
)

// powersOfTen reaches as far as a division shifts its operands.
var powersOfTen = func() (powers [2*MaxScale + 1]*big.Int) {
	powers[0] = big.NewInt(1)
	for i := 1; i < len(powers); i++ {
		powers[i] = new(big.Int).Mul(powers[i-1], big.NewInt(10))
	}
	return powers
}()

// narrowDigits is the number of digits that always fit into an int64.
const narrowDigits = 18

// OfDecimal makes a Decimal. The scale must be from 0 to MaxScale.
func OfDecimal(coefficient int64, scale int) Value {
	return Value{head: uint64(Decimal) | uint64(scale)<<scaleShift, bits: uint64(coefficient)}
}

// fit makes a Decimal, and drops as few zeros from the end of the fraction as the limits require.
// It keeps the coefficient, so the caller must not change it later.
func fit(coefficient *big.Int, scale int) (Value, bool) {
	for scale > MaxScale || coefficient.CmpAbs(powersOfTen[MaxDigits]) >= 0 {
		// At least so many must go, because ten bits are more than three digits.
		zeros := min(max(1, scale-MaxScale, (coefficient.BitLen()-1)*3/10+1-MaxDigits), len(powersOfTen)-1)
		shorter, rest := new(big.Int).QuoRem(coefficient, powersOfTen[zeros], new(big.Int))
		if scale < zeros || rest.Sign() != 0 {
			return Value{}, false
		}
		coefficient, scale = shorter, scale-zeros
	}
	if coefficient.IsInt64() {
		return OfDecimal(coefficient.Int64(), scale), true
	}
	v := OfDecimal(0, scale)
	v.ptr = unsafe.Pointer(coefficient)
	return v, true
}

// IsExact reports whether the value is a Decimal, an Int or a Uint.
func (v Value) IsExact() bool { return v.Kind() == Decimal || v.Kind() == Int || v.Kind() == Uint }

// Scale returns the number of digits after the point of a Decimal.
func (v Value) Scale() int { return int(uint16(v.head) >> scaleShift) }

// Sign returns -1, 0 or 1 for a Decimal.
func (v Value) Sign() int {
	if c, ok := v.narrow(0); ok {
		return cmp.Compare(c, 0)
	}
	return v.wide(0).Sign()
}

// narrow returns the coefficient with zeros appended, if that fits into 64 bits.
func (v Value) narrow(zeros int) (int64, bool) {
	switch {
	case v.ptr != nil || zeros > narrowDigits || v.Kind() == Uint && v.Int() < 0:
		return 0, false
	case zeros == 0:
		return v.Int(), true
	}
	return multiply(v.Int(), powersOfTen[zeros].Int64())
}

// wide returns the coefficient with zeros appended. The caller must not change it.
func (v Value) wide(zeros int) *big.Int {
	c := (*big.Int)(v.ptr)
	if v.Kind() == Uint {
		c = new(big.Int).SetUint64(v.bits)
	} else if c == nil {
		c = big.NewInt(v.Int())
	}
	if zeros == 0 {
		return c
	}
	return new(big.Int).Mul(c, powersOfTen[zeros])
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
	return fit(new(big.Int).Add(a.wide(scale-a.Scale()), b.wide(scale-b.Scale())), scale)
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
	return fit(new(big.Int).Mul(a.wide(0), b.wide(0)), scale)
}

// NegDecimal returns -a.
func NegDecimal(a Value) Value {
	v, _ := MulDecimal(a, OfInt(-1))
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
	f, _ := strconv.ParseFloat(string(AppendDecimal(nil, a)), 64) // every decimal is in range
	return f
}

func compareDecimals(a, b Value) int {
	scale := max(a.Scale(), b.Scale())
	x, xFits := a.narrow(scale - a.Scale())
	y, yFits := b.narrow(scale - b.Scale())
	if xFits && yFits {
		return cmp.Compare(x, y)
	}
	return a.wide(scale - a.Scale()).Cmp(b.wide(scale - b.Scale()))
}
