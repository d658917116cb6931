package value

import (
	"bytes"
	"crypto/sha256"
	"math"
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// Canonicalizer writes the canonical form of JSON texts (RFC 8785): without white space,
// with members sorted by the UTF-16 code units of their names, and with a single way to
// write each string and number. Two texts have the same form if and only if they mean the
// same document. There is one extension of the RFC, which only knows doubles: integers of
// up to 64 bits keep all their digits, so that documents with different large amounts
// stay different.
//
// Invalid JSON is rejected with a *JSONError. That includes repeated names, strings that
// are not UTF-8, numbers too large for a double, and nesting over MaxDocumentDepth.
//
// A Canonicalizer reuses its buffers, so that calls cause no allocations. Its zero value
// is ready for use. It is not safe for concurrent use.
type Canonicalizer struct {
	cursor
	out     []byte
	members []member // members of the objects that are being read
	buffer  []byte   // for the output of Fingerprint
	exact   bool     // numbers that only a decimal can hold keep their digits
	rounded bool     // a number may have lost digits
}

// member is a member of an object in the output: its quoted name, a colon and the value.
type member struct {
	from, nameEnd, to int32
	simple            bool // the name is ASCII without escapes
}

// Append appends the canonical form of a JSON text.
func (c *Canonicalizer) Append(dst, raw []byte) ([]byte, error) {
	err := c.document(dst, raw, nil)
	out := c.out
	c.out = nil
	if err != nil {
		return dst, err
	}
	return out, nil
}

// Fingerprint returns the first half of the SHA-256 of a JSON text's canonical form,
// without the named members of the top-level object. A transaction's "id" is left out,
// because the fingerprint tells whether a second request with the same id has the same
// content.
func (c *Canonicalizer) Fingerprint(raw []byte, dropTopLevel ...string) (fp [16]byte, err error) {
	if err := c.document(c.buffer[:0], raw, dropTopLevel); err != nil {
		return fp, err
	}
	sum := sha256.Sum256(c.out)
	copy(fp[:], sum[:])
	if c.out = c.out[:0]; cap(c.out) <= keptBuffer {
		c.buffer = c.out
	}
	return fp, nil
}

// Fingerprints returns the Fingerprint, and a second one in which numbers keep the digits that only
// a decimal can hold. For nearly all documents they are the same.
func (c *Canonicalizer) Fingerprints(raw []byte, dropTopLevel ...string) (rounded, exact [16]byte, err error) {
	c.rounded = false
	if rounded, err = c.Fingerprint(raw, dropTopLevel...); err != nil || !c.rounded {
		return rounded, rounded, err
	}
	c.exact = true
	exact, err = c.Fingerprint(raw, dropTopLevel...)
	c.exact = false
	return rounded, exact, err
}

// keptBuffer is the largest buffer that is kept between calls, so that one large document
// does not use memory forever.
const keptBuffer = 64 << 10

// Canonicalize returns the canonical form of a JSON text; see Canonicalizer.
func Canonicalize(raw []byte) ([]byte, error) {
	var c Canonicalizer
	out, err := c.Append(make([]byte, 0, len(raw)), raw)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// Fingerprint is Canonicalizer.Fingerprint for a single use. It allocates two buffers.
func Fingerprint(raw []byte, dropTopLevel ...string) (fp [16]byte, err error) {
	const members = 16 // enough for most documents
	c := Canonicalizer{
		buffer:  make([]byte, 0, 2*len(raw)+16), // twice the size, to rearrange the members of the top level
		members: make([]member, 0, members),
	}
	return c.Fingerprint(raw, dropTopLevel...)
}

// document writes the whole text without the members in drop.
func (c *Canonicalizer) document(dst, raw []byte, drop []string) error {
	c.cursor = cursor{src: raw}
	c.out, c.members = dst, c.members[:0]
	defer func() { c.src = nil }()   // the caller owns the text
	if len(raw) > math.MaxInt32/16 { // keep offsets in the output within an int32
		return c.fault(reasonLong)
	}
	if err := c.value(0, drop); err != nil {
		return err
	}
	if c.at = skipSpace(c.src, c.at); c.at != len(c.src) {
		return c.fault(reasonTrailing)
	}
	return nil
}

// value writes the next value.
func (c *Canonicalizer) value(depth int, drop []string) *JSONError {
	c.at = skipSpace(c.src, c.at)
	if c.at >= len(c.src) {
		return c.fault(reasonEnd)
	}
	switch first := c.src[c.at]; first {
	case '"':
		return c.text()
	case '{', '[':
		if depth == MaxDocumentDepth {
			return c.fault(reasonDepth)
		}
		if first == '{' {
			return c.object(depth+1, drop)
		}
		return c.list(depth + 1)
	case 't':
		return c.literal("true")
	case 'f':
		return c.literal("false")
	case 'n':
		return c.literal("null")
	default:
		if first != '-' && !isDigit(first) {
			return c.fault(reasonValue)
		}
	}
	return c.number()
}

func (c *Canonicalizer) literal(word string) *JSONError {
	if !scanLiteral(c.src, c.at, word) {
		return c.fault(reasonValue)
	}
	c.at += len(word)
	c.out = append(c.out, word...)
	return nil
}

// text writes a string with the escapes of the canonical form.
func (c *Canonicalizer) text() *JSONError {
	end, plain, reason := scanString(c.src, c.at)
	if reason != "" {
		c.at = end
		return c.fault(reason)
	}
	if plain {
		c.out = append(c.out, c.src[c.at:end]...)
	} else {
		c.out = AppendJSONString(c.out, appendUnescaped(nil, c.src[c.at+1:end-1]))
	}
	c.at = end
	return nil
}

func (c *Canonicalizer) number() *JSONError {
	end, integer, ok := scanNumber(c.src, c.at)
	if !ok {
		c.at = end
		return c.fault(reasonNumber)
	}
	number := c.src[c.at:end]
	from := len(c.out)
	if c.out, ok = appendCanonicalNumber(c.out, number, integer); !ok {
		return c.fault(reasonNumberFit)
	}
	if len(number) > digitsOfDouble && !bytes.Equal(c.out[from:], number) {
		if !c.exact {
			c.rounded = true
		} else if exact, ok := beyondDouble(number); ok {
			c.out = AppendDecimal(c.out[:from], exact)
		}
	}
	c.at = end
	return nil
}

// digitsOfDouble is the number of digits that every double keeps.
const digitsOfDouble = 15

// beyondDouble returns the decimal of a number, unless the number is a way to print a double.
// Some libraries print 0.1 as 0.10000000000000001, and that must keep its fingerprint.
func beyondDouble(number []byte) (Value, bool) {
	exact, err := ParseDecimal(number)
	if err != nil {
		return Value{}, false
	}
	digits := len(bytes.TrimRight(AppendCoefficient(nil, exact), "0"))
	printed, _ := ParseDecimal(strconv.FormatFloat(DecimalToDouble(exact), 'g', digits, 64))
	return TrimDecimal(exact), !Equal(exact, printed)
}

// appendCanonicalNumber writes a number. If its exact value is an integer of 64 bits, it
// keeps all digits; otherwise it is written as the nearest double.
func appendCanonicalNumber(dst, number []byte, integer bool) ([]byte, bool) {
	if integer && len(number) <= 18 && number[0] != '-' {
		return append(dst, number...), true
	}
	if d, ok := parseNumeral(number); ok {
		if magnitude, err := d.whole(); err == nil && (!d.negative || magnitude <= 1<<63) {
			if d.negative {
				dst = append(dst, '-')
			}
			return AppendText(dst, OfUint(magnitude)), true
		}
	}
	v, err := ParseDouble(number)
	if err != nil {
		return dst, false
	}
	return AppendDouble(dst, v.Double()), true
}

func (c *Canonicalizer) list(depth int) *JSONError {
	c.out = append(c.out, '[')
	closed := c.open(']')
	for n := 0; !closed; n++ {
		if n > 0 {
			c.out = append(c.out, ',')
		}
		err := c.value(depth, nil)
		if err != nil {
			return err.within(string(AppendText(nil, OfInt(int64(n)))))
		}
		if closed, err = c.next(']'); err != nil {
			return err
		}
	}
	c.out = append(c.out, ']')
	return nil
}

func (c *Canonicalizer) object(depth int, drop []string) *JSONError {
	start, base, begin := c.at, len(c.members), len(c.out)
	c.out = append(c.out, '{')
	closed := c.open('}')
	for !closed {
		m, err := c.member(depth)
		if err != nil {
			return err
		}
		c.members = append(c.members, m)
		c.out = append(c.out, ',')
		if closed, err = c.next('}'); err != nil {
			return err
		}
	}
	if err := c.arrange(start, begin+1, c.members[base:], drop); err != nil {
		return err
	}
	c.members = c.members[:base]
	if len(c.out) > begin+1 {
		c.out = c.out[:len(c.out)-1] // the last comma
	}
	c.out = append(c.out, '}')
	return nil
}

// arrange sorts the members of an object in the output, which start at begin, and removes
// those in drop. Each member is followed by a comma.
func (c *Canonicalizer) arrange(start, begin int, members []member, drop []string) *JSONError {
	moved, twice := c.sort(members)
	if twice >= 0 {
		return c.twice(start, members[twice])
	}
	if !moved && len(drop) == 0 {
		return nil
	}
	end := len(c.out)
	for _, m := range members {
		if len(drop) > 0 && c.dropped(m, drop) {
			continue
		}
		c.out = append(c.out, c.out[m.from:m.to]...)
		c.out = append(c.out, ',')
	}
	c.out = append(c.out[:begin], c.out[end:]...)
	return nil
}

// dropped reports whether a member must be left out.
func (c *Canonicalizer) dropped(m member, drop []string) bool {
	for _, d := range drop {
		if name := c.out[m.from+1 : m.nameEnd-1]; string(name) == d || (!m.simple && c.name(m) == d) {
			return true
		}
	}
	return false
}

// sort sorts members by their names. It returns whether the order has changed, and the
// index of a repeated name, or -1.
func (c *Canonicalizer) sort(members []member) (moved bool, twice int) {
	if len(members) > insertionMax {
		return c.sortMany(members)
	}
	for i := 1; i < len(members); i++ {
		for j := i; j > 0; j-- {
			order := c.compareNames(members[j-1], members[j])
			if order == 0 {
				return moved, j
			}
			if order < 0 {
				break
			}
			members[j-1], members[j] = members[j], members[j-1]
			moved = true
		}
	}
	return moved, -1
}

func (c *Canonicalizer) sortMany(members []member) (moved bool, twice int) {
	moved = !slices.IsSortedFunc(members, c.compareNames)
	if moved {
		slices.SortFunc(members, c.compareNames)
	}
	for i := 1; i < len(members); i++ {
		if c.compareNames(members[i-1], members[i]) == 0 {
			return moved, i
		}
	}
	return moved, -1
}

// member writes a name, the colon and the value.
func (c *Canonicalizer) member(depth int) (m member, err *JSONError) {
	m.from = int32(len(c.out))
	c.at = skipSpace(c.src, c.at)
	if err := c.text(); err != nil {
		return m, err
	}
	m.nameEnd = int32(len(c.out))
	m.simple = simpleName(c.out[m.from+1 : m.nameEnd-1])
	if err := c.colon(); err != nil {
		return m, err
	}
	c.out = append(c.out, ':')
	if err := c.value(depth, nil); err != nil {
		return m, err.within(c.name(m))
	}
	m.to = int32(len(c.out))
	return m, nil
}

// name returns the name of a member.
func (c *Canonicalizer) name(m member) string {
	return string(appendUnescaped(nil, c.out[m.from+1:m.nameEnd-1]))
}

func (c *Canonicalizer) twice(start int, m member) *JSONError {
	err := &JSONError{Offset: start, Reason: reasonTwice}
	return err.within(c.name(m))
}

// compareNames compares two members by the UTF-16 code units of their names. For ASCII
// names without escapes, that is the same order as by bytes.
func (c *Canonicalizer) compareNames(a, b member) int {
	x, y := c.out[a.from+1:a.nameEnd-1], c.out[b.from+1:b.nameEnd-1]
	if a.simple && b.simple {
		return bytes.Compare(x, y)
	}
	return slices.Compare(utf16Units(x), utf16Units(y))
}

func simpleName(name []byte) bool {
	for _, b := range name {
		if b >= utf8.RuneSelf || b == '\\' {
			return false
		}
	}
	return true
}

// utf16Units returns a name in the form in which RFC 8785 compares names.
func utf16Units(name []byte) []uint16 {
	return utf16.Encode([]rune(string(appendUnescaped(nil, name))))
}
