package schema

import (
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// ExpiryIndex names the index that the field expires adds to a table. As an ordinary index, it is
// built, dropped and restored like any other. No declared index can have this name.
const ExpiryIndex = "_expires"

func compileExpiry(t *Table, c tree.Cursor) {
	name, ok := c.Text()
	if !ok {
		return
	}
	switch i, ok := t.Column(name); {
	case !ok:
		c.Fail(tree.Invalid, "the table %s has no column %q; expires names the timestamp column that says when a row ends", t.Name, name)
	case name != t.Columns[i].Name:
		c.Fail(tree.Invalid, "the column %s is renamed; write %s", name, t.Columns[i].Name)
	case t.Columns[i].Type.Kind != lang.KTimestamp:
		c.Fail(tree.Invalid, "the column %q is of type %s; expires needs a timestamp, such as one with the default tx.now + duration('24h')", name, t.Columns[i].Type.Kind)
	default:
		t.Expiry = &Index{Name: ExpiryIndex, Columns: []int{i}}
		t.Indexes = slices.Insert(t.Indexes, 0, t.Expiry) // its name sorts first
	}
}

// Expired reports whether a row has reached its expiry at a time. A null row has not.
func (t *Table) Expired(row, now value.Value) bool {
	return t.Expiry != nil && !row.IsNull() && Reached(row.Field(t.Expiry.Columns[0]), now)
}

// Reached reports whether the time of an expiry has come. Null means never.
func Reached(expiry, now value.Value) bool {
	return !expiry.IsNull() && (expiry.Seconds() < now.Seconds() || expiry.Seconds() == now.Seconds() && expiry.Nanos() <= now.Nanos())
}

// Place returns where its table's definition declares the index.
func (x *Index) Place() string {
	if x.Name == ExpiryIndex {
		return "expires"
	}
	return "indexes." + x.Name
}
