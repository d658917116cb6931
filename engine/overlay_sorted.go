package engine

import (
	"iter"

	"github.com/tidwall/btree"
)

// sortedOverlay has the changes of an overlay in key order, for scans. It is built at the
// first scan after a commit and updated from then on. Groups without scans don't pay for
// it.
type sortedOverlay struct {
	made    bool
	rows    btree.Map[string, changedRow]
	entries btree.Map[string, *indexSlot]
}

// changedRow names a row that the overlay has.
type changedRow struct {
	key     string
	deleted bool
}

func (o *sortedOverlay) addRow(key string, enc []byte) {
	if o.made {
		o.rows.Set(key, changedRow{key, len(enc) == 0})
	}
}

func (o *sortedOverlay) addEntry(s *indexSlot) {
	if o.made {
		o.entries.Set(s.key, s)
	}
}

// order builds the sorted form if necessary.
func (o *overlay) order() {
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
			o.sorted.addRow(s.key, s.enc)
		}
	}
	for _, s := range o.indexDirty {
		o.sorted.addEntry(s)
	}
}

// rowsBetween returns the changed rows within bounds. That includes rows whose changes
// were undone, which are the same as in the store.
func (o *overlay) rowsBetween(b *bounds, desc bool) iter.Seq[changedRow] {
	return between(&o.sorted.rows, b, desc, func(changedRow) bool { return true })
}

// entriesBetween returns the changed index entries within bounds, without those whose
// changes were undone.
func (o *overlay) entriesBetween(b *bounds, desc bool) iter.Seq[*indexSlot] {
	return between(&o.sorted.entries, b, desc, func(s *indexSlot) bool { return s.known })
}

func between[T any](tree *btree.Map[string, T], b *bounds, desc bool, counts func(T) bool) iter.Seq[T] {
	low, high := string(b.low), string(b.high)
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
