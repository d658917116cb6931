package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/tidwall/btree"

	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// maxRecordedReads limits the reads of one table that are kept. Fewer than that can be certified one by one.
const maxRecordedReads = 20_000

// keySpan has the keys of the store from low on and before high. Without high, it has only low.
type keySpan struct {
	low, high []byte
	reader    int // the statement that has read them, from 1; 0 if none has
}

// readSet has the keys that cursors have asked for, whether or not they found rows.
type readSet []*tableReads

type tableReads struct {
	table  *schema.Table
	ranges []*keySpan
}

// add returns the range, which its cursor narrows if it stops early.
func (s *readSet) add(t *schema.Table, low, high []byte) *keySpan {
	at := slices.IndexFunc(*s, func(r *tableReads) bool { return r.table == t })
	if at < 0 {
		at, *s = len(*s), append(*s, &tableReads{table: t})
	}
	reads, r := (*s)[at], &keySpan{low: bytes.Clone(low), high: bytes.Clone(high)}
	if len(reads.ranges) < maxRecordedReads {
		reads.ranges = append(reads.ranges, r)
	}
	return r
}

// merged sorts ranges, and joins those that overlap.
func merged(ranges []*keySpan) (list []keySpan) {
	slices.SortFunc(ranges, func(a, b *keySpan) int { return bytes.Compare(a.low, b.low) })
	for _, r := range ranges {
		last := len(list) - 1
		switch {
		case r.high != nil && bytes.Compare(r.low, r.high) >= 0:
		case last < 0 || !bytes.Equal(r.low, list[last].low) && bytes.Compare(r.low, list[last].high) >= 0:
			list = append(list, *r)
		case bytes.Compare(r.high, list[last].high) > 0:
			list[last].high = r.high
		}
	}
	return list
}

// certify adds the reads to the evaluation, with what the snapshot has there.
func (d *Draft) certify() error {
	c := certifier{storedRows: snapshotRows{d.base}, limit: certifyCost - certifySlack}
	for _, reads := range d.reads {
		t, before, cost := reads.table, len(d.ev.Reads), c.cost
		var err error
		if len(reads.ranges) == maxRecordedReads {
			err = errTooManyReads
		}
		for _, r := range merged(reads.ranges) {
			read := program.Read{Table: d.place(t), Low: r.low, High: r.high}
			if err == nil {
				read.Seen, err = c.seen(t, &read)
				d.ev.Reads = append(d.ev.Reads, read)
			}
		}
		if errors.Is(err, errTooManyReads) {
			var whole program.Read
			whole, err = d.wholeRead(t)
			d.ev.Reads, c.cost = append(d.ev.Reads[:before], whole), cost
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Readers returns the indexes of the statements whose reads begin at the key of a conflict. The key may also
// stand for a whole table. It works after the snapshot is closed.
func (d *Draft) Readers(key string) map[int]bool {
	readers := map[int]bool{}
	for _, reads := range d.reads {
		whole := key == reads.table.Name || key == string(keyspace.Prefix(keyspace.Rows, reads.table.ID))
		for _, r := range reads.ranges {
			if r.reader > 0 && (whole || key == string(r.low)) {
				readers[r.reader-1] = true
			}
		}
	}
	return readers
}

// wholeRead stands for any reads of a table.
func (d *Draft) wholeRead(t *schema.Table) (program.Read, error) {
	v := d.base
	var watched watchedTables
	err := watched.load(v.reader)
	r := program.Read{Table: d.place(t), Low: keyspace.Prefix(keyspace.Rows, t.ID), Whole: true, Seen: binary.AppendUvarint(nil, watched.lastChange(t.ID, v.pos.Revision))}
	if t.Expiry == nil || err != nil {
		return r, err
	}
	err = expiries(v.Records(), t, func(at value.Value, _, _ []byte) bool {
		if !schema.Reached(at, v.now()) {
			r.UntilMillis = program.CeilMillis(at)
		}
		return r.UntilMillis == 0
	})
	return r, err
}

// noteRange is called before a cursor of a Draft reads a range, or with a nil high one key. It returns
// what the cursor may read of that, which may be nothing.
func (c *Cursor) noteRange(low, high []byte) (from, to []byte, some bool) {
	d := c.view.draft
	if w := d.window; w != nil && w.table == c.table && !c.ignoresWindow {
		return w.admit(low, high)
	}
	c.noted = d.reads.add(c.table, low, high)
	c.noted.reader = len(d.statements)
	return low, high, true
}

// noteEnd is called when a cursor leaves its range. A read that stops early ends at its last key.
func (c *Cursor) noteEnd() {
	if r := c.noted; r != nil && r.high != nil && c.valid && c.desc {
		r.low = bytes.Clone(c.it.Key())
	} else if r != nil && r.high != nil && c.valid {
		r.high = append(bytes.Clone(c.it.Key()), 0)
	}
	c.noted = nil
}

// errOwnRevision ends a statement that would see a revision which the transaction won't get.
var errOwnRevision = &program.Abort{Code: program.CodeInvalid, Message: "a statement reads the _revision of a row that the transaction has written, " +
	"which is known only at the commit: take the revision of the outcome, or outside of a function write returning _revision"}

// changedKeys has the rows and index entries that a scratch state has changed. A deleted one is nil.
type changedKeys struct {
	values   btree.Map[string, []byte]
	prefixes []string
}

func (c *changedKeys) add(rows *overlay.Overlay, since overlay.Mark) {
	set := func(key string, stored []byte) {
		if c.values.Set(key, stored); !c.touches([]byte(key)) {
			c.prefixes = append(c.prefixes, key[:keyspace.PrefixBytes])
		}
	}
	for _, u := range rows.Changes(since) {
		set(u.Slot.Key, u.Slot.Stored)
	}
	for _, u := range rows.EntryChanges(since) {
		if u.Key()[0] == keyspace.Indexes {
			set(u.Key(), u.Value())
		}
	}
}

// clone shares all memory until one of them changes.
func (c *changedKeys) clone() *changedKeys {
	return &changedKeys{values: *c.values.Copy(), prefixes: slices.Clip(c.prefixes)}
}

// touches reports whether the table or index of a key has changes.
func (c *changedKeys) touches(key []byte) bool {
	return len(key) >= keyspace.PrefixBytes && slices.Contains(c.prefixes, string(key[:keyspace.PrefixBytes]))
}

// draftReader shows a snapshot with changes. They must stay the same while an iterator is open.
type draftReader struct {
	snapshot keyspace.Reader
	changes  *changedKeys
}

func (r draftReader) Get(key, dst []byte) ([]byte, bool, error) {
	if stored, changed := r.changes.values.Get(string(key)); changed {
		return append(dst[:0], stored...), stored != nil, nil
	}
	if key[0] == keyspace.Rows {
		return forRows(r.snapshot).Get(key, dst)
	}
	return r.snapshot.Get(key, dst)
}

func (r draftReader) NewIter(lower, upper []byte) keyspace.Iterator {
	present := r.snapshot.NewIter(lower, upper)
	if !r.changes.touches(lower) {
		return present
	}
	written := newWrittenIter(&r.changes.values, lower, upper)
	return &mergedIter{present: present, replaced: written, poll: func() error { return nil }, keeps: func(key, _ []byte) (bool, error) {
		_, changed := r.changes.values.Get(string(key))
		return !changed, nil
	}}
}
