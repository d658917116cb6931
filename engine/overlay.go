package engine

import (
	"slices"
	"strings"

	"lockstep/engine/value"
)

func keyTable(key string) uint32 {
	return uint32(key[1])<<24 | uint32(key[2])<<16 | uint32(key[3])<<8 | uint32(key[4])
}

// undo is one write of a row by the present item, with what is needed to undo it.
type undo struct {
	at  *slot       // has the row as it is now, which a later write may have changed again
	row value.Value // null: the row did not exist
	rev uint64
	enc []byte
	// first marks the item's first write of the row. That one has the row from before the item.
	first bool

	dirty           bool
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

// indexUndo is one write of an entry by the present item, with what is needed to undo it.
type indexUndo struct {
	at    *indexSlot
	value []byte
	known bool
}

// Key returns the key of the entry.
func (u *indexUndo) Key() string { return u.at.key }

// Value returns the entry as it is now; nil if it is deleted.
func (u *indexUndo) Value() []byte { return u.at.value }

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
	hold   bool   // slots stay until the log entry ends, because forks refer to them
	heldAt uint64 // number of the last item before Hold

	indexes    map[string]*indexSlot
	indexDirty []*indexSlot

	sorted sortedOverlay
	gaps   gaps // in the store

	item      uint64 // number of the item being executed
	journal   []undo
	indexUndo []indexUndo
	buf       []byte // for values read
}

// init empties the overlay and puts it on a store. rows reads the same store, but need not see a
// commit that is still running. limit returns how many bytes the cache may use at present.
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
	o.journal = append(o.journal, undo{at: s, row: s.row, rev: s.rev, enc: s.enc, first: s.changed != o.item, dirty: s.dirty, changed: s.changed, before: s.before})
	if s.changed != o.item {
		s.changed, s.before = o.item, s.rev
	}
	if enc == nil {
		rev = 0
	}
	s.row, s.rev, s.enc, s.dirty = row, rev, enc, true
	o.sorted.addRow(s.key, s.enc)
}

// DeleteExpired deletes a row that had expired before the present item. For the item, there was no row.
func (o *overlay) DeleteExpired(s *slot) {
	first := !o.Wrote(s)
	o.write(s, value.Value{}, 0, nil)
	if first {
		s.before = 0
	}
}

// Restate replaces the stored form of a row that the present item has written. The row must stay the same.
func (o *overlay) Restate(s *slot, stored []byte) { s.enc = o.keepEncoded(stored) }

// rewrite replaces the stored form of a row outside of a transaction. The present schema
// must show the same row.
func (o *overlay) rewrite(key, stored []byte) {
	o.release()
	o.update(o.locate(key), key, stored)
	o.sorted.addRow(string(key), stored)
}

// Wrote reports whether the present item has written a row.
func (o *overlay) Wrote(s *slot) bool { return s.changed == o.item }

// lastWriter returns the revision that last wrote the row before the present item.
func (o *overlay) lastWriter(s *slot) uint64 {
	if o.Wrote(s) {
		return s.before
	}
	return s.rev
}

// Mark is a point within an item. The zero value is the item's beginning.
type Mark struct{ rows, entries int }

// Mark returns the present point.
func (o *overlay) Mark() Mark { return Mark{len(o.journal), len(o.indexUndo)} }

// Changes returns the present item's writes of rows since a mark, in order.
func (o *overlay) Changes(since Mark) []undo { return o.journal[since.rows:] }

// EntryChanges returns the present item's writes of entries since a mark, in order.
func (o *overlay) EntryChanges(since Mark) []indexUndo { return o.indexUndo[since.entries:] }

// rollback undoes the changes of the present item.
func (o *overlay) rollback() { o.rollbackTo(Mark{}) }

// rollbackTo undoes the present item's changes since a mark.
func (o *overlay) rollbackTo(m Mark) {
	for i := len(o.journal) - 1; i >= m.rows; i-- {
		u := &o.journal[i]
		s := u.at
		s.row, s.rev, s.enc, s.changed, s.before = u.row, u.rev, u.enc, u.changed, u.before
		s.dirty = u.dirty
		o.sorted.addRow(s.key, s.enc)
	}
	o.journal = o.journal[:m.rows]
	for i := len(o.indexUndo) - 1; i >= m.entries; i-- {
		u := &o.indexUndo[i]
		u.at.value, u.at.known = u.value, u.known
	}
	o.indexUndo = o.indexUndo[:m.entries]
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

// dropRecords deletes the records with a prefix at the next commit, also those not committed yet.
func (o *overlay) dropRecords(b Batch, prefix []byte) {
	b.DeleteRange(prefix, prefixEnd(prefix))
	for _, s := range o.indexDirty {
		if strings.HasPrefix(s.key, string(prefix)) {
			s.value = nil
		}
	}
}

// Pending returns the number of rows and entries that the next commit may write.
func (o *overlay) Pending() int { return len(o.dirty) + len(o.indexDirty) }

// Overfull reports whether the cache is so far above its limit that it needs a commit and Evict.
func (o *overlay) Overfull() bool { return o.bytes > 2*o.limit() }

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
