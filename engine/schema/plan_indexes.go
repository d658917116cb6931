package schema

import (
	"fmt"
	"slices"
	"strings"
)

// A scan names its index, so it gets other rows if the index changes. Nothing fails then, which makes
// such a change easy to miss.

// ScanChanges says how the scans of an index of t get other rows than they got under the old schema.
func (s *Schema) ScanChanges(old *Schema, t *Table, x *Index) (changes []string) {
	before := old.TableByID(t.ID)
	was := before.formerIndex(x)
	if was == nil || was.ID == x.ID || x == t.Expiry {
		return nil
	}
	if !before.leads(was, t, x) {
		from, to := strings.Join(columnNames(before, was.Columns), ", "), strings.Join(columnNames(t, x.Columns), ", ")
		changes = append(changes, fmt.Sprintf("its scans select and order rows by [%s] instead of [%s]", to, from))
	}
	switch {
	case was.Where == nil && x.Where == nil:
	case was.Where == nil:
		changes = append(changes, "its scans lose the rows that don't pass its new where")
	case x.Where == nil:
		changes = append(changes, "its scans also get the rows that its where has left out")
	case !sameCondition(before, was.Where, t, x.Where), x.Where.expr.UsesZones() && !old.Doc.keepsZones(s.Doc):
		changes = append(changes, "its scans may lose or gain rows, because its where or something that it uses changes")
	}
	return changes
}

// formerIndex returns the index that one of the table's successor continues, or nil.
func (t *Table) formerIndex(x *Index) *Index {
	if was := t.Index(x.Name); was != nil {
		return was
	}
	return t.Index(x.RenamedFrom)
}

// leads reports whether the columns of an index are the first ones of its successor x in next.
func (t *Table) leads(was *Index, next *Table, x *Index) bool {
	first := x.Columns[:min(len(x.Columns), len(was.Columns))]
	return slices.Equal(t.formerNames(next, first), columnNames(t, was.Columns))
}

func sameCondition(before *Table, was *Formula, t *Table, f *Formula) bool {
	sameValues := func(a, b int) bool { return before.Columns[a].ID == t.Columns[b].ID }
	return was.form == f.form && was.expr.Basis() == f.expr.Basis() && slices.EqualFunc(was.columns, f.columns, sameValues)
}

// rebuiltIndex notes what callers notice of an index beyond its ScanChanges.
func (p *Plan) rebuiltIndex(before *Table, was *Index, t *Table, x *Index) {
	place := "tables." + t.Name + "." + x.Place()
	p.Changes = append(p.Changes, place)
	if len(x.Columns) > len(was.Columns) && before.leads(was, t, x) {
		added := strings.Join(columnNames(t, x.Columns[len(was.Columns):]), ", ")
		p.Risk(OnCallers, place, "its scans go by %s before the key, so rows may come in another order", added)
		if was.Unique && x.Unique {
			p.Risk(OnCallers, place, "it allows rows that differ only in %s", added)
		}
	}
	switch {
	case was.Unique && !x.Unique:
		p.Risk(OnCallers, place, "it is no longer unique, so writes of equal values succeed, and SQL's ON CONFLICT can't use it")
	case x.Unique && !was.Unique:
		p.Warn(place, "it becomes unique, so writes of equal values abort")
	}
}
