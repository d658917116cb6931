package replay

import (
	"strings"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

// timerOperation returns an item's program if it is an operation of timers, and otherwise nil.
func timerOperation(c *program.Compiled, it *entry.Item) *program.Program {
	if it.Proc >= 0 || !program.IsOperation(it.Source) {
		return nil
	}
	if p, _ := engine.CompileSource(c, it.Source); p != nil && p.Operation != nil && p.Operation.Subject() == "timer" {
		return p
	}
	return nil
}

// timerName names an operation of timers in a report, such as "timer.run nightly".
func timerName(op *program.Operation) string {
	return strings.TrimSpace(op.Name + " " + strings.Join(op.Targets, " "))
}

// continueSchedule adapts a recorded operation of a schedule to the replica with the new schema.
// The operation names the due time before its own. That differs if the replica got the schedule's
// timing at another moment, and then no run would ever follow.
func (h *rehearsal) continueSchedule(it *entry.Item) error {
	p := timerOperation(h.copy.Compiled(), it)
	if p == nil || !timer.Continues(p.Operation) {
		return nil
	}
	params, err := p.DecodeParams(it.Params)
	if err != nil {
		return err
	}
	agenda, _, err := h.copy.Agenda(0, 0)
	for _, s := range agenda.Schedules {
		if s.Name == p.Operation.Targets[0] {
			given := append([]value.Value{value.OfInt(s.LastDueMillis)}, params.Elems()[1:]...)
			it.Params = program.NewOperation(p.Operation.Name, p.Operation.Targets, given...).Params
		}
	}
	return err
}
