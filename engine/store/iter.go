package store

import (
	"bytes"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// Iter iterates over keys in byte order, in both directions. It is not safe for
// concurrent use, and must be closed. If it fails, or its store is closed, it just
// becomes invalid: check Err after a loop.
type Iter struct {
	c        *contents
	mu       sync.Mutex // against the closing of the store
	it       *pebble.Iterator
	key, val []byte // copies, which remain valid after the store is closed
	valid    bool
	err      error
}

// NewIter returns an iterator over the keys in [lo, hi); nil means no limit. It does not
// see later commits.
func (s *Store) NewIter(lo, hi []byte) *Iter {
	c, err := s.enter()
	if err != nil {
		return &Iter{err: err}
	}
	defer c.leave()
	return newIter(c, c.db, lo, hi)
}

type iterable interface {
	NewIter(*pebble.IterOptions) (*pebble.Iterator, error)
}

func newIter(c *contents, from iterable, lo, hi []byte) *Iter {
	if lo != nil && hi != nil && bytes.Compare(lo, hi) >= 0 {
		return &Iter{} // no keys; Pebble treats such bounds as a bug
	}
	it, err := from.NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi})
	if err != nil {
		return &Iter{err: readError(err)}
	}
	i := &Iter{c: c, it: it}
	c.adopt(i)
	return i
}

// SetBounds limits the iterator to [lo, hi), which is cheaper than opening another one. lo must be
// less than hi. It returns false if the iterator can't be used again.
func (i *Iter) SetBounds(lo, hi []byte) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.valid = false; i.it == nil || i.err != nil {
		return false
	}
	i.it.SetBounds(lo, hi)
	return true
}

// First moves to the first key and reports whether there is one.
func (i *Iter) First() bool { return i.move((*pebble.Iterator).First) }

// Last moves to the last key.
func (i *Iter) Last() bool { return i.move((*pebble.Iterator).Last) }

// Next moves to the next key.
func (i *Iter) Next() bool { return i.move((*pebble.Iterator).Next) }

// NextBut is like Next, but first passes over up to most keys whose values are unwanted. That saves
// their copies. The function unwanted must not block, or keep a value.
func (i *Iter) NextBut(most int, unwanted func(value []byte) bool) (passed int, ok bool) {
	ok = i.move(func(it *pebble.Iterator) bool {
		for ; it.Next(); passed++ {
			if value, err := it.ValueAndErr(); err != nil || passed == most || !unwanted(value) {
				return true
			}
		}
		return false
	})
	return passed, ok
}

// Prev moves to the previous key.
func (i *Iter) Prev() bool { return i.move((*pebble.Iterator).Prev) }

// SeekGE moves to the first key that is not less than key.
func (i *Iter) SeekGE(key []byte) bool { return i.seek((*pebble.Iterator).SeekGE, key) }

// SeekLT moves to the last key that is less than key.
func (i *Iter) SeekLT(key []byte) bool { return i.seek((*pebble.Iterator).SeekLT, key) }

// Find moves to a key and reports whether it exists. Unlike SeekGE, it uses the filters of files and
// never passes over other keys. Next and Prev can't follow it.
func (i *Iter) Find(key []byte) bool { return i.seek((*pebble.Iterator).SeekPrefixGE, key) }

func (i *Iter) move(step func(*pebble.Iterator) bool) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.it == nil {
		i.valid = false
		return false
	}
	return i.take(step(i.it))
}

func (i *Iter) seek(step func(*pebble.Iterator, []byte) bool, key []byte) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.it == nil {
		i.valid = false
		return false
	}
	return i.take(step(i.it, key))
}

// take copies the present key and value.
func (i *Iter) take(ok bool) bool {
	i.valid = false
	if i.err = i.c.fail.readable(); i.err != nil {
		return false
	}
	if !ok {
		if err := i.it.Error(); err != nil {
			i.err = readError(err)
		}
		return false
	}
	val, err := i.it.ValueAndErr()
	if err != nil {
		i.err = readError(err)
		return false
	}
	i.key = append(i.key[:0], i.it.Key()...)
	i.val = append(i.val[:0], val...)
	i.valid = true
	return true
}

// Skipped returns roughly how many deleted keys and old values the iterator has passed
// over so far.
func (i *Iter) Skipped() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.it == nil {
		return 0
	}
	s := i.it.Stats()
	calls := s.ForwardStepCount[pebble.InterfaceCall] + s.ReverseStepCount[pebble.InterfaceCall]
	return s.ForwardStepCount[pebble.InternalIterCall] + s.ReverseStepCount[pebble.InternalIterCall] - calls
}

// Valid reports whether the iterator is at a key.
func (i *Iter) Valid() bool { return i.valid }

// Key returns the present key until the next move. The iterator must be Valid.
func (i *Iter) Key() []byte { return i.key }

// Value returns the present value until the next move. The iterator must be Valid.
func (i *Iter) Value() []byte { return i.val }

// Err returns the error that ended the iteration, or nil.
func (i *Iter) Err() error {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.err
}

// Close closes the iterator and returns Err. A second Close does nothing. Key and Value
// keep their contents.
func (i *Iter) Close() error {
	i.mu.Lock()
	err := i.err
	i.free(ErrClosed)
	i.mu.Unlock()
	if i.c != nil {
		i.c.disown(i) // last, because the store's Close waits for it until then
	}
	return err
}

func (i *Iter) release(reason error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.free(reason)
}

func (i *Iter) free(reason error) {
	if i.it == nil {
		return
	}
	if err := i.it.Close(); err != nil && i.err == nil {
		i.err = readError(err)
	}
	if i.err == nil {
		i.err = reason
	}
	i.it = nil
}
