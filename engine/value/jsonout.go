package value

import (
	"bytes"
	"encoding/base64"
	"strconv"
	"unicode/utf8"
)

// AppendJSON appends the value as in outcomes and rows. An int or uint beyond ±(2^53-1)
// is written as a string unless it came from JSON. Bytes are base64, timestamps RFC 3339,
// and durations seconds with an s. Maps are written in key order, and objects in byte
// order of their field names. Decimals and dates are strings. The result is always valid JSON.
func AppendJSON(dst []byte, v Value) []byte { return appendJSON(dst, v, 0) }

// AppendRawJSON is AppendJSON with every int and uint as a number: the content of a json
// column.
func AppendRawJSON(dst []byte, v Value) []byte { return appendJSON(dst, v, rawInts) }

// AppendPointedJSON is AppendJSON with ".0" after each whole double, so that FromJSON reads a double.
func AppendPointedJSON(dst []byte, v Value) []byte { return appendJSON(dst, v, pointedDoubles) }

// jsonForm has flags that say how numbers are written.
type jsonForm uint8

const (
	rawInts jsonForm = 1 << iota
	pointedDoubles
)

func appendJSON(dst []byte, v Value, form jsonForm) []byte {
	switch v.Kind() {
	case Null:
		return append(dst, "null"...)
	case Bool:
		return strconv.AppendBool(dst, v.Bool())
	case Int:
		return appendInt(dst, v.Int(), form&rawInts != 0 || v.fromJSON())
	case Uint:
		if v.bits > MaxSafeInt && form&rawInts == 0 {
			dst = append(dst, '"')
			dst = strconv.AppendUint(dst, v.bits, 10)
			return append(dst, '"')
		}
		return strconv.AppendUint(dst, v.bits, 10)
	case Double:
		start := len(dst)
		dst = AppendDouble(dst, v.Double())
		if form&pointedDoubles != 0 && !bytes.ContainsAny(dst[start:], ".e") {
			dst = append(dst, ".0"...)
		}
		return dst
	case String:
		return AppendJSONString(dst, v.Str())
	case Bytes:
		dst = append(dst, '"')
		dst = base64.StdEncoding.AppendEncode(dst, []byte(v.Str()))
		return append(dst, '"')
	case Timestamp:
		dst = append(dst, '"')
		dst = AppendTimestamp(dst, v)
		return append(dst, '"')
	case Duration:
		dst = append(dst, '"')
		dst = AppendDuration(dst, v.Duration())
		return append(dst, '"')
	case Decimal, Date:
		return append(AppendText(append(dst, '"'), v), '"')
	case List:
		return appendList(dst, v.Comp(), form)
	case Map:
		return appendMap(dst, v.Comp(), form)
	}
	return appendObject(dst, v.Comp(), form)
}

// appendInt writes an int as a number if all JSON readers can represent it, or if number
// is set.
func appendInt(dst []byte, i int64, number bool) []byte {
	if number || (i >= -MaxSafeInt && i <= MaxSafeInt) {
		return strconv.AppendInt(dst, i, 10)
	}
	dst = append(dst, '"')
	dst = strconv.AppendInt(dst, i, 10)
	return append(dst, '"')
}

func appendList(dst []byte, c *Composite, form jsonForm) []byte {
	dst = append(dst, '[')
	for i, e := range c.elems {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendJSON(dst, e, form)
	}
	return append(dst, ']')
}

func appendMap(dst []byte, c *Composite, form jsonForm) []byte {
	dst = append(dst, '{')
	for i, k := range c.keys {
		if i > 0 {
			dst = append(dst, ',')
		}
		if k.Kind() == String {
			dst = AppendJSONString(dst, k.Str())
		} else {
			dst = append(dst, '"')
			dst = appendKeyText(dst, k)
			dst = append(dst, '"')
		}
		dst = append(dst, ':')
		dst = appendJSON(dst, c.elems[i], form)
	}
	return append(dst, '}')
}

func appendObject(dst []byte, c *Composite, form jsonForm) []byte {
	dst = append(dst, '{')
	for n, m := range c.shape.members {
		if n > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, m.quoted...)
		dst = appendJSON(dst, c.elems[m.field], form)
	}
	return append(dst, '}')
}

// AppendJSONString appends a JSON string with exactly the escapes of RFC 8785. Invalid
// UTF-8 is replaced by U+FFFD.
func AppendJSONString[T Text](dst []byte, s T) []byte {
	dst = append(dst, '"')
	start := 0
	for i := 0; i < len(s); {
		c := s[i]
		if c >= utf8.RuneSelf {
			r, n := decodeRune(s[i:])
			if r == utf8.RuneError && n == 1 {
				dst = append(dst, s[start:i]...)
				dst = append(dst, "\uFFFD"...)
				start = i + 1
			}
			i += n
			continue
		}
		if c >= 0x20 && c != '"' && c != '\\' {
			i++
			continue
		}
		dst = append(dst, s[start:i]...)
		dst = appendEscape(dst, c)
		i++
		start = i
	}
	dst = append(dst, s[start:]...)
	return append(dst, '"')
}

// decodeRune reads one character.
func decodeRune[T Text](s T) (rune, int) {
	return utf8.DecodeRuneInString(string(s[:min(len(s), utf8.UTFMax)]))
}

// appendEscape appends the escape of a control character, a quote or a backslash.
func appendEscape(dst []byte, c byte) []byte {
	switch c {
	case '"', '\\':
		return append(dst, '\\', c)
	case '\b':
		return append(dst, '\\', 'b')
	case '\f':
		return append(dst, '\\', 'f')
	case '\n':
		return append(dst, '\\', 'n')
	case '\r':
		return append(dst, '\\', 'r')
	case '\t':
		return append(dst, '\\', 't')
	}
	const hex = "0123456789abcdef"
	return append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
}
