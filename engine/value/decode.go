package value

import (
	"encoding/binary"
	"strings"
	"unicode/utf8"
	"unsafe"
)

// Form describes the objects within a value to the decoder, because encoded objects have
// their fields but not their shape. A nil Form means that there are no objects. Forms are
// built once for each type and shared.
type Form struct {
	Shape  *Shape  // the value is an object of this shape (or null)
	Fields []*Form // forms of its fields, parallel to Shape.Fields; nil: there are no objects in them
	Elem   *Form   // the value is a list or map with elements or values of this form
}

// field returns the form of the i-th field of an object.
func (f *Form) field(i int) *Form {
	if f.Fields == nil {
		return nil
	}
	return f.Fields[i]
}

// DecodeBinary decodes the value at the start of src, which must not have objects, and
// returns the remaining bytes. It copies strings, so src may be reused. Its memory is
// limited by a multiple of the length of src: impossible counts are rejected before
// anything is allocated. Errors are ErrTruncated, ErrEncoding and ErrShape.
func DecodeBinary(src []byte) (v Value, rest []byte, err error) {
	return DecodeForm(src, nil)
}

// DecodeForm is DecodeBinary for a value with objects, as described by the form.
func DecodeForm(src []byte, form *Form) (v Value, rest []byte, err error) {
	d := Decoder{src: view(src), budget: len(src)}
	v, err = d.value(form, 0)
	return v, src[d.at:], err
}

// SkipBinary returns the bytes after the value at the start of src, without decoding it.
func SkipBinary(src []byte) (rest []byte, err error) {
	d := Decoder{src: view(src), budget: len(src)}
	err = d.Skip()
	return src[d.at:], err
}

// Decoder decodes consecutive values, such as the columns of a row. All their strings
// share one copy of the bytes, which is made for the first string. So a row needs only
// one allocation for all its texts.
type Decoder struct {
	src    string // a view of the caller's bytes
	owned  string // our copy, "" until it is needed
	shared bool   // strings are parts of owned instead of separate copies
	at     int
	budget int // maximum number of elements in the remaining bytes, at one byte each
}

// NewDecoder returns a decoder for src, which must not change while the decoder is used.
func NewDecoder(src []byte) Decoder {
	return Decoder{src: view(src), shared: true, budget: len(src)}
}

// view returns the bytes as a string, without a copy. The decoder never returns parts of
// it.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Done reports whether all bytes have been read.
func (d *Decoder) Done() bool { return d.at == len(d.src) }

// Next decodes a value of the given form; see DecodeBinary for the errors.
func (d *Decoder) Next(form *Form) (Value, error) { return d.value(form, 0) }

// Uvarint decodes an unsigned varint between values. It accepts only the shortest form.
func (d *Decoder) Uvarint() (uint64, error) {
	var u uint64
	for shift := uint(0); d.at < len(d.src); shift += 7 {
		b := d.src[d.at]
		d.at++
		if shift == 63 && b > 1 {
			return 0, ErrEncoding
		}
		u |= uint64(b&0x7f) << shift
		if b < 0x80 {
			if b == 0 && shift > 0 {
				return 0, ErrEncoding
			}
			return u, nil
		}
	}
	return 0, ErrTruncated
}

// varint decodes a zigzag varint.
func (d *Decoder) varint() (int64, error) {
	u, err := d.Uvarint()
	return int64(u>>1) ^ -int64(u&1), err
}

