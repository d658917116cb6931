package engine

import (
	"fmt"

	"lockstep/engine/outcome"
)

// applyBegin makes a group without transactions start after a given revision and epoch. A
// group that reuses the name of a deleted one starts this way. The change feed reaches
// back to that start. Clients with an older position followed the deleted group: they get
// an error, because their copy of the data is out of date.
func (m *Machine) applyBegin() error {
	b, err := m.reader.Begin()
	if err != nil {
		return err
	}
	o := outcome.Outcome{Revision: m.revision}
	if m.revision == 0 && b.Revision > 0 {
		m.revision, m.epoch = b.Revision, max(m.epoch, b.Epoch)
		m.retention.BeginAt(m.revision + 1)
		m.feed.BeginGroup(m.revision)
		m.restartHistory()
		m.chain(fmt.Appendf(nil, "begin %d %d", b.Revision, b.Epoch))
		o.Committed, o.Revision = true, m.revision
	}
	m.advance(b.TimeMillis)
	o.TimeMillis = m.nowMillis
	m.answer(b.Origin, o)
	return nil
}
