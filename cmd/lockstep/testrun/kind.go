package testrun

// MayHave reports whether a test file isn't surely of the other kind.
func (k Kind) MayHave(path string) bool {
	kind := kindOf(path)
	return kind == k || kind == ""
}
