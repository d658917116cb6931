package value

import (
	"encoding/binary"
	"math/bits"
	"strconv"
	"strings"
)

// ParseDecimal parses a number with an optional sign, point and exponent, and keeps its scale.
// Errors are ErrSyntax, and ErrRange if it can't be exact within MaxDigits and MaxScale.
func ParseDecimal[T Text](text T) (Value, error) {
	number, negative := cutSign(string(text))
	var exponent int64
	if at := strings.IndexAny(number, "eE"); at >= 0 {
		if digits, _ := cutSign(number[at+1:]); !onlyDigits(digits) {
			return Value{}, ErrSyntax
		}
		number, exponent = number[:at], parseExponent(number[at+1:])
	}
	whole, fraction, _ := strings.Cut(number, ".")
	digits, scale := whole+fraction, int64(len(fraction))-exponent
	if !onlyDigits(digits) {
		return Value{}, ErrSyntax
	}
	if digits = strings.TrimLeft(digits, "0"); digits == "" {
		return OfDecimal(0, int(min(max(scale, 0), MaxScale))), nil
	}
	// The limits are applied to the text, which may have any length.
	for scale > 0 && (scale > MaxScale || len(digits) > MaxDigits) && digits[len(digits)-1] == '0' {
		digits, scale = digits[:len(digits)-1], scale-1
	}
	if scale > MaxScale || int64(len(digits))-min(scale, 0) > MaxDigits {
		return Value{}, ErrRange
	}
	if scale < 0 {
		digits, scale = digits+strings.Repeat("0", int(-scale)), 0
	}
	var c wide
	for digits != "" {
		n := min(len(digits), wordDigits)
		var word uint64
		for _, digit := range []byte(digits[:n]) {
			word = 10*word + uint64(digit-'0')
		}
		high, low := bits.Mul64(c[0], powersOfTen[n][0]) // two words have all digits
		low, carry := bits.Add64(low, word, 0)
		c[0], c[1], digits = low, high+carry, digits[n:]
	}
	v, _ := fit(c, negative, int(scale))
	return v, nil
}

// wordDigits is the number of digits that always fit into a uint64.
const wordDigits = 19

func cutSign(text string) (rest string, negative bool) {
	if text != "" && (text[0] == '-' || text[0] == '+') {
		return text[1:], text[0] == '-'
	}
	return text, false
}

func onlyDigits(text string) bool {
	for i := range len(text) {
		if !isDigit(text[i]) {
			return false
		}
	}
	return text != ""
}

// AppendCoefficient appends the digits of a decimal without sign, point and leading zeros.
func AppendCoefficient(dst []byte, v Value) []byte {
	c := v.magnitude(0)
	if c[1] == 0 {
		return strconv.AppendUint(dst, c[0], 10)
	}
	high, low := bits.Div64(c[1], c[0], powersOfTen[wordDigits][0])
	var scratch [wordDigits]byte
	digits := strconv.AppendUint(scratch[:0], low, 10)
	return append(appendDigits(strconv.AppendUint(dst, high, 10), 0, wordDigits-len(digits)), digits...)
}

// AppendDecimal appends a decimal with all digits of its scale and no exponent: -0.50.
func AppendDecimal(dst []byte, v Value) []byte {
	if v.Sign() < 0 {
		dst = append(dst, '-')
	}
	var scratch [MaxDigits]byte
	digits := AppendCoefficient(scratch[:0], v)
	whole := len(digits) - v.Scale()
	switch {
	case v.Scale() == 0:
		return append(dst, digits...)
	case whole <= 0:
		return append(appendDigits(append(dst, "0."...), 0, -whole), digits...)
	}
	return append(append(append(dst, digits[:whole]...), '.'), digits[whole:]...)
}

// The binary form of a wide decimal.
const (
	wideBytes    = 16
	wideNegative = 0x80 // added to the scale
)

func appendBinaryDecimal(dst []byte, v Value) []byte {
	scale := byte(v.Scale())
	if c, ok := v.narrow(0); ok {
		return binary.AppendVarint(append(dst, tagDecimal, scale), c)
	}
	if v.Sign() < 0 {
		scale |= wideNegative
	}
	c := v.magnitude(0)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(dst, tagWideDecimal, scale), c[1]), c[0])
}

func (d *Decoder) decimal() (Value, error) {
	scale, err := d.Uvarint()
	if err != nil {
		return Value{}, err
	}
	if scale > MaxScale {
		return Value{}, ErrEncoding
	}
	c, err := d.varint()
	return OfDecimal(c, int(scale)), err
}

func (d *Decoder) wideDecimal() (Value, error) {
	from := d.at
	if err := d.advance(1 + wideBytes); err != nil {
		return Value{}, err
	}
	words := []byte(d.src[from+1 : d.at])
	scale := int(d.src[from] &^ wideNegative)
	v, ok := fit(wide{binary.BigEndian.Uint64(words[8:]), binary.BigEndian.Uint64(words)}, d.src[from]&wideNegative != 0, scale)
	if !ok || v.Scale() != scale || v.ptr == nil {
		return Value{}, ErrEncoding
	}
	return v, nil
}
