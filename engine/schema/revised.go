package schema

import "slices"

// Revise gives a new _revision to all rows of the tables in which s shows other values than old
// under the same names. So what a client read before doesn't pass an expect step. No row is rewritten:
// see Table.RowRevision. dropped reports whether an earlier table of a name was dropped.
//
// Revise must be called after Retire, and before s is shared.
func (s *Schema) Revise(old *Schema, revision uint64, dropped func(table string) bool) {
	notices := Notices(&old.Layout, &s.Layout, s.Doc)
	for _, t := range s.Tables {
		changed := slices.ContainsFunc(notices, func(n Notice) bool {
			return n.Table != "" && n.Number == t.ID && n.Op != NoticeCreated
		})
		if was := old.TableByID(t.ID); changed || was != nil && s.takesUsedName(was, t, dropped) {
			s.SetRevised(t, revision)
		}
	}
}

// takesUsedName reports whether a table or one of its columns gets a name that meant another one.
func (s *Schema) takesUsedName(was, t *Table, dropped func(table string) bool) bool {
	if was.Name != t.Name && (dropped(t.Name) || s.Namesake(Reference{Kind: OfTable, Name: t.Name}, t.Name) != nil) {
		return true
	}
	return slices.ContainsFunc(t.Columns, func(c Column) bool {
		_, had := was.Column(c.Name)
		return !had && s.Namesake(Reference{Kind: OfColumn, Table: t.ID, Name: c.Name}, c.Name) != nil
	})
}

// SetRevised sets the lowest _revision of a table's rows.
func (s *Schema) SetRevised(t *Table, revision uint64) {
	t.Revised, s.Layout.TableByID(t.ID).Revised = revision, revision
}

// RowRevision returns the _revision of a row that a revision wrote; 0 stands for a missing row.
func (t *Table) RowRevision(written uint64) int64 {
	if written == 0 {
		return 0
	}
	return int64(max(written, t.Revised))
}
