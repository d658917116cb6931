package engine

import (
	"fmt"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/part"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// CodeNotKept is the verdict on a restore that names no kept drop.
const CodeNotKept = "not_found"

// Drop describes a dropped table or column that can be restored.
type Drop struct {
	Name       string // TABLE or TABLE.COLUMN
	Revision   uint64 // that dropped it
	TimeMillis int64  // tx.now of that revision
	LeftMillis int64  // it is kept at least this long after the view's last entry
	Relaxed    bool   // the column was required, and comes back as an optional one
}

// Drops lists what can be restored, oldest first.
func (v *View) Drops() ([]Drop, error) {
	ds, err := loadDrops(v.reader)
	var list []Drop
	for _, d := range ds.list {
		list = append(list, Drop{ds.name(d, v.compiled), d.revision, d.millis, d.leftMillis(v.pos.NowMillis, v.retention.clock), d.Relaxed})
	}
	return list, err
}

// name returns TABLE or TABLE.COLUMN. A column goes by the latest name of its table.
func (ds *drops) name(d *drop, present *program.Compiled) string {
	if d.Column == "" {
		return d.Table.Name
	}
	table := d.Table.Name
	if t := present.TableByID(d.Table.ID); t != nil {
		table = t.Name
	} else if at := slices.IndexFunc(ds.list, func(t *drop) bool { return t.Column == "" && t.Table.ID == d.Table.ID }); at >= 0 {
		table = ds.list[at].Table.Name
	}
	return table + "." + d.Column
}

// restoreDrop puts a dropped table or column back. That takes one step, because its data
// and indexes are still in place.
func (m *Machine) restoreDrop(r entry.Restore, ifMatch uint64) outcome.Outcome {
	refuse := func(code, why string) outcome.Outcome {
		return refusedChange(code, r.Name+" can't be restored: "+why, m.schema)
	}
	var found *drop
	var revisions []uint64
	for _, d := range m.drops.list {
		if m.drops.name(d, m.compiled) == r.Name && (r.Revision == 0 || r.Revision == d.revision) {
			found, revisions = d, append(revisions, d.revision)
		}
	}
	switch {
	case ifMatch != 0 && ifMatch != m.schema:
		return refuse(CodeChanged, fmt.Sprintf("the schema has changed to version %d; read it and try again", m.schema))
	case m.change != nil:
		return refuse(CodeInProgress, "a schema change is in progress; wait for its end")
	case found == nil:
		return refuse(CodeNotKept, "no such drop is kept; lockstep schema show lists those that are")
	case len(revisions) > 1 && r.Revision == 0:
		return refuse(CodeInvalid, fmt.Sprintf("it was dropped at the revisions %v; choose one with --revision", revisions))
	}
	doc, layout, err := m.compiled.Restore(&found.Dropped, r.As)
	if err != nil {
		return refuse(CodeInvalid, err.Error())
	}
	next, err := program.Load(doc, layout, m.env)
	if err != nil {
		return refuse(CodeInvalid, err.Error())
	}
	if m.parts.holds(part.OnSchema, "", m.nowMillis) {
		return heldEntry("the schema")
	}
	m.batch.Delete(found.key())
	m.drops = newDrops(slices.DeleteFunc(m.drops.list, func(d *drop) bool { return d == found }))
	m.activate(next, schema.Change{})
	return outcome.Outcome{Committed: true, Revision: m.schema}
}