// value decodes a value at a nesting depth.
func (d *Decoder) value(form *Form, depth int) (Value, error) {
	if d.at >= len(d.src) {
		return Value{}, ErrTruncated
	}
	tag := d.src[d.at]
	if form != nil && form.Shape != nil && tag != tagObject && tag != tagNull {
		return Value{}, ErrShape
	}
	d.at++
	if tag >= tagShortString {
		return d.text(String, int(tag&^tagShortString))
	}
	if tag >= tagSmallInt {
		return OfInt(int64(tag &^ tagSmallInt)), nil
	}
	switch tag {
	case tagNull:
		return Value{}, nil
	case tagFalse, tagTrue:
		return OfBool(tag == tagTrue), nil
	case tagInt, tagJSONInt:
		return d.int(tag == tagJSONInt)
	case tagUint:
		u, err := d.Uvarint()
		return OfUint(u), err
	case tagDouble:
		return d.double()
	case tagString, tagBytes:
		return d.longText(tag)
	case tagTimestamp:
		return d.timestamp()
	case tagDuration:
		n, err := d.varint()
		return OfDuration(n), err
	case tagDecimal:
		return d.decimal()
	case tagWideDecimal:
		return d.wideDecimal()
	case tagDate:
		days, err := d.varint()
		if !ValidDate(days) {
			return Value{}, ErrEncoding
		}
		return OfDate(days), err
	case tagList, tagMap, tagObject:
		return d.composite(tag, form, depth+1)
	}
	return Value{}, ErrEncoding
}

// int decodes an int with a tag of its own.
func (d *Decoder) int(fromJSON bool) (Value, error) {
	i, err := d.varint()
	if err != nil {
		return Value{}, err
	}
	v := OfInt(i)
	if fromJSON {
		v = OfJSONInt(i)
	}
	if uint64(i) < smallInts || v.fromJSON() != fromJSON {
		return Value{}, ErrEncoding
	}
	return v, nil
}

func (d *Decoder) double() (Value, error) {
	if len(d.src)-d.at < 8 {
		return Value{}, ErrTruncated
	}
	bits := binary.BigEndian.Uint64([]byte(d.src[d.at : d.at+8]))
	d.at += 8
	if !finite(bits) {
		return Value{}, ErrEncoding
	}
	return Value{head: uint64(Double), bits: bits}, nil
}

func (d *Decoder) timestamp() (Value, error) {
	seconds, err := d.varint()
	if err != nil {
		return Value{}, err
	}
	nanos, err := d.Uvarint()
	if err != nil {
		return Value{}, err
	}
	if nanos >= nanosPerSecond || !ValidTimestamp(seconds, int32(nanos)) {
		return Value{}, ErrEncoding
	}
	return OfTimestamp(seconds, int32(nanos)), nil
}

// longText decodes bytes, or a string that is too long for a short tag.
func (d *Decoder) longText(tag byte) (Value, error) {
	n, err := d.Uvarint()
	if err != nil {
		return Value{}, err
	}
	if n > uint64(len(d.src)-d.at) {
		return Value{}, ErrTruncated
	}
	if tag == tagBytes {
		return d.text(Bytes, int(n))
	}
	if n < shortStrings {
		return Value{}, ErrEncoding
	}
	return d.text(String, int(n))
}

// text returns the next n bytes.
func (d *Decoder) text(kind Kind, n int) (Value, error) {
	if n > len(d.src)-d.at {
		return Value{}, ErrTruncated
	}
	from, to := d.at, d.at+n
	if kind == String && !utf8.ValidString(d.src[from:to]) {
		return Value{}, ErrEncoding
	}
	d.at = to
	if n == 0 {
		return ofText(kind, ""), nil
	}
	if !d.shared {
		return ofText(kind, strings.Clone(d.src[from:to])), nil
	}
	if d.owned == "" {
		d.owned = strings.Clone(d.src)
	}
	return ofText(kind, d.owned[from:to]), nil
}

// count decodes the number of elements of a container, each of which has the given number
// of values. Every value takes at least a byte, so all containers together can't have
// more values than there are bytes. A small input that claims millions of elements is
// rejected here.
func (d *Decoder) count(values uint64) (int, error) {
	n, err := d.Uvarint()
	if err != nil {
		return 0, err
	}
	if n > uint64(d.budget)/values {
		return 0, ErrTruncated
	}
	d.budget -= int(n * values)
	return int(n), nil
}

