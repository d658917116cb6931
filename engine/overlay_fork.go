package engine

import "lockstep/engine/value"

// fork makes an overlay a private layer over another overlay: it reads through to the
// base and never changes it. An item can be executed in it speculatively, before its
// turn. One fork serves the items of one entry, one after the other.
type fork struct {
	base        *overlay
	reads       []*slot
	lookups     []string
	rowWrites   []rowWrite
	entryWrites []entryWrite

	// decoded is the memory of the large rows that the present item has decoded. Each item
	// keeps its own copies until the entry ends, and its cost doesn't always include them.
	decoded int
}

// footprint is the read set and the write set of an item.
type footprint struct {
	rows        []*slot  // as they were when they were read
	lookups     []string // keys of index entries that were looked up
	rowWrites   []rowWrite
	entryWrites []entryWrite
	decoded     int
}

// Bytes estimates the memory of the large rows that the footprint keeps.
func (t *footprint) Bytes() int { return t.decoded }

// rowWrite is a write of a row, with the row's state at the end of the item.
type rowWrite struct {
	at  *slot
	row value.Value
	rev uint64
	enc []byte // nil: deleted
}

// entryWrite is a write of an index entry.
type entryWrite struct {
	at    *indexSlot
	value []byte // nil: deleted
}

// forkEntries is the number of index entries above which their map is replaced instead of
// cleared.
const forkEntries = 64

// InitFork makes the overlay a fork of another one. store and rows are as for Init.
func (o *overlay) InitFork(base *overlay, store, rows Reader) {
	o.init(store, rows, func() int { return 0 })
	o.fork, o.hold = &fork{base: base}, true
}

// Hold keeps the slots of all items until EndHold, so that forks can refer to them. The overlay
// must not change while a fork executes an item.
func (o *overlay) Hold() { o.hold, o.heldAt = true, o.item }

// EndHold ends the hold, if there is one, and releases all slots. Call it before ReleaseFork,
// because the overlay may have slots of its forks.
func (o *overlay) EndHold() {
	o.hold = false
	o.release()
}

// beginForked begins an item with an empty read set and write set.
func (o *overlay) beginForked() {
	if len(o.indexes) > forkEntries {
		o.indexes = map[string]*indexSlot{}
	}
	clear(o.indexes)
	o.hideSlots()
	o.indexDirty, o.fork.lookups, o.fork.decoded = o.indexDirty[:0], nil, 0
}

// shared returns the overlay that has the cache.
func (o *overlay) shared() *overlay {
	if o.fork != nil {
		return o.fork.base
	}
	return o
}

// lookupInBase looks an index entry up in the base and records the lookup.
func (o *overlay) lookupInBase(key []byte) ([]byte, error) {
	o.fork.lookups = append(o.fork.lookups, string(key))
	return o.fork.base.lookupIndex(key)
}

// takeFootprint undoes what the present item changed and returns its footprint.
func (o *overlay) takeFootprint() footprint {
	a := o.fork
	changes, entries := len(a.rowWrites), len(a.entryWrites)
	for i := range o.journal {
		s := o.journal[i].at
		a.rowWrites = append(a.rowWrites, rowWrite{at: s, row: s.row, rev: s.rev, enc: s.enc})
	}
	for i := range o.indexUndo {
		s := o.indexUndo[i].at
		a.entryWrites = append(a.entryWrites, entryWrite{at: s, value: s.value})
	}
	o.rollback()
	a.reads = append(a.reads, o.open...)
	return footprint{rows: a.reads[len(a.reads)-len(o.open):], lookups: a.lookups, rowWrites: a.rowWrites[changes:], entryWrites: a.entryWrites[entries:], decoded: a.decoded}
}

// releaseFork ends an entry. No footprint may be used afterwards.
func (o *overlay) releaseFork() {
	a := o.fork
	clear(a.reads)
	clear(a.rowWrites)
	clear(a.entryWrites)
	o.freeSlots()
	a.reads, a.rowWrites, a.entryWrites = a.reads[:0], a.rowWrites[:0], a.entryWrites[:0]
	o.beginForked()
}

// readsAreCurrent reports whether everything in the read set is unchanged, that is,
// whether no item since Hold has written it. Rows that the item read from the
// store are cached from here on in either case.
func (o *overlay) readsAreCurrent(t *footprint) bool {
	same := true
	for _, s := range t.rows {
		at := o.find(keyBytesOf(s.key))
		if at == nil {
			o.keep(s)
			continue
		}
		s.base = at
		same = same && at.changed <= o.heldAt
	}
	for _, key := range t.lookups {
		if s := o.indexes[key]; s != nil && s.changed > o.heldAt {
			return false
		}
	}
	return same
}

// reapply applies the write set of an item, with the same journal as if the item were
// executed now. The item's reads must be current.
func (o *overlay) reapply(t *footprint) {
	for i := range t.rowWrites {
		c := &t.rowWrites[i]
		at := c.at
		if at.base != nil {
			at = at.base
		}
		o.write(at, c.row, c.rev, c.enc)
	}
	for i := range t.entryWrites {
		c := &t.entryWrites[i]
		at := o.indexes[c.at.key]
		if at == nil {
			at = o.newIndex(c.at.key)
		}
		o.change(at, c.value)
	}
}
