package feed

import (
	"errors"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

// pastColumn is a column of the schema at a position.
type pastColumn struct {
	schema    int
	table, id uint32
	name      string
}

// gone is the fate of a column that was dropped. The numbers of columns begin with 1.
const gone = 0

// Dropped returns the positions of the columns that a table of a revision has lost since.
func (r *Reader) Dropped(t *schema.Table, revision uint64) (columns []int, err error) {
	for i := range t.Columns {
		if r.fate(pastColumn{r.index(revision), t.ID, t.Columns[i].ID, t.Columns[i].Name}) == gone {
			columns = append(columns, i)
		}
	}
	return columns, r.err
}

// Succeeded reports whether a column of a revision lives on. It may still count as dropped, because its
// values of that time would betray a column that is gone.
func (r *Reader) Succeeded(t *schema.Table, revision uint64, column int) (bool, error) {
	c := &t.Columns[column]
	id := r.trace(pastColumn{r.index(revision), t.ID, c.ID, c.Name})
	return id != gone, r.err
}

// fate returns the number that a column has in the last schema with its table, or gone.
func (r *Reader) fate(c pastColumn) uint32 {
	if t := r.present.TableByID(c.table); t != nil {
		if _, kept := t.ColumnByID(c.id); kept {
			return c.id
		}
	}
	id, known := r.fates[c]
	if !known {
		if r.fates == nil {
			r.fates = map[pastColumn]uint32{}
		}
		id = r.trace(c)
		if id != gone && id != c.id && r.computedFromDropped(c) {
			id = gone
		}
		r.fates[c] = id
	}
	return id
}

// computedFromDropped reports whether a column was computed from one that is gone, and so would betray it.
func (r *Reader) computedFromDropped(c pastColumn) bool {
	t := r.layout(c.schema).TableByID(c.table)
	if t == nil {
		return false
	}
	lost := slices.DeleteFunc(slices.Clone(t.Columns), func(other schema.ColumnLayout) bool {
		return r.trace(pastColumn{c.schema, c.table, other.ID, other.Name}) != gone
	})
	if len(lost) == 0 {
		return false
	}
	doc, err := r.document(c.schema)
	if err != nil {
		r.err = errors.Join(r.err, err)
		return true
	}
	return slices.ContainsFunc(lost, func(input schema.ColumnLayout) bool { return doc.Computes(t.Name, c.name, input.Name) })
}

// trace follows a column through renames, conversions, drops and restores. A namesake is another column.
func (r *Reader) trace(c pastColumn) uint32 {
	exists := true
	var before []schema.ColumnLayout
	for at := c.schema; at <= len(r.past); at++ {
		t := r.layout(at).TableByID(c.table)
		if t == nil {
			continue // the table may be restored later
		}
		i := numbered(t.Columns, c.id)
		if i < 0 && exists {
			i = r.converted(at, t, before, c.name)
		}
		exists, before = i >= 0, t.Columns
		if exists {
			c.id, c.name = t.Columns[i].ID, t.Columns[i].Name
		}
	}
	if !exists {
		return gone
	}
	return c.id
}

// converted returns the position of the new column into which the schema at a position has converted
// one with a name, or -1. One change can't both drop a column and add its namesake.
func (r *Reader) converted(at int, t *schema.TableLayout, before []schema.ColumnLayout, name string) int {
	isNew := func(c schema.ColumnLayout) bool { return numbered(before, c.ID) < 0 }
	if r.layout(at).Language < lang.EvolutionVersion || !slices.ContainsFunc(t.Columns, isNew) {
		return -1
	}
	named := func(c schema.ColumnLayout) bool { return c.Name == name && isNew(c) }
	if i := slices.IndexFunc(t.Columns, named); i >= 0 {
		return i
	}
	doc, err := r.document(at)
	if err != nil {
		r.err = errors.Join(r.err, err)
		return -1
	}
	name = doc.RenamedColumn(t.Name, name)
	return slices.IndexFunc(t.Columns, named)
}

func numbered(columns []schema.ColumnLayout, id uint32) int {
	return slices.IndexFunc(columns, func(c schema.ColumnLayout) bool { return c.ID == id })
}

// HideDropped is like HideReplaced, but for all columns that the table has lost since. Call only one of them.
func (c *RowChange) HideDropped() {
	if c.recorded != nil && c.recorded.dropped != nil {
		c.Old, c.New = withoutFields(c.Old, c.recorded.dropped), withoutFields(c.New, c.recorded.dropped)
	}
}
