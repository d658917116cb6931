package rows

import (
	"encoding/binary"
	"fmt"

	"lockstep/engine/value"
)

// With appends a copy of a stored row in which cols, ascending, have the values vals. The
// revision, the horizon and all other columns stay, whether a schema shows them or not. So
// a row can carry columns of an earlier or a later schema. dst must not overlap row.
//
// Only groups of format 3 or later may store the result.
func With(dst, row []byte, cols []ColumnID, vals []value.Value) ([]byte, error) {
	d, rev, horizon, err := open(row)
	if err != nil {
		return nil, err
	}
	start, written := len(dst), ColumnID(0)
	late := row[0] & flagLate
	dst = append(append(dst, format|late), row[1:revisionOffset(row)]...)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, rev), uint64(horizon))
	put := func(id ColumnID, v value.Value) {
		if id > horizon {
			dst[start] = formatExtended | late
		} else if v.IsNull() {
			return
		}
		dst = value.AppendBinary(binary.AppendUvarint(dst, uint64(id-written)), v)
		written = id
	}
	next := 0
	for id := ColumnID(0); !d.Done(); {
		if id, err = nextID(&d, id, highest(row, horizon)); err != nil {
			return nil, err
		}
		v, err := d.Next(nil)
		if err != nil {
			return nil, fmt.Errorf("reading column %d of a row: %w", id, err)
		}
		for ; next < len(cols) && cols[next] <= id; next++ {
			put(cols[next], vals[next])
		}
		if next == 0 || cols[next-1] != id {
			put(id, v)
		}
	}
	for ; next < len(cols); next++ {
		put(cols[next], vals[next])
	}
	return dst, nil
}
