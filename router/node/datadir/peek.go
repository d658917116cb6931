package datadir

// PeekAny is Peek for a folder whose node's name isn't known.
func PeekAny(dir string) (*Dir, error) {
	f, err := Peek(dir, "") // no node has this name, but the attempt reads the right one
	if f.Identity.Name != "" {
		return Peek(dir, f.Identity.Name)
	}
	if runs := f.runs.Load(); runs != nil && runs.Identity != nil {
		return Peek(dir, runs.Identity.Name)
	}
	return f, err
}
