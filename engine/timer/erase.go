package timer

import "cmp"

// ForgetDetails removes what the timers remember of rows and calls that may be gone: keys, ids and the messages of
// aborts. It concerns the runs that were due by a time. Their messages become note, and their codes stay.
func (w *Writer) ForgetDetails(untilMillis int64, note string) {
	if len(w.Summary().floor) > queueHead {
		s := w.counters()
		s.floor = s.floor[:queueHead] // the time alone is a floor too
	}
	for _, s := range w.Schedules() {
		changed := false
		for i := range s.Runs {
			r := &s.Runs[i]
			if r.DueMillis > untilMillis {
				continue
			}
			before := *r
			r.forgetDetails(note)
			changed = changed || *r != before
		}
		if changed {
			w.save(s)
		}
	}
}

func (r *Run) forgetDetails(note string) {
	if r.Message != "" {
		r.Message = note
	}
	r.Rows.LastKey = ""
	if r.AtMillis == 0 {
		r.Rows.Next, r.Rows.End = "", ""
	}
}

// ForgetErrors replaces the messages of the delayed calls that were stored up to a revision with note. Their codes stay.
// It begins after the id after, and asks mayPass before each call. done is false if mayPass has refused one.
func (w *Writer) ForgetErrors(after string, revision uint64, note string, mayPass func(id string, stored []byte) bool) (changed int, done bool) {
	var ids []string
	done = true
	prefix := key(keyCall, "")
	err := w.Source.Scan(prefix, key(keyCall, after+"\x00"), func(key, stored []byte) bool {
		id := string(key[len(prefix):])
		if done = mayPass(id, stored); done {
			ids = append(ids, id)
		}
		return done
	})
	w.err = cmp.Or(w.err, err)
	for _, id := range ids {
		d := w.Call(id)
		if d == nil || d.Revision > revision || d.Message == "" || d.Message == note {
			continue
		}
		d.Message = note
		stored := encode(d)
		w.store.Set(key(keyCall, id), stored)
		w.counters().Bytes += int64(len(stored) - d.bytes)
		changed++
	}
	return changed, done
}
