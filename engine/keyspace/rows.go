package keyspace

import (
	"fmt"

	"lockstep/engine/keys"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// The longest keys in the store: for rows, and for index entries, which have the columns
// and the row's key. Each includes its prefix.
const (
	MaxRowKey   = PrefixBytes + keys.MaxKey
	MaxIndexKey = PrefixBytes + 2*keys.MaxKey
)

// AppendRowKey appends the key of a row in the store.
func AppendRowKey(dst []byte, t *schema.Table, key []value.Value) []byte {
	return AppendTuple(AppendPrefix(dst, Rows, t.ID), key)
}

// AppendIndexKey appends the key of a row's index entry. It has the index's columns, and
// the row's key unless the columns must be unique.
func AppendIndexKey(dst []byte, x *schema.Index, key []value.Value, row value.Value) []byte {
	dst = AppendPrefix(dst, Indexes, x.ID)
	for _, c := range x.Columns {
		dst = keys.Append(dst, row.Field(c))
	}
	if x.Unique && !HasNull(x, row) {
		return dst
	}
	return AppendTuple(dst, key)
}

// AppendTuple appends a row's key without a prefix. That is also the value of an index entry.
func AppendTuple(dst []byte, key []value.Value) []byte {
	for i := range key {
		dst = keys.Append(dst, key[i])
	}
	return dst
}

// HasNull reports whether a row has null in a column of an index, which exempts it from uniqueness.
func HasNull(x *schema.Index, row value.Value) bool {
	for _, c := range x.Columns {
		if row.Field(c).IsNull() {
			return true
		}
	}
	return false
}

// AppendRow appends a row as it is stored.
func AppendRow(dst []byte, t *schema.Table, revision uint64, row value.Value) []byte {
	var few [16]value.Value
	vals := few[:0]
	for _, c := range t.Stored {
		vals = append(vals, row.Field(c))
	}
	return rows.Append(dst, revision, t.StoredIDs, vals)
}

// DecodeRow reads a stored row. It also returns the revision that wrote it, which the feed needs, and
// which may be earlier than its _revision.
func DecodeRow(raw []byte, t *schema.Table) (value.Value, uint64, error) {
	return DecodeRowIn(nil, raw, t)
}

// DecodeRowIn is like DecodeRow, but allocates the row in memory, which may be nil.
func DecodeRowIn(memory *value.Arena, raw []byte, t *schema.Table) (value.Value, uint64, error) {
	// The room is on the stack. It has two sizes, because clearing it takes time.
	switch need := len(t.Stored) + len(t.Columns) + 1; {
	case need <= narrowRoom:
		var room [narrowRoom]value.Value
		return decodeRow(memory, raw, t, room[:need])
	case need <= wideRoom:
		var room [wideRoom]value.Value
		return decodeRow(memory, raw, t, room[:need])
	default:
		return decodeRow(memory, raw, t, make([]value.Value, need))
	}
}

// These are numbers of values, of which each column needs two.
const (
	narrowRoom = 32
	wideRoom   = 96
)

func decodeRow(memory *value.Arena, raw []byte, t *schema.Table, room []value.Value) (value.Value, uint64, error) {
	vals, fields := room[:len(t.Stored)], room[len(t.Stored):]
	rev, err := rows.Decode(raw, t.StoredIDs, t.Fills, vals)
	if err != nil {
		return value.Value{}, 0, err
	}
	for i, c := range t.Stored {
		fields[c] = vals[i]
	}
	for _, c := range t.Ints {
		if fields[c].Kind() == value.Int {
			fields[c] = value.OfInt(fields[c].Int())
		}
	}
	fields[t.RevisionIndex()] = value.OfInt(t.RowRevision(rev))
	return memory.Object(t.RowType.Shape, fields), rev, nil
}

// ReadRow reads a row by its key in the store, null if there is none.
func ReadRow(r Reader, t *schema.Table, key []byte, buf *[]byte) (value.Value, uint64, error) {
	raw, ok, err := r.Get(key, (*buf)[:0])
	if err != nil || !ok {
		return value.Value{}, 0, err
	}
	*buf = raw
	row, rev, err := DecodeRow(raw, t)
	if err != nil {
		return value.Value{}, 0, fmt.Errorf("row of table %s is damaged: %w", t.Name, err)
	}
	return row, rev, nil
}

// WrittenBy reports whether a stored row was written at a revision or before.
func WrittenBy(row []byte, revision uint64) (bool, error) {
	written, err := rows.Appeared(row)
	return err == nil && written <= revision, err
}
