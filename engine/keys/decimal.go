package keys

import (
	"bytes"
	"strconv"

	"lockstep/engine/value"
)

// A decimal is encoded as 0.digits × 10^exponent, without zeros at the end of the digits. So the
// scale plays no part, and a lookup of 1.5 finds 1.50.
const (
	decimalZero  = 0x80
	exponentZero = 0xc0 // the first byte of 0.1 to 0.99…
	morePairs    = 0x01 // marks every pair of digits but the last
)

func appendDecimal(dst []byte, v value.Value) []byte {
	var invert byte
	switch v.Sign() {
	case 0:
		return append(dst, decimalZero)
	case -1:
		invert = 0xff
	}
	var scratch [value.MaxDigits]byte
	digits := value.AppendCoefficient(scratch[:0], v)
	dst = append(dst, byte(exponentZero+len(digits)-v.Scale())^invert)
	if digits = bytes.TrimRight(digits, "0"); len(digits)%2 != 0 {
		digits = append(digits, '0')
	}
	for ; len(digits) > 0; digits = digits[2:] {
		pair := (digits[0]-'0')*10 + digits[1] - '0'
		dst = append(dst, (pair<<1|morePairs)^invert)
	}
	dst[len(dst)-1] ^= morePairs
	return dst
}

// decodeDecimal returns the number with the smallest scale that it can have.
func decodeDecimal(src []byte) (v value.Value, rest []byte, err error) {
	var invert byte
	text := make([]byte, 0, 2*value.MaxDigits)
	switch {
	case src[0] == decimalZero:
		return value.OfDecimal(0, 0), src[1:], nil
	case src[0] < decimalZero:
		invert, text = 0xff, append(text, '-')
	}
	text, rest = append(text, '.'), src[1:]
	for more := true; more; rest = rest[1:] {
		if len(rest) == 0 {
			return v, src, ErrTruncated
		}
		code := rest[0] ^ invert
		text, more = append(text, '0'+code>>1/10, '0'+code>>1%10), code&morePairs != 0
	}
	text = strconv.AppendInt(append(bytes.TrimRight(text, "0"), 'e'), int64(src[0]^invert)-exponentZero, 10)
	if v, err = value.ParseDecimal(text); err != nil || !bytes.Equal(appendDecimal(text[:0], v), src[:len(src)-len(rest)]) {
		return value.Value{}, src, ErrEncoding
	}
	return v, rest, nil
}
