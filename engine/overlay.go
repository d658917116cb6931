package engine

import (
	"slices"
	"strings"

	"lockstep/engine/value"
)

func keyTable(key string) uint32 {
	return uint32(key[1])<<24 | uint32(key[2])<<16 | uint32(key[3])<<8 | uint32(key[4])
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

// overlay has the changes since the last commit, on top of the store. An item works on
// decoded rows in slots. They return to the cache when the next item begins.
type overlay struct {
	store Reader
	rows  Reader     // the same store, for reads of rows that are not in memory; does not wait for a commit (asyncStore)
	fork  *fork      // nil: this overlay lies directly on the store
	limit func() int // bytes that the cache may use at present

	rowCache
	large  largeRows
	misses int // rows read from the store since the entry began

	workingSet
	hold bool // slots stay until the entry ends, because speculation refers to them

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
	*o = overlay{store: store, rows: rows, limit: limit, rowCache: newRowCache(), indexes: map[string]*indexSlot{}, gaps: gaps{steps: gapSteps}}
}

// begin starts an item. Its changes can be undone.
func (o *overlay) begin() {
	if !o.hold {
		o.release()
	}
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
	s.row, s.rev, s.enc, s.dirty = row, rev, enc, true
	o.sorted.addRow(s.key, s.enc)
}

// lastWriter returns the revision that last wrote the row before the present item.
func (o *overlay) lastWriter(s *slot) uint64 {
	if s.changed == o.item {
		return s.before
	}
	return s.rev
}

// rollback undoes the changes of the present item.
func (o *overlay) rollback() { o.rollbackTo(0, 0) }

// rollbackTo keeps the present item's first changes of rows and index entries, and undoes the rest.
func (o *overlay) rollbackTo(rows, entries int) {
	for i := len(o.journal) - 1; i >= rows; i-- {
		u := &o.journal[i]
		s := u.at
		s.row, s.rev, s.enc, s.changed, s.before = u.row, u.rev, u.enc, u.changed, u.before
		s.dirty = u.dirty
		o.sorted.addRow(s.key, s.enc)
	}
	o.journal = o.journal[:rows]
	for i := len(o.indexUndo) - 1; i >= entries; i-- {
		u := &o.indexUndo[i]
		u.at.value, u.at.known = u.value, u.known
	}
	o.indexUndo = o.indexUndo[:entries]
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
	o.release()
	o.takeDirty(func(key, row []byte) {
		if len(row) > 0 && len(o.gaps.list) > 0 {
			o.gaps.written(string(key))
		}
		put(b, key, row, len(row) > 0)
	})
	slices.SortFunc(o.indexDirty, func(x, y *indexSlot) int { return strings.Compare(x.key, y.key) })
	for _, s := range o.indexDirty {
		if !s.known {
			continue
		}
		if s.value != nil {
			o.gaps.written(s.key)
		}
		put(b, keyBytesOf(s.key), s.value, s.value != nil)
	}
}

func put(b Batch, key, v []byte, present bool) {
	if present {
		b.Set(key, v)
		return
	}
	b.Delete(key)
}

// settle is called when the batch is committed.
func (o *overlay) settle() {
	clear(o.indexes)
	o.indexDirty = o.indexDirty[:0]
	o.sorted = sortedOverlay{}
}

// evict removes committed rows until the cache is within its limit.
func (o *overlay) evict() {
	o.release()
	limit := o.limit()
	if o.large.bytes > limit/2 {
		o.large = largeRows{}
	}
	o.shrink(limit - o.large.bytes)
}

// drop removes every row after a schema change, because rows were decoded by the old
// schema. Call it right after settle.
func (o *overlay) drop() { o.init(o.store, o.rows, o.limit) }
