package rows

import (
	"encoding/binary"
	"fmt"

	"lockstep/engine/value"
)

// Columns decodes single columns of a row. It reads only as far as it must, so unlike Decode it
// doesn't notice damage in the rest.
type Columns struct {
	src     []byte
	at      int // the first byte that was not passed yet
	horizon ColumnID
	last    ColumnID
	passed  []place
}

// place is where a column's value is in its row.
type place struct {
	id       ColumnID
	from, to uint32
}

// Open starts to read a row, which must not change until the next Open.
func (c *Columns) Open(src []byte) (err error) {
	c.src, c.last, c.passed = src, 0, c.passed[:0]
	if c.at, c.horizon, err = firstColumn(src); err != nil {
		c.at = len(src)
	}
	return err
}

// firstColumn returns where a row's columns begin.
func firstColumn(src []byte) (at int, horizon ColumnID, err error) {
	if len(src) == 0 || src[0]&^flagLate != format && src[0]&^flagLate != formatExtended {
		return 0, 0, ErrFormat
	}
	at, numbers := 1, 2 // the horizon is the last number of the header
	if Late(src) {
		numbers++
	}
	for range numbers {
		u, n := binary.Uvarint(src[at:])
		if n <= 0 {
			return 0, 0, ErrEncoding
		}
		at, horizon = at+n, ColumnID(u)
	}
	return at, horizon, nil
}

// null is the binary form of null. It is read-only.
var null = value.AppendBinary(nil, value.Value{})

// Peek returns the binary form of one column faster than Columns does. It returns nil if the row
// is older than the column, damaged or unusual.
func Peek(src []byte, id ColumnID) []byte {
	at, horizon, err := firstColumn(src)
	if err != nil || id > horizon {
		return nil
	}
	for last := ColumnID(0); at+1 < len(src) && src[at]-1 < 0x7f; { // a step of one byte
		if last, at = last+ColumnID(src[at]), at+1; last > horizon {
			return nil
		} else if last > id {
			return null
		}
		length := value.LengthByTag(src[at])
		if length == 0 {
			if length, err = value.Length(src[at:]); err != nil {
				return nil
			}
		}
		if last == id && at+length <= len(src) {
			return src[at : at+length]
		}
		at += length
	}
	if at == len(src) {
		return null
	}
	return nil
}

// Value returns a column, or fill if the row is older than the column.
func (c *Columns) Value(id ColumnID, fill value.Value) (value.Value, error) {
	encoded, err := c.Encoded(id)
	if encoded == nil {
		return absent(id, c.horizon, fill), err
	}
	d := value.NewDecoder(encoded)
	return d.Next(nil)
}

// Encoded returns the binary form of a column, or nil if the row doesn't have it.
func (c *Columns) Encoded(id ColumnID) ([]byte, error) {
	if id > c.last {
		if err := c.pass(id); err != nil {
			return nil, fmt.Errorf("looking for column %d of a row: %w", id, err)
		}
	}
	// Numbers ascend from 1, so a column is never later than at its number.
	for i := min(len(c.passed), int(id)) - 1; i >= 0 && c.passed[i].id >= id; i-- {
		if p := c.passed[i]; p.id == id {
			return c.src[p.from:p.to], nil
		}
	}
	return nil, nil
}

// pass notes the places of the columns up to a number.
func (c *Columns) pass(id ColumnID) error {
	src, at, last, passed := c.src, c.at, c.last, c.passed
	if at == len(src) {
		return nil
	}
	limit := highest(src, c.horizon)
	for last < id && at < len(src) {
		delta, n := uint64(src[at]), 1
		if delta >= 0x80 {
			delta, n = binary.Uvarint(src[at:])
		}
		if at += n; n <= 0 || delta == 0 || delta > uint64(limit-last) || at == len(src) {
			return ErrEncoding
		}
		end := at + value.LengthByTag(src[at])
		if end == at || end > len(src) {
			length, err := value.Length(src[at:])
			if err != nil {
				return err
			}
			end = at + length
		}
		last += ColumnID(delta)
		passed, at = append(passed, place{last, uint32(at), uint32(end)}), end
	}
	c.at, c.last, c.passed = at, last, passed
	return nil
}
