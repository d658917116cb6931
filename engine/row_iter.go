package engine

import (
	"cmp"
	"fmt"

	"lockstep/engine/keyspace"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// RowIter iterates over a table's rows in key order. It must be closed.
type RowIter struct {
	table *schema.Table
	view  *View
	it    keyspace.Iterator
	begun bool
	err   error
}

// Rows iterates over the rows of a table of the view's schema, without the expired ones.
func (v *View) Rows(t *schema.Table) *RowIter {
	start := keyspace.Prefix(keyspace.Rows, t.ID)
	return &RowIter{table: t, view: v, it: v.reader.NewIter(start, keyspace.PrefixEnd(start))}
}

// Next moves to the next row, at first to the first. It returns false at the end or after
// an error.
func (r *RowIter) Next() bool {
	for r.move() {
		if r.table.Expiry == nil {
			return true
		}
		expired, err := r.view.expired(r.table, r.Row())
		r.err = cmp.Or(r.err, err)
		if !expired {
			return true
		}
	}
	return false
}

func (r *RowIter) move() bool {
	if r.err != nil {
		return false
	}
	if !r.begun {
		r.begun = true
		return r.it.First()
	}
	return r.it.Next()
}

// Key returns the encoded key, which sorts like the rows. It is valid until the next
// move.
func (r *RowIter) Key() []byte { return r.it.Key()[keyspace.PrefixBytes:] }

// Row decodes the row. After an error, which Close returns, it is null.
func (r *RowIter) Row() value.Value {
	row, _, err := keyspace.DecodeRow(r.it.Value(), r.table)
	if err != nil {
		r.err = fmt.Errorf("row of table %s is damaged: %w", r.table.Name, err)
		return value.Value{}
	}
	return row
}

// Close ends the iteration and returns its first error.
func (r *RowIter) Close() error {
	if r.err == nil {
		r.err = r.it.Err()
	}
	return keyspace.Close(r.it, r.err)
}
