package timer

import (
	"cmp"
	"slices"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/record"
)

// Writer changes the timers of a group within one transaction.
type Writer struct {
	Reader
	store     record.Store
	nowMillis int64
	revision  uint64
	summary   *Summary // nil: it is unchanged
	before    Summary  // set together with summary
}

// Update runs f and stores the counters that it has changed. It prefers an error of the store to
// that of f, which may only be its consequence.
func Update(s record.Store, schema *program.Compiled, nowMillis int64, revision uint64, f func(*Writer) error) error {
	w := Writer{Reader: Reader{Source: s, Schema: schema}, store: s, nowMillis: nowMillis, revision: revision}
	err := f(&w)
	if w.summary != nil {
		w.raiseFloor()
		s.Set(key(keySummary, ""), encode(w.summary))
	}
	return cmp.Or(w.err, err)
}

// counters returns the Summary for a change.
func (w *Writer) counters() *Summary {
	if w.summary == nil {
		s := w.Summary()
		w.summary, w.before = &s, s
	}
	return w.summary
}

// Replace replaces the delayed call of an id, as Call has returned it, by a new one. Both may be nil.
func (w *Writer) Replace(old *Delayed, c *program.Call) {
	if old != nil {
		w.remove(old)
	}
	if c != nil {
		d := &Delayed{Call: *c, Attempts: Attempts{AtMillis: max(c.DueMillis, w.nowMillis, 1)}}
		d.Revision = w.revision
		w.insert(d)
	}
}

// CheckRoom returns an abort if this Writer has increased the number or the size of the delayed
// calls beyond its limit. So a full group still lets calls be forgotten or postponed.
func (w *Writer) CheckRoom() error {
	s, was := w.summary, &w.before
	if s != nil && (s.Pending+s.Failed > max(MaxCalls, was.Pending+was.Failed) || s.Bytes > max(MaxBytes, was.Bytes)) {
		return abort(program.CodeLimitExceeded, "a group holds at most %d delayed calls with %d GiB in total; forget some, or wait until they have run", MaxCalls, MaxBytes>>30)
	}
	return nil
}

func (w *Writer) insert(d *Delayed) {
	raw := encode(d)
	d.bytes = len(raw)
	w.store.Set(key(keyCall, d.ID), raw)
	w.list(d, listed, 1)
}

func (w *Writer) remove(d *Delayed) {
	w.store.Set(key(keyCall, d.ID), nil)
	w.list(d, nil, -1)
}

// list adds a call to the queue or the failed ones, or takes it from there.
func (w *Writer) list(d *Delayed, raw []byte, count int64) {
	s := w.counters()
	if d.Row != nil {
		w.listRow(d, count)
	}
	s.Bytes += count * int64(d.bytes+2*len(d.ID))
	if d.Failed() {
		s.Failed += count
		w.store.Set(key(keyFailed, d.ID), raw)
	} else {
		s.Pending += count
		place := queueKey(d.AtMillis, d.ID)
		if w.store.Set(place, raw); raw == nil {
			s.dequeued++
		} else if string(place) < s.floor {
			s.floor = string(place)
		}
	}
}

// raiseFloor moves the queue's floor to its first call now and then.
func (w *Writer) raiseFloor() {
	s := w.summary
	if s.dequeued < floorEvery {
		return
	}
	from := s.floor
	s.floor, s.dequeued = string([]byte{Space, keyQueue, 0xff}), 0 // after every time
	w.queue(from, func(first []byte) bool {
		s.floor = string(first)
		return false
	})
}

func (w *Writer) save(s *Schedule) {
	s.Former = slices.DeleteFunc(s.Former, func(f FormerTiming) bool { return f.UntilMillis <= s.LastDueMillis })
	w.store.Set(key(keySchedule, s.Name), encode(s))
}

// Declare adapts the state of schedules to a new schema. old may be nil. A new timing applies only to
// the future. With keepOwed, the former one still gives the due times up to now.
func (w *Writer) Declare(old *program.Compiled, keepOwed bool) {
	if old != nil {
		for _, was := range old.Schedules {
			if w.Schema.Schedule(was.Name) == nil {
				w.store.Set(key(keySchedule, was.Name), nil)
			} else if was.Over != nil {
				w.endStranded(was.Name)
			}
		}
	}
	for _, declared := range w.Schema.Schedules {
		if was := old.Schedule(declared.Name); was == nil || was.Timing != declared.Timing {
			s := cmp.Or(w.Schedule(declared.Name), &Schedule{Schedule: declared})
			if was == nil || !keepOwed {
				s.LastDueMillis = max(s.LastDueMillis, w.nowMillis)
			} else if s.Former = append(s.Former, FormerTiming{was.Timing, w.nowMillis}); len(s.Former) > KeptTimings {
				s.LastDueMillis = s.Former[0].UntilMillis
			}
			w.save(s)
		}
	}
}

// PauseAll pauses the group's timers if it makes any calls. A group without them stays ready for
// its first ones.
func (w *Writer) PauseAll() error {
	if w.Schema != nil && w.Schema.MakesCalls() || w.Summary().Pending > 0 {
		w.counters().Paused = true
	}
	return nil
}

// Pause pauses the group's timers.
func (w *Writer) Pause() error {
	w.counters().Paused = true
	return nil
}

func abort(code, format string, args ...any) error {
	return &program.Abort{Code: code, Message: prose.Sprintf(format, args...)}
}

func clip(text string, size int) string {
	if len(text) <= size {
		return text
	}
	return strings.ToValidUTF8(text[:size], "") + "…"
}
