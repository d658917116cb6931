package schema

import (
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// addRules lists the references, one_of and sequences that the rows of before are not known to fit.
func (l *Look) addRules(before *Table) {
	t := l.Table
	for _, f := range t.References {
		if !slices.ContainsFunc(before.References, f.same) {
			l.References = append(l.References, f)
		}
	}
	for i := range t.Columns {
		col := &t.Columns[i]
		at, kept := before.ColumnByID(col.ID)
		if kept && col.Narrows(&before.Columns[at]) { // fills and conversions pass Fit anyway
			l.Narrowed = append(l.Narrowed, i)
		}
		if col.Sequence && (kept && !before.Columns[at].Sequence || !kept && col.from.text != "") {
			l.Sequences = append(l.Sequences, i)
		}
	}
}

// same reports whether a reference of another version of the table links the same stored values.
func (f *ForeignKey) same(other *ForeignKey) bool {
	return f.Target.ID == other.Target.ID && slices.EqualFunc(f.Columns, other.Columns, func(a, b int) bool {
		return f.Table.Columns[a].ID == other.Table.Columns[b].ID
	})
}

// Narrows reports whether one_of forbids a value that was allowed.
func (c *Column) Narrows(was *Column) bool {
	return c.OneOf != nil && (was.OneOf == nil || slices.ContainsFunc(was.OneOf, func(v value.Value) bool { return !c.allows(v) }))
}

// rescales reports whether an existing decimal column gets another scale. That is a conversion
// which needs no from.
func (e *evolution) rescales(t *Table, column int, before *Table) bool {
	col := &t.Columns[column]
	at, ok := before.Predecessor(col)
	if !ok || col.Type.Kind != lang.KDecimal || before.Columns[at].Type.Kind != lang.KDecimal || col.Scale == before.Columns[at].Scale {
		return false
	}
	if e.sameColumn(t, col, before); t.IsKey(column) {
		e.place(t, "columns", col.Name, "scale").Fail(tree.Invalid, "the scale of %s.%s can't be changed, because it is part of the key"+keyRemedy, t.Name, col.Name)
	}
	return true
}

// rules compares the defaults, one_of, sequences and references of two versions of a table.
func (p *Plan) rules(before, t *Table) {
	table := "tables." + t.Name + "."
	for i := range t.Columns {
		col := &t.Columns[i]
		at, ok := before.Predecessor(col)
		if !ok {
			continue
		}
		was, place := &before.Columns[at], table+"columns."+col.Name
		if was.ID == col.ID {
			p.field(place+".default", was.Default != nil, col.Default != nil, was.defaultText != col.defaultText)
		}
		p.field(place+".one_of", was.OneOf != nil, col.OneOf != nil, !slices.EqualFunc(was.sorted, col.sorted, value.Equal))
		p.field(place+".sequence", was.Sequence, col.Sequence, false)
		p.field(place+".sql_name", was.SQLName != "", col.SQLName != "", was.SQLName != col.SQLName)
		p.field(place+".sql_hidden", was.SQLHidden, col.SQLHidden, false)
		if was.Computed != nil && col.Computed == nil {
			p.Drops = append(p.Drops, place+".computed")
			p.Risk(OnCallers, place, "it is no longer computed, so writes of other columns leave its value as it is")
		}
		if was.Sequence && !col.Sequence {
			p.Risk(OnColumn, place+".sequence", "the column forgets its counter; if it gets a sequence again, the numbers of deleted rows may be reused")
		}
	}
	gone := slices.Clone(before.References)
	for _, f := range t.References {
		at := slices.IndexFunc(gone, func(was *ForeignKey) bool { return was.Name == f.Name || was.same(f) })
		p.field(table+f.Place(), at >= 0, true, at >= 0 && (!gone[at].same(f) || gone[at].OnDelete != f.OnDelete))
		if f.OnDelete != Restrict && (at < 0 || gone[at].OnDelete != f.OnDelete) {
			p.Warn(table+f.Place(), "deleting a row of %s will also affect rows of %s, by on_delete: %s", f.Target.Name, t.Name, f.OnDelete)
		}
		if at >= 0 {
			gone = slices.Delete(gone, at, at+1)
		}
	}
	for _, f := range gone {
		p.Drops = append(p.Drops, table+f.Place())
	}
}

func (p *Plan) field(place string, had, has, differs bool) {
	switch {
	case has && !had:
		p.Adds = append(p.Adds, place)
	case had && !has:
		p.Drops = append(p.Drops, place)
	case differs:
		p.Changes = append(p.Changes, place)
	}
}

// dropReferences removes the references from the drop's definition, and reports whether it had any.
// Their targets may have been deleted meanwhile, and a restore checks no rows.
func (d *Dropped) dropReferences(definition *tree.Node) (had bool) {
	nodes := []*tree.Node{definition}
	if columns := definition.Get("columns"); d.Column == "" && columns != nil {
		nodes = append(nodes, columns.Items...)
	}
	for _, n := range nodes {
		had = had || n.Get("references") != nil
		n.Drop("references")
		n.Drop("on_delete")
	}
	return had
}

// HasReferences reports whether a restore leaves out references.
func (d *Dropped) HasReferences() bool {
	definition, problems := tree.Parse([]byte(d.definition), DocumentLimits())
	return problems == nil && d.dropReferences(definition)
}

// HasSequence reports whether a counter belongs to the drop. Quotes within texts are escaped in
// the definition, so only the field matches.
func (d *Dropped) HasSequence() bool { return strings.Contains(d.definition, `"sequence":true`) }

func (x IndexLayout) ofReference() bool { return strings.HasPrefix(x.Name, referenceIndex) }
