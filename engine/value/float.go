package value

import (
	"encoding/binary"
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
	mantissa, _ := strconv.ParseUint(digits[:quickDigits], 10, 64)
	f, ok := eiselLemire(mantissa, point-quickDigits)
	if !ok || strings.Trim(digits[quickDigits:], "0") == "" {
		return f, ok
	}
	above, ok := eiselLemire(mantissa+1, point-quickDigits)
	return f, ok && f == above
}

// eiselLemire converts mantissa × 10^exponent by the algorithm of Eisel and Lemire. It follows
// internal/strconv of Go 1.26 (The Go Authors, BSD license), so it gives up on the same numbers.
func eiselLemire(mantissa uint64, exponent int) (f float64, ok bool) {
	if exponent < -348 || exponent > 347 {
		return 0, false
	}
	powerHi, powerLo, scale := powerOfTen(exponent)
	zeros := bits.LeadingZeros64(mantissa)
	mantissa <<= zeros

	const dropped = 0x1FF // the bits of the product that are always below the result's 54
	hi, lo := bits.Mul64(mantissa, powerHi)
	if hi&dropped == dropped && lo+mantissa < mantissa {
		middle, lowest := bits.Mul64(mantissa, powerLo)
		var carry uint64
		lo, carry = bits.Add64(lo, middle, 0)
		hi += carry
		mayCarry := hi&dropped == dropped && lo == math.MaxUint64 && lowest+mantissa < mantissa
		if mayCarry {
			return 0, false
		}
	}
	shift := 9 + int(hi>>63)
	result := hi >> shift
	mayBeHalfway := lo == 0 && hi&dropped == 0 && result&3 == 1
	if mayBeHalfway {
		return 0, false
	}
	result = (result + 1) >> 1
	scale += 128 + shift + 1 - zeros
	if top := scale + bits.Len64(result) - 1; top < -1022 || top > 1023 {
		return 0, false // subnormal or infinite
	}
	return math.Ldexp(float64(result), scale), true
}

// powerOfTen returns the first 128 bits of 10^exponent, and the power of two of their last.
func powerOfTen(exponent int) (hi, lo uint64, scale int) {
	const fractionBits = 1400 // leaves more than 128 bits of the smallest power
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(exponent, -exponent))), nil)
	n := new(big.Int).Lsh(big.NewInt(1), fractionBits)
	if exponent < 0 {
		n.Quo(n, power)
	} else {
		n.Mul(n, power)
	}
	excess := n.BitLen() - 128
	first := n.Rsh(n, uint(excess)).FillBytes(make([]byte, 16))
	return binary.BigEndian.Uint64(first), binary.BigEndian.Uint64(first[8:]), excess - fractionBits
}
