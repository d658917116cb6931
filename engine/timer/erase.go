package timer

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
