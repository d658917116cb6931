package engine

import (
	"lockstep/engine/across/participant"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

// A schedule's run meets the marks of prepared parts row by row. It doesn't mark its table, because
// then one held row would stop all others.

func progressOf(s *program.Schedule, r *timer.Progress) runProgress {
	// All runs of a schedule share their marks, so that the next one deletes those of an abandoned
	// one. The sign keeps them apart from the marks of callers' runs.
	marks := int64(AccessPrint([]byte(s.Name)) | 1<<63)
	return runProgress{number: int64(r.Began), marks: marks, next: r.Next, end: r.End, called: r.Called}
}

func (h timerHost) walkOf(s *program.Schedule, r *timer.Progress) *rowWalk {
	return &rowWalk{Over: s.Over, e: h.executor, entry: h.entry, item: h.item, nowMillis: h.NowMillis, progress: progressOf(s, r)}
}

func (h timerHost) EndOf(s *program.Schedule) (string, error) {
	w := h.walkOf(s, &timer.Progress{})
	err := w.findEnd()
	return w.progress.end, err
}

func (h timerHost) HoldsCall(id string) bool {
	return h.parts.Has(participant.Mark{Kind: participant.OnTimer, Mode: participant.Writes, Key: id})
}

func (h timerHost) Walk(b *timer.Batch) error {
	w, r, rows := h.walkOf(b.Schedule, b.Progress), b.Progress, timer.MaxBatchRows
	if b.Exactly > 0 {
		rows = min(rows, b.Exactly+1) // one more shows whether the table ends here
	}
	err := w.walk(rows, func(key []value.Value, tuple string) (bool, error) {
		if b.Exactly == 0 && w.spent() || b.Exactly > 0 && b.Rows == b.Exactly {
			return false, nil
		}
		if b.Exactly > 0 {
			h.limits = program.DefaultLimits()
		}
		// The run must not read its own rows. A held one would be set aside, and get a call later.
		if own, err := w.inserted(tuple); own || err != nil {
			return err == nil && b.Pass(key, timer.Attempt{}), err
		}
		row, err := h.Get(w.Table, key)
		if err != nil {
			return false, err
		}
		before := h.savepoint()
		end, err := h.callFor(w, b.Schedule, row, b.DueMillis)
		switch {
		case err != nil, b.Exactly == 0 && w.crowded(end.Abort):
			h.forgetSince(before)
			return false, err
		case end != timer.Attempt{}:
			w.cost += 2 * timerCost
		case !row.IsNull():
			w.called(before, tuple)
		}
		return b.Pass(key, end), nil
	})
	r.Next, r.Called, b.Done = w.progress.next, w.progress.called, w.progress.done
	h.meter.Used = w.cost
	return err
}

func (h timerHost) MakeRow(d *timer.Delayed, run *timer.Progress) (end timer.Attempt, gone bool, err error) {
	s, abort := d.Row.In(h.machine.compiled)
	if abort != nil {
		return timer.Attempt{Abort: abort}, false, nil
	}
	if d.Row.IsRun() {
		end, err = timer.MakeRun(h, s, d.DueMillis)
		return end, false, err
	}
	row, err := h.Get(s.Over.Table, d.Row.Key.Elems())
	if err == nil {
		w, before := h.walkOf(s, run), h.savepoint()
		end, err = h.callFor(w, s, row, d.DueMillis)
		w.called(before, run.Next) // only for its marks; a call that was undone has none
	}
	return end, row.IsNull(), err
}

// callFor is Make for a row that was just read. A missing row gets no call, but it can be held:
// a prepared part may keep it from expiring.
func (h timerHost) callFor(w *rowWalk, s *program.Schedule, row value.Value, dueMillis int64) (end timer.Attempt, err error) {
	before := h.savepoint()
	if !row.IsNull() {
		w.prepare(value.Value{})
		h.tx.Due, _ = value.TimestampOfMillis(dueMillis)
		if h.frame.Slots[schema.ParamsSlot], end.Abort = s.ParamsFor(row, &h.tx, &h.meter); end.Abort == nil {
			end.Abort, err = h.runCall(&program.Call{}, w.Procedure)
		}
		w.cost += h.meter.Used
	}
	if err != nil {
		return end, err
	}
	return h.settle(end, before, before.rows)
}
