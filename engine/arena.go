package engine

// arena allocates memory that is used until the next commit, in few large chunks.
type arena struct{ chunk []byte }

const arenaChunk = 256 << 10

// grow returns an empty slice with room for n bytes.
func (a *arena) grow(n int) []byte {
	if cap(a.chunk)-len(a.chunk) < n {
		a.chunk = make([]byte, 0, max(arenaChunk, n))
	}
	return a.chunk[len(a.chunk) : len(a.chunk) : len(a.chunk)+n]
}

// keep copies b into the arena.
func (a *arena) keep(b []byte) []byte {
	kept := append(a.grow(len(b)), b...)
	a.chunk = a.chunk[:len(a.chunk)+len(b)]
	return kept
}

// reset reuses the last chunk: nothing in it may be referenced any more.
func (a *arena) reset() { a.chunk = a.chunk[:0] }
