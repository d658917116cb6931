package rows

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// Only returns a copy of the open row with just the columns in kept, ascending. The revisions and the horizon stay.
// It returns nil if the row has no other columns.
func (c *Columns) Only(kept []ColumnID) ([]byte, error) {
	if err := c.pass(math.MaxUint32); err != nil {
		return nil, fmt.Errorf("reading the columns of a row: %w", err)
	}
	goes := func(p place) bool {
		_, stays := slices.BinarySearch(kept, p.id)
		return !stays
	}
	if !slices.ContainsFunc(c.passed, goes) {
		return nil, nil
	}
	header, _, _ := firstColumn(c.src) // Open has checked it
	late := c.src[0] & flagLate
	row := append(make([]byte, 0, len(c.src)), c.src[:header]...)
	row[0] = format | late
	last := ColumnID(0)
	for _, p := range c.passed {
		if goes(p) {
			continue
		}
		if p.id > c.horizon {
			row[0] = formatExtended | late
		}
		row = append(binary.AppendUvarint(row, uint64(p.id-last)), c.src[p.from:p.to]...)
		last = p.id
	}
	return row, nil
}
