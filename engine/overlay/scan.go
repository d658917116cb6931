package overlay

import (
	"bytes"
	"errors"
	"iter"

	"github.com/tidwall/btree"

	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// errFork aborts an item that scans in a fork. A footprint has no ranges, so the item must wait for its turn.
var errFork = errors.New("can't be executed ahead of its turn")

// ScanRows visits the rows of a table with keys in [low, high), as the present item sees them.
func (o *Overlay) ScanRows(t *schema.Table, low, high []byte, desc bool, visit func(value.Value) bool) error {
	if o.fork != nil {
		return errFork
	}
	o.order()
	changes := between(&o.sorted.rows, low, high, desc, func(changedRow) bool { return true })
	return merge(o, low, high, desc, changes, func(key, stored []byte) (bool, error) {
		if s := o.find(key); s != nil {
			return visit(s.Row), nil
		}
		row, _, err := o.decode(t, key, stored)
		return err == nil && visit(row), err
	})
}

// ScanStored visits the rows with keys in [low, high) in their stored form, which needs no schema. Like Rewrite, it
// releases all slots. Key and row are valid during the call, and must not be changed.
func (o *Overlay) ScanStored(low, high []byte, visit func(key, stored []byte) (more bool, err error)) error {
	o.Release()
	o.order()
	changes := between(&o.sorted.rows, low, high, false, func(changedRow) bool { return true })
	return merge(o, low, high, false, changes, visit)
}

// ScanEntries visits the entries with keys in [low, high), as the present item sees them. Key and
// value are valid during the call, and must not be changed.
func (o *Overlay) ScanEntries(low, high []byte, desc bool, visit func(key, value []byte) (more bool, err error)) error {
	if o.fork != nil {
		return errFork
	}
	o.order()
	changes := between(&o.sorted.entries, low, high, desc, func(s *entrySlot) bool { return s.known })
	return merge(o, low, high, desc, changes, visit)
}

// sortedOverlay has the changes of an overlay in key order, for scans. It is built at the
// first scan after a commit and updated from then on. Groups without scans don't pay for
// it.
type sortedOverlay struct {
	made    bool
	rows    btree.Map[string, changedRow]
	entries btree.Map[string, *entrySlot]
}

// changedRow names a row that the overlay has. If its change was undone, it is the same as in the store.
type changedRow struct {
	key     string
	deleted bool
}

func (o *sortedOverlay) addRow(key string, enc []byte) {
	if o.made {
		o.rows.Set(key, changedRow{key, len(enc) == 0})
	}
}

func (o *sortedOverlay) addEntry(s *entrySlot) {
	if o.made {
		o.entries.Set(s.key, s)
	}
}

// order builds the sorted form if necessary.
func (o *Overlay) order() {
	if o.sorted.made {
		return
	}
	o.sorted.made = true
	for _, d := range o.dirty {
		r := o.record(d.place)
		o.sorted.addRow(string(r.key()), r.row())
	}
	for _, s := range o.open {
		if s.dirty {
			o.sorted.addRow(s.Key, s.Stored)
		}
	}
	for _, s := range o.dirtyEntries {
		o.sorted.addEntry(s)
	}
}

func between[T any](tree *btree.Map[string, T], from, to []byte, desc bool, counts func(T) bool) iter.Seq[T] {
	low, high := string(from), string(to)
	return func(yield func(T) bool) {
		if desc {
			tree.Descend(high, func(key string, v T) bool {
				return key >= low && (key == high || !counts(v) || yield(v))
			})
			return
		}
		tree.Ascend(low, func(key string, v T) bool {
			return key < high && (!counts(v) || yield(v))
		})
	}
}

// changed is a row or an entry that hides the store's.
type changed interface {
	storeKey() string
	current(o *Overlay) (value []byte, exists bool)
}

func (r changedRow) storeKey() string { return r.key }
func (s *entrySlot) storeKey() string { return s.key }

// current may be out of date for a row that has a slot.
func (r changedRow) current(o *Overlay) ([]byte, bool) {
	if r.deleted {
		return nil, false
	}
	if p := o.locate(keyBytesOf(r.key)); p != 0 {
		return o.record(p).row(), true
	}
	return nil, true
}

func (s *entrySlot) current(*Overlay) ([]byte, bool) { return s.value, s.value != nil }

// merge iterates over the store and a sequence of changes in the same order. It yields each key
// that exists once: with the changed value if there is one, otherwise with the store's.
func merge[T changed](o *Overlay, low, high []byte, desc bool, changes iter.Seq[T], yield func(key, value []byte) (bool, error)) error {
	if bytes.Compare(low, high) >= 0 {
		return nil
	}
	w := o.newWalk(low, high, desc)
	before := func(key string) bool { // reports whether the store's present key comes before
		c := bytes.Compare(w.it.Key(), []byte(key))
		return desc && c > 0 || !desc && c < 0
	}
	var failed error
	more := true
	store := func() {
		more, failed = yield(w.it.Key(), w.it.Value())
		if more && failed == nil {
			w.next()
		}
	}
	for c := range changes {
		key := c.storeKey()
		for w.ok && more && failed == nil && before(key) {
			store()
		}
		if !more || failed != nil {
			break
		}
		if value, exists := c.current(o); exists {
			if more, failed = yield(keyBytesOf(key), value); !more || failed != nil {
				break
			}
		}
		if w.ok && string(w.it.Key()) == key {
			w.next()
		}
	}
	for w.ok && more && failed == nil {
		store()
	}
	if failed != nil {
		return o.iterators.close(w.it, failed)
	}
	return o.iterators.close(w.it, w.it.Err())
}
