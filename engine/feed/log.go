package feed

import (
	"bytes"
	"encoding/binary"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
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
//	2  the changes of some or all committed transactions of an entry (Log)
const (
	versionMessages = 1
	versionChanges  = 2
)

// recordBytes is the size at which a record is closed and the next one begins,
// because readers load whole records.
const recordBytes = 1 << 20

// Log writes a replica's feed. It builds one record at a time. A record describes its tables, so that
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
// While the group keeps earlier revisions, the records cover all revisions, also those without a committed
// transaction, and the kind of a change has flags for further fields.
type Log struct {
	extent  Extent
	changed bool // extent must be written to the store

	arena   *keyspace.Arena
	kept    *Retention
	pending []pendingRecord

	record      []byte
	first, last uint64 // revisions of the record
	previous    uint64 // revision of its last committed transaction
	countAt     int    // where the record has the number of the present transaction's changes
	count       uint64
	tables      []uint32
	scratch     []byte
}

// Load prepares for the feed of a store. kept must be that store's. Records that are not committed
// yet are kept in the arena.
func (l *Log) Load(store keyspace.Reader, a *keyspace.Arena, kept *Retention) (err error) {
	*l = Log{arena: a, kept: kept}
	l.extent, err = LoadExtent(store)
	return err
}

// Extent returns which revisions the feed has.
func (l *Log) Extent() Extent { return l.extent }

// Enable lets the feed have row changes after a revision, unless it has them already.
func (l *Log) Enable(revision uint64) {
	if !l.extent.On {
		l.extent.On, l.extent.Since, l.changed = true, revision, true
	}
}

// BeginGroup notes that the group starts after a revision, and enables the feed from there.
func (l *Log) BeginGroup(revision uint64) {
	l.extent, l.changed = Extent{On: true, Since: revision, GroupStart: revision}, true
}

// Cut hides the events up to a revision from readers.
func (l *Log) Cut(revision uint64) {
	l.extent.Since, l.changed = max(l.extent.Since, revision), true
}

// Trim deletes the records that end before firstRecord, also those that are not committed yet. Readers
// get the events from firstEvent on, which may be later.
func (l *Log) Trim(b keyspace.Batch, firstRecord, firstEvent uint64) {
	end := binary.BigEndian.AppendUint64([]byte{keyspace.Feed}, firstRecord)
	b.DeleteRange([]byte{keyspace.Feed}, end)
	l.pending = slices.DeleteFunc(l.pending, func(e pendingRecord) bool { return bytes.Compare(e.key, end) < 0 })
	if l.extent.On && firstEvent-1 > l.extent.Since {
		l.Cut(firstEvent - 1)
	}
}

// AddMessages stores what Buffer.Record has returned, for a feed without row changes. It returns
// the bytes that it adds to the next commit. clock is the retention clock.
func (l *Log) AddMessages(revision uint64, clock int64, messages []byte) (size int) {
	return l.keep(revision, revision, clock, messages)
}

// Cover extends the open record to a revision. If there is none, it opens one with the given time.
func (l *Log) Cover(revision uint64, nowMillis int64) {
	if len(l.record) == 0 {
		l.record = binary.AppendUvarint(append(l.record, versionChanges), uint64(nowMillis))
		l.first, l.previous, l.tables = revision, 0, l.tables[:0]
	}
	l.last = revision
}

// Begin starts a committed transaction. id has the form of keyspace.AppendID.
func (l *Log) Begin(revision uint64, nowMillis int64, id []byte) {
	l.Cover(revision, nowMillis)
	r := record.AppendTexts(binary.AppendUvarint(l.record, revision-l.previous), id)
	l.previous, l.countAt, l.count = revision, len(r), 0
	l.record = append(r, 0)
}

// End completes the transaction with its messages. It reports whether the record must be closed.
func (l *Log) End(messages *Buffer) (full bool) {
	r := binary.AppendUvarint(counted(l.record, l.countAt, l.count), uint64(messages.count))
	l.record = append(r, messages.bytes...)
	return len(l.record) >= recordBytes
}

// Close completes the open record, if there is one. It returns the bytes that it adds to the next
// commit. clock is the retention clock.
func (l *Log) Close(clock int64) (size int) {
	if len(l.record) == 0 {
		return 0
	}
	size = l.keep(l.first, l.last, clock, l.record)
	l.record = l.record[:0]
	return size
}

// keep copies a record for the next commit.
func (l *Log) keep(first, last uint64, clock int64, encoded []byte) (size int) {
	l.scratch = binary.BigEndian.AppendUint64(append(l.scratch[:0], keyspace.Feed), last)
	l.pending = append(l.pending, pendingRecord{l.arena.Keep(l.scratch), l.arena.Keep(encoded)})
	size = len(l.scratch) + len(encoded)
	l.kept.add(first, clock, size)
	return size
}

// Fill adds the closed records to a batch that is about to be committed.
func (l *Log) Fill(b keyspace.Batch) {
	for _, e := range l.pending {
		b.Set(e.key, e.value)
	}
	l.pending = l.pending[:0]
}

// FillExtent adds the extent to such a batch, if it has changed.
func (l *Log) FillExtent(b keyspace.Batch) {
	if l.changed {
		l.changed = false
		b.Set(keyspace.FeedKey(), l.extent.append(nil))
	}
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

// Add adds the net change of a row to the transaction. With history, the record also gets what reads
// of earlier revisions need. original is the old row as the store has it, if that has more columns
// than t; otherwise it is nil.
func (l *Log) Add(t *schema.Table, u *overlay.Change, history bool, original []byte) {
	r := l.record
	number := slices.Index(l.tables, t.ID)
	if number < 0 {
		number = len(l.tables)
		l.tables = append(l.tables, t.ID)
		r = appendTable(binary.AppendUvarint(r, uint64(number)), t)
	} else {
		r = binary.AppendUvarint(r, uint64(number))
	}
	kind := len(r)
	r = l.appendFields(r, t, u)
	switch {
	case !history || u.Old.IsNull():
	case original != nil:
		r[kind] |= withOriginal
		r = record.AppendTexts(r, original)
	case rows.Late(u.OldStored):
		r[kind] |= withOriginal
		r = record.AppendTexts(r, u.OldStored)
	case r[kind] == changeUpdate:
		r[kind] |= withAge
		r = binary.AppendUvarint(r, l.last-u.OldRevision)
	}
	l.record = r
	l.count++
}

// appendFields appends the kind of a change and the fields of that kind.
func (l *Log) appendFields(r []byte, t *schema.Table, u *overlay.Change) []byte {
	switch {
	case u.Old.IsNull():
		return record.AppendTexts(append(r, changeInsert), u.Slot.Stored)
	case u.Slot.Row.IsNull():
		r = append(r, changeDelete)
		at := len(r)
		r = keyspace.AppendRow(r, t, u.OldRevision, u.Old)
		return slices.Insert(r, at, binary.AppendUvarint(nil, uint64(len(r)-at))...)
	}
	r = record.AppendTexts(append(r, changeUpdate), u.Slot.Stored)
	count, n := len(r), uint64(0)
	r = append(r, 0)
	for i := range t.Columns {
		if before := u.Old.Field(i); !l.same(before, u.Slot.Row.Field(i)) {
			r = value.AppendBinary(binary.AppendUvarint(r, uint64(i)), before)
			n++
		}
	}
	return counted(r, count, n)
}

// same reports whether two values have the same stored form. For lists, maps and objects
// that is stricter than equality: 1 and 1.0 are equal, but are stored differently.
func (l *Log) same(a, b value.Value) bool {
	if value.Same(a, b) || a.Comp() == nil || a.Kind() != b.Kind() {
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

func appendTable(r []byte, t *schema.Table) []byte {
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

// pendingRecord is a record that is not committed yet.
type pendingRecord struct{ key, value []byte }
