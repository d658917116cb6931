package value

import (
	"strconv"
	"unicode/utf8"
)

// JSONError says where and why a text is not valid.
type JSONError struct {
	Offset  int    // position in the text, in bytes
	Pointer string // RFC 6901 pointer to the invalid value, "" for the whole text
	Reason  string // the reason, for users
}

// Error returns the place and the reason.
func (e *JSONError) Error() string {
	if e.Pointer == "" {
		return "offset " + strconv.Itoa(e.Offset) + ": " + e.Reason
	}
	return e.Pointer + " (offset " + strconv.Itoa(e.Offset) + "): " + e.Reason
}

// within adds a step at the front of the pointer, while the error is returned through the
// containers.
func (e *JSONError) within(step string) *JSONError {
	e.Pointer = "/" + pointerStep(step) + e.Pointer
	return e
}

// pointerStep escapes a name for a JSON pointer (RFC 6901, 3).
func pointerStep(name string) string {
	var out []byte
	for i := range len(name) {
		switch name[i] {
		case '~':
			out = append(out, "~0"...)
		case '/':
			out = append(out, "~1"...)
		default:
			out = append(out, name[i])
		}
	}
	return string(out)
}

// cursor is a position in a JSON text that is read from left to right.
type cursor struct {
	src []byte
	at  int
}

// fault returns an error at the present position.
func (c *cursor) fault(reason string) *JSONError {
	return &JSONError{Offset: c.at, Reason: reason}
}

// open enters a container. If it is empty, open also leaves it and returns true.
func (c *cursor) open(closing byte) (closed bool) {
	c.at = skipSpace(c.src, c.at+1)
	if c.at < len(c.src) && c.src[c.at] == closing {
		c.at++
		return true
	}
	return false
}

// next reads the character after an element: a comma, or the closing bracket.
func (c *cursor) next(closing byte) (closed bool, err *JSONError) {
	c.at = skipSpace(c.src, c.at)
	if c.at >= len(c.src) {
		return false, c.fault(reasonEnd)
	}
	found := c.src[c.at]
	if found != ',' && found != closing {
		return false, c.fault(reasonComma)
	}
	c.at++
	return found == closing, nil
}

// colon reads the colon after a name.
func (c *cursor) colon() *JSONError {
	if c.at = skipSpace(c.src, c.at); c.at >= len(c.src) || c.src[c.at] != ':' {
		return c.fault(reasonColon)
	}
	c.at++
	return nil
}

const (
	reasonEnd       = "the text ends too early"
	reasonValue     = "a JSON value is wanted here"
	reasonTrailing  = "more text after the value"
	reasonString    = "a string is wanted here"
	reasonControl   = "a control character in a string must be escaped"
	reasonEscape    = "no such escape in a string"
	reasonSurrogate = "a surrogate in a string without its other half"
	reasonUTF8      = "a string is not valid UTF-8"
	reasonNumber    = "not a number of JSON"
	reasonColon     = "a colon is wanted after a name"
	reasonComma     = "a comma or the closing bracket is wanted here"
	reasonTwice     = "the same name twice in one object"
	reasonDepth     = "nested too deep"
	reasonLong      = "the text is too long"
	reasonNumberFit = "number that neither an int nor a double can hold"
)

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// skipSpace returns the position of the next byte that is not white space.
func skipSpace(src []byte, i int) int {
	for i < len(src) && (src[i] == ' ' || src[i] == '\n' || src[i] == '\t' || src[i] == '\r') {
		i++
	}
	return i
}

// scanNumber reads the JSON number at i. It returns the end, and whether it has neither
// point nor exponent.
func scanNumber[T Text](src T, i int) (end int, integer, ok bool) {
	if i < len(src) && src[i] == '-' {
		i++
	}
	switch {
	case i >= len(src) || !isDigit(src[i]):
		return i, false, false
	case src[i] == '0':
		i++
	default:
		i = skipDigits(src, i)
	}
	integer = true
	if i < len(src) && src[i] == '.' {
		integer = false
		if first := i + 1; first == skipDigits(src, first) {
			return first, false, false
		}
		i = skipDigits(src, i+1)
	}
	if i < len(src) && src[i]|0x20 == 'e' {
		integer = false
		i++
		if i < len(src) && (src[i] == '+' || src[i] == '-') {
			i++
		}
		first := i
		if i = skipDigits(src, i); i == first {
			return i, false, false
		}
	}
	return i, integer, true
}

