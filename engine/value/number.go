package value

import (
	"encoding/base64"
	"math"
	"math/bits"
	"strconv"
)

// Text is the input of the parsers: a string or bytes.
type Text interface{ ~string | ~[]byte }

// numeral is the exact value of a JSON number: ±mantissa × 10^exponent. The mantissa has
// no trailing zeros.
type numeral struct {
	negative bool
	mantissa uint64
	long     bool  // the mantissa exceeds 64 bits
	exponent int64 // limited to a value far beyond every range
}

// exponentCap prevents overflows of exponents and digit counts.
const exponentCap = 1 << 40

// parseNumeral parses a text that must be a JSON number as a whole.
func parseNumeral[T Text](text T) (d numeral, ok bool) {
	end, _, ok := scanNumber(text, 0)
	if !ok || end != len(text) {
		return d, false
	}
	i := 0
	if text[0] == '-' {
		d.negative = true
		i++
	}
	var zeros int64 // zeros that may turn out to be trailing
	fraction := false
	for ; i < end; i++ {
		c := text[i]
		if c == '.' {
			fraction = true
			continue
		}
		if !isDigit(c) {
			break // e or E
		}
		if fraction {
			d.exponent--
		}
		if c == '0' {
			if d.mantissa != 0 || d.long {
				zeros++
			}
			continue
		}
		d.push(zeros, c-'0')
		zeros = 0
	}
	if d.mantissa == 0 && !d.long {
		return numeral{}, true
	}
	d.exponent += zeros
	if i < end {
		d.exponent += parseExponent(text[i+1 : end])
	}
	return d, true
}

// push appends zeros and one digit to the mantissa.
func (d *numeral) push(zeros int64, digit byte) {
	for range min(zeros, 20) {
		d.grow(0)
	}
	d.grow(uint64(digit))
}

// grow appends one digit to the mantissa, or marks it as too long.
func (d *numeral) grow(digit uint64) {
	hi, lo := bits.Mul64(d.mantissa, 10)
	lo, carry := bits.Add64(lo, digit, 0)
	if d.long || hi+carry != 0 {
		d.long = true
		return
	}
	d.mantissa = lo
}

// parseExponent parses the sign and digits of an exponent, up to exponentCap.
func parseExponent[T Text](text T) int64 {
	var n int64
	for i := range len(text) {
		if isDigit(text[i]) {
			n = min(n*10+int64(text[i]-'0'), exponentCap)
		}
	}
	if text[0] == '-' {
		return -n
	}
	return n
}

// whole returns the magnitude of the number if it is an integer of 64 bits.
func (d numeral) whole() (uint64, error) {
	if d.exponent < 0 {
		return 0, ErrFraction
	}
	if d.long || d.exponent > 19 {
		return 0, ErrRange
	}
	magnitude := d.mantissa
	for range d.exponent {
		hi, lo := bits.Mul64(magnitude, 10)
		if hi != 0 {
			return 0, ErrRange
		}
		magnitude = lo
	}
	return magnitude, nil
}

// signed returns the number as an int64.
func (d numeral) signed() (int64, error) {
	magnitude, err := d.whole()
	if err != nil {
		return 0, err
	}
	if d.negative {
		if magnitude > 1<<63 {
			return 0, ErrRange
		}
		return int64(-magnitude), nil
	}
	if magnitude > math.MaxInt64 {
		return 0, ErrRange
	}
	return int64(magnitude), nil
}

// ParseInt parses a JSON number without a fractional value (1.0 and 1e3 are allowed) as
// an Int. Errors are ErrSyntax, ErrFraction and ErrRange.
func ParseInt[T Text](number T) (Value, error) {
	if i, ok := shortInt(number); ok {
		return OfInt(i), nil
	}
	d, ok := parseNumeral(number)
	if !ok {
		return Value{}, ErrSyntax
	}
	i, err := d.signed()
	return OfInt(i), err
}

// ParseUint parses a JSON number without a fractional value as a Uint. Errors are those
// of ParseInt and ErrNegative.
func ParseUint[T Text](number T) (Value, error) {
	d, ok := parseNumeral(number)
	if !ok {
		return Value{}, ErrSyntax
	}
	magnitude, err := d.whole()
	if err != nil {
		return Value{}, err
	}
	if d.negative {
		return Value{}, ErrNegative
	}
	return OfUint(magnitude), nil
}

// ParseIntDigits parses the content of a JSON string with digits and an optional minus
// sign as an Int. Large ints are written in this form.
func ParseIntDigits[T Text](digits T) (Value, error) {
	if !isInteger(digits) {
		return Value{}, ErrSyntax
	}
	return ParseInt(digits)
}

// ParseUintDigits is ParseIntDigits for a Uint.
func ParseUintDigits[T Text](digits T) (Value, error) {
	if !isInteger(digits) {
		return Value{}, ErrSyntax
	}
	return ParseUint(digits)
}

// isInteger reports whether the whole text is a JSON number without point and exponent.
func isInteger[T Text](text T) bool {
	end, integer, ok := scanNumber(text, 0)
	return ok && integer && end == len(text)
}

// shortInt is a fast path for integers of up to 18 digits.
func shortInt[T Text](text T) (int64, bool) {
	i := 0
	if len(text) > 0 && text[0] == '-' {
		i++
	}
	first := i
	if len(text) == first || len(text) > first+18 || (text[first] == '0' && len(text) > first+1) {
		return 0, false
	}
	var n int64
	for ; i < len(text); i++ {
		if !isDigit(text[i]) {
			return 0, false
		}
		n = n*10 + int64(text[i]-'0')
	}
	if first == 1 {
		n = -n
	}
	return n, true
}

// ParseDouble parses any JSON number as a Double, as ParseFloat does. Errors are ErrSyntax, and
// ErrRange if it would be infinite.
func ParseDouble[T Text](number T) (Value, error) {
	if end, _, ok := scanNumber(number, 0); !ok || end != len(number) {
		return Value{}, ErrSyntax
	}
	f, err := ParseFloat(string(number))
	if err != nil {
		return Value{}, ErrRange
	}
	return OfDouble(f), nil
}

// AppendDouble appends a double as in ECMAScript and RFC 8785: the shortest digits that
// give the same double when they are parsed, with an exponent below 1e-6 and from 1e21
// on.
func AppendDouble(dst []byte, f float64) []byte {
	if f == 0 {
		return append(dst, '0')
	}
	if a := math.Abs(f); a >= 1e-6 && a < 1e21 {
		return strconv.AppendFloat(dst, f, 'f', -1, 64)
	}
	dst = strconv.AppendFloat(dst, f, 'e', -1, 64)
	if n := len(dst); dst[n-4] == 'e' && dst[n-2] == '0' { // write e-07 as e-7
		dst[n-2] = dst[n-1]
		dst = dst[:n-1]
	}
	return dst
}

// ParseBytes parses base64 in the standard alphabet with padding, as in outcomes. The
// only error is ErrSyntax.
func ParseBytes[T Text](text T) (Value, error) {
	return decodeBase64(base64.StdEncoding.Strict(), text)
}

// decodeBase64 rejects line breaks, which Go's decoder ignores, because a value must have
// only one form.
func decodeBase64[T Text](encoding *base64.Encoding, text T) (Value, error) {
	for i := range len(text) {
		if text[i] == '\n' || text[i] == '\r' {
			return Value{}, ErrSyntax
		}
	}
	b, err := encoding.DecodeString(string(text))
	if err != nil {
		return Value{}, ErrSyntax
	}
	return OfBytes(string(b)), nil
}
