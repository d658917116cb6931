package engine

import (
	"encoding/binary"
	"slices"
	"strings"
	"unsafe"

	"lockstep/engine/value"
)

// slot is a row in memory: read from the store, changed since the last commit, or known
// not to exist.
type slot struct {
	key     string // in the store
	row     value.Value
	rev     uint64 // revision that last wrote the row; 0: it does not exist
	enc     []byte // the new row as it will be stored, in the arena, while dirty; nil: deleted
	dirty   bool
	used    bool   // read since the clock hand passed
	changed uint64 // number of the item that last changed it, for undo
	before  uint64 // rev before that item
	size    int    // estimated memory in bytes
	base    *slot  // in a fork: the row of the base that this is a copy of
}

// dirtySlot is a slot to be written. table and head nearly always decide the order, so
// that sorting rarely has to follow the pointer.
type dirtySlot struct {
	table uint32 // number in the key
	head  uint64 // first eight bytes of the row's key
	slot  *slot
}

func keyTable(key string) uint32 {
	return uint32(key[1])<<24 | uint32(key[2])<<16 | uint32(key[3])<<8 | uint32(key[4])
}

func keyHead(key string) (head uint64) {
	var first [8]byte
	copy(first[:], key[prefixBytes:])
	return binary.BigEndian.Uint64(first[:])
}

func compareDirty(x, y dirtySlot) int {
	switch {
	case x.table != y.table:
		return compare(uint64(x.table), uint64(y.table))
	case x.head != y.head:
		return compare(x.head, y.head)
	}
	return strings.Compare(x.slot.key, y.slot.key)
}

// undo restores a slot to its state before one change.
type undo struct {
	at    *slot
	row   value.Value
	rev   uint64
	enc   []byte
	dirty bool
	// of the item before
	changed, before uint64
}

// indexSlot is an index entry. Index entries are kept apart from rows, because they are
// small and not cached.
type indexSlot struct {
	key   string
	value []byte // nil: deleted
	known bool   // false: it was only looked up, or its change was undone
	// number of the item that last changed it, even if the change was undone
	changed uint64
}

type indexUndo struct {
	at    *indexSlot
	value []byte
	known bool
}

// overlay has the changes since the last commit, on top of the store. It is also the
// cache of decoded rows.
type overlay struct {
	store Reader
	rows  Reader     // the same store, for reads of rows that are not in memory; does not wait for a commit (asyncStore)
	fork  *fork      // nil: this overlay lies directly on the store
	limit func() int // bytes that the cache may use at present

	slots map[string]*slot
	ring  []*slot // for clock replacement; the order affects only speed
	hand  int
	bytes int
	dirty []dirtySlot // may include slots whose changes were undone

	indexes    map[string]*indexSlot
	indexDirty []*indexSlot

	sorted sortedOverlay
	gaps   gaps // in the store

	item      uint64 // number of the item being executed
	journal   []undo
	indexUndo []indexUndo
	buf       []byte // for values read
}

func (o *overlay) init(store, rows Reader, limit func() int) {
	*o = overlay{store: store, rows: rows, limit: limit, slots: map[string]*slot{}, indexes: map[string]*indexSlot{}, gaps: gaps{steps: gapSteps}}
}

// slotOverhead is the estimated memory of a slot without its row.
const slotOverhead = 256

// valueBytes is the memory of one column's value without its text.
const valueBytes = int(unsafe.Sizeof(value.Value{}))

func rowSize(key string, row value.Value) int {
	return slotOverhead + len(key) + row.Len()*valueBytes + row.Size().Bytes
}

// find returns the slot of a key if it is in memory.
func (o *overlay) find(key []byte) *slot {
	s := o.slots[string(key)]
	if s != nil {
		s.used = true
	}
	return s
}

// add caches a row that was read from the store.
func (o *overlay) add(key []byte, row value.Value, rev uint64) *slot {
	s := &slot{key: string(key), row: row, rev: rev, used: true}
	s.size = rowSize(s.key, row)
	o.keep(s)
	return s
}

// keep adds a slot to the cache, which must not have one for that key.
func (o *overlay) keep(s *slot) {
	o.slots[s.key] = s
	o.ring = append(o.ring, s)
	o.bytes += s.size
}

// begin starts an item. Its changes can be undone.
func (o *overlay) begin() {
	o.item++
	o.journal = o.journal[:0]
	o.indexUndo = o.indexUndo[:0]
}

// write changes a slot within the present item. A nil enc deletes the row.
func (o *overlay) write(s *slot, row value.Value, rev uint64, enc []byte) {
	o.journal = append(o.journal, undo{at: s, row: s.row, rev: s.rev, enc: s.enc, dirty: s.dirty, changed: s.changed, before: s.before})
	if s.changed != o.item {
		s.changed, s.before = o.item, s.rev
	}
	if enc == nil {
		rev = 0
	}
	s.row, s.rev, s.enc = row, rev, enc
	if size := rowSize(s.key, row); size != s.size {
		o.bytes += size - s.size
		s.size = size
	}
	if !s.dirty {
		s.dirty = true
		o.dirty = append(o.dirty, dirtySlot{table: keyTable(s.key), head: keyHead(s.key), slot: s})
		o.sorted.addRow(s)
	}
}

