package schema

import (
	"cmp"
	"fmt"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// Evolve compiles a document as the successor of an old schema, which is nil at first.
// Tables, optional columns, columns with defaults, indexes and checks can be added, and
// everything can be renamed or dropped. A column with a new "from" is computed from the old
// row. Defaults, scales, one_of, sequences and references may change too.
// Any other change is a problem. tx belongs to the entry that applies the document.
// The defaults of new columns are evaluated in it once, for all existing rows.
//
// The schema is nil if and only if there are problems.
func Evolve(old *Schema, doc *Document, env *lang.Env, tx *lang.Tx) (*Schema, Change, []Problem) {
	var ps tree.Problems
	if checkRenames(old, doc, env, &ps); !ps.None() {
		return nil, Change{}, ps.List()
	}
	if env = environment(doc, env, &ps); !ps.None() {
		return nil, Change{}, ps.List() // further errors would only be consequences
	}
	tables, topics := compileTables(doc, env, &ps), compileTopics(doc, env, &ps)
	if !ps.None() {
		return nil, Change{}, ps.List()
	}
	e := evolution{old: old, doc: doc, ps: &ps, tx: tx, layout: Layout{Language: env.Version(), NextTable: 1, NextIndex: 1}}
	if old != nil {
		e.layout.NextTable, e.layout.NextIndex = old.Layout.NextTable, old.Layout.NextIndex
	}
	e.topics(old, topics)
	for _, t := range tables {
		var before *Table
		if old != nil {
			before = cmp.Or(old.Table(t.Name), old.Table(t.RenamedFrom))
		}
		if before == nil {
			e.added(t)
		} else {
			e.carried(t, before, old.Layout.table(before.Name))
		}
	}
	if !ps.None() {
		return nil, Change{}, ps.List()
	}
	next := assemble(doc, e.layout, tables, topics)
	next.Env = env
	return next, Difference(old, next), nil
}

// Load compiles a stored schema.
func Load(canonical, layout []byte, env *lang.Env) (*Schema, error) {
	doc, err := reparse(canonical)
	if err != nil {
		return nil, err
	}
	numbers, err := DecodeLayout(layout)
	if err != nil {
		return nil, err
	}
	if env, err = env.At(numbers.Language); err != nil {
		return nil, fmt.Errorf("schema: the stored schema: %w", err)
	}
	var ps tree.Problems
	env = environment(doc, env, &ps)
	tables, topics := compileTables(doc, env, &ps), compileTopics(doc, env, &ps)
	if !ps.None() {
		return nil, fmt.Errorf("schema: compiling the stored schema document: %s", ps.List()[0])
	}
	for _, t := range tables {
		if l := numbers.table(t.Name); l == nil || !bind(t, l) {
			return nil, fmt.Errorf("%w: it does not know all of table %s", errLayout, t.Name)
		}
	}
	if !bindTopics(topics, numbers.Topics) {
		return nil, fmt.Errorf("%w: it has other topics than the document", errLayout)
	}
	s := assemble(doc, numbers, tables, topics)
	s.Env = env
	return s, nil
}

type evolution struct {
	old    *Schema
	doc    *Document
	ps     *tree.Problems
	tx     *lang.Tx
	layout Layout
}

// place returns a cursor at a part of a table in the new document.
func (e *evolution) place(t *Table, keys ...string) tree.Cursor {
	c := e.doc.Cursor(e.ps).Field("tables").Field(t.Name)
	for _, key := range keys {
		c = c.Field(key)
	}
	return c
}

// added assigns numbers to a new table.
func (e *evolution) added(t *Table) {
	l := TableLayout{Name: t.Name, ID: e.layout.NextTable, NextColumn: 1}
	e.layout.NextTable++
	for _, col := range t.Columns {
		l.Columns = append(l.Columns, ColumnLayout{Name: col.Name, ID: l.NextColumn})
		l.NextColumn++
	}
	for _, x := range t.Indexes {
		l.Indexes = append(l.Indexes, e.newIndex(x))
	}
	e.finish(t, l)
}

func (e *evolution) newIndex(x *Index) IndexLayout {
	l := IndexLayout{Name: x.Name, ID: e.layout.NextIndex}
	e.layout.NextIndex++
	return l
}

func (e *evolution) finish(t *Table, l TableLayout) {
	bind(t, &l)
	e.layout.Tables = append(e.layout.Tables, l)
}

// carried assigns numbers to a table that keeps its rows.
func (e *evolution) carried(t, before *Table, numbers *TableLayout) {
	if !slices.Equal(before.formerNames(t, t.Key), keyNames(before)) {
		e.place(t, "key").Fail(tree.Invalid, "the key of table %s was %v and can't be changed to %v; add another table and move the rows", t.Name, keyNames(before), keyNames(t))
	}
	l := TableLayout{Name: t.Name, ID: numbers.ID, NextColumn: numbers.NextColumn, Revised: numbers.Revised}
	for i := range t.Columns {
		col := &t.Columns[i]
		if col.Computed != nil {
			l.Columns = append(l.Columns, ColumnLayout{Name: col.Name})
			continue
		}
		if e.converts(t, i, before) || e.rescales(t, i, before) {
			l.Columns = append(l.Columns, ColumnLayout{Name: col.Name, ID: l.NextColumn})
			l.NextColumn++
			continue
		}
		if was := numbers.column(before.formerName(col)); was != nil {
			e.sameColumn(t, col, before)
			l.Columns = append(l.Columns, *was)
			l.Columns[i].Name = col.Name
			continue
		}
		l.Columns = append(l.Columns, ColumnLayout{Name: col.Name, ID: l.NextColumn, Fill: e.fill(t, col)})
		l.NextColumn++
	}
	renumbered := func(column int) bool { return l.Columns[column].ID >= numbers.NextColumn }
	e.renumberComputed(t, before, &l, renumbered)
	for _, x := range t.Indexes {
		was := before.formerIndex(x)
		if was != nil && sameIndex(t, x, before, was) && !slices.ContainsFunc(x.Columns, renumbered) && e.keeps(t, x.Where, before, was.Where, renumbered) {
			l.Indexes = append(l.Indexes, IndexLayout{Name: x.Name, ID: was.ID})
			continue
		}
		l.Indexes = append(l.Indexes, e.newIndex(x))
	}
	e.finish(t, l)
}

// sameColumn rejects changes of an existing column.
func (e *evolution) sameColumn(t *Table, col *Column, before *Table) {
	i, _ := before.Predecessor(col)
	was := &before.Columns[i]
	remedy, example := e.remedy(t, col, was)
	at, what := e.place(t, "columns", col.Name), ""
	var since uint32
	switch {
	case was.Type.Kind != col.Type.Kind:
		at = e.place(t, "columns", col.Name, "type")
		what = fmt.Sprintf("the type of column %s.%s was %s and can't be changed to %s", t.Name, col.Name, was.Type.Kind, col.Type.Kind)
	case was.Optional != col.Optional:
		what = fmt.Sprintf("the column %s.%s was %s and can't be made %s", t.Name, col.Name, presence(was), presence(col))
	case was.defaultText != col.defaultText && e.layout.Language < lang.ApplicationsVersion:
		since = lang.ApplicationsVersion
		what = fmt.Sprintf("the default of column %s.%s can't be changed", t.Name, col.Name)
	default:
		return
	}
	logged := what + remedy + example
	if example != "" {
		example = proposedFrom(col, was)
	}
	at.FailReworded(Problem{Fault: tree.Invalid, Detail: what + remedy + example, Since: since}, logged)
}

func presence(c *Column) string {
	if c.Optional {
		return "optional"
	}
	return "required"
}

// fill returns the value of a new column in existing rows.
func (e *evolution) fill(t *Table, col *Column) value.Value {
	c := e.place(t, "columns", col.Name)
	if col.Sequence && !col.Optional {
		c.Fail(tree.Invalid, "the new sequence %s.%s numbers only new rows, and rows may exist; make it optional, or compute their numbers with the field from", t.Name, col.Name)
	}
	if col.MustBeGiven() {
		hint := ""
		if e.layout.Language >= lang.EvolutionVersion {
			hint = "; or compute its values from the old row with the field from; if you renamed a column, add renamed_from"
		}
		c.Fail(tree.Invalid, "the new column %s.%s must be optional or have a default, since rows may exist%s", t.Name, col.Name, hint)
		return value.Value{}
	}
	v, err := evalFill(col, e.tx)
	if err != nil {
		c.Field("default").Fail(tree.Invalid, "the default, which existing rows would show, can't be evaluated: %s", err)
	}
	return v
}

func keyNames(t *Table) []string { return columnNames(t, t.Key) }

func columnNames(t *Table, columns []int) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = t.Columns[c].Name
	}
	return names
}

// sameIndex reports whether an index is unchanged.
func sameIndex(t *Table, x *Index, before *Table, was *Index) bool {
	return x.Unique == was.Unique && slices.Equal(before.formerNames(t, x.Columns), columnNames(before, was.Columns))
}
