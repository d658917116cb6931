package engine_test

import (
	"encoding/binary"

	"lockstep/engine"
)

// fillUp acts under a quota that is either reached or far away. It leaves the far one, so that all other actions count too.
func (m *mix) fillUp() {
	const far = 1 << 40
	m.must(m.run("", engine.SetQuota(far)))
	m.measure()
	if m.rng.IntN(2) == 0 {
		m.must(m.run("", engine.SetQuota(1)))
	}
	for range 4 {
		before, attempts := m.machine.Position().Quota, m.attempts
		oneOf(m.rng, m.writeRow, m.delayCall, m.appendMessage)()
		after := m.machine.Position().Quota
		allowed := before.Size
		if m.attempts > attempts { // a part's row also stores the revision of its commit, which no quota stops
			allowed += int64(len(binary.AppendUvarint(nil, m.machine.Position().Revision)))
		}
		if before.Full() && after.Size > allowed && m.machine.Change() == nil {
			m.fail(ruleQuota, "%+v became %+v", before, after)
		}
	}
	m.must(m.run("", engine.SetQuota(far)))
	oneOf(m.rng, m.consume, m.useFile, m.endHold, m.passTime, m.useReferences)()
	if counted := m.machine.Position().Quota; m.measure() {
		m.fail(ruleQuota, "the group counted %+v, but has %+v", counted, m.machine.Position().Quota)
	}
}
