package engine

import (
	"cmp"
	"fmt"

	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

// ExecuteAt executes a transaction at the revision and time that it has in another
// history, even if its id was executed before. Only rehearsals of schema changes use it,
// which repeat a group's history under another schema. The item is typed against the
// present schema, whatever version b names.
//
// The reply StaleSchema means that the item does not fit the present schema.
func (m *Machine) ExecuteAt(b entry.Batch, it *entry.Item, revision uint64, nowMillis int64) (v outcome.Reply, err error) {
	m.awaitBackfill()
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: transaction %s: %v", ErrInternal, it.ID, r)
		}
	}()
	b.SchemaVersion = m.schema
	m.advance(b.TimeMillis)
	m.StandAt(revision-1, nowMillis)
	m.meter.Used, m.rehearsing = idleCost, true
	return m.executeNew(&b, it, nil, true)
}

// StandAt sets the revision and the time for the next entry of a rehearsal: see
// ExecuteAt.
func (m *Machine) StandAt(revision uint64, nowMillis int64) {
	m.revision, m.nowMillis, m.dirty = revision, nowMillis, true
}

// ReviseAs makes rows show the _revision that they have in the other history, whose transactions
// expect it. Everything must be committed, and no view may be open.
func (m *Machine) ReviseAs(other *program.Compiled) {
	if m.compiled == nil || other == nil {
		return
	}
	for _, t := range m.compiled.Tables {
		if same := cmp.Or(other.Table(t.Name), other.Table(t.RenamedFrom)); same != nil && same.Revised != t.Revised {
			m.compiled.SetRevised(t, same.Revised)
			m.rows.Drop()
		}
	}
}

// LastEmitted returns the messages of the transaction that ExecuteAt has just committed.
func (m *Machine) LastEmitted() []feed.Message { return m.emitted.Messages() }
