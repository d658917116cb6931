package engine

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// CodeNotKept is the reply to a restore that names no kept drop.
const CodeNotKept = "not_found"

// Drop describes a dropped table or column that can be restored.
type Drop struct {
	Name       string // TABLE or TABLE.COLUMN
	Revision   uint64 // that dropped it
	TimeMillis int64  // tx.now of that revision
	AgeMillis  int64  // by the retention clock, which also moves in a quiet group
	LeftMillis int64  // it is kept at least this long after the view's last entry
	Relaxed    bool   // the column was required, and may come back as an optional one
	// EndMillis is when the primary purges it; 0 in a format that can't.
	EndMillis int64
}

// Drops lists what can be restored, oldest first.
func (v *View) Drops() ([]Drop, error) {
	ds, err := loadDrops(v.reader)
	var list []Drop
	for _, d := range ds.list {
		one := Drop{Name: ds.name(d, v.compiled), Revision: d.revision, TimeMillis: d.millis, LeftMillis: d.leftMillis(v.pos.NowMillis, &v.retention)}
		one.AgeMillis = v.retention.Age(d.clock)
		if v.pos.Format >= FormatGuards {
			one.EndMillis = d.millis + dropMillis
		}
		if d.Relaxed {
			_, complete, err := v.reader.Get(d.completeKey(), nil)
			if err != nil {
				return nil, err
			}
			one.Relaxed = !complete || insertsInto(v.compiled, d.Table.ID)
		}
		list = append(list, one)
	}
	return list, err
}

// insertsInto reports whether a procedure may insert into a table.
func insertsInto(c *program.Compiled, table uint32) bool {
	t := c.TableByID(table)
	return t != nil && slices.ContainsFunc(c.Procs, func(p *program.Program) bool {
		return slices.ContainsFunc(p.Uses(), func(u program.Use) bool { return u.Table == t.Name && u.Writes })
	})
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

// find returns the drop that a request names.
func (ds *drops) find(r entry.Restore, ifMatch uint64, present *program.Compiled) (*drop, *program.Refusal) {
	var found *drop
	var revisions []uint64
	for _, d := range ds.list {
		if ds.name(d, present) == r.Name && (r.Revision == 0 || r.Revision == d.revision) {
			found, revisions = d, append(revisions, d.revision)
		}
	}
	version := uint64(0)
	if present != nil {
		version = present.Version
	}
	switch {
	case ifMatch != 0 && ifMatch != version:
		return nil, &program.Refusal{Code: CodeChanged, Detail: fmt.Sprintf("the schema has changed to version %d; read it and try again", version)}
	case found == nil:
		return nil, &program.Refusal{Code: CodeNotKept, Detail: "no such drop is kept; lockstep schema show lists those that are"}
	case len(revisions) > 1 && r.Revision == 0:
		return nil, &program.Refusal{Code: CodeInvalid, Detail: fmt.Sprintf("it was dropped at the revisions %v; choose one with --revision", revisions)}
	}
	return found, nil
}

// restored returns the schema that has a drop again. A refusal is for the user, and an error is
// the store's.
func (d *drop) restored(r keyspace.Reader, present *program.Compiled, as string, format uint32, env *lang.Env) (next *program.Compiled, refusal, err error) {
	load := func(relaxed bool) (*program.Compiled, error) {
		back := d.Dropped
		back.Relaxed = relaxed
		doc, layout, err := present.Restore(&back, as)
		if err != nil {
			return nil, err
		}
		return program.Load(doc, layout, env)
	}
	if d.Relaxed && format >= FormatGuards {
		complete, err := d.complete(r)
		if err != nil {
			return nil, nil, err
		}
		if complete {
			if next, refusal = load(false); refusal == nil { // it fails if a procedure inserts rows without the column
				return next, nil, nil
			}
		}
	}
	next, refusal = load(d.Relaxed)
	return next, refusal, nil
}

// RehearseRestore finds out what restoring a drop would do. The result is empty if the log would
// refuse it, because the log says why.
func (v *View) RehearseRestore(request entry.Restore, env *lang.Env, stop <-chan struct{}) (r Rehearsal) {
	ds, err := loadDrops(v.reader)
	found, refusal := ds.find(request, 0, v.compiled)
	if err != nil || refusal != nil {
		return Rehearsal{Err: err}
	}
	next, _, err := found.restored(v.reader, v.compiled, request.As, v.pos.Format, env)
	if next == nil {
		return Rehearsal{Err: err}
	}
	r.Changed = true
	r.Err = v.plan(&r, next, stop)
	comesBack := func(how string) {
		r.Dependants = append(r.Dependants, schema.Dependant{Kind: schema.OnColumn, Name: request.Name, Detail: request.Name + ": it comes back " + how})
	}
	if found.LosesChecks(next.Schema) {
		comesBack("without the checks whose functions or time zones have changed since the drop; apply your schema file to verify and add them")
	}
	if missed := found.missedConversions(v.compiled.Schema); missed != nil {
		comesBack(fmt.Sprintf("with its values from before the conversion of %.300s; check that they still fit", strings.Join(missed, ", ")))
	}
	if found.HasReferences() {
		comesBack("without its references, because their targets may be gone; apply your schema file to check and add them")
	}
	return r
}

// changeDrop restores or purges a drop.
func (m *Machine) changeDrop(r entry.Restore, ifMatch uint64) (outcome.Outcome, error) {
	if r.Purge {
		return m.purgeDrop(r, ifMatch), nil
	}
	refuse := func(code, why string) (outcome.Outcome, error) {
		return refusedChange(code, r.Name+" can't be restored: "+why, m.schema), nil
	}
	found, refusal := m.drops.find(r, ifMatch, m.compiled)
	switch {
	case m.change != nil && (refusal == nil || refusal.Code != CodeChanged):
		return refuse(CodeInProgress, "a schema change is in progress; wait for its end")
	case refusal != nil:
		return refuse(refusal.Code, refusal.Detail)
	}
	next, invalid, err := found.restored(m.store, m.compiled, r.As, m.format, m.env)
	switch {
	case err != nil:
		return outcome.Outcome{}, err
	case invalid != nil:
		return refuse(CodeInvalid, invalid.Error())
	case m.parts.holds(participant.OnSchema, "", m.nowMillis):
		return heldEntry("the schema"), nil
	}
	// One step is enough, because the data and the indexes are still in place.
	m.deleteDropRecords(found)
	m.drops = newDrops(slices.DeleteFunc(m.drops.list, func(d *drop) bool { return d == found }))
	m.activate(next, schema.Change{})
	m.deleteUnused(nil, found.indexes()) // those of references don't come back
	return outcome.Outcome{Committed: true, Revision: m.schema}, nil
}

// purgeDrop gives up a kept drop, and with a table those of its columns. Like the end of a drop by
// age it has no revision and passes holds, because it changes nothing that a transaction can read.
func (m *Machine) purgeDrop(r entry.Restore, ifMatch uint64) outcome.Outcome {
	found, refusal := m.drops.find(r, ifMatch, m.compiled)
	if refusal != nil {
		return refusedChange(refusal.Code, r.Name+" can't be purged: "+refusal.Detail, m.schema)
	}
	goes := func(d *drop) bool { return d == found || found.Column == "" && d.Table.ID == found.Table.ID }
	gone := slices.DeleteFunc(slices.Clone(m.drops.list), func(d *drop) bool { return !goes(d) })
	m.giveUpDrops(gone, slices.DeleteFunc(slices.Clone(m.drops.list), goes))
	return outcome.Outcome{Committed: true, Revision: m.schema}
}
