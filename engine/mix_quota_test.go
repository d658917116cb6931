package engine_test

import "lockstep/engine"

// fillUp acts under a quota that is either reached or far away. It leaves the far one, so that all other actions count too.
func (m *mix) fillUp() {
	const far = 1 << 40
	m.must(m.run("", engine.SetQuota(far)))
	m.measure()
	if m.rng.IntN(2) == 0 {
		m.must(m.run("", engine.SetQuota(1)))
	}
	for range 4 {
		before := m.machine.Position().Quota
		oneOf(m.rng, m.writeRow, m.delayCall, m.appendMessage)()
		if after := m.machine.Position().Quota; before.Full() && after.Size > before.Size && m.machine.Change() == nil {
			m.fail(ruleQuota, "%+v became %+v", before, after)
		}
	}
	m.must(m.run("", engine.SetQuota(far)))
	oneOf(m.rng, m.consume, m.useFile, m.endHold, m.passTime, m.useReferences)()
	if counted := m.machine.Position().Quota; m.measure() {
		m.fail(ruleQuota, "the group counted %+v, but has %+v", counted, m.machine.Position().Quota)
	}
}
