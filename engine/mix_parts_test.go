package engine_test

import (
	"fmt"

	"lockstep/engine"
	"lockstep/engine/outcome"
)

// sendAnyhow sends a document directly, within a decision, as a part that commits at once, or as one that is held.
func (m *mix) sendAnyhow(by, format string, args ...any) outcome.Reply {
	way, document := m.rng.IntN(4), fmt.Sprintf(format, args...)
	if way == 1 && m.machine.Position().Format >= engine.FormatGuards {
		return m.conclude(by, document)
	} else if way < 2 {
		return m.tryAndSend(by, document)
	}
	attempt, v := m.hold(by, document)
	if v.Outcome.Committed && way == 2 {
		m.decide(attempt, true)
	} else if v.Outcome.Committed {
		m.holds = append(m.holds, attempt)
	}
	return v
}
