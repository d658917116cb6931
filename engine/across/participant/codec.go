package participant

import (
	"encoding/binary"
	"errors"
)

// version is the first byte of every record.
const version = 1

var errDamaged = errors.New("a record of a transaction across groups is damaged")

// Record is anything that is logged or stored. One method lists its fields for both directions.
type Record interface{ fields(*codec) }

// Encode returns the stored form of a record.
func Encode(r Record) []byte {
	c := codec{buf: append(make([]byte, 0, 256), version)}
	r.fields(&c)
	return c.buf
}

// Decode fills a record. Its byte slices refer to src.
func Decode(src []byte, r Record) error {
	if len(src) == 0 || src[0] != version {
		return errDamaged
	}
	c := codec{buf: src[1:], reading: true}
	if r.fields(&c); c.damaged || len(c.buf) > 0 {
		return errDamaged
	}
	return nil
}

// codec appends fields to buf, or reads them from it.
type codec struct {
	buf              []byte
	reading, damaged bool
}

func numbers[T ~byte | ~int | ~int64 | ~uint64](c *codec, fields ...*T) {
	for _, f := range fields {
		if !c.reading {
			c.buf = binary.AppendVarint(c.buf, int64(*f))
		} else if v, n := binary.Varint(c.buf); n > 0 {
			*f, c.buf = T(v), c.buf[n:]
		} else {
			c.buf, c.damaged = nil, true
		}
	}
}

func texts[T string | []byte](c *codec, fields ...*T) {
	for _, f := range fields {
		if n := c.length(len(*f)); c.reading {
			*f, c.buf = T(c.buf[:n:n]), c.buf[n:]
		} else {
			c.buf = append(c.buf, *f...)
		}
	}
}

// length codes the number of elements that follow. Each takes at least a byte.
func (c *codec) length(n int) int {
	if numbers(c, &n); c.reading && (n < 0 || n > len(c.buf)) {
		c.buf, c.damaged = nil, true
		return 0
	}
	return n
}

func (c *codec) flag(f *bool) {
	n := 0
	if *f {
		n = 1
	}
	numbers(c, &n)
	*f = n != 0
}

func list[T any](c *codec, elems *[]T, each func(*T, *codec)) {
	if n := c.length(len(*elems)); c.reading {
		*elems = make([]T, n)
	}
	for i := range *elems {
		each(&(*elems)[i], c)
	}
}
