package overlay

import (
	"bytes"
	"slices"
	"strings"

	"lockstep/engine/keyspace"
	"lockstep/engine/value"
)

// Change is one write of a row by the present item, with what is needed to undo it.
type Change struct {
	Slot        *Slot       // has the row as it is now, which a later write may have changed again
	Old         value.Value // null: the row did not exist
	OldRevision uint64
	OldStored   []byte
	// First marks the item's first write of the row. That one has the row from before the item.
	First bool

	dirty           bool
	changed, before uint64
}

// entrySlot is an entry of an index, or the record of an operation. Entries are kept apart from
// rows, because they are small and not cached.
type entrySlot struct {
	key   string
	value []byte // nil: deleted
	known bool   // false: it was only looked up, or its change was undone
	// number of the item that last changed it, even if the change was undone
	changed uint64
}

// EntryChange is one write of an entry by the present item, with what is needed to undo it.
type EntryChange struct {
	at    *entrySlot
	value []byte
	known bool
}

// Key returns the key of the entry.
func (u *EntryChange) Key() string { return u.at.key }

// Value returns the entry as it is now; nil if it is deleted.
func (u *EntryChange) Value() []byte { return u.at.value }

// Overlay has the changes since the last commit, on top of the store. An item works on
// decoded rows in slots. They return to the cache when the next item begins.
type Overlay struct {
	store keyspace.Reader
	rows  keyspace.Reader // the same store, for reads of rows that are not in memory; does not wait for a commit
	fork  *fork           // nil: this overlay lies directly on the store
	limit func() int      // bytes that the cache may use at present

	rowCache
	large  largeRows
	kept   int               // bytes of the cache after the last Evict
	filled map[string][]byte // by a table's prefix, the key at which Fill continues; nil: it has ended
	misses int               // rows read from the store since TakeMisses

	workingSet
	hold   bool   // slots stay until the log entry ends, because forks refer to them
	heldAt uint64 // number of the last item before Hold

	entries      map[string]*entrySlot
	dirtyEntries []*entrySlot
	dropped      [][]byte // prefixes whose stored entries the next commit deletes

	sorted sortedOverlay
	gaps   gaps  // in the store
	tails  tails // in the store

	iterators iterators

	item         uint64 // number of the item being executed
	journal      []Change
	entryJournal []EntryChange
	buf          []byte // for values read
}

// Init empties the overlay and puts it on a store. rows reads the same store, but need not see a
// commit that is still running. limit returns how many bytes the cache may use at present.
func (o *Overlay) Init(store, rows keyspace.Reader, limit func() int) {
	*o = Overlay{store: store, rows: rows, limit: limit, rowCache: newRowCache(), filled: map[string][]byte{}, entries: map[string]*entrySlot{}, gaps: gaps{steps: gapSteps}}
}

// Begin starts an item. Its changes can be undone.
func (o *Overlay) Begin() {
	if !o.hold {
		o.Release()
	}
	o.item++
	o.journal = o.journal[:0]
	o.entryJournal = o.entryJournal[:0]
}

// Write changes a slot within the present item. A nil enc deletes the row.
func (o *Overlay) Write(s *Slot, row value.Value, rev uint64, enc []byte) {
	o.journal = append(o.journal, Change{Slot: s, Old: s.Row, OldRevision: s.Revision, OldStored: s.Stored, First: s.changed != o.item, dirty: s.dirty, changed: s.changed, before: s.before})
	if s.changed != o.item {
		s.changed, s.before = o.item, s.Revision
	}
	if enc == nil {
		rev = 0
	}
	s.Row, s.Revision, s.Stored, s.dirty = row, rev, enc, true
	o.sorted.addRow(s.Key, s.Stored)
}

// DeleteExpired deletes a row that had expired before the present item. For the item, there was no row.
func (o *Overlay) DeleteExpired(s *Slot) {
	first := !o.Wrote(s)
	o.Write(s, value.Value{}, 0, nil)
	if first {
		s.before = 0
	}
}

// Restate replaces the stored form of a row that the present item has written. The row must stay the same.
func (o *Overlay) Restate(s *Slot, stored []byte) { s.Stored = o.Keep(stored) }

// Rewrite replaces the stored form of a row outside of a transaction. The present schema
// must show the same row.
func (o *Overlay) Rewrite(key, stored []byte) {
	o.Release()
	o.update(o.locate(key), key, stored)
	o.sorted.addRow(string(key), stored)
}

// Wrote reports whether the present item has written a row.
func (o *Overlay) Wrote(s *Slot) bool { return s.changed == o.item }

// LastWriter returns the revision that last wrote the row before the present item.
func (o *Overlay) LastWriter(s *Slot) uint64 {
	if o.Wrote(s) {
		return s.before
	}
	return s.Revision
}

// Mark is a point within an item. The zero value is the item's beginning.
type Mark struct{ rows, entries int }

// Mark returns the present point.
func (o *Overlay) Mark() Mark { return Mark{len(o.journal), len(o.entryJournal)} }

// Changes returns the present item's writes of rows since a mark, in order.
func (o *Overlay) Changes(since Mark) []Change { return o.journal[since.rows:] }

// RowAt returns the row that a slot had at a mark of the present item.
func (o *Overlay) RowAt(s *Slot, m Mark) value.Value {
	for i := m.rows; i < len(o.journal) && o.Wrote(s); i++ {
		if o.journal[i].Slot == s {
			return o.journal[i].Old
		}
	}
	return s.Row
}

// EntryChanges returns the present item's writes of entries since a mark, in order.
func (o *Overlay) EntryChanges(since Mark) []EntryChange { return o.entryJournal[since.entries:] }

