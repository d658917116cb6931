package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"lockstep/engine/outcome"
	"lockstep/engine/record"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// The change feed is stored in records. The key of a record is its highest revision, so
// one seek finds the first record after a given revision. The first byte is the version:
//
//	1  the messages that one transaction emitted: their number, then the topic and the
//	   JSON value of each. Groups start with this version.
//	2  the changes of some or all committed transactions of an entry (feedLog)
const (
	feedMessages = 1
	feedChanges  = 2
)

// feedRecordBytes is the size at which a record is closed and the next one begins,
// because readers load whole records.
const feedRecordBytes = 1 << 20

// feedBuffer has the encoded messages of the present item.
type feedBuffer struct {
	count int
	bytes []byte
	text  []byte // scratch buffer
	// silent leaves the item out of the feed. A large file would add thousands of empty events.
	silent bool
}

func (f *feedBuffer) reset() { f.count, f.bytes = 0, f.bytes[:0] }

// Emit adds a message of the present item.
func (e *executor) Emit(topic string, v value.Value) error {
	f := &e.emitted
	f.count++
	f.bytes = record.AppendTexts(f.bytes, topic)
	f.text = value.AppendJSON(f.text[:0], v)
	f.bytes = record.AppendTexts(f.bytes, f.text)
	return nil
}

// feedLog builds the record of the present entry. A record describes its tables, so that
// it can be read after later schema changes:
//
//	2, time in Unix milliseconds, then for each transaction:
//	  difference to the previous revision, id, number of changes, the changes,
//	  number of messages, the messages as in version 1
//	change:    number of the table within the record, with its definition at the first
//	           use; kind; the fields of that kind
//	  insert:  the row as stored
//	  update:  the row as stored, number of changed columns, and for each its position
//	           and old value
//	  delete:  the old row as stored
//	table:     name, columns with their numbers, positions of the key's columns
//
// While the history is on, the records cover all revisions, also those without a committed
// transaction, and the kind of a change has flags for further fields.
type feedLog struct {
	on         bool   // the feed has row changes, since an entry.Feed
	since      uint64 // the feed has everything after this revision
	groupStart uint64 // the group started after this revision: see applyBegin
	changed    bool   // since must be written to the store

	history history
	err     error // of a read from the store; it stops the replica

	record      []byte
	first, last uint64 // revisions of the record
	previous    uint64 // revision of its last committed transaction
	tables      []uint32
	scratch     []byte
}

// The stored kinds of a change.
const (
	changeInsert = 1
	changeUpdate = 2
	changeDelete = 3

	// withAge adds how many revisions earlier the old row was written.
	withAge = 0x10
	// withOriginal adds the old row as the store had it, with the columns that were dropped since,
	// and with the revision at which it appeared.
	withOriginal = 0x20
)

// applyFeed adds row changes to the feed from this entry on.
func (m *Machine) applyFeed() error {
	f, err := m.reader.Feed()
	if err != nil {
		return err
	}
	m.advance(f.TimeMillis)
	if !m.log.on {
		m.log.on, m.log.since, m.log.changed = true, m.revision, true
	}
	m.startHistory()
	m.acknowledge(f.Origin)
	return nil
}

// recordFeed adds the item's messages and changes to the feed. It returns the encoded
// messages for the digest, which has the row changes anyway.
func (m *Machine) recordFeed(o *outcome.Outcome, id []byte) []byte {
	var messages []byte
	if f := &m.emitted; f.count > 0 {
		// These bytes may not be in the free part of the arena: closing a record below
		// would overwrite them.
		f.text = append(binary.AppendUvarint(append(f.text[:0], feedMessages), uint64(f.count)), f.bytes...)
		messages = f.text
	}
	hidden := !o.Committed || m.emitted.silent
	m.emitted.silent = false
	switch {
	case hidden && m.log.history.on:
		m.recordRevision()
	case hidden:
	case m.log.on:
		m.recordChanges(o, id)
	case messages != nil:
		m.keepFeed(m.revision, m.revision, m.arena.keep(messages))
	}
	return messages
}

// keepFeed adds a record, which is in the arena, to the next commit.
func (m *Machine) keepFeed(first, last uint64, record []byte) {
	m.probe = binary.BigEndian.AppendUint64(append(m.probe[:0], spaceFeed), last)
	key := m.arena.keep(m.probe)
	m.feed = append(m.feed, feedEntry{key, record})
	m.feedKept.add(first, m.retention.clock, len(key)+len(record))
	m.written += len(key) + len(record)
}

// recordRevision extends the record of the present entry to the present revision.
func (m *Machine) recordRevision() {
	l := &m.log
	if len(l.record) == 0 {
		l.record = binary.AppendUvarint(append(l.record, feedChanges), uint64(m.nowMillis))
		l.first, l.previous, l.tables = m.revision, 0, l.tables[:0]
	}
	l.last = m.revision
}

