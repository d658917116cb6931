package keys

import (
	"encoding/binary"
	"math/bits"
	"strings"

	"lockstep/engine/value"
)

// MaxKey is the maximum size of an encoded key: 4 KiB. That is far more than useful keys
// need, but small enough for hundreds of keys to fit into a block of the store.
const MaxKey = 4 << 10

// The first byte of a column. If an int or uint does not fit into it, the first byte says
// how many bytes follow, so that longer numbers are further from zero.
const (
	codeFalse = 0x01
	codeTrue  = 0x02

	intZero     = 0x80 // the code of 0
	intFirst    = 0x09 // the code of the lowest int with one byte
	intLast     = 0xf6 // the code of the highest int with one byte
	minShortInt = intFirst - intZero
	maxShortInt = intLast - intZero

	uintZero     = 0x01
	maxShortUint = intLast - uintZero

	escape     = 0x00 // starts a null, and special bytes within strings
	nullMark   = 0x00
	endMark    = 0x01 // after escape: end of the string
	escapeMark = 0xff // after escape: a zero byte
)

// Append appends the encoding of one column. It panics for lists, maps and objects,
// because schemas don't allow such keys.
func Append(dst []byte, v value.Value) []byte {
	switch v.Kind() {
	case value.Null:
		return append(dst, escape, nullMark)
	case value.Bool:
		if v.Bool() {
			return append(dst, codeTrue)
		}
		return append(dst, codeFalse)
	case value.Int:
		return appendInt(dst, v.Int())
	case value.Uint:
		return appendUint(dst, v.Uint())
	case value.Double:
		return binary.BigEndian.AppendUint64(dst, flip(v))
	case value.String, value.Bytes:
		return appendText(dst, v.Str())
	case value.Timestamp:
		return appendUint(appendInt(dst, v.Seconds()), uint64(v.Nanos()))
	case value.Duration:
		return appendInt(dst, v.Duration())
	case value.Decimal:
		return appendDecimal(dst, v)
	case value.Date:
		return appendInt(dst, v.Days())
	}
	panic("keys: a " + v.Kind().String() + " has no place in a key")
}

// AppendTuple appends the encodings of several columns.
func AppendTuple(dst []byte, vals []value.Value) []byte {
	for _, v := range vals {
		dst = Append(dst, v)
	}
	return dst
}

func appendInt(dst []byte, i int64) []byte {
	switch {
	case i >= minShortInt && i <= maxShortInt:
		return append(dst, byte(i+intZero))
	case i > 0:
		n := byteLen(uint64(i))
		return appendBytes(append(dst, byte(intLast+n)), uint64(i), n)
	}
	n := byteLen(uint64(^i))
	return appendBytes(append(dst, byte(intFirst-n)), uint64(i), n)
}

func appendUint(dst []byte, u uint64) []byte {
	if u <= maxShortUint {
		return append(dst, byte(u+uintZero))
	}
	n := byteLen(u)
	return appendBytes(append(dst, byte(intLast+n)), u, n)
}

// byteLen returns the number of bytes of u without leading zeros.
func byteLen(u uint64) int { return (bits.Len64(u) + 7) / 8 }

// appendBytes appends the low n bytes of u in big-endian order.
func appendBytes(dst []byte, u uint64, n int) []byte {
	for n--; n >= 0; n-- {
		dst = append(dst, byte(u>>(8*n)))
	}
	return dst
}

// flip converts a double to an unsigned number with the same order.
func flip(v value.Value) uint64 {
	const sign = 1 << 63
	b := doubleBits(v)
	if b&sign != 0 {
		return ^b
	}
	return b | sign
}

func appendText(dst []byte, s string) []byte {
	for {
		zero := strings.IndexByte(s, 0)
		if zero < 0 {
			dst = append(dst, s...)
			return append(dst, escape, endMark)
		}
		dst = append(dst, s[:zero]...)
		dst = append(dst, escape, escapeMark)
		s = s[zero+1:]
	}
}
