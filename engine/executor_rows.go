package engine

import (
	"fmt"

	"lockstep/engine/across/participant"
	"lockstep/engine/keys"
	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

var _ program.State = (*executor)(nil)

// Revision returns the revision of the present item's writes.
func (e *executor) Revision() int64 { return int64(e.revision) }

// Get returns a row as the present item sees it, null if there is none.
func (e *executor) Get(t *schema.Table, key []value.Value) (value.Value, error) {
	s, err := e.slot(t, key)
	if err != nil || s == nil || e.expired(t, s.Row) {
		return value.Value{}, err
	}
	return s.Row, nil
}

// LastWriter returns the revision that wrote the row before the present item; 0 if there
// was no row.
func (e *executor) LastWriter(t *schema.Table, key []value.Value) (int64, error) {
	s, err := e.slot(t, key)
	if err != nil || s == nil || !e.rows.Wrote(s) && e.expired(t, s.Row) {
		return 0, err
	}
	return t.RowRevision(e.rows.LastWriter(s)), nil
}

// slot finds or reads a row. It returns nil if the key is longer than any stored one.
func (e *executor) slot(t *schema.Table, key []value.Value) (*overlay.Slot, error) {
	e.probe = keyspace.AppendRowKey(e.probe[:0], t, key)
	if len(e.probe) > keyspace.MaxRowKey {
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
		if e.expired(t, s.Row) {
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
	if len(t.Sequences) > 0 {
		if err := e.raiseCounters(t, row, old); err != nil {
			return nil, err
		}
	}
	e.scratch = keyspace.AppendRow(e.scratch[:0], t, e.revision, row)
	stored := e.scratch
	if columns := e.dropped.columns[t.ID]; len(columns) > 0 {
		if stored, err = e.keepDropped(stored, s.Stored, columns); err != nil {
			return nil, fmt.Errorf("row of table %s is damaged: %w", t.Name, err)
		}
	}
	e.written += len(s.Key) + len(stored)
	e.rows.Write(s, row, e.revision, e.rows.Keep(stored))
	return nil, nil
}

// Delete deletes a row. old is the previous row.
func (e *executor) Delete(t *schema.Table, key []value.Value, old value.Value) error {
	s, err := e.slot(t, key)
	if err != nil || s == nil {
		return err
	}
	e.removeIndexes(t, key, old)
	e.rows.Write(s, value.Value{}, 0, nil)
	return nil
}

func (e *executor) removeIndexes(t *schema.Table, key []value.Value, old value.Value) {
	for _, x := range t.Indexes {
		if x.Has(old) {
			e.rows.SetEntry(keyspace.AppendIndexKey(nil, x, key, old), nil)
		}
	}
}

// putIndexes replaces the index entries of the old row by those of the new one.
func (e *executor) putIndexes(t *schema.Table, key []value.Value, row, old value.Value) (*program.Abort, error) {
	for _, x := range t.Indexes {
		had, has := x.Has(old), x.Has(row)
		if had && !has {
			e.rows.SetEntry(keyspace.AppendIndexKey(nil, x, key, old), nil)
		}
		if !has || had && sameColumns(x, row, old) {
			continue
		}
		to := keyspace.AppendIndexKey(nil, x, key, row)
		if len(to) > keyspace.MaxIndexKey {
			return &program.Abort{Code: "cost_exceeded", Message: fmt.Sprintf("an entry of index %s.%s is longer than %d bytes", t.Name, x.Name, keys.MaxKey), Columns: t.Names(x.Columns)}, nil
		}
		if x.Unique && !keyspace.HasNull(x, row) {
			e.parts.read(participant.OnUnique, to)
			holder, err := e.rows.Entry(to)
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
		if had {
			e.rows.SetEntry(keyspace.AppendIndexKey(nil, x, key, old), nil)
		}
		e.rows.SetEntry(to, keyspace.AppendTuple([]byte{}, key))
		e.written += 2 * len(to)
	}
	return nil, nil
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
