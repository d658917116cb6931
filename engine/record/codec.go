package record

import "encoding/binary"

// Form says how a Codec stores numbers, including lengths and flags. It is part of a stored format.
type Form byte

// The forms.
const (
	Unsigned Form = iota // a negative number takes ten bytes
	Signed               // zigzag, as in encoding/binary
)

// Codec appends fields to a record, or reads them from it. A function lists the fields by passing
// the Codec to Numbers, Texts, Flags, List and Optional.
//
// To write, pass a new Codec to that function directly: both it and the record can then stay on the
// stack. To read, call Decode.
type Codec struct {
	Buf              []byte // what has been written, or what is left to read
	Form             Form
	reading, damaged bool
}

// Decode fills the fields that a function lists, and reports whether src has exactly those. Byte
// slices refer to src. Padded numbers are accepted, and numbers are cut to the size of their fields.
func Decode(src []byte, f Form, fields func(*Codec)) bool {
	c := Codec{Buf: src, Form: f, reading: true}
	fields(&c)
	return !c.damaged && len(c.Buf) == 0
}

// Reading reports whether the fields are being filled.
func (c *Codec) Reading() bool { return c.reading }

// More reports whether bytes are left to read. So a record can end in fields that older ones lack.
func (c *Codec) More() bool { return c.reading && len(c.Buf) > 0 }

func (c *Codec) fail() { c.Buf, c.damaged = nil, true }

// Numbers lists fields that are integers.
func Numbers[T ~byte | ~int | ~int64 | ~uint32 | ~uint64](c *Codec, fields ...*T) {
	for _, f := range fields {
		switch {
		case c.reading:
			v, n := binary.Uvarint(c.Buf)
			if n <= 0 {
				c.fail()
				return
			}
			if c.Form == Signed {
				v = v>>1 ^ -(v & 1)
			}
			*f, c.Buf = T(v), c.Buf[n:]
		case c.Form == Signed:
			c.Buf = binary.AppendVarint(c.Buf, int64(*f))
		default:
			c.Buf = binary.AppendUvarint(c.Buf, uint64(*f))
		}
	}
}

// Texts lists fields that are strings or bytes.
func Texts[T string | []byte](c *Codec, fields ...*T) {
	for _, f := range fields {
		if n := c.length(len(*f)); c.reading {
			*f, c.Buf = T(c.Buf[:n:n]), c.Buf[n:]
		} else {
			c.Buf = append(c.Buf, *f...)
		}
	}
}

// length codes the number of elements that follow. Each takes at least a byte.
func (c *Codec) length(n int) int {
	if Numbers(c, &n); c.reading && (n < 0 || n > len(c.Buf)) {
		c.fail()
		return 0
	}
	return n
}

// Flags lists fields that are the bits of one number, the lowest first. Other bits are ignored.
func Flags(c *Codec, fields ...*bool) {
	bits := 0
	for i, f := range fields {
		if *f {
			bits |= 1 << i
		}
	}
	Numbers(c, &bits)
	for i, f := range fields {
		*f = bits&(1<<i) != 0
	}
}

// List lists a slice. each lists the fields of an element, which must take at least a byte.
func List[T any](c *Codec, elems *[]T, each func(*T, *Codec)) {
	if n := c.length(len(*elems)); c.reading {
		*elems = make([]T, n)
	}
	for i := range *elems {
		each(&(*elems)[i], c)
	}
}

// Optional lists a pointer that may be nil.
func Optional[T any](c *Codec, field **T, fields func(*T, *Codec)) {
	present := *field != nil
	if Flags(c, &present); !present {
		return
	}
	if c.reading {
		*field = new(T)
	}
	fields(*field, c)
}
