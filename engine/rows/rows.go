package rows

import (
	"encoding/binary"
	"errors"
	"fmt"

	"lockstep/engine/value"
)

// ColumnID is the number of a column within its table: ascending from 1, never reused.
type ColumnID = uint32

// format is the version of the encoding and the first byte of each row. If the encoding
// changes, old rows must stay readable.
const format = 1

// formatExtended marks a row that has columns beyond its horizon.
const formatExtended = 2

// Errors of Decode. Rows only come from the store, so these mean damage or a newer
// program.
var (
	// ErrFormat: this program does not know the format of the row.
	ErrFormat = errors.New("rows: unknown format")
	// ErrEncoding: Append never writes such columns.
	ErrEncoding = errors.New("rows: not an encoding of a row")
)

// Append appends a row that revision rev wrote. vals[i] is the value of column cols[i].
// cols are all columns of the table, ascending. Values can't have objects (use
// value.AsJSON for json columns).
func Append(dst []byte, rev uint64, cols []ColumnID, vals []value.Value) []byte {
	horizon := ColumnID(0)
	if len(cols) > 0 {
		horizon = cols[len(cols)-1]
	}
	dst = binary.AppendUvarint(append(dst, format), rev)
	dst = binary.AppendUvarint(dst, uint64(horizon))
	last := ColumnID(0)
	for i, id := range cols {
		if vals[i].IsNull() {
			continue
		}
		dst = binary.AppendUvarint(dst, uint64(id-last))
		dst = value.AppendBinary(dst, vals[i])
		last = id
	}
	return dst
}

// Decode decodes a row for the present schema, whose columns are cols, ascending. It sets
// dst[i] to the value of cols[i], or to fill[i] if the row is older than the column. The
// row's strings share one copy of src. Decode returns the revision that wrote the row.
// Errors are ErrFormat, ErrEncoding and those of package value, wrapped.
func Decode(src []byte, cols []ColumnID, fill, dst []value.Value) (rev uint64, err error) {
	d, rev, horizon, err := open(src)
	if err != nil {
		return 0, err
	}
	next := 0 // the first of cols that is not set yet
	for last := ColumnID(0); !d.Done(); {
		id, err := nextID(&d, last, highest(src, horizon))
		if err != nil {
			return 0, err
		}
		last = id
		for next < len(cols) && cols[next] < id {
			dst[next] = absent(cols[next], horizon, fill[next])
			next++
		}
		if next == len(cols) || cols[next] != id {
			if err := d.Skip(); err != nil {
				return 0, fmt.Errorf("passing over dropped column %d of a row: %w", id, err)
			}
			continue
		}
		if dst[next], err = d.Next(nil); err != nil {
			return 0, fmt.Errorf("reading column %d of a row: %w", id, err)
		}
		if dst[next].IsNull() && id <= horizon {
			return 0, fmt.Errorf("column %d of a row: %w: null is not written", id, ErrEncoding)
		}
		next++
	}
	for ; next < len(cols); next++ {
		dst[next] = absent(cols[next], horizon, fill[next])
	}
	return rev, nil
}

// Revision returns the revision that wrote a row, without decoding its columns.
func Revision(src []byte) (uint64, error) {
	_, rev, _, err := open(src)
	return rev, err
}

// open decodes the header of a row.
func open(src []byte) (d value.Decoder, rev uint64, horizon ColumnID, err error) {
	if len(src) == 0 || src[0]&^flagLate != format && src[0]&^flagLate != formatExtended {
		return d, 0, 0, ErrFormat
	}
	d = value.NewDecoder(src[1:])
	if Late(src) {
		if _, err = d.Uvarint(); err != nil {
			return d, 0, 0, fmt.Errorf("reading when a row appeared: %w", err)
		}
	}
	if rev, err = d.Uvarint(); err != nil {
		return d, 0, 0, fmt.Errorf("reading the revision of a row: %w", err)
	}
	h, err := d.Uvarint()
	if err != nil {
		return d, 0, 0, fmt.Errorf("reading the horizon of a row: %w", err)
	}
	if h > 1<<32-1 {
		return d, 0, 0, ErrEncoding
	}
	return d, rev, ColumnID(h), nil
}

// highest returns the highest column number that a row may have.
func highest(row []byte, horizon ColumnID) ColumnID {
	if row[0]&^flagLate == formatExtended {
		return 1<<32 - 1
	}
	return horizon
}

// nextID decodes the number of the next column. Numbers are ascending and not above the
// limit.
func nextID(d *value.Decoder, last, limit ColumnID) (ColumnID, error) {
	delta, err := d.Uvarint()
	if err != nil {
		return 0, fmt.Errorf("reading the number of a row's column: %w", err)
	}
	if delta == 0 || delta > uint64(limit-last) {
		return 0, ErrEncoding
	}
	return last + ColumnID(delta), nil
}

// absent returns the value of a column that a row does not have.
func absent(id, horizon ColumnID, fill value.Value) value.Value {
	if id > horizon {
		return fill
	}
	return value.Value{}
}