// composite decodes a list, a map or an object.
func (d *Decoder) composite(tag byte, form *Form, depth int) (Value, error) {
	if depth > MaxDepth {
		return Value{}, ErrEncoding
	}
	if tag == tagMap {
		return d.mapping(form, depth)
	}
	object := tag == tagObject
	if object != (form != nil && form.Shape != nil) {
		return Value{}, ErrShape
	}
	n, err := d.count(1)
	if err != nil {
		return Value{}, err
	}
	if object && n != len(form.Shape.Fields) {
		return Value{}, ErrShape
	}
	elems := make([]Value, n)
	for i := range elems {
		if elems[i], err = d.value(form.part(object, i), depth); err != nil {
			return Value{}, err
		}
	}
	if object {
		return OfObject(form.Shape, elems), nil
	}
	return OfList(elems), nil
}

// part returns the form of the i-th element.
func (f *Form) part(object bool, i int) *Form {
	switch {
	case f == nil:
		return nil
	case object:
		return f.field(i)
	}
	return f.Elem
}

// mapping decodes the entries of a map, whose keys must be ascending.
func (d *Decoder) mapping(form *Form, depth int) (Value, error) {
	n, err := d.count(2)
	if err != nil {
		return Value{}, err
	}
	both := make([]Value, 2*n)
	keys, vals := both[:n:n], both[n:]
	size := Size{Nodes: 1, Depth: 1}
	for i := range keys {
		if keys[i], err = d.value(nil, depth); err != nil {
			return Value{}, err
		}
		if !keys[i].IsKey() || (i > 0 && CompareKeys(keys[i-1], keys[i]) >= 0) {
			return Value{}, ErrEncoding
		}
		if vals[i], err = d.value(form.part(false, i), depth); err != nil {
			return Value{}, err
		}
		size.add(keys[i])
		size.add(vals[i])
	}
	if textRepeats(keys) {
		return Value{}, ErrEncoding
	}
	return ofComposite(Map, &Composite{elems: vals, keys: keys, size: size}), nil
}

// Skip skips one value of any form without creating it.
func (d *Decoder) Skip() error {
	// pending is the number of values that remain to be skipped. Without recursion, deep
	// nesting can't exhaust the stack.
	for pending := 1; pending > 0; pending-- {
		parts, err := d.skipOne()
		if err != nil {
			return err
		}
		pending += parts
	}
	return nil
}

// skipOne skips a tag and its content. It returns how many values follow as its parts.
func (d *Decoder) skipOne() (parts int, err error) {
	if d.at >= len(d.src) {
		return 0, ErrTruncated
	}
	tag := d.src[d.at]
	d.at++
	switch {
	case tag >= tagShortString:
		return 0, d.advance(uint64(tag &^ tagShortString))
	case tag >= tagSmallInt || tag <= tagTrue:
		return 0, nil
	}
	switch tag {
	case tagDouble:
		return 0, d.advance(8)
	case tagString, tagBytes:
		n, err := d.Uvarint()
		if err != nil {
			return 0, err
		}
		return 0, d.advance(n)
	case tagWideDecimal:
		return 0, d.advance(1 + wideBytes)
	case tagTimestamp, tagDecimal:
		if _, err := d.Uvarint(); err != nil {
			return 0, err
		}
		_, err = d.Uvarint()
		return 0, err
	case tagList, tagObject:
		return d.count(1)
	case tagMap:
		entries, err := d.count(2)
		return 2 * entries, err
	case tagInt, tagJSONInt, tagUint, tagDuration, tagDate:
		_, err = d.Uvarint()
		return 0, err
	}
	return 0, ErrEncoding
}

// advance skips n bytes.
func (d *Decoder) advance(n uint64) error {
	if n > uint64(len(d.src)-d.at) {
		return ErrTruncated
	}
	d.at += int(n)
	return nil
}
