package engine

import (
	"fmt"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// incarnationSkips is the number of revisions and epochs that a new incarnation skips.
// The group continues from a replica that may lack the last acknowledged transactions. It
// can't lack that many, so no revision, cursor or epoch is ever used twice.
const incarnationSkips = 1_000_000

// applyIncarnation starts a new incarnation of the group after a recovery: it skips
// revisions and epochs and revokes all tasks from their holders.
func (m *Machine) applyIncarnation() error {
	i, err := m.reader.Incarnation()
	if err != nil {
		return err
	}
	m.advance(i.TimeMillis)
	o := outcome.Outcome{Revision: m.revision, TimeMillis: m.nowMillis}
	if i.Number > m.incarnation {
		m.incarnation = i.Number
		if m.format >= FormatBegin {
			m.retention.Leap(m.revision+1, m.revision+incarnationSkips+1)
		}
		m.revision += incarnationSkips
		m.recordSkip(m.revision - incarnationSkips)
		m.epoch += incarnationSkips
		for _, t := range m.tasks.list {
			if t.Holder == 0 {
				continue
			}
			m.epoch++
			m.tasks.assign(t.Name, Assignment{Epoch: m.epoch, SinceMillis: m.nowMillis, Reason: entry.ReasonRecovery, Text: "the group was recovered from one of its copies"})
		}
		m.chain(fmt.Appendf(nil, "incarnation %d", i.Number))
		o.Committed, o.Revision = true, m.revision
	}
	m.answer(i.Origin, o)
	return nil
}
