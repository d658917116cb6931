package timer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// Space is the first byte of this package's keys. One of the other bytes follows it. They are part
// of the format on disk.
const (
	Space = 0x0e

	keyCall     = 'c' // id → delayed call
	keyFailed   = 'f' // id of a failed call
	keySummary  = 'h'
	keyQueue    = 'q' // time of the next attempt, id
	keySchedule = 's' // name → state

	// KeyExpiryFloor is followed by the number of an index. Package engine owns these records.
	KeyExpiryFloor = 'x'
)

func key(kind byte, name string) []byte {
	return append(append(make([]byte, 0, 2+len(name)), Space, kind), name...)
}

const queueHead = 2 + 8

func queueKey(atMillis int64, id string) []byte {
	k := append(make([]byte, 0, queueHead+len(id)), Space, keyQueue)
	return append(binary.BigEndian.AppendUint64(k, uint64(atMillis)), id...)
}

// listed is the record of keys that say everything themselves. It is read-only.
var listed = []byte{1}

var errDamaged = errors.New("a record of a timer is damaged")

// Reader reads the timers of a group. It keeps the first error of its Source: after that it finds
// nothing, and Err returns the error.
type Reader struct {
	Source record.Source
	Schema *program.Compiled // nil before the first
	// KeepsClocks is passed on to Schedule.KeepsClock.
	KeepsClocks bool
	err         error
}

// Err returns the first error of the reads so far.
func (r *Reader) Err() error { return r.err }

// get decodes a record and returns its size, 0 if there is none.
func (r *Reader) get(key []byte, into storable) int {
	if r.err != nil {
		return 0
	}
	raw, err := r.Source.Get(key)
	if raw != nil && !decode(raw, into) {
		err = fmt.Errorf("%w: key %x", errDamaged, key)
	}
	if r.err = err; err != nil {
		return 0
	}
	return len(raw)
}

// keys visits the keys of a kind.
func (r *Reader) keys(kind byte, from []byte, visit func(key []byte) bool) {
	if r.err == nil {
		err := r.Source.Scan(key(kind, ""), from, func(key, _ []byte) bool { return visit(key) })
		r.err = cmp.Or(r.err, err)
	}
}

// storable is anything that is stored. One method lists its fields for both directions.
type storable interface{ fields(*codec) }

// codec appends fields to buf in the binary form of package value, or reads them from it.
type codec struct {
	buf              []byte
	reading, damaged bool
}

func encode(r storable) []byte {
	c := codec{buf: make([]byte, 0, 64)}
	r.fields(&c)
	return c.buf
}

func decode(raw []byte, r storable) bool {
	c := codec{buf: raw, reading: true}
	r.fields(&c)
	return !c.damaged && len(c.buf) == 0
}

// more reports whether fields follow that older records lack. A writer says whether it has them.
func (c *codec) more(has bool) bool {
	if c.reading {
		return len(c.buf) > 0 && !c.damaged
	}
	return has
}

// value writes v and returns it, or returns the next value.
func (c *codec) value(v value.Value) value.Value {
	if !c.reading {
		c.buf = value.AppendBinary(c.buf, v)
		return v
	}
	v, rest, err := value.DecodeBinary(c.buf)
	c.buf, c.damaged = rest, c.damaged || err != nil
	return v
}

func numbers[T ~int | ~int64 | ~uint32 | ~uint64](c *codec, fields ...*T) {
	for _, f := range fields {
		*f = T(c.value(value.OfInt(int64(*f))).Int())
	}
}

// texts stores bytes, because a clipped message need not be valid text.
func (c *codec) texts(fields ...*string) {
	for _, f := range fields {
		*f = c.value(value.OfBytes(*f)).Str()
	}
}

// section is like more, but within a record. A bool announces the fields, so what follows otherwise
// must be no bool.
func (c *codec) section(has bool) bool {
	if c.reading {
		v, _, err := value.DecodeBinary(c.buf)
		has = err == nil && v.Kind() == value.Bool
	}
	if has {
		c.flag(&has)
	}
	return has
}

func (c *codec) flag(f *bool) { *f = c.value(value.OfBool(*f)).Bool() }
