package replay

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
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

func movesSchedule(op *program.Operation) bool { return timer.Continues(op) || timer.IsContinue(op) }

func batchOf(o *outcome.Outcome) (b timer.BatchResult, ok bool) {
	ok = json.Unmarshal(o.Result, &b) == nil
	return b, ok
}

// finishRun passes the rows that are left when the recorded run has ended: the replica's table may
// have more, or only its schedule has over. No recorded operation would continue that run.
func (h *rehearsal) finishRun(b entry.Batch, it entry.Item, recorded *outcome.Outcome) error {
	p := timerOperation(h.copy.Compiled(), &it)
	if p == nil || !movesSchedule(p.Operation) || !recorded.Committed || string(recorded.Result) == strconv.Quote(timer.ResultBegun) {
		return nil
	}
	if last, ok := batchOf(recorded); ok && !last.Done {
		return nil
	}
	name, id := p.Operation.Targets[0], it.ID.String()
	for n := 1; ; n++ {
		agenda, _, err := h.copy.Agenda(0, 0)
		i := slices.IndexFunc(agenda.Schedules, func(s *timer.Schedule) bool {
			return s.Name == name && s.Unfinished() != nil && s.Unfinished().OverTable()
		})
		if err != nil || i < 0 {
			return err
		}
		op := timer.Continue(name, agenda.Schedules[i].Unfinished().DueMillis, 0)
		it.ID, it.Source, it.Params = entry.ID{Key: id + "+" + strconv.Itoa(n)}, op.Source, op.Params // for another tx.uuid
		v, err := h.copy.ExecuteAt(b, &it, recorded.Revision, recorded.TimeMillis)
		if err = cmp.Or(err, h.copy.Settle()); err != nil || !v.Outcome.Committed {
			return err
		}
	}
}

// continueSchedule adapts a recorded operation of a schedule to the replica with the new schema.
// The operation names the due time before its own. That differs if the replica got the schedule's
// timing at another moment, and then no run would ever follow.
//
// A batch of a run over a table gets the recorded number of rows, although their cost may differ now.
func (h *rehearsal) continueSchedule(it *entry.Item, recorded *outcome.Outcome) error {
	p := timerOperation(h.copy.Compiled(), it)
	if p == nil || !movesSchedule(p.Operation) {
		return nil
	}
	params, err := p.DecodeParams(it.Params)
	if err != nil {
		return err
	}
	if timer.IsContinue(p.Operation) {
		if b, ok := batchOf(recorded); ok {
			it.Params = timer.Continue(p.Operation.Targets[0], params.Field(0).Int(), b.Rows).Params
		}
		return nil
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
