package schema

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/schema/tree"
)

// Plan describes a schema change for people. It names places as in
// tables.accounts.columns.limit and procedures.transfer.
type Plan struct {
	Adds    []string
	Drops   []string // with their data, if they have any
	Changes []string // converted columns, indexes that are rebuilt, and procedures with a new text
	Lost    []Lost   // the dropped tables, columns and topics, and the rows and messages that are deleted
	Renames []Rename
	Retires []Rename // old names that stop working
	// Warnings say what may be unexpected, but is harmless. Each starts with its place.
	Warnings []string
	// Risks may lead to wrong results. They need the same consent as what the change surely breaks.
	Risks    []Dependant
	Revalued []Revalued

	trimmed   []Dependant // shorter retentions
	converted []string    // the columns among the changes
}

// Lost is a table, a column or a topic that loses data.
type Lost struct {
	Place string
	Table *Table // the table with the rows; nil for a topic
	Topic *Topic
	// Deletes says which rows are deleted for good. It is empty for a drop.
	Deletes string
}

// PlanOf compares a schema with its successor. old is nil at first.
func PlanOf(old, next *Schema) Plan {
	var p Plan
	var was, is tree.Cursor
	var ps tree.Problems
	is = next.Doc.Cursor(&ps)
	for _, t := range next.Tables {
		var before *Table
		if old != nil {
			before = old.TableByID(t.ID)
		}
		if before == nil {
			p.Adds = append(p.Adds, "tables."+t.Name)
			continue
		}
		p.table(old, before, t)
	}
	if old != nil {
		was = old.Doc.Cursor(&ps)
		for _, t := range old.Tables {
			if next.TableByID(t.ID) == nil {
				p.lose("tables."+t.Name, t)
			}
		}
	}
	p.procedures(section(was, "procedures"), section(is, "procedures"))
	p.schedules(section(was, "schedules"), section(is, "schedules"))
	p.scheduleParams(was, is)
	p.topics(old, next)
	p.zones(old, next)
	p.functions(old, next)
	p.fold(old, next)
	for i := 0; old != nil && i < len(next.Topics); i++ {
		if before := old.TopicByID(next.Topics[i].ID); before != nil {
			p.retention(before, next.Topics[i])
		}
	}
	slices.Sort(p.Adds)
	slices.Sort(p.Drops)
	for _, place := range p.Drops {
		if strings.HasPrefix(place, "functions.") || strings.HasPrefix(place, TimeZones+".") {
			p.Risk(OnCallers, place, "transactions and queries that use it outside of procedures will fail")
		}
	}
	slices.Sort(p.Changes)
	slices.SortFunc(p.Lost, func(a, b Lost) int { return strings.Compare(a.Place, b.Place) })
	return p
}

func (p *Plan) lose(place string, t *Table) {
	p.Drops = append(p.Drops, place)
	p.Lost = append(p.Lost, Lost{Place: place, Table: t})
}

// table compares two versions of a table.
func (p *Plan) table(old *Schema, before, t *Table) {
	at := "tables." + t.Name
	p.names("tables.", before.Name, before.RenamedFrom, t.Name, t.RenamedFrom)
	for i := range t.Columns {
		col := &t.Columns[i]
		if was, ok := before.Predecessor(col); ok {
			p.names(at+".columns.", before.Columns[was].Name, before.Columns[was].RenamedFrom, col.Name, col.RenamedFrom)
			p.conversion(old, before, t, &before.Columns[was], col)
			if before.Columns[was].ID != col.ID {
				p.Changes = append(p.Changes, at+".columns."+col.Name)
				p.converted = append(p.converted, at+".columns."+col.Name)
			}
		} else {
			p.Adds = append(p.Adds, at+".columns."+col.Name)
			p.replacement(before, t, col)
		}
	}
	for i := range before.Columns {
		if _, ok := t.Column(before.Columns[i].Name); !ok {
			p.lose(at+".columns."+before.Columns[i].Name, before)
		}
	}
	p.expiry(before, t)
	p.rules(before, t)
	for _, x := range t.Indexes {
		was := before.formerIndex(x)
		if was == nil {
			p.Adds = append(p.Adds, at+"."+x.Place())
			continue
		}
		p.names(at+".indexes.", was.Name, was.RenamedFrom, x.Name, x.RenamedFrom)
		if was.ID != x.ID {
			p.rebuiltIndex(before, was, t, x)
		}
	}
	for _, x := range before.Indexes {
		if t.Index(x.Name) == nil {
			p.Drops = append(p.Drops, at+"."+x.Place())
		}
	}
	for i, k := range t.Checks {
		if !before.hasCheck(k) {
			p.Adds = append(p.Adds, fmt.Sprintf("%s.checks[%d] (%s)", at, i, k.Code))
		} else if !before.verified(k) {
			p.Changes = append(p.Changes, fmt.Sprintf("%s.checks[%d] (%s)", at, i, k.Code))
		}
	}
	for i, k := range before.Checks {
		if !t.hasCheck(k) {
			p.Drops = append(p.Drops, fmt.Sprintf("%s.checks[%d] (%s)", at, i, k.Code))
		}
	}
}

// procedures compares the texts of procedures.
func (p *Plan) procedures(was, is *tree.Node) {
	for i, name := range is.Keys {
		former := predecessor(was, name, is.Items[i])
		if former == "" {
			p.Adds = append(p.Adds, "procedures."+name)
			continue
		}
		p.names("procedures.", former, OldName(was.Get(former)), name, OldName(is.Items[i]))
		if !sameProcedure(was.Get(former), is.Items[i]) {
			p.Changes = append(p.Changes, "procedures."+name)
		}
	}
	renamed := newNames(is)
	for _, name := range was.Keys {
		if is.Get(name) == nil && renamed[name] == "" {
			p.Drops = append(p.Drops, "procedures."+name)
		}
	}
}

// schedules compares the texts of schedules.
func (p *Plan) schedules(was, is *tree.Node) {
	for i, name := range is.Keys {
		if former := was.Get(name); former == nil {
			p.Adds = append(p.Adds, "schedules."+name)
		} else if !slices.Equal(former.AppendCanonical(nil), is.Items[i].AppendCanonical(nil)) {
			p.Changes = append(p.Changes, "schedules."+name)
		}
	}
	for _, name := range was.Keys {
		if is.Get(name) == nil {
			p.Drops = append(p.Drops, "schedules."+name)
		}
	}
}

// section returns a section of a document, or an empty one.
func section(c tree.Cursor, name string) *tree.Node {
	if c.Node == nil {
		return &tree.Node{}
	}
	if n := c.Node.Get(name); n != nil {
		return n
	}
	return &tree.Node{}
}
