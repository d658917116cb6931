package timer

// ForgetFailed forgets up to limit of the failed calls whose ids follow after. It returns the last
// id, or "" if there was none.
func (w *Writer) ForgetFailed(after string, limit int) (last string, err error) {
	for _, d := range w.Calls(after, limit, true) {
		if err := w.repair(d.ID, false); err != nil {
			return "", err
		}
		last = d.ID
	}
	return last, nil
}
