package overlay

import (
	"bytes"

	"lockstep/engine/keyspace"
)

// ascendingRun is the number of ascending keys after which more of them are expected.
const ascendingRun = 8

// lookAhead reads the keys of one table. Files are often sorted. While keys ascend, it keeps
// an iterator at the next stored key, and knows without a look-up that the keys before
// that are absent. The keys that it is asked for must not change in the store meanwhile.
type lookAhead struct {
	keyspace.Reader
	prefix []byte
	last   []byte // the previous key
	run    int    // keys in ascending order so far
	it     keyspace.Iterator
	more   bool // it is at a key
}

func (l *lookAhead) Get(key, dst []byte) ([]byte, bool, error) {
	if l.run++; bytes.Compare(key, l.last) < 0 || !bytes.HasPrefix(key, l.prefix) {
		l.run = 0
	}
	l.last = append(l.last[:0], key...)
	if l.run < ascendingRun {
		return l.Reader.Get(key, dst)
	}
	if l.it == nil {
		l.it = l.NewIter(l.prefix, keyspace.PrefixEnd(l.prefix))
	}
	if l.run == ascendingRun || l.more && bytes.Compare(l.it.Key(), key) < 0 {
		if l.more = l.it.SeekGE(key); !l.more {
			return nil, false, l.it.Err()
		}
	}
	if !l.more || !bytes.Equal(l.it.Key(), key) {
		return nil, false, nil
	}
	return append(dst[:0], l.it.Value()...), true, nil
}

// ReadAhead prepares for reads of rows with a prefix, mostly in key order, until EndReadAhead.
func (o *Overlay) ReadAhead(prefix []byte) { o.rows = &lookAhead{Reader: o.rows, prefix: prefix} }

// EndReadAhead frees what ReadAhead has opened.
func (o *Overlay) EndReadAhead() {
	l := o.rows.(*lookAhead)
	if l.it != nil {
		_ = l.it.Close() // Get has returned its error
	}
	o.rows = l.Reader
}

// TakeMisses returns how many rows were read from the store since the last call.
func (o *Overlay) TakeMisses() int {
	n := o.misses
	o.misses = 0
	return n
}

// Cached reports whether the cache knows a row, or knows that there is none.
func (o *Overlay) Cached(key []byte) bool { return o.locate(key) != 0 }

// Preload caches a row that the caller has read from the store, or an empty one if there is none.
// The key must not be cached.
func (o *Overlay) Preload(key, row []byte) {
	o.insert(key, row)
	o.misses++
}
