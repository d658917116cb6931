package engine

import (
	"encoding/binary"

	"lockstep/engine/keyspace"
	"lockstep/engine/rows"
	"lockstep/engine/value"
)

// carryDropped returns a stored row with the values that dropped columns have in its
// previous version. previous is empty if the row is inserted.
func carryDropped(row, previous []byte, columns []*drop) ([]byte, error) {
	const few = 8
	ids, fills, values := make([]rows.ColumnID, 0, few), make([]value.Value, 0, few), make([]value.Value, 0, few)
	for _, d := range columns {
		c := &d.Table.Columns[0]
		ids, fills, values = append(ids, c.ID), append(fills, c.Fill), append(values, d.Inserted)
	}
	if len(previous) > 0 {
		if _, err := rows.Decode(previous, ids, fills, values); err != nil {
			return nil, err
		}
	}
	return rows.With(make([]byte, 0, len(row)+len(previous)), row, ids, values)
}

// completeKey has a record as long as no row was inserted after the drop of a required column. It
// is an entry of the index 0, which no schema has, so that prepared parts carry its deletion.
func (d *drop) completeKey() []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(keyspace.Prefix(keyspace.Indexes, 0), d.Table.ID), d.Table.Columns[0].ID)
}

// keepDropped is carryDropped for a row that the present item writes.
func (e *executor) keepDropped(row, previous []byte, columns []*drop) ([]byte, error) {
	for _, d := range columns {
		if !d.Relaxed || len(previous) > 0 {
			continue
		}
		key := d.completeKey()
		record, err := e.rows.Entry(key)
		if err != nil {
			return nil, err
		}
		if record != nil {
			e.rows.SetEntry(key, nil)
		}
	}
	return carryDropped(row, previous, columns)
}

// These limit the search for a row without a dropped column, which is part of one entry. They are
// part of the meaning of the log.
const (
	searchedRows  = 100_000
	searchedBytes = 64 << 20
)

// complete reports whether every row is known to have a value for a dropped column. After inserts
// it searches, because their rows may be gone again.
func (d *drop) complete(r keyspace.Reader) (bool, error) {
	if _, ok, err := r.Get(d.completeKey(), nil); ok || err != nil {
		return ok, err
	}
	c := &d.Table.Columns[0]
	ids, fills, values := []rows.ColumnID{c.ID}, []value.Value{c.Fill}, make([]value.Value, 1)
	start := keyspace.Prefix(keyspace.Rows, d.Table.ID)
	it := r.NewIter(start, keyspace.PrefixEnd(start))
	n, size := 0, 0
	for ok := it.First(); ok; ok = it.Next() {
		n, size = n+1, size+len(it.Value())
		if _, err := rows.Decode(it.Value(), ids, fills, values); err != nil || values[0].IsNull() || n > searchedRows || size > searchedBytes {
			return false, keyspace.Close(it, err)
		}
	}
	return true, keyspace.Close(it, it.Err())
}
