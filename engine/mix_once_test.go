package engine_test

import (
	"fmt"

	"lockstep/engine/outcome"
)

// payOnce commits a new id, or repeats an earlier one. Sometimes all outcomes end before that.
func (m *mix) payOnce() {
	if len(m.paid) == 0 || m.rng.IntN(2) == 0 {
		id := fmt.Sprint("invoice-", m.id())
		if m.echo("root", id).Outcome.Committed {
			m.paid = append(m.paid, id)
		}
		return
	}
	if m.rng.IntN(8) == 0 && m.barrier == "" && len(m.holds) == 0 {
		m.endOutcomes()
	}
	id := oneOf(m.rng, m.paid...)
	if v := m.echo("root", id); v.Kind != outcome.Duplicate && v.Kind != outcome.Used {
		m.fail(ruleOnce, "the id %s got %+v", id, v)
	}
}
