package engine

import (
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// coordinatorHost lets package coordinator change a Machine.
type coordinatorHost struct {
	overlayRecords
	m *Machine
}

func coordinatorSubject() subject {
	return subject{
		name: "coordinator", since: FormatServices, spaces: []byte{keyspace.Across}, operations: coordinator.Operations(), passesMarks: endsBarriers,
		run: func(m *Machine, c *opCall) (value.Value, *program.Abort, error) {
			result, err := m.coordinator.Run(c.Name, c.Params)
			return m.endOperation(result, 0, err)
		},
		load: func(m *Machine) error {
			return m.coordinator.Load(coordinatorHost{overlayRecords{&m.executor}, m}, keyspace.Across)
		},
		forked: func(m *Machine) error {
			m.coordinator.Detach()
			return nil
		},
	}
}

// Scan reads the store directly, because it is only used before anything has changed.
func (h coordinatorHost) Scan(prefix, from []byte, visit func(key, record []byte) bool) error {
	return viewRecords{h.m.store}.Scan(prefix, from, visit)
}

func (h coordinatorHost) Outcome(id entry.ID) (outcome.Outcome, bool, error) {
	return h.m.outcomes.Find(id, h.m.revision)
}

func (h coordinatorHost) IsUsed(id entry.ID) (bool, error) { return h.m.isUsed(id) }

func (h coordinatorHost) MarkUsed(id entry.ID) { h.m.markUsed(id) }

func (h coordinatorHost) Decide(d participant.Decide) (participant.Decided, error) {
	return h.m.decide(d)
}

func (h coordinatorHost) Run(part *participant.Prepare) (coordinator.Ran, error) {
	m := h.m
	result, abort, err := m.runOwnPart(m.call.entry, part, m.call.NowMillis, m.call.judgedAt)
	if m.overQuota {
		err = abort // nothing is decided
	} else if m.parts.held != "" {
		err = partAbort(outcome.CodeHeld, "%s", m.parts.held) // admit undoes the item
	}
	return coordinator.Ran{Revision: m.revision, Result: result, Abort: abort}, err
}

func (h coordinatorHost) Confirm(part *participant.Prepare, manifest []byte) {
	m := h.m
	m.parts.committed = &part.ID
	m.leaveReceipt(&participant.Receipt{
		Attempt: part.Attempt, Manifest: manifest,
		Decided: participant.Decided{Status: participant.Committed, Revision: m.revision, Parts: 1},
	})
}

func (h coordinatorHost) Now() (int64, uint64) { return h.m.retention.LastStamp(), h.m.incarnation }

// Retain needs no loose form: every format with a coordinator packs outcomes.
func (h coordinatorHost) Retain(o outcome.Outcome) {
	m := h.m
	o.Revision, o.TimeMillis = m.revision, m.nowMillis
	m.probe = keyspace.AppendID(m.probe[:0], o.ID)
	n := len(m.probe)
	m.probe = o.Append(m.probe)
	m.written += m.outcomes.AddPacked(m.batch, m.revision, m.probe[:n], m.probe[n:])
}

// Coordinated returns the open records of the transactions that this group coordinates.
func (m *Machine) Coordinated() []*coordinator.Record { return m.coordinator.Open() }

// coordinatorView lets package coordinator read a View.
type coordinatorView struct {
	viewRecords
	v *View
}

func (c coordinatorView) Outcome(id entry.ID) (outcome.Outcome, bool, error) { return c.v.Outcome(id) }

func (v *View) acrossReader() coordinator.Reader {
	return coordinator.Reader{State: coordinatorView{viewRecords{v.reader}, v}, Space: keyspace.Across}
}

// Coordinated returns the open records of the transactions that this group coordinates.
func (v *View) Coordinated() ([]*coordinator.Record, error) { return v.acrossReader().Open() }

// Across returns the open or finished record of a transaction across groups, or nil.
func (v *View) Across(id entry.ID) (*coordinator.Record, error) { return v.acrossReader().Find(id) }

// Bans returns the former incarnations of other groups that this group shuts out.
func (v *View) Bans() ([]coordinator.Ban, error) { return v.acrossReader().Bans() }