// recordChanges adds a committed transaction to the record of its entry.
func (m *Machine) recordChanges(o *outcome.Outcome, id []byte) {
	l := &m.log
	m.recordRevision()
	r := binary.AppendUvarint(l.record, o.Revision-l.previous)
	l.previous = o.Revision
	r = record.AppendTexts(r, id)
	count, n := len(r), uint64(0)
	r = append(r, 0)
	changes := m.rows.Changes(Mark{})
	for i := range changes {
		// Several writes of one row by an item are one change.
		u := &changes[i]
		if !u.first || u.row.IsNull() && u.at.row.IsNull() {
			continue
		}
		t := m.compiled.TableByID(keyTable(u.at.key))
		if !u.at.row.IsNull() && m.hadEnded(t, u) {
			// The new row is not an update of one that had ended.
			ended := *u
			ended.at = &slot{key: u.at.key}
			r, u = l.change(r, t, &ended, m.rows.rows), &undo{at: u.at}
			n++
		}
		r = l.change(r, t, u, m.rows.rows)
		n++
	}
	r = binary.AppendUvarint(counted(r, count, n), uint64(m.emitted.count))
	l.record = append(r, m.emitted.bytes...)
	if len(l.record) >= feedRecordBytes {
		m.closeRecord()
	}
}

// change appends the change of a row.
func (l *feedLog) change(r []byte, t *schema.Table, u *undo, store Reader) []byte {
	number := slices.Index(l.tables, t.ID)
	if number < 0 {
		number = len(l.tables)
		l.tables = append(l.tables, t.ID)
		r = appendFeedTable(binary.AppendUvarint(r, uint64(number)), t)
	} else {
		r = binary.AppendUvarint(r, uint64(number))
	}
	kind := len(r)
	r = l.appendFields(r, t, u)
	switch {
	case !l.history.on || u.row.IsNull():
	case l.history.narrowedAfter(t.ID, u.rev):
		// The store has this row, because a commit precedes every schema change.
		original, ok, err := store.Get([]byte(u.at.key), nil)
		l.err = cmp.Or(l.err, err, missing(ok, "old row of a change"))
		r[kind] |= withOriginal
		r = record.AppendTexts(r, original)
	case rows.Late(u.enc):
		r[kind] |= withOriginal
		r = record.AppendTexts(r, u.enc)
	case r[kind] == changeUpdate:
		r[kind] |= withAge
		r = binary.AppendUvarint(r, l.last-u.rev)
	}
	return r
}

// appendFields appends the kind of a change and the fields of that kind.
func (l *feedLog) appendFields(r []byte, t *schema.Table, u *undo) []byte {
	switch {
	case u.row.IsNull():
		return record.AppendTexts(append(r, changeInsert), u.at.enc)
	case u.at.row.IsNull():
		r = append(r, changeDelete)
		at := len(r)
		r = appendRow(r, t, u.rev, u.row)
		return slices.Insert(r, at, binary.AppendUvarint(nil, uint64(len(r)-at))...)
	}
	r = record.AppendTexts(append(r, changeUpdate), u.at.enc)
	count, n := len(r), uint64(0)
	r = append(r, 0)
	for i := range t.Columns {
		if before := u.row.Field(i); !l.same(before, u.at.row.Field(i)) {
			r = value.AppendBinary(binary.AppendUvarint(r, uint64(i)), before)
			n++
		}
	}
	return counted(r, count, n)
}

// same reports whether two values have the same stored form. For lists, maps and objects
// that is stricter than equality: 1 and 1.0 are equal, but are stored differently.
func (l *feedLog) same(a, b value.Value) bool {
	if value.Same(a, b) || a.Kind() < value.List || a.Kind() != b.Kind() {
		return value.Same(a, b)
	}
	l.scratch = value.AppendBinary(l.scratch[:0], a)
	n := len(l.scratch)
	l.scratch = value.AppendBinary(l.scratch, b)
	return bytes.Equal(l.scratch[:n], l.scratch[n:])
}

// counted writes a number over the byte that was reserved for it. One byte is nearly
// always enough; otherwise the rest is moved.
func counted(r []byte, at int, n uint64) []byte {
	if n < 1<<7 {
		r[at] = byte(n)
		return r
	}
	return slices.Replace(r, at, at+1, binary.AppendUvarint(nil, n)...)
}

func appendFeedTable(r []byte, t *schema.Table) []byte {
	r = binary.AppendUvarint(record.AppendTexts(r, t.Name), uint64(len(t.Columns)))
	for i := range t.Columns {
		r = record.AppendTexts(binary.AppendUvarint(r, uint64(t.Columns[i].ID)), t.Columns[i].Name)
	}
	r = binary.AppendUvarint(r, uint64(len(t.Key)))
	for _, at := range t.Key {
		r = binary.AppendUvarint(r, uint64(at))
	}
	return r
}

// closeRecord completes the record of the present entry, if there is one.
func (m *Machine) closeRecord() {
	l := &m.log
	if len(l.record) == 0 {
		return
	}
	m.keepFeed(l.first, l.last, m.arena.keep(l.record))
	l.record = l.record[:0]
}

// trimFeed deletes records before a revision, both committed and pending ones.
func (m *Machine) trimFeed(before uint64) {
	kept := before
	if m.log.history.on {
		kept-- // this record has the time of the earliest revision
		m.trimHistory(kept)
	}
	end := binary.BigEndian.AppendUint64([]byte{spaceFeed}, kept)
	m.batch.DeleteRange([]byte{spaceFeed}, end)
	m.feed = slices.DeleteFunc(m.feed, func(e feedEntry) bool { return bytes.Compare(e.key, end) < 0 })
	if m.log.on && before-1 > m.log.since {
		m.log.since, m.log.changed = before-1, true
	}
}

// feedEntry is a record that is not committed yet.
type feedEntry struct{ key, value []byte }
