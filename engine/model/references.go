package model

import "slices"

// reference says that some columns of a table are the key of a row in another.
type reference struct {
	name, target, onDelete string
	columns                []string
}

// dangles reports whether a row refers to one that doesn't exist.
func (r *reference) dangles(row *Object, target *Table) bool {
	key := row.values(r.columns)
	return !slices.Contains(key, nil) && target.rows[keyOf(key)] == nil
}

// checkReferences follows the references that a write has changed. The row is stored already,
// so it may refer to itself.
func (x *run) checkReferences(t *Table, row, old *Object) {
	for _, name := range sortedNames(t.references) {
		r := t.references[name]
		key, target := row.values(r.columns), x.g.table(r.target)
		if slices.Contains(key, nil) || old != nil && keyOf(old.values(r.columns)) == keyOf(key) {
			continue
		}
		if x.row(target, key) == nil {
			reject("reference_violation", t.name+"."+name+" refers to a row that is not in "+target.name, row, r.columns)
		}
		x.count("reference to " + kindName(key[0]))
		x.countIf(len(key) > 1, "reference of several columns")
		x.countIf(target == t, "reference within a table")
	}
}

// place is where a row is or was.
type place struct {
	table *Table
	key   []any
}

// remove deletes a row and all that cascade. Only the rows that survive are set to null, and
// only those that still refer to a deleted row then can forbid it.
func (x *run) remove(t *Table, key []any) {
	delete(t.rows, keyOf(key))
	gone := []place{{t, key}}
	for i := 0; i < len(gone); i++ {
		x.children(gone[i], "cascade", func(_ *reference, t *Table, row *Object) {
			x.countIf(i > 0, "cascade of a cascade")
			delete(t.rows, keyOf(t.keyOfRow(row)))
			gone = append(gone, place{t, t.keyOfRow(row)})
		})
	}
	for _, parent := range gone {
		x.children(parent, "set_null", func(r *reference, t *Table, old *Object) {
			row := old.clone()
			for _, c := range r.columns {
				if t.columns[c].Optional {
					row.Fields[c] = nil
				}
			}
			x.write(t, row, old, nil)
		})
	}
	for i, parent := range gone {
		what := "the row " + keyText(key) + " of " + t.name
		if i > 0 {
			what = "a row of " + parent.table.name + " that would be deleted with " + what
		}
		x.children(parent, "restrict", func(r *reference, t *Table, _ *Object) {
			fail("reference_violation", t.name+"."+r.name+" still refers to "+what+"; delete or change those rows of "+t.name+" first")
		})
	}
}

// children visits the rows that refer to a deleted one with an action. It removes expired ones.
func (x *run) children(parent place, action string, visit func(*reference, *Table, *Object)) {
	for _, table := range sortedNames(x.g.tables) {
		t := x.g.tables[table]
		for _, name := range sortedNames(t.references) {
			r := t.references[name]
			if r.onDelete != action || x.g.table(r.target) != parent.table {
				continue
			}
			for _, row := range t.sorted(t.orderFor(r)) {
				switch {
				case !equal(List(row.values(r.columns)), List(parent.key)):
				case t.expired(row, x.tx.now):
					x.count("on_delete of an expired row")
					delete(t.rows, keyOf(t.keyOfRow(row)))
				default:
					x.count("on_delete " + action)
					x.countIf(x.tx.call > 0, "on_delete in a call")
					x.countIf(x.byTimer, "on_delete in a timer")
					visit(r, t, row)
				}
			}
		}
	}
}

// orderFor returns the columns of the key or the first full index that starts with those of a
// reference. It returns nil if the reference needs its own index.
func (t *Table) orderFor(r *reference) []string {
	orders := [][]string{t.key}
	for _, name := range sortedNames(t.indexes) {
		if ix := t.indexes[name]; ix.where == "" {
			orders = append(orders, ix.columns)
		}
	}
	for _, columns := range orders {
		first := columns[:min(len(columns), len(r.columns))]
		if slices.Equal(slices.Sorted(slices.Values(first)), slices.Sorted(slices.Values(r.columns))) {
			return columns
		}
	}
	return nil
}
