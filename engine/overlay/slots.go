package overlay

import (
	"fmt"
	"unsafe"

	"lockstep/engine/keyspace"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Slot is a decoded row that the present item uses. Only the overlay may change it, and it
// reuses the memory for the next item.
type Slot struct {
	Key      string      // in the store
	Row      value.Value // null: it does not exist
	Revision uint64      // revision that last wrote the row; 0: it does not exist
	Stored   []byte      // the row as it is stored; empty: it does not exist

	place   rowPlace // in the cache; 0: the row was read from the store
	dirty   bool     // written since it was read
	changed uint64   // number of the item that last changed it, for undo
	before  uint64   // Revision before that item
	base    *Slot    // in a fork: the slot of the base for the same row
}

// workingSet has the slots that are in use, and their memory.
type workingSet struct {
	open    []*Slot
	byKey   map[string]*Slot // those after the first fewSlots
	pool    []Slot
	encoded []byte
	values  value.Arena
}

const (
	fewSlots     = 8        // are found faster without a map
	pooledSlots  = 64       // are allocated at once
	keptSlots    = 1024     // a map that has held more is replaced instead of cleared
	encodedChunk = 16 << 10 // bytes of stored rows that are allocated at once
)

// find returns the slot of a key if there is one.
func (w *workingSet) find(key []byte) *Slot {
	if n := len(w.open); n > fewSlots && w.open[n-1].Key == string(key) { // a write follows its read
		return w.open[n-1]
	}
	for _, s := range w.open[:min(len(w.open), fewSlots)] {
		if s.Key == string(key) {
			return s
		}
	}
	return w.byKey[string(key)]
}

func (w *workingSet) newSlot() *Slot {
	if len(w.pool) == cap(w.pool) {
		w.pool = make([]Slot, 0, pooledSlots)
	}
	w.pool = w.pool[:len(w.pool)+1]
	return &w.pool[len(w.pool)-1]
}

// keep adds a slot. There must be none for its key.
func (w *workingSet) keep(s *Slot) {
	if w.open = append(w.open, s); len(w.open) <= fewSlots {
		return
	}
	if w.byKey == nil {
		w.byKey = map[string]*Slot{}
	}
	w.byKey[s.Key] = s
}

// Keep copies a stored row for a slot.
func (w *workingSet) Keep(row []byte) []byte {
	if len(row) > encodedChunk/4 {
		return append([]byte(nil), row...)
	}
	if cap(w.encoded)-len(w.encoded) < len(row) {
		// Chunks double, because a scratch state reads only a few rows.
		w.encoded = make([]byte, 0, min(2*cap(w.encoded)+4*len(row), encodedChunk))
	}
	w.encoded = append(w.encoded, row...)
	return w.encoded[len(w.encoded)-len(row):]
}

// hideSlots empties the set. Its slots stay valid.
func (w *workingSet) hideSlots() {
	if len(w.byKey) > keptSlots {
		w.byKey = nil
	}
	clear(w.byKey)
	clear(w.open)
	w.open = w.open[:0]
}

// freeSlots empties the set and reuses the memory of its slots and their rows.
func (w *workingSet) freeSlots() {
	w.hideSlots()
	clear(w.pool)
	w.pool, w.encoded = w.pool[:0], w.encoded[:0]
	w.values.Reset()
}

// Row returns the slot of a row by its key in the store. It reads the row if necessary.
func (o *Overlay) Row(t *schema.Table, key []byte) (*Slot, error) {
	if s := o.find(key); s != nil {
		return s, nil
	}
	return o.load(t, key)
}

// Values returns the memory of decoded rows, which is valid as long as slots are.
func (o *Overlay) Values() *value.Arena { return &o.values }

// load makes the slot of a key, from the cache or the store.
func (o *Overlay) load(t *schema.Table, key []byte) (*Slot, error) {
	cache := o.shared()
	s := o.newSlot()
	s.Key, s.place = string(key), cache.locate(key)
	var exists bool
	if s.place != 0 {
		s.Stored = cache.record(s.place).row()
		exists = len(s.Stored) > 0
	} else {
		raw, ok, err := o.readStored(key)
		if err != nil {
			return nil, err
		}
		if exists = ok; ok {
			o.buf, s.Stored = raw, o.Keep(raw)
		}
	}
	if exists {
		var err error
		if s.Row, s.Revision, err = o.decode(t, key, s.Stored); err != nil {
			return nil, err
		}
	}
	o.keep(s)
	return s, nil
}

// decode decodes the present row of a key that has no slot. The row is valid as long as
// slots are.
func (o *Overlay) decode(t *schema.Table, key, enc []byte) (value.Value, uint64, error) {
	memory := &o.values
	if len(enc) >= largeRow {
		if row, ok := o.shared().large.rows[string(key)]; ok {
			rev, err := rows.Revision(enc)
			return row, rev, err
		}
		memory = nil // Release may keep the row
	}
	row, rev, err := keyspace.DecodeRowIn(memory, enc, t)
	if err != nil {
		return row, 0, fmt.Errorf("row of table %s is damaged: %w", t.Name, err)
	}
	if o.fork != nil && len(enc) >= largeRow {
		o.fork.decoded += decodedBytes("", row)
	}
	return row, rev, nil
}

// Release moves the rows of all slots to the cache. Their changes can't be undone any more.
func (o *Overlay) Release() {
	for _, s := range o.open {
		if s.place == 0 {
			o.misses++
		}
		switch {
		case s.dirty:
			s.place = o.update(s.place, keyBytesOf(s.Key), s.Stored)
			o.large.remove(s.Key)
		case s.place == 0:
			s.place = o.insert(keyBytesOf(s.Key), s.Stored)
		case len(s.Stored) >= largeRow:
			o.large.add(s.Key, s.Row, o.limit()/2)
		}
		o.record(s.place).use()
	}
	clear(o.journal)
	o.journal = o.journal[:0]
	o.freeSlots()
}

// keyBytesOf returns the bytes of a key without a copy. They must not be changed.
func keyBytesOf(key string) []byte { return unsafe.Slice(unsafe.StringData(key), len(key)) }

// keyTextOf returns a key as a string without a copy. It must not be kept.
func keyTextOf(key []byte) string { return unsafe.String(unsafe.SliceData(key), len(key)) }

// largeRow is the stored size from which on it pays to keep a row decoded.
const largeRow = 512

// largeRows has large rows that were read repeatedly, decoded.
type largeRows struct {
	rows  map[string]value.Value
	bytes int
}

// decodedBytes estimates the memory of a row, each of whose values may be a container.
func decodedBytes(key string, row value.Value) int {
	return len(key) + 2*row.Size().Bytes + 64*row.Size().Nodes
}

// add keeps a row. If the rows would exceed the limit, it starts over.
func (l *largeRows) add(key string, row value.Value, limit int) {
	size := decodedBytes(key, row)
	if _, ok := l.rows[key]; ok || size > limit {
		return
	}
	if l.rows == nil || l.bytes+size > limit {
		*l = largeRows{rows: map[string]value.Value{}}
	}
	l.rows[key] = row
	l.bytes += size
}

func (l *largeRows) remove(key string) {
	if row, ok := l.rows[key]; ok {
		delete(l.rows, key)
		l.bytes -= decodedBytes(key, row)
	}
}