// lastWriter returns the revision that last wrote the row before the present item.
func (o *overlay) lastWriter(s *slot) uint64 {
	if s.changed == o.item {
		return s.before
	}
	return s.rev
}

// rollback undoes the changes of the present item.
func (o *overlay) rollback() {
	for i := len(o.journal) - 1; i >= 0; i-- {
		u := &o.journal[i]
		s := u.at
		s.row, s.rev, s.enc, s.changed, s.before = u.row, u.rev, u.enc, u.changed, u.before
		if s.dirty && !u.dirty {
			// The slot stays in the list of dirty slots; flush skips it.
			s.dirty = false
		}
		if size := rowSize(s.key, s.row); size != s.size {
			o.bytes += size - s.size
			s.size = size
		}
	}
	o.journal = o.journal[:0]
	o.rollbackIndexes(0)
}

// rollbackIndexes undoes the present item's changes of index entries, except the first ones.
func (o *overlay) rollbackIndexes(kept int) {
	for i := len(o.indexUndo) - 1; i >= kept; i-- {
		u := &o.indexUndo[i]
		u.at.value, u.at.known = u.value, u.known
	}
	o.indexUndo = o.indexUndo[:kept]
}

// lookupIndex returns the value of an index entry, nil if there is none.
func (o *overlay) lookupIndex(key []byte) ([]byte, error) {
	if s := o.indexes[string(key)]; s != nil && s.known {
		return s.value, nil
	}
	if o.fork != nil {
		return o.lookupInBase(key)
	}
	v, ok, err := o.store.Get(key, nil)
	if err != nil || !ok {
		return nil, err
	}
	if v == nil {
		v = []byte{}
	}
	return v, nil
}

// writeIndex sets an index entry, or deletes it if v is nil.
func (o *overlay) writeIndex(key []byte, v []byte) {
	s := o.indexes[string(key)]
	if s == nil {
		s = o.newIndex(string(key))
	}
	o.change(s, v)
}

func (o *overlay) newIndex(key string) *indexSlot {
	s := &indexSlot{key: key}
	o.indexes[key] = s
	o.indexDirty = append(o.indexDirty, s)
	o.sorted.addEntry(s)
	return s
}

func (o *overlay) change(s *indexSlot, v []byte) {
	o.indexUndo = append(o.indexUndo, indexUndo{at: s, value: s.value, known: s.known})
	s.value, s.known, s.changed = v, true, o.item
}

// flush writes all dirty rows and entries into the batch. It writes them in key order,
// which is fastest for the store.
func (o *overlay) flush(b Batch) {
	slices.SortFunc(o.dirty, compareDirty)
	var last *slot
	for _, d := range o.dirty {
		// If a change was undone and then made again, the slot is listed twice.
		if s := d.slot; s.dirty && s != last {
			last = s
			if s.enc != nil {
				o.gaps.written(s.key)
			}
			put(b, s.key, s.enc, s.enc != nil)
		}
	}
	slices.SortFunc(o.indexDirty, func(x, y *indexSlot) int { return strings.Compare(x.key, y.key) })
	for _, s := range o.indexDirty {
		if !s.known {
			continue
		}
		if s.value != nil {
			o.gaps.written(s.key)
		}
		put(b, s.key, s.value, s.value != nil)
	}
}

func put(b Batch, key string, v []byte, present bool) {
	// Batches copy their arguments, so the string's bytes are only read.
	raw := unsafe.Slice(unsafe.StringData(key), len(key))
	if present {
		b.Set(raw, v)
		return
	}
	b.Delete(raw)
}

// settle is called when the batch is committed: dirty rows become cached rows.
func (o *overlay) settle() {
	for _, d := range o.dirty {
		d.slot.dirty, d.slot.enc = false, nil
	}
	clear(o.dirty)
	o.dirty = o.dirty[:0]
	clear(o.indexes)
	o.indexDirty = o.indexDirty[:0]
	o.sorted = sortedOverlay{}
}

// evict removes rows by clock replacement until the cache is within its limit or has only
// rows that are not committed.
func (o *overlay) evict() {
	limit := o.limit()
	for kept := 0; o.bytes > limit && kept < 2*len(o.ring); {
		if o.hand >= len(o.ring) {
			o.hand = 0
		}
		s := o.ring[o.hand]
		if s.used || s.dirty {
			s.used = false
			o.hand++
			kept++
			continue
		}
		delete(o.slots, s.key)
		o.bytes -= s.size
		last := len(o.ring) - 1
		o.ring[o.hand] = o.ring[last]
		o.ring[last] = nil
		o.ring = o.ring[:last]
	}
}

// drop removes every row after a schema change, because rows were decoded by the old
// schema. Call it right after settle.
func (o *overlay) drop() { o.init(o.store, o.rows, o.limit) }
