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
		m.retention.beginAt(m.revision + 1)
		m.log.on, m.log.since, m.log.groupStart, m.log.changed = true, m.revision, m.revision, true
		m.restartHistory()
		m.probe = appendPart(append(m.probe[:0], m.digest[:]...), fmt.Appendf(nil, "begin %d %d", b.Revision, b.Epoch))
		m.digest = sum(m.probe)
		o.Committed, o.Revision = true, m.revision
	}
	m.advance(b.TimeMillis)
	o.TimeMillis = m.nowMillis
	if m.awaited(b.Origin) {
		m.applied = append(m.applied, Applied{Sequence: b.Sequence, Verdicts: []outcome.Verdict{{Kind: outcome.Executed, Outcome: o}}})
	}
	return nil
}
