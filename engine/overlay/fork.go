package overlay

import (
	"lockstep/engine/keyspace"
	"lockstep/engine/value"
)

// fork makes an overlay a private layer over another overlay: it reads through to the
// base and never changes it. An item can be executed in it speculatively, before its
// turn. One fork serves the items of one log entry, one after the other.
type fork struct {
	base        *Overlay
	reads       []*Slot
	lookups     []string
	rowWrites   []rowWrite
	entryWrites []entryWrite

	// decoded is the memory of the large rows that the present item has decoded. Each item
	// keeps its own copies until the log entry ends, and its cost doesn't always include them.
	decoded int
}

// Footprint is the read set and the write set of an item.
type Footprint struct {
	rows        []*Slot  // as they were when they were read
	lookups     []string // keys of entries that were looked up
	rowWrites   []rowWrite
	entryWrites []entryWrite
	decoded     int
}

// Bytes estimates the memory of the large rows that the footprint keeps.
func (t *Footprint) Bytes() int { return t.decoded }

// rowWrite is a write of a row, with the row's state at the end of the item.
type rowWrite struct {
	at  *Slot
	row value.Value
	rev uint64
	enc []byte // nil: deleted
}

// entryWrite is a write of an entry.
type entryWrite struct {
	at    *entrySlot
	value []byte // nil: deleted
}

// forkEntries is the number of entries above which their map is replaced instead of
// cleared.
const forkEntries = 64

// InitFork makes the overlay a fork of another one. store and rows are as for Init.
func (o *Overlay) InitFork(base *Overlay, store, rows keyspace.Reader) {
	o.Init(store, rows, func() int { return 0 })
	o.fork, o.hold = &fork{base: base}, true
}

// Hold keeps the slots of all items until EndHold, so that forks can refer to them. The overlay
// must not change while a fork executes an item.
func (o *Overlay) Hold() { o.hold, o.heldAt = true, o.item }

// EndHold ends the hold, if there is one, and releases all slots. Call it before ReleaseFork,
// because the overlay may have slots of its forks.
func (o *Overlay) EndHold() {
	o.hold = false
	o.Release()
}

// BeginForked begins an item with an empty read set and write set.
func (o *Overlay) BeginForked() {
	if len(o.entries) > forkEntries {
		o.entries = map[string]*entrySlot{}
	}
	clear(o.entries)
	o.hideSlots()
	o.dirtyEntries, o.fork.lookups, o.fork.decoded = o.dirtyEntries[:0], nil, 0
}

// shared returns the overlay that has the cache.
func (o *Overlay) shared() *Overlay {
	if o.fork != nil {
		return o.fork.base
	}
	return o
}

// lookupInBase looks an entry up in the base and records the lookup.
func (o *Overlay) lookupInBase(key []byte) ([]byte, error) {
	o.fork.lookups = append(o.fork.lookups, string(key))
	return o.fork.base.Entry(key)
}

// TakeFootprint undoes what the present item changed and returns its footprint.
func (o *Overlay) TakeFootprint() Footprint {
	a := o.fork
	changes, entries := len(a.rowWrites), len(a.entryWrites)
	for i := range o.journal {
		s := o.journal[i].Slot
		a.rowWrites = append(a.rowWrites, rowWrite{at: s, row: s.Row, rev: s.Revision, enc: s.Stored})
	}
	for i := range o.entryJournal {
		s := o.entryJournal[i].at
		a.entryWrites = append(a.entryWrites, entryWrite{at: s, value: s.value})
	}
	o.Rollback()
	a.reads = append(a.reads, o.open...)
	return Footprint{rows: a.reads[len(a.reads)-len(o.open):], lookups: a.lookups, rowWrites: a.rowWrites[changes:], entryWrites: a.entryWrites[entries:], decoded: a.decoded}
}

// ReleaseFork ends a log entry. No footprint may be used afterwards.
func (o *Overlay) ReleaseFork() {
	a := o.fork
	clear(a.reads)
	clear(a.rowWrites)
	clear(a.entryWrites)
	o.freeSlots()
	a.reads, a.rowWrites, a.entryWrites = a.reads[:0], a.rowWrites[:0], a.entryWrites[:0]
	o.BeginForked()
}

// ReadsAreCurrent reports whether everything in the read set is unchanged, that is,
// whether no item since Hold has written it. Rows that the item read from the
// store are cached from here on in either case.
func (o *Overlay) ReadsAreCurrent(t *Footprint) bool {
	same := true
	for _, s := range t.rows {
		at := o.find(keyBytesOf(s.Key))
		if at == nil {
			o.keep(s)
			continue
		}
		s.base = at
		same = same && at.changed <= o.heldAt
	}
	for _, key := range t.lookups {
		if s := o.entries[key]; s != nil && s.changed > o.heldAt {
			return false
		}
	}
	return same
}

// Reapply applies the write set of an item, with the same journal as if the item were
// executed now. The item's reads must be current.
func (o *Overlay) Reapply(t *Footprint) {
	for i := range t.rowWrites {
		c := &t.rowWrites[i]
		at := c.at
		if at.base != nil {
			at = at.base
		}
		o.Write(at, c.row, c.rev, c.enc)
	}
	for i := range t.entryWrites {
		c := &t.entryWrites[i]
		at := o.entries[c.at.key]
		if at == nil {
			at = o.newEntry(c.at.key)
		}
		o.change(at, c.value)
	}
}
