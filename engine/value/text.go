package value

import (
	"encoding/base64"
	"strings"
	"unicode/utf8"
)

// ParseText parses a scalar in the form that URLs use for keys: text without quotes,
// decimal numbers, base64url with or without padding, true and false, RFC 3339
// timestamps and dates, and durations in seconds with an s. Errors are ErrSyntax, ErrFraction,
// ErrNegative and ErrRange. Types that are not scalars give ErrSyntax.
func ParseText(kind Kind, text string) (Value, error) {
	switch kind {
	case Bool:
		switch text {
		case "true":
			return OfBool(true), nil
		case "false":
			return OfBool(false), nil
		}
	case Int:
		return ParseIntDigits(text)
	case Uint:
		return ParseUintDigits(text)
	case Double:
		return ParseDouble(text)
	case String:
		if utf8.ValidString(text) {
			return OfString(text), nil
		}
	case Bytes:
		return parseBytesURL(text)
	case Timestamp:
		return ParseTimestamp(text)
	case Duration:
		return ParseDuration(text)
	case Decimal:
		return ParseDecimal(text)
	case Date:
		return ParseDate(text)
	}
	return Value{}, ErrSyntax
}

// parseBytesURL parses base64url with or without padding.
func parseBytesURL(text string) (Value, error) {
	if len(text)%4 == 0 {
		for range 2 { // four characters encode at least one byte, so at most two are padding
			text = strings.TrimSuffix(text, "=")
		}
	}
	return decodeBase64(base64.RawURLEncoding.Strict(), text)
}

// AppendText appends a scalar in the form of ParseText.
func AppendText(dst []byte, v Value) []byte {
	switch v.Kind() {
	case Bool, Int, Uint, String:
		return appendKeyText(dst, v)
	case Double:
		return AppendDouble(dst, v.Double())
	case Bytes:
		return base64.RawURLEncoding.AppendEncode(dst, []byte(v.Str()))
	case Timestamp:
		return AppendTimestamp(dst, v)
	case Duration:
		return AppendDuration(dst, v.Duration())
	case Decimal:
		return AppendDecimal(dst, v)
	case Date:
		return AppendDate(dst, v)
	}
	return dst
}
