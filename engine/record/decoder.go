package record

import "encoding/binary"

// AppendNumbers appends numbers in the form that Decoder.Number reads.
func AppendNumbers[T uint32 | uint64](dst []byte, numbers ...T) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

// AppendTexts appends texts in the form that Decoder.Text and Decoder.Bytes read.
func AppendTexts[T string | []byte](dst []byte, texts ...T) []byte {
	for _, t := range texts {
		dst = append(binary.AppendUvarint(dst, uint64(len(t))), t...)
	}
	return dst
}

// Decoder reads consecutive fields. After a failure no bytes are left, and every read returns zero.
// The slices that it returns refer to its source.
type Decoder struct {
	rest           []byte
	failed, strict bool
}

// NewDecoder returns a decoder that accepts padded numbers, such as 80 00 for 0.
func NewDecoder(src []byte) Decoder { return Decoder{rest: src} }

// NewStrictDecoder returns a decoder that refuses padded numbers, so a record has only one form.
func NewStrictDecoder(src []byte) Decoder { return Decoder{rest: src, strict: true} }

// Fail marks the record as damaged, for a reason that only the caller can see.
func (d *Decoder) Fail() { d.rest, d.failed = nil, true }

// Failed reports whether a read has failed or Fail was called.
func (d *Decoder) Failed() bool { return d.failed }

// Done reports whether all bytes were read without a failure.
func (d *Decoder) Done() bool { return !d.failed && len(d.rest) == 0 }

// Rest returns the bytes that are left, without reading them.
func (d *Decoder) Rest() []byte { return d.rest }

// Fixed reads n bytes. It also skips a field that the caller has decoded from Rest.
func (d *Decoder) Fixed(n int) []byte {
	if n < 0 || n > len(d.rest) {
		d.Fail()
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

// Byte reads one byte.
func (d *Decoder) Byte() byte {
	if b := d.Fixed(1); b != nil {
		return b[0]
	}
	return 0
}

// Number reads an unsigned varint.
func (d *Decoder) Number() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 || d.strict && n > 1 && d.rest[n-1] == 0 {
		d.Fail()
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

// UpTo reads a number and refuses it if it exceeds most.
func (d *Decoder) UpTo(most uint64) uint64 {
	v := d.Number()
	if v > most {
		d.Fail()
		return 0
	}
	return v
}

// Count reads the length of a list whose elements take at least a byte each.
func (d *Decoder) Count() int {
	n := d.Number()
	if n > uint64(len(d.rest)) {
		d.Fail()
		return 0
	}
	return int(n)
}

// Bytes reads a length and that many bytes.
func (d *Decoder) Bytes() []byte { return d.Fixed(d.Count()) }

// Text is like Bytes, but returns a copy.
func (d *Decoder) Text() string { return string(d.Bytes()) }

// TextUpTo reads a text and refuses it if it has more than most bytes.
func (d *Decoder) TextUpTo(most int) string { return string(d.Fixed(int(d.UpTo(uint64(most))))) }
