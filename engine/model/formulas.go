package model

import (
	"regexp"
	"slices"
)

// compute gives the computed columns their values. A writer may have repeated the old or the new one.
func (x *run) compute(t *Table, row, old *Object) {
	for _, name := range sortedNames(t.columns) {
		c, given := t.columns[name], row.Fields[name]
		if c.computed == "" {
			continue
		}
		v, abort := try(func() any { return x.value(c.computed, c.Type, &scope{name: "row", val: row, static: t.rowType}) })
		if abort != nil && !(abort.null && c.Optional) {
			fail("evaluation_error", t.name+": computing "+name+" fails: "+abort.Message)
		}
		v, code, problem := x.fit(c, v)
		if code != "" {
			fail(code, t.name+": "+problem)
		}
		if given != nil && !equal(given, v) && (old == nil || !equal(given, old.Fields[name])) {
			x.count("computed column given another value")
			fail("evaluation_error", t.name+": "+name+" is computed, and has another value than the given one; leave it out")
		}
		row.Fields[name] = v
		x.note("computed column")
		x.noteIf(abort != nil, "computed column of null")
		x.noteIf(old != nil && !equal(v, old.Fields[name]), "computed column changes")
	}
}

// indexes reports whether an index has a row. It doesn't if its condition meets a null.
func (x *run) indexes(t *Table, ix indexDef, row *Object) bool {
	if ix.where == "" {
		return true
	}
	holds, abort := try(func() bool { return x.holds(t, ix.where, row) })
	if abort != nil && !abort.null {
		x.count("partial index fails")
		fail("evaluation_error", t.name+": the where of the index "+ix.name+" fails: "+abort.Message)
	}
	return holds
}

// clash returns another row with the same values in a unique index.
func (x *run) clash(t *Table, ix indexDef, row *Object) *Object {
	if !ix.unique || slices.Contains(row.values(ix.columns), nil) {
		return nil
	}
	own := keyOf(t.keyOfRow(row))
	for key, other := range t.rows {
		if key == own || !equal(List(row.values(ix.columns)), List(other.values(ix.columns))) {
			continue
		}
		if x.indexes(t, ix, row) && x.indexes(t, ix, other) {
			x.countIf(ix.where != "", "partial unique index has a clash")
			return other
		}
		x.note("partial unique index allows equal values")
	}
	return nil
}

var calledName = regexp.MustCompile(`\w+\(`)

// sameFormula reports whether a column of t is computed as it was in old, apart from the names of columns.
func (x *run) sameFormula(old, t *Table, was, c *column) bool {
	renamed := func(expr string, tables ...*Table) string {
		return columnInCheck.ReplaceAllStringFunc(expr, func(s string) string {
			name := s[len("row."):]
			for _, t := range tables {
				name = t.present(name)
			}
			return "row." + name
		})
	}
	return renamed(was.computed, old, t) == renamed(c.computed, t) && x.g.schema.functionsIn(was.computed) == x.schema.functionsIn(c.computed)
}

// functionsIn returns the text of all own functions that an expression reaches.
func (s *schema) functionsIn(expr string) (text string) {
	for _, at := range calledName.FindAllStringIndex(expr, -1) {
		if f := s.functions[expr[at[0]:at[1]-1]]; f != nil && (at[0] == 0 || expr[at[0]-1] != '.') {
			text += "{" + f.expr + s.functionsIn(f.expr) + "}"
		}
	}
	return text
}
