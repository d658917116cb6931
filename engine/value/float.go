package value

import (
	"errors"
	"math"
	"math/big"
	"math/bits"
	"strconv"
	"strings"
)

const (
	// keptDigits is how many significant digits the exact method of Go 1.26 keeps.
	keptDigits = 800
	// quickDigits is how many its quick method reads.
	quickDigits = 19
	// beyondDoubles is a decimal exponent from which no product with those digits is a normal double.
	beyondDoubles = 350
	// doubleBits is the precision of a double.
	doubleBits = 53
	// decidingBits are the first bits of a product: a possible zero, those of a double, and one for rounding.
	decidingBits   = doubleBits + 2
	smallestNormal = 0x1p-1022
)

// ParseFloat converts a decimal number as strconv.ParseFloat of Go 1.26 does, because logs have its results.
//
// That is the nearest double, except for some numbers with more than 800 digits before the point. If
// the quick method gives up on such a number, the exact one puts the point after the 800th digit.
// Later versions of Go have the same bug for other numbers.
func ParseFloat(text string) (float64, error) {
	f, err := strconv.ParseFloat(text, 64)
	if len(text) <= keptDigits {
		return f, err
	}
	unsigned := strings.TrimLeft(text, "+-")
	sign := text[:len(text)-len(unsigned)]
	digits, exponent := unsigned, ""
	if i := strings.IndexAny(unsigned, "eE"); i >= 0 {
		digits, exponent = unsigned[:i], unsigned[i:]
	}
	whole, fraction, _ := strings.Cut(strings.TrimLeft(digits, "0"), ".")
	if len(whole) <= keptDigits || errors.Is(err, strconv.ErrSyntax) {
		return f, err
	}
	if quick, ok := quickFloat(whole+fraction, len(whole)+cappedExponent(exponent)); ok {
		if sign == "-" {
			quick = -quick
		}
		return quick, nil
	}
	return strconv.ParseFloat(sign+whole[:keptDigits]+"."+whole[keptDigits:]+fraction+exponent, 64)
}

// cappedExponent reads an exponent such as e-5. Like strconv, it ignores all after five significant digits.
func cappedExponent(text string) int {
	n := 0
	for i := range len(text) {
		if isDigit(text[i]) && n < 10_000 {
			n = n*10 + int(text[i]-'0')
		}
	}
	if strings.Contains(text, "-") {
		return -n
	}
	return n
}

// quickFloat converts 0.digits × 10^point by its first digits, and reports whether those decide the result.
func quickFloat(digits string, point int) (float64, bool) {
	first, _ := strconv.ParseUint(digits[:quickDigits], 10, 64)
	f, ok := quickProduct(first, point-quickDigits)
	if !ok || strings.Trim(digits[quickDigits:], "0") == "" {
		return f, ok
	}
	above, ok := quickProduct(first+1, point-quickDigits)
	return f, ok && f == above
}

// quickProduct returns the double nearest to factor × 10^exponent, unless the quick method gives up on it.
// It does so for a result that is subnormal or infinite, and if it can't tell how to round.
func quickProduct(factor uint64, exponent int) (float64, bool) {
	if max(exponent, -exponent) > beyondDoubles {
		return 0, false
	}
	power, _ := new(big.Rat).SetString("1e" + strconv.Itoa(exponent))
	exact := new(big.Rat).Mul(new(big.Rat).SetUint64(factor), power)
	rounded := new(big.Float).SetPrec(doubleBits).SetRat(exact)
	f, _ := rounded.Float64()
	isSubnormal := rounded.Cmp(big.NewFloat(smallestNormal)) < 0
	if isSubnormal || math.IsInf(f, 0) || roundingIsInDoubt(factor, power) {
		return 0, false
	}
	return f, true
}

// roundingIsInDoubt reports whether the quick method, that of Eisel and Lemire, can't round factor × power.
// It multiplies by the first 64 bits of the power, and by the first 128 if the rest could matter.
func roundingIsInDoubt(factor uint64, power *big.Rat) bool {
	widened := new(big.Int).SetUint64(factor << bits.LeadingZeros64(factor))
	product, mayCarry := truncatedProduct(widened, power, 64)
	if mayCarry {
		if product, mayCarry = truncatedProduct(widened, power, 128); mayCarry {
			return true
		}
		product.Rsh(product, 64)
	}
	// A tie goes down to an even double, but the unknown rest may lift the product above the tie.
	half := product.BitLen() - doubleBits - 1
	looksLikeTie := product.Bit(half) == 1 && int(product.TrailingZeroBits()) >= 128-decidingBits
	return looksLikeTie && product.Bit(half+1) == 0
}

// truncatedProduct multiplies a factor of 64 bits by the first bits of a power. It reports whether the
// power's other bits could change the bits that decide the double.
func truncatedProduct(factor *big.Int, power *big.Rat, length int) (product *big.Int, mayCarry bool) {
	truncated := new(big.Float).SetPrec(uint(length)).SetMode(big.ToZero).SetRat(power)
	first, _ := truncated.SetMantExp(truncated, length-truncated.MantExp(nil)).Int(nil)
	product = new(big.Int).Mul(factor, first)
	upperBound := new(big.Int).Add(product, factor)
	rest := uint(64 - decidingBits + length)
	return product, new(big.Int).Rsh(product, rest).Cmp(upperBound.Rsh(upperBound, rest)) != 0
}
