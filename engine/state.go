package engine

import (
	"fmt"
	"slices"

	"lockstep/engine/across/participant"
	"lockstep/engine/keys"
	"lockstep/engine/program"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

var _ program.State = (*executor)(nil)

// Revision returns the revision of the present item's writes.
func (e *executor) Revision() int64 { return int64(e.revision) }

// Get returns a row as the present item sees it, null if there is none.
func (e *executor) Get(t *schema.Table, key []value.Value) (value.Value, error) {
	s, err := e.slot(t, key)
	if err != nil || s == nil || e.expired(t, s.row) {
		return value.Value{}, err
	}
	return s.row, nil
}

// LastWriter returns the revision that wrote the row before the present item; 0 if there
// was no row.
func (e *executor) LastWriter(t *schema.Table, key []value.Value) (int64, error) {
	s, err := e.slot(t, key)
	if err != nil || s == nil || !e.rows.Wrote(s) && e.expired(t, s.row) {
		return 0, err
	}
	return t.RowRevision(e.rows.lastWriter(s)), nil
}

// slot finds or reads a row. It returns nil if the key is longer than any stored one.
func (e *executor) slot(t *schema.Table, key []value.Value) (*slot, error) {
	e.probe = appendRowKey(e.probe[:0], t, key)
	if len(e.probe) > maxRowKey {
		return nil, nil
	}
	e.parts.read(participant.OnRow, e.probe)
	return e.rows.Row(t, e.probe)
}

// Put writes a row. old is the previous row, null if there was none.
func (e *executor) Put(t *schema.Table, key []value.Value, row, old value.Value) (*program.Abort, error) {
	s, err := e.slot(t, key)
	if err != nil {
		return nil, err
	}
	if s == nil {
		return &program.Abort{Code: "cost_exceeded", Message: fmt.Sprintf("the key of a row of %s is longer than %d bytes", t.Name, keys.MaxKey)}, nil
	}
	if len(t.Indexes) > 0 {
		before := e.savepoint()
		if e.expired(t, s.row) {
			e.removeExpired(t, s)
		}
		if abort, err := e.putIndexes(t, key, row, old); abort != nil || err != nil {
			e.rollbackTo(before) // an import continues with its next row
			return abort, err
		}
		if err := e.lowerFloor(t, row); err != nil {
			return nil, err
		}
	}
	e.scratch = appendRow(e.scratch[:0], t, e.revision, row)
	stored := e.scratch
	if columns := e.dropped.columns[t.ID]; len(columns) > 0 {
		if stored, err = e.keepDropped(stored, s.enc, columns); err != nil {
			return nil, fmt.Errorf("row of table %s is damaged: %w", t.Name, err)
		}
	}
	e.written += len(s.key) + len(stored)
	e.rows.write(s, row, e.revision, e.rows.keepEncoded(stored))
	return nil, nil
}

// Delete deletes a row. old is the previous row.
func (e *executor) Delete(t *schema.Table, key []value.Value, old value.Value) error {
	s, err := e.slot(t, key)
	if err != nil || s == nil {
		return err
	}
	e.removeIndexes(t, key, old)
	e.rows.write(s, value.Value{}, 0, nil)
	return nil
}

func (e *executor) removeIndexes(t *schema.Table, key []value.Value, old value.Value) {
	for _, x := range t.Indexes {
		e.rows.writeIndex(appendIndexKey(nil, x, key, old), nil)
	}
}

// putIndexes replaces the index entries of the old row by those of the new one.
func (e *executor) putIndexes(t *schema.Table, key []value.Value, row, old value.Value) (*program.Abort, error) {
	for _, x := range t.Indexes {
		if !old.IsNull() && sameColumns(x, row, old) {
			continue
		}
		to := appendIndexKey(nil, x, key, row)
		if len(to) > maxIndexKey {
			return &program.Abort{Code: "cost_exceeded", Message: fmt.Sprintf("an entry of index %s.%s is longer than %d bytes", t.Name, x.Name, keys.MaxKey), Columns: t.Names(x.Columns)}, nil
		}
		if x.Unique && !hasNull(x, row) {
			e.parts.read(participant.OnUnique, to)
			holder, err := e.rows.lookupIndex(to)
			free := holder == nil
			if err == nil && !free {
				free, err = e.freeUnique(t, holder)
			}
			if err != nil {
				return nil, err
			}
			if !free {
				return &program.Abort{Code: "unique_violation", Message: fmt.Sprintf("another row of %s has the same values in the unique index %s", t.Name, x.Name), Columns: t.Names(x.Columns)}, nil
			}
		}
		if !old.IsNull() {
			e.rows.writeIndex(appendIndexKey(nil, x, key, old), nil)
		}
		e.rows.writeIndex(to, appendTuple([]byte{}, key))
		e.written += 2 * len(to)
	}
	return nil, nil
}

// The longest keys in the store: for rows, and for index entries, which have the columns
// and the row's key. Each includes its prefix.
const (
	maxRowKey   = prefixBytes + keys.MaxKey
	maxIndexKey = prefixBytes + 2*keys.MaxKey
)

// appendRowKey appends the key of a row in the store.
func appendRowKey(dst []byte, t *schema.Table, key []value.Value) []byte {
	return appendTuple(appendPrefix(dst, spaceRows, t.ID), key)
}

// appendIndexKey appends the key of a row's index entry. It has the index's columns, and
// the row's key unless the columns must be unique.
func appendIndexKey(dst []byte, x *schema.Index, key []value.Value, row value.Value) []byte {
	dst = appendPrefix(dst, spaceIndexes, x.ID)
	for _, c := range x.Columns {
		dst = keys.Append(dst, row.Field(c))
	}
	if x.Unique && !hasNull(x, row) {
		return dst
	}
	return appendTuple(dst, key)
}

func appendTuple(dst []byte, key []value.Value) []byte {
	for i := range key {
		dst = keys.Append(dst, key[i])
	}
	return dst
}

func sameColumns(x *schema.Index, a, b value.Value) bool {
	for _, c := range x.Columns {
		// Columns that were not set have the identical value, which is cheap to check.
		if x, y := a.Field(c), b.Field(c); !value.Same(x, y) && !value.Equal(x, y) {
			return false
		}
	}
	return true
}

func hasNull(x *schema.Index, row value.Value) bool {
	for _, c := range x.Columns {
		if row.Field(c).IsNull() {
			return true
		}
	}
	return false
}

// appendRow appends a row as it is stored.
func appendRow(dst []byte, t *schema.Table, revision uint64, row value.Value) []byte {
	var few [16]value.Value
	vals := few[:0]
	for _, c := range t.Stored {
		vals = append(vals, row.Field(c))
	}
	return rows.Append(dst, revision, t.StoredIDs, vals)
}

// decodeRow reads a stored row. It also returns the revision that wrote it, which the feed needs, and
// which may be earlier than its _revision.
func decodeRow(raw []byte, t *schema.Table) (value.Value, uint64, error) {
	return decodeRowIn(nil, raw, t)
}

func decodeRowIn(memory *value.Arena, raw []byte, t *schema.Table) (value.Value, uint64, error) {
	var few [16]value.Value
	vals := slices.Grow(few[:0], len(t.Stored))[:len(t.Stored)]
	rev, err := rows.Decode(raw, t.StoredIDs, t.Fills, vals)
	if err != nil {
		return value.Value{}, 0, err
	}
	var room [16]value.Value
	fields := slices.Grow(room[:0], len(t.Columns)+1)[:len(t.Columns)+1]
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

// readRow reads a row by its key in the store, null if there is none.
func readRow(r Reader, t *schema.Table, key []byte, buf *[]byte) (value.Value, uint64, error) {
	raw, ok, err := r.Get(key, (*buf)[:0])
	if err != nil || !ok {
		return value.Value{}, 0, err
	}
	*buf = raw
	row, rev, err := decodeRow(raw, t)
	if err != nil {
		return value.Value{}, 0, fmt.Errorf("row of table %s is damaged: %w", t.Name, err)
	}
	return row, rev, nil
}