// Rollback undoes the changes of the present item.
func (o *Overlay) Rollback() { o.RollbackTo(Mark{}) }

// RollbackTo undoes the present item's changes since a mark.
func (o *Overlay) RollbackTo(m Mark) {
	for i := len(o.journal) - 1; i >= m.rows; i-- {
		u := &o.journal[i]
		s := u.Slot
		s.Row, s.Revision, s.Stored, s.changed, s.before = u.Old, u.OldRevision, u.OldStored, u.changed, u.before
		s.dirty = u.dirty
		o.sorted.addRow(s.Key, s.Stored)
	}
	o.journal = o.journal[:m.rows]
	for i := len(o.entryJournal) - 1; i >= m.entries; i-- {
		u := &o.entryJournal[i]
		u.at.value, u.at.known = u.value, u.known
	}
	o.entryJournal = o.entryJournal[:m.entries]
}

// Entry returns the value of an entry, nil if there is none.
func (o *Overlay) Entry(key []byte) ([]byte, error) {
	if s := o.entries[string(key)]; s != nil && s.known {
		return s.value, nil
	}
	if o.fork != nil {
		return o.lookupInBase(key)
	}
	return o.storedEntry(key)
}

// storedEntry is Entry without the changes since the last commit.
func (o *Overlay) storedEntry(key []byte) ([]byte, error) {
	if slices.ContainsFunc(o.dropped, func(prefix []byte) bool { return bytes.HasPrefix(key, prefix) }) {
		return nil, nil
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

// SetEntry sets an entry, or deletes it if v is nil.
func (o *Overlay) SetEntry(key []byte, v []byte) {
	s := o.entries[string(key)]
	if s == nil {
		s = o.newEntry(string(key))
	}
	o.change(s, v)
}

func (o *Overlay) newEntry(key string) *entrySlot {
	s := &entrySlot{key: key}
	o.entries[key] = s
	o.dirtyEntries = append(o.dirtyEntries, s)
	o.sorted.addEntry(s)
	return s
}

func (o *Overlay) change(s *entrySlot, v []byte) {
	o.entryJournal = append(o.entryJournal, EntryChange{at: s, value: s.value, known: s.known})
	s.value, s.known, s.changed = v, true, o.item
}

// DropEntries deletes the entries with a prefix at the next commit, also those not committed yet.
// Entry misses them at once, but scans only after that commit.
func (o *Overlay) DropEntries(b keyspace.Batch, prefix []byte) {
	keyspace.DeletePrefix(b, prefix)
	o.dropped = append(o.dropped, prefix)
	for _, s := range o.dirtyEntries {
		if strings.HasPrefix(s.key, string(prefix)) {
			s.value = nil
		}
	}
}

// DropRows deletes the rows with a prefix at the next commit, also those that Rewrite has changed since the last.
// Their table must not be in the present schema.
func (o *Overlay) DropRows(b keyspace.Batch, prefix []byte) {
	keyspace.DeletePrefix(b, prefix)
	var changed [][]byte
	for _, d := range o.dirty {
		if key := o.record(d.place).key(); bytes.HasPrefix(key, prefix) {
			changed = append(changed, bytes.Clone(key))
		}
	}
	for _, key := range changed {
		o.Rewrite(key, nil)
	}
}

// Pending returns the number of rows and entries that the next commit may write.
func (o *Overlay) Pending() int { return len(o.dirty) + len(o.dirtyEntries) }

// Overfull reports whether the cache is so far above its limit that it needs a commit and Evict.
func (o *Overlay) Overfull() bool { return o.bytes > 2*o.limit() }

// Flush writes all dirty rows and entries into the batch. It writes them in key order,
// which is fastest for the store.
func (o *Overlay) Flush(b keyspace.Batch) {
	o.Release()
	o.takeDirty(func(key, row []byte) {
		if len(row) > 0 && len(o.gaps.list) > 0 {
			o.gaps.written(string(key))
		}
		if len(row) > 0 {
			o.tails.written(key)
		} else {
			o.tails.deleted(key)
		}
		keyspace.Put(b, key, row, len(row) > 0)
	})
	slices.SortFunc(o.dirtyEntries, func(x, y *entrySlot) int { return strings.Compare(x.key, y.key) })
	for _, s := range o.dirtyEntries {
		if !s.known {
			continue
		}
		if s.value != nil {
			o.gaps.written(s.key)
		}
		keyspace.Put(b, keyBytesOf(s.key), s.value, s.value != nil)
	}
}

// Settle is called when the batch is committed.
func (o *Overlay) Settle() {
	clear(o.entries)
	o.dirtyEntries, o.dropped = o.dirtyEntries[:0], nil
	o.entryJournal = o.entryJournal[:0] // a backfill writes entries outside of any item
	o.sorted = sortedOverlay{}
}

// evictStep is how many bytes one Evict gives up after the limit has fallen. Transactions wait
// meanwhile, for some milliseconds.
const evictStep = 4 << 20

// CachedBytes returns the size of the cache.
func (o *Overlay) CachedBytes() int { return o.bytes + o.large.bytes }

// Evict removes committed rows until the cache is within its limit, or a step nearer to a lowered one.
func (o *Overlay) Evict() {
	o.Release()
	limit := o.limit()
	if o.large.bytes > limit/2 {
		o.large = largeRows{}
	}
	o.tails.trim(limit)
	o.shrink(max(limit-o.large.bytes, o.kept-evictStep))
	o.kept = o.bytes
}

// Drop removes every row after a schema change, because rows were decoded by the old
// schema. Call it right after Settle.
func (o *Overlay) Drop() { o.Init(o.store, o.rows, o.limit) }
