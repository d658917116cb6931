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
func (c *Columns) Open(src []byte) error {
	c.src, c.at, c.last, c.passed = src, len(src), 0, c.passed[:0]
	if len(src) == 0 || src[0]&^flagLate != format && src[0]&^flagLate != formatExtended {
		return ErrFormat
	}
	at, numbers := 1, 2 // the horizon is the last number of the header
	if Late(src) {
		numbers++
	}
	for range numbers {
		u, n := binary.Uvarint(src[at:])
		if n <= 0 {
			return ErrEncoding
		}
		at, c.horizon = at+n, ColumnID(u)
	}
	c.at = at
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
