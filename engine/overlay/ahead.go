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

const (
	// fillRows is how many rows Fill reads for one miss. In key order they cost about as much as five misses.
	fillRows = 128
	// fillBytes keeps one Fill at about 30 ms, which it reaches only in a large entry.
	fillBytes = 4 << 20
)

// Fill caches more rows of a key's table after misses, while the cache has much room. It passes over each
// table once. Without it, a restarted replica would be slower than the others until it had missed nearly
// every row, and fall behind under full load. No slots may be open.
func (o *Overlay) Fill(key []byte, misses int) {
	table := key[:keyspace.PrefixBytes]
	from, begun := o.filled[string(table)]
	room := min(o.ampleRoom(), fillBytes)
	if room <= 0 || begun && from == nil {
		return
	}
	if !begun {
		from = table
	}
	it := o.rows.NewIter(from, keyspace.PrefixEnd(table))
	defer it.Close() // a failure recurs when an item needs the row
	more := it.First()
	for left := misses * fillRows; more && left > 0 && room > 0; more, left = it.Next(), left-1 {
		if len(it.Value()) > 0 && !o.Cached(it.Key()) { // an empty row is damaged, and a cached one may be newer
			o.insert(it.Key(), it.Value())
		}
		room -= len(it.Key()) + len(it.Value())
	}
	if o.filled[string(table)] = nil; more {
		o.filled[string(table)] = bytes.Clone(it.Key())
	}
}

// Peek returns a cached row, which is empty if there is none. It is valid until the cache changes.
func (o *Overlay) Peek(key []byte) (row []byte, cached bool) {
	p := o.locate(key)
	if p == 0 {
		return nil, false
	}
	return o.record(p).row(), true
}

// Offer caches a row that a reader has found in the store. It never displaces the rows of transactions.
func (o *Overlay) Offer(key, row []byte) {
	if len(row) > 0 && len(row) < o.ampleRoom() && !o.Cached(key) {
		o.insert(key, row)
	}
}

// ampleRoom returns the bytes that are left for rows which no transaction has asked for.
func (o *Overlay) ampleRoom() int { return o.limit()/4*3 - o.CachedBytes() }
