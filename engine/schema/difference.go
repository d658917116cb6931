package schema

import (
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// Change describes the effects of a schema change on stored rows.
type Change struct {
	DroppedTables  []uint32 // numbers of tables whose rows and index entries are deleted
	DroppedIndexes []uint32 // numbers of indexes whose entries are deleted, including those of dropped tables
	Look           []Look   // tables whose rows must be checked before the new schema can be activated

	AddsTopics    bool
	DroppedTopics []uint32 // numbers of topics whose messages and consumers are deleted
}

// Look is a table whose existing rows must be converted, or conform to new indexes or checks.
type Look struct {
	Table   *Table // of the new schema
	Indexes []*Index
	Checks  []*Check

	Conversions []Conversion
	References  []*ForeignKey
	Narrowed    []int // positions of the columns whose one_of allows less than before
	Sequences   []int // positions of the columns whose counters must pass the existing values
}

// Difference returns the effects of replacing a schema by its successor. It only compares
// numbers, so that a replica that is opened during a change gets the same result as the
// ones that began it. old is nil at first.
func Difference(old, next *Schema) Change {
	c := Change{AddsTopics: len(next.topicsNotIn(old)) > 0}
	for _, t := range old.topicsNotIn(next) {
		c.DroppedTopics = append(c.DroppedTopics, t.ID)
	}
	if old == nil {
		return c
	}
	for _, t := range next.Tables {
		before := old.TableByID(t.ID)
		if before == nil {
			continue
		}
		look := Look{Table: t, Conversions: conversions(old, t)}
		for _, x := range t.Indexes {
			if before.indexByID(x.ID) == nil {
				look.Indexes = append(look.Indexes, x)
			}
		}
		for _, k := range t.Checks {
			if !before.verified(k) || len(look.Conversions) > 0 || k.Expr.UsesZones() && !old.Doc.keepsZones(next.Doc) {
				look.Checks = append(look.Checks, k)
			}
		}
		look.addRules(before)
		if len(look.Indexes)+len(look.Checks)+len(look.Conversions)+len(look.References)+len(look.Narrowed)+len(look.Sequences) > 0 {
			c.Look = append(c.Look, look)
		}
	}
	for _, was := range old.Tables {
		t := next.TableByID(was.ID)
		if t == nil {
			c.DroppedTables = append(c.DroppedTables, was.ID)
		}
		for _, x := range was.Indexes {
			if t == nil || t.indexByID(x.ID) == nil {
				c.DroppedIndexes = append(c.DroppedIndexes, x.ID)
			}
		}
	}
	slices.Sort(c.DroppedTables)
	slices.Sort(c.DroppedIndexes)
	return c
}

func (t *Table) indexByID(id uint32) *Index {
	for _, x := range t.Indexes {
		if x.ID == id {
			return x
		}
	}
	return nil
}

func (t *Table) hasCheck(k *Check) bool {
	return slices.ContainsFunc(t.Checks, func(was *Check) bool { return was.text == k.text })
}

// verified reports whether the rows have passed a check, with the same functions.
func (t *Table) verified(k *Check) bool {
	return slices.ContainsFunc(t.Checks, func(was *Check) bool { return was.text == k.text && was.Expr.Basis() == k.Expr.Basis() })
}

// Refill evaluates the defaults of new columns for existing rows again. A change of
// several steps begins in one transaction and is activated in another, whose values
// count. Columns of new indexes, and all new columns of tables with new checks, keep
// their values, because rows were checked with them. The schema must not be in use yet.
// If a default can't be evaluated, its place is returned.
func (s *Schema) Refill(old *Schema, change *Change, tx *lang.Tx) (place string, err error) {
	for _, t := range s.Tables {
		before := old.TableByID(t.ID)
		if before == nil {
			continue
		}
		for i := range t.Columns {
			col := &t.Columns[i]
			if _, known := before.Predecessor(col); known || change.knew(t, i) {
				continue
			}
			v, err := evalFill(col, tx)
			if err != nil {
				return "tables." + t.Name + ".columns." + col.Name + ".default", err
			}
			s.setFill(t, col, v)
		}
	}
	return "", nil
}

// knew reports whether the value of a new column was needed to check rows.
func (c *Change) knew(t *Table, column int) bool {
	for i := range c.Look {
		if look := &c.Look[i]; look.Table == t {
			return len(look.Checks) > 0 || t.InFormula(column) || slices.ContainsFunc(look.Indexes, func(x *Index) bool { return slices.Contains(x.Columns, column) })
		}
	}
	return false
}

func (s *Schema) setFill(t *Table, col *Column, v value.Value) {
	col.Fill = v
	t.Fills[slices.Index(t.StoredIDs, col.ID)] = v
	s.Layout.table(t.Name).column(col.Name).Fill = v
}

// evalFill returns the value of a new column in existing rows: its default, or null. No single value
// can stand for a random default, so a Conversion stores that in each row.
func evalFill(col *Column, tx *lang.Tx) (value.Value, error) {
	if col.Default == nil || col.Random {
		return value.Value{}, nil
	}
	v, fault := col.Default.Eval(&lang.Frame{Slots: make([]value.Value, FirstSlot), Tx: tx, Meter: &lang.Meter{Limit: fillCost}})
	if fault != nil {
		return v, fault
	}
	return col.stored(v)
}
