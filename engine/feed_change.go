package engine

import (
	"errors"
	"slices"

	"lockstep/engine/rows"
	"lockstep/engine/value"
)

// storedChange is a change in a record, with its rows still encoded. It is valid until the
// next one is read.
type storedChange struct {
	table    *feedTable
	kind     byte       // without flags
	row      []byte     // the new row, or the deleted one
	old      []oldValue // of the columns that an update changed
	age      uint64     // see withAge
	original []byte     // see withOriginal
}

type oldValue struct {
	column uint64
	value  value.Value
}

func (d *feedReader) storedChange() (c storedChange) {
	if c.table = d.table(); d.err != nil || len(d.src) == 0 {
		d.fail(errors.New("a change"))
		return c
	}
	flagged := d.src[0]
	d.src = d.src[1:]
	c.kind, c.row = flagged&^(withAge|withOriginal), d.part()
	switch c.kind {
	case changeInsert, changeDelete:
	case changeUpdate:
		d.old = d.old[:0]
		for range d.count() {
			old := oldValue{d.number(), d.value()}
			if old.column >= uint64(len(c.table.ids)) {
				d.fail(errors.New("a column"))
			}
			d.old = append(d.old, old)
		}
		c.old = d.old
	default:
		d.fail(errors.New("a kind of change"))
	}
	if flagged&withAge != 0 {
		c.age = d.number()
	}
	if flagged&withOriginal != 0 {
		c.original = d.part()
	}
	return c
}

// before returns the fields that a row had before an update.
func (c *storedChange) before(fields []value.Value) []value.Value {
	fields = slices.Clone(fields)
	for _, old := range c.old {
		fields[old.column] = old.value
	}
	return fields
}

// fields decodes a stored row.
func (d *feedReader) fields(t *feedTable, row []byte) []value.Value {
	if d.err != nil {
		return nil
	}
	stored := make([]value.Value, len(t.ids))
	if _, err := rows.Decode(row, t.ids, t.none, stored); err != nil {
		d.fail(err)
		return nil
	}
	fields := make([]value.Value, len(t.ids))
	for i, at := range t.at {
		fields[at] = stored[i]
	}
	return fields
}

func (d *feedReader) change() RowChange {
	stored := d.storedChange()
	t := stored.table
	row := d.fields(t, stored.row)
	if d.err != nil {
		return RowChange{}
	}
	c := RowChange{Table: t.name, RenamedFrom: t.renamedFrom, Number: t.number, replaced: t.replaced}
	for _, at := range t.key {
		c.Key = append(c.Key, row[at])
	}
	switch stored.kind {
	case changeInsert:
		c.New = value.OfObject(t.shape, row)
	case changeDelete:
		c.Old = value.OfObject(t.shape, row)
	case changeUpdate:
		c.Old, c.New = value.OfObject(t.shape, stored.before(row)), value.OfObject(t.shape, row)
	}
	return c
}
