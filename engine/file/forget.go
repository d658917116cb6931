package file

// ForgetSome deletes some of the retired content and the unfinished uploads, whatever their age, for a
// state that becomes another group. The caller repeats it as long as there are more.
func ForgetSome(h Host, env Env) (more bool, err error) {
	w := &writer{Reader: Reader{Source: h}, Env: env, host: h}
	w.summary = w.Summary()
	before := w.summary
	all := func(int64) bool { return true }
	w.sweep(retired, all, w.dropRetired)
	w.sweep(idleUploads, all, func(e entry) {
		if u := w.load(e.name); u.stored {
			w.discard(u)
		}
	})
	if w.summary != before {
		w.set(key(keySummary, ""), encode(&w.summary, ""))
	}
	return w.summary.Due[retired] != 0 || w.summary.Due[idleUploads] != 0, w.err
}