// skipDigits returns the position of the next byte that is not a digit.
func skipDigits[T Text](src T, i int) int {
	for i < len(src) && isDigit(src[i]) {
		i++
	}
	return i
}

// scanString reads the JSON string whose opening quote is at i. The end is the position
// after its closing quote. plain means that it has no escapes. If the string is invalid,
// the reason is set, and end is the position of the error.
func scanString(src []byte, i int) (end int, plain bool, reason string) {
	if i >= len(src) {
		return i, false, reasonEnd
	}
	if src[i] != '"' {
		return i, false, reasonString
	}
	plain = true
	for i++; i < len(src); {
		switch c := src[i]; {
		case c == '"':
			return i + 1, plain, ""
		case c == '\\':
			plain = false
			n, reason := scanEscape(src[i:])
			if reason != "" {
				return i, false, reason
			}
			i += n
		case c < 0x20:
			return i, false, reasonControl
		case c < utf8.RuneSelf:
			i++
		default:
			r, n := utf8.DecodeRune(src[i:])
			if r == utf8.RuneError && n == 1 {
				return i, false, reasonUTF8
			}
			i += n
		}
	}
	return i, false, reasonEnd
}

// scanEscape returns the length of the escape at the start of src.
func scanEscape(src []byte) (n int, reason string) {
	if len(src) < 2 {
		return 0, reasonEnd
	}
	switch src[1] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return 2, ""
	case 'u':
	default:
		return 0, reasonEscape
	}
	unit, ok := hexUnit(src)
	switch {
	case !ok:
		return 0, reasonEscape
	case unit < 0xD800 || unit > 0xDFFF:
		return 6, ""
	case unit > 0xDBFF:
		return 0, reasonSurrogate
	}
	if low, ok := hexUnit(src[6:]); ok && low >= 0xDC00 && low <= 0xDFFF {
		return 12, ""
	}
	return 0, reasonSurrogate
}

// hexUnit reads \uXXXX at the start of src.
func hexUnit(src []byte) (unit rune, ok bool) {
	if len(src) < 6 || src[0] != '\\' || src[1] != 'u' {
		return 0, false
	}
	for _, c := range src[2:6] {
		switch {
		case isDigit(c):
			unit = unit<<4 | rune(c-'0')
		case c|0x20 >= 'a' && c|0x20 <= 'f':
			unit = unit<<4 | rune(c|0x20-'a'+10)
		default:
			return 0, false
		}
	}
	return unit, true
}

// appendUnescaped appends the decoded content of a string. The content has no quotes and
// was scanned before.
func appendUnescaped(dst, content []byte) []byte {
	for i := 0; i < len(content); {
		if content[i] != '\\' {
			dst = append(dst, content[i])
			i++
			continue
		}
		r, n := unescape(content[i:])
		dst = utf8.AppendRune(dst, r)
		i += n
	}
	return dst
}

// unescape decodes the escape at the start of src and returns its length.
func unescape(src []byte) (r rune, n int) {
	switch src[1] {
	case 'b':
		return '\b', 2
	case 'f':
		return '\f', 2
	case 'n':
		return '\n', 2
	case 'r':
		return '\r', 2
	case 't':
		return '\t', 2
	case 'u':
	default:
		return rune(src[1]), 2
	}
	high, _ := hexUnit(src)
	if high < 0xD800 || high > 0xDFFF {
		return high, 6
	}
	low, _ := hexUnit(src[6:])
	return (high-0xD800)<<10 | (low - 0xDC00) + 0x10000, 12
}

// scanLiteral reports whether true, false or null is at i.
func scanLiteral(src []byte, i int, word string) bool {
	return len(src)-i >= len(word) && string(src[i:i+len(word)]) == word
}
