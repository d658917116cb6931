package timer

import (
	"cmp"
	"fmt"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Host is the group that runs an operation. Its changes are undone if the operation aborts.
type Host interface {
	// Make calls a procedure as the group. It undoes the call if that aborts or is held.
	Make(c *program.Call) (Attempt, error)
	// CallOf returns the call for a run of a schedule.
	CallOf(s *program.Schedule, dueMillis int64) (program.Call, *program.Abort)
	// MakeRow is Make for a row that a run has set aside. A row that is gone gets no call.
	// run is zero if that run has ended.
	MakeRow(d *Delayed, run *Progress) (end Attempt, gone bool, err error)
	// EndOf returns Progress.End for a run that begins now.
	EndOf(s *program.Schedule) (string, error)
	// Walk calls the procedure for the next rows, as long as the batch lets them Pass.
	Walk(b *Batch) error
	// HoldsCall reports whether a prepared part will store or forget a call.
	HoldsCall(id string) bool
	// KeepsFailedRuns reports whether the group's format keeps a failed run when the next one begins.
	KeepsFailedRuns() bool
	// RemoveExpired removes up to some expired rows, and returns their number.
	RemoveExpired(t *schema.Table, rows int) (int, error)
	// Timers runs a change of the timers. Make may change them too, so it must be called outside.
	Timers(change func(*Writer) error) error
}

// Attempt is the end of a call. The zero value means that it has committed.
type Attempt struct {
	Abort *program.Abort
	Held  bool // it met a transaction across groups, or would add to a full group
}

func (a Attempt) result() value.Value {
	switch {
	case a.Held:
		return value.OfString(ResultHeld)
	case a.Abort != nil:
		return value.OfString(ResultAborted)
	}
	return value.OfString(ResultCommitted)
}

// A held call is tried again after a quarter of the time that it has waited, within these limits.
const (
	minHeldMillis = 100
	maxHeldMillis = 5000
)

// after updates the attempts of a call that has not committed.
func (a *Attempts) after(end Attempt, retry program.Retry, dueMillis, nowMillis int64) {
	if end.Held {
		a.AtMillis = nowMillis + min(max((nowMillis-dueMillis)/4, minHeldMillis), maxHeldMillis)
		return
	}
	a.Failure = Failure{end.Abort.Code, end.Abort.Step, clip(end.Abort.Message, maxMessageBytes)}
	if a.AtMillis, a.Aborted = 0, a.Aborted+1; a.Aborted < retry.Attempts {
		a.AtMillis = nowMillis + retry.PauseMillis(a.Aborted)
	}
}

// Execute runs an operation. A *program.Abort is its outcome; other errors come from the store.
func Execute(h Host, op *program.Operation, params value.Value) (result value.Value, err error) {
	p := params.Elems()
	switch op.Name {
	case opCall:
		return makeCall(h, p[0].Str())
	case opRun, opRunIn:
		return runSchedule(h, op.Targets[0], p[0].Int(), p[1].Int(), clockIn(p[2:]))
	case opContinue:
		return continueRun(h, op.Targets[0], p[0].Int(), p[1].Int())
	case opExpire:
		return expire(h, op.Targets[0], p[0].Int())
	}
	return result, h.Timers(func(w *Writer) error {
		switch op.Name {
		case opTick:
			return nil
		case opMiss, opMissIn:
			return w.miss(op.Targets[0], p[0].Int(), p[1].Int(), p[2].Int(), clockIn(p[3:]))
		case opPause:
			return w.pause(op.Targets[0], true, false)
		case opResume:
			return w.pause(op.Targets[0], false, p[0].Bool())
		case opStart:
			return w.start(h, op.Targets[0])
		case opRerun:
			return w.rerun(h, op.Targets[0])
		case opRetry, opForget:
			return w.repair(p[0].Str(), op.Name == opRetry)
		case opForgetIf:
			return w.forgetIf(p[0].Str(), p[1].Uint())
		case opPut:
			return w.put(restorationOf(p))
		}
		return fmt.Errorf("operation %s has no function", op.Name)
	})
}

func stale() error { return &program.Abort{Code: CodeStale} }

// makeCall removes the call before it runs, so that its procedure can use the id again.
func makeCall(h Host, id string) (value.Value, error) {
	var d *Delayed
	var end Attempt
	err := h.Timers(func(w *Writer) error {
		if d = w.Call(id); d == nil || d.Failed() || d.AtMillis > w.nowMillis || w.counters().Paused {
			return stale()
		}
		w.remove(d)
		if end.Held = w.postpones(d); !end.Held {
			w.counters().Made++
		}
		return nil
	})
	switch {
	case err != nil || end.Held:
		return end.result(), err
	case d.Row != nil:
		end, err = makeRow(h, d)
	default:
		end, err = h.Make(&d.Call)
	}
	if err != nil || end == (Attempt{}) {
		return end.result(), err
	}
	return end.result(), h.Timers(func(w *Writer) error {
		if w.counters().Made--; !end.Held {
			w.counters().Aborted++
		}
		d.after(end, d.Retry, d.DueMillis, w.nowMillis)
		w.insert(d)
		return nil
	})
}

// continued returns a schedule if it is running and has not changed since the due time after.
func (w *Writer) continued(name string, afterMillis int64) *Schedule {
	if s := w.Schedule(name); s != nil && s.LastDueMillis == afterMillis && !s.Paused && !w.Summary().Paused {
		return s
	}
	return nil
}

// begin adds a run, and forgets the oldest one.
func (s *Schedule) begin(r Run) {
	s.Runs = slices.Insert(s.Runs[:min(len(s.Runs), KeptRuns-1)], 0, r)
}

func runSchedule(h Host, name string, afterMillis, dueMillis int64, clock Clock) (value.Value, error) {
	var s *Schedule
	err := h.Timers(func(w *Writer) error {
		if s = w.continued(name, afterMillis); s == nil {
			return stale()
		}
		switch r := s.Unfinished(); {
		case r != nil && r.DueMillis == dueMillis && r.AtMillis <= w.nowMillis:
		case r == nil && max(afterMillis, s.SkipUntilMillis) < dueMillis && dueMillis <= w.nowMillis:
			w.keepFailedRun(h, s)
			s.begin(Run{DueMillis: dueMillis})
			s.LastDueMillis, s.Clock = dueMillis, clock
		default:
			return stale()
		}
		return nil
	})
	if err != nil {
		return value.Value{}, err
	}
	return advance(h, s, 0)
}

func continueRun(h Host, name string, dueMillis, rows int64) (value.Value, error) {
	var s *Schedule
	err := h.Timers(func(w *Writer) error {
		if s = w.Schedule(name); s == nil || s.Paused || w.Summary().Paused {
			return stale()
		}
		if r := s.Unfinished(); r == nil || r.DueMillis != dueMillis || r.AtMillis > w.nowMillis {
			return stale()
		}
		return nil
	})
	if err != nil {
		return value.Value{}, err
	}
	return advance(h, s, rows)
}

// start leaves the last due time alone, so that the timing's own runs are still made.
func (w *Writer) start(h Host, name string) error {
	s := w.Schedule(name)
	switch {
	case s == nil:
		return unknownSchedule(name)
	case w.Summary().Paused:
		return abort(CodeNotReady, "the group's timers are paused; first run: lockstep schedule resume GROUP")
	case s.Paused:
		return abort(CodeNotReady, "the schedule %s is paused; first run: lockstep schedule resume GROUP %[1]s", name)
	case s.Unfinished() != nil:
		return abort(CodeNotReady, "a run of %s has not ended yet; follow it with: lockstep schedule get GROUP %[1]s", name)
	}
	w.keepFailedRun(h, s)
	s.begin(Run{DueMillis: w.nowMillis, Manual: true, Attempts: Attempts{AtMillis: w.nowMillis}})
	w.save(s)
	return nil
}

// advance does the next work of a schedule's newest run.
func advance(h Host, s *Schedule, rows int64) (value.Value, error) {
	switch {
	case s.Runs[0].OverTable():
		return passRows(h, s, rows)
	case s.Over != nil:
		return beginRows(h, s)
	}
	dueMillis := s.Runs[0].DueMillis
	end, err := MakeRun(h, s.Schedule, dueMillis)
	if err != nil {
		return value.Value{}, err
	}
	return end.result(), h.Timers(func(w *Writer) error {
		r := &s.Runs[0]
		r.TimeMillis, r.Revision = w.nowMillis, w.revision
		if end == (Attempt{}) {
			r.Attempts = Attempts{Aborted: r.Aborted}
			s.Committed++
		} else if r.after(end, s.Retry(), dueMillis, w.nowMillis); r.AtMillis == 0 {
			s.Failed++
		}
		w.save(s)
		return nil
	})
}

// MakeRun makes an attempt for a run of a schedule that has no table.
func MakeRun(h Host, s *program.Schedule, dueMillis int64) (Attempt, error) {
	call, abort := h.CallOf(s, dueMillis)
	if abort != nil {
		return Attempt{Abort: abort}, nil
	}
	return h.Make(&call)
}

func (w *Writer) miss(name string, afterMillis, count, untilMillis int64, clock Clock) error {
	s := w.continued(name, afterMillis)
	if s == nil || s.Unfinished() != nil || count < 1 || untilMillis <= afterMillis || untilMillis > w.nowMillis {
		return stale()
	}
	if len(s.Runs) == 0 || s.Runs[0].Missed == 0 {
		s.begin(Run{})
	}
	s.Runs[0] = Run{DueMillis: untilMillis, Missed: s.Runs[0].Missed + count, TimeMillis: w.nowMillis, Revision: w.revision}
	s.LastDueMillis, s.Clock, s.Missed = untilMillis, clock, s.Missed+count
	w.save(s)
	return nil
}

func expire(h Host, table string, rows int64) (removed value.Value, err error) {
	err = h.Timers(func(w *Writer) error {
		t := w.Schema.Table(table)
		if t == nil || t.Expiry == nil {
			return stale()
		}
		n, err := h.RemoveExpired(t, int(min(max(rows, 1), MaxExpiredRows)))
		w.counters().Expired += int64(n)
		removed = value.OfInt(int64(n))
		return err
	})
	return removed, err
}

func unknownSchedule(name string) error {
	return abort(CodeUnknownSchedule, "the schema has no schedule %+q; lockstep schedule list shows those that it has", clip(name, schema.MaxNameBytes))
}

func (w *Writer) pause(name string, paused, skip bool) error {
	var concerned []*Schedule
	if name == "" {
		w.counters().Paused, concerned = paused, w.Schedules()
	} else if s := w.Schedule(name); s != nil {
		s.Paused, concerned = paused, []*Schedule{s}
	} else {
		return unknownSchedule(name)
	}
	for _, s := range concerned {
		if skip {
			s.SkipUntilMillis = w.nowMillis
		}
		w.save(s)
	}
	return nil
}

// rerun makes the failed run the unfinished one. It had no effect, so it still happens at most once.
func (w *Writer) rerun(h Host, name string) error {
	s := w.Schedule(name)
	if s == nil {
		return unknownSchedule(name)
	}
	failed := s.Failing()
	if failed == nil && s.Over != nil || failed != nil && failed.OverTable() {
		return w.rerunAside(name, "rows") // the other rows must not get a second call
	}
	waiting := s.Unfinished()
	hasLaterRun := waiting != nil && waiting != failed
	if (failed == nil || hasLaterRun) && h.KeepsFailedRuns() && w.HasFailedRows(name) {
		return w.rerunAside(name, "runs")
	}
	if failed == nil {
		return abort(CodeNotFailed, "the last run of %s has not failed", name)
	}
	again := Run{DueMillis: failed.DueMillis, Manual: failed.Manual, Attempts: Attempts{AtMillis: w.nowMillis, Failure: failed.Failure}}
	switch {
	case waiting == nil:
		s.begin(again)
	case !hasLaterRun:
		waiting.Attempts = again.Attempts
	case h.KeepsFailedRuns():
		return abort(CodeNotFailed, "a later run of %s has begun, and no earlier one waits for a retry", name)
	default:
		return abort(CodeNotFailed, "a later run of %s has begun; call its procedure yourself", name)
	}
	w.save(s)
	return nil
}

func (w *Writer) forgetIf(id string, revision uint64) error {
	if d := w.Call(id); d != nil && d.Revision != revision {
		return abort(program.CodeConflict, "the delayed call with this id has the revision %d, not %d; read it again", d.Revision, revision)
	}
	return w.repair(id, false)
}

// repair retries or forgets a delayed call.
func (w *Writer) repair(id string, retry bool) error {
	d := w.Call(id)
	switch {
	case d == nil:
		return abort(CodeUnknownCall, "there is no delayed call %+q; it may have run, or been forgotten", clip(id, program.MaxCallIDBytes))
	case retry && d.Code == "":
		return abort(CodeNotFailed, "the call %+q has not failed", id)
	}
	if w.remove(d); retry {
		d.Attempts = Attempts{AtMillis: cmp.Or(w.nowMillis, 1), Failure: d.Failure}
		w.insert(d)
	} else if d.Row != nil {
		w.countRow(d.Row, func(p *Progress) { p.Skipped++ })
	}
	return nil
}
