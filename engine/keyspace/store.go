package keyspace

import (
	"errors"
	"fmt"
)

// Reader reads a store or a snapshot of one.
type Reader interface {
	// Get returns the value of a key. It uses the storage of dst if that is large enough.
	Get(key, dst []byte) (value []byte, ok bool, err error)
	// NewIter iterates over the keys in [lower, upper). Errors are returned by the
	// iterator's Err.
	NewIter(lower, upper []byte) Iterator
}

// Iterator iterates over keys in order. Key and Value are valid until the next move.
type Iterator interface {
	First() bool
	Last() bool
	SeekGE(key []byte) bool
	SeekLT(key []byte) bool
	Next() bool
	Prev() bool
	// Skipped returns roughly how many deleted keys and old values the iterator has
	// passed over so far.
	Skipped() int
	Key() []byte
	Value() []byte
	Err() error
	Close() error
}

// Store is where a replica keeps its state.
type Store interface {
	Reader
	NewBatch() Batch
}

// Batch collects writes, which Commit makes visible atomically without waiting for the
// disk. It copies its arguments. Errors of single writes are returned by Commit. Reset
// empties the batch for reuse.
type Batch interface {
	Set(key, value []byte)
	Delete(key []byte)
	DeleteRange(start, end []byte)
	Commit() error
	Reset()
}

// Close closes the iterator and returns the first error.
func Close(it Iterator, err error) error {
	if closeErr := it.Close(); err == nil {
		err = closeErr
	}
	return err
}

// Put sets a key if present is true, and otherwise deletes it.
func Put(b Batch, key, v []byte, present bool) {
	if present {
		b.Set(key, v)
		return
	}
	b.Delete(key)
}

// ErrCorrupt reports that a record in the store can't be decoded, or contradicts another one.
var ErrCorrupt = errors.New("state record of the copy is corrupt")

// Missing returns an ErrCorrupt that names a record, unless ok is true.
func Missing(ok bool, what string) error {
	if ok {
		return nil
	}
	return fmt.Errorf("%w: the %s is missing", ErrCorrupt, what)
}

// MaxCounter is the highest revision, time or size that a valid record has.
const MaxCounter = 1 << 62

// Arena allocates memory that is used until the next commit, in few large chunks.
type Arena struct{ chunk []byte }

// Chunks double between these sizes, because a dry run or a function needs only a few bytes.
const (
	firstArenaChunk = 1 << 10
	arenaChunk      = 256 << 10
)

// grow returns an empty slice with room for n bytes.
func (a *Arena) grow(n int) []byte {
	if cap(a.chunk)-len(a.chunk) < n {
		doubled := min(2*cap(a.chunk), arenaChunk)
		a.chunk = make([]byte, 0, max(firstArenaChunk, doubled, n))
	}
	return a.chunk[len(a.chunk) : len(a.chunk) : len(a.chunk)+n]
}

// Keep copies b into the arena.
func (a *Arena) Keep(b []byte) []byte {
	kept := append(a.grow(len(b)), b...)
	a.chunk = a.chunk[:len(a.chunk)+len(b)]
	return kept
}

// Reset reuses the last chunk: nothing in it may be referenced any more.
func (a *Arena) Reset() { a.chunk = a.chunk[:0] }
