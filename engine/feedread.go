package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/entry"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Message is a message that a transaction emitted.
type Message struct {
	Topic string
	Value []byte // JSON

	Number uint32 // of the topic; 0 if it wasn't declared then
}

// Event describes a committed transaction in the change feed.
type Event struct {
	Revision   uint64
	ID         entry.ID
	TimeMillis int64       // tx.now, Unix milliseconds
	Changes    []RowChange // in the order in which the rows were first written
	Messages   []Message   // in the order of the steps

	Notices []schema.Notice // only in the event of a schema change: see View.Follow
}

// RowChange is the net change of a row by a transaction, which may have written it
// several times.
type RowChange struct {
	Table    string
	Key      []value.Value
	Old, New value.Value // objects with the table's columns; null if the row did not exist, or was deleted

	RenamedFrom string // the table's old name, while that works
	Number      uint32 // of the table; 0 if that is unknown

	replaced []int // see HideReplaced
}

// Op returns insert, update or delete.
func (c *RowChange) Op() string {
	switch {
	case c.Old.IsNull():
		return "insert"
	case c.New.IsNull():
		return "delete"
	}
	return "update"
}

// ErrNoFeed reports that the group's feed has no row changes yet: they are enabled once
// every replica runs a program that supports them.
var ErrNoFeed = errors.New("the group's change feed does not tell of rows yet: a node with a copy runs an older program")

// ErrNeverHad reports that this group never had the requested revision. A client that has
// it followed transactions that were lost when the group was restored or recreated.
var ErrNeverHad = errors.New("the group never had this revision")

// CompactedError reports that the feed no longer has the requested revisions.
type CompactedError struct {
	Earliest uint64 // the feed has everything after this revision
}

func (e *CompactedError) Error() string {
	return fmt.Sprintf("the change feed reaches back to what came after revision %d", e.Earliest)
}

var errFeed = errors.New("entry of the change feed is corrupt")

func (m *Machine) loadFeed() (err error) {
	m.log.since, m.log.groupStart, m.log.on, err = feedSince(m.store)
	if err == nil {
		m.log.history, err = loadHistory(m.store)
	}
	return err
}

// feedSince returns the revision after which the feed is complete, and the revision after
// which the group started. Only a group that reuses the name of a deleted one has the
// second number.
func feedSince(r Reader) (since, first uint64, on bool, err error) {
	raw, ok, err := r.Get(feedKey(), nil)
	switch {
	case err != nil || !ok:
		return 0, 0, false, err
	case len(raw) == 16:
		first = binary.BigEndian.Uint64(raw[8:])
	case len(raw) != 8:
		return 0, 0, false, fmt.Errorf("%w: since when the feed tells of rows", errState)
	}
	return binary.BigEndian.Uint64(raw), first, true, nil
}

func (l *feedLog) appendSince(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, l.since)
	if l.groupStart > 0 {
		dst = binary.BigEndian.AppendUint64(dst, l.groupStart)
	}
	return dst
}

// Events calls yield for every committed transaction after a revision, in order, until
// yield returns false. 0 means from the start of the group. Errors are ErrNoFeed,
// ErrNeverHad, *CompactedError and those of the store.
func (v *View) Events(after uint64, yield func(*Event) bool) error {
	names, err := v.feedNames()
	if err != nil {
		return err
	}
	return v.events(after, names, yield)
}

func (v *View) events(after uint64, names *feedNames, yield func(*Event) bool) error {
	if after == 0 {
		after = v.groupStart
	}
	switch {
	case !v.pos.Feed:
		return ErrNoFeed
	case v.retention.leapt(after):
		return ErrNeverHad
	case after < v.since:
		return &CompactedError{Earliest: v.since}
	}
	return v.feedRecords(after, names, yield)
}

// Emitted has the messages of one committed transaction, in the order of its steps.
type Emitted struct {
	Revision uint64
	Messages []Message
}

// Emitted reads the messages of up to limit transactions after a revision. earliest is
// the first retained revision of the feed: earlier messages may be missing.
func (v *View) Emitted(after uint64, limit int) (list []Emitted, earliest uint64, err error) {
	err = v.feedRecords(after, nil, func(e *Event) bool {
		if len(e.Messages) > 0 {
			list = append(list, Emitted{e.Revision, e.Messages})
		}
		return len(list) < limit
	})
	return list, v.feed.earliest(), err
}

func (v *View) feedRecords(after uint64, names *feedNames, yield func(*Event) bool) error {
	return v.eachRecord(after, func(key, record []byte) (bool, error) {
		more := true
		err := decodeFeed(key, record, names, func(e *Event) bool {
			if e.Revision > after {
				more = yield(e)
			}
			return more
		})
		return more, err
	})
}

// eachRecord visits the records that end after a revision. All reads of the feed use it.
func (v *View) eachRecord(after uint64, visit func(key, record []byte) (more bool, err error)) error {
	from := binary.BigEndian.AppendUint64([]byte{spaceFeed}, after+1)
	it := v.reader.NewIter(from, []byte{spaceFeed + 1})
	for ok := it.First(); ok; ok = it.Next() {
		more, err := visit(it.Key(), it.Value())
		if err != nil || !more {
			return closeWith(it, err)
		}
	}
	return closeWith(it, it.Err())
}

// feedReader reads a record. After an error it returns zeros.
type feedReader struct {
	src    []byte
	tables []feedTable
	names  *feedNames // nil: tables keep their recorded names
	err    error

	millis   int64      // time of the record
	revision uint64     // of the present transaction
	old      []oldValue // buffer for storedChange
}

// openChanges begins to read a record of the version feedChanges.
func openChanges(record []byte) feedReader {
	if len(record) == 0 || record[0] != feedChanges {
		return feedReader{err: fmt.Errorf("%w: unknown version", errFeed)}
	}
	d := feedReader{src: record[1:]}
	d.millis = int64(d.number())
	return d
}

// nextTransaction reads the revision of the next transaction, if there is one.
func (d *feedReader) nextTransaction() bool {
	if len(d.src) == 0 {
		return false
	}
	d.revision += d.number()
	return true
}

// feedTable is a table as a record describes it.
type feedTable struct {
	name  string
	shape *value.Shape
	ids   []uint32 // of the columns, ascending; at has their positions in the shape
	at    []int
	key   []int // positions in the shape
	none  []value.Value

	// These are set by feedNames.
	number      uint32
	renamedFrom string
	replaced    []int // positions in the shape of the dropped columns that have a namesake today
}

func decodeFeed(key, src []byte, names *feedNames, yield func(*Event) bool) error {
	if len(src) == 0 || len(key) != 9 {
		return errFeed
	}
	if src[0] == feedMessages {
		d := feedReader{src: src[1:]}
		e := Event{Revision: binary.BigEndian.Uint64(key[1:]), Messages: d.messages()}
		if d.err == nil && len(d.src) == 0 {
			yield(&e)
			return nil
		}
		return errFeed
	}
	d := openChanges(src)
	d.names = names
	for d.nextTransaction() {
		e := Event{Revision: d.revision, TimeMillis: d.millis, ID: d.id()}
		for range d.count() {
			e.Changes = append(e.Changes, d.change())
		}
		if e.Messages = d.messages(); d.err == nil && names != nil {
			d.err = names.identifyTopics(&e)
		}
		if d.err != nil {
			return d.err
		}
		if !yield(&e) {
			return nil
		}
	}
	return d.err
}

func (d *feedReader) fail(err error) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %w", errFeed, err)
	}
	d.src = nil
}

func (d *feedReader) number() uint64 {
	v, n := binary.Uvarint(d.src)
	if n <= 0 {
		d.fail(errors.New("a number"))
		return 0
	}
	d.src = d.src[n:]
	return v
}

// count reads the number of elements that follow, each of which takes at least a byte.
func (d *feedReader) count() int {
	n := d.number()
	if n > uint64(len(d.src)) {
		d.fail(errors.New("a count"))
		return 0
	}
	return int(n)
}

func (d *feedReader) part() []byte {
	n := d.count()
	p := d.src[:n:n]
	d.src = d.src[n:]
	return p
}

func (d *feedReader) messages() []Message {
	var list []Message
	for range d.count() {
		topic := string(d.part())
		list = append(list, Message{Topic: topic, Value: slices.Clone(d.part())})
	}
	return list
}

func (d *feedReader) value() value.Value {
	v, rest, err := value.DecodeBinary(d.src)
	if err != nil {
		d.fail(err)
		return value.Value{}
	}
	d.src = rest
	return v
}

func (d *feedReader) id() entry.ID {
	const router = 1 + 8 + 8
	p := d.part()
	switch {
	case len(p) > 0 && p[0] == idClient:
		key, caller, _ := strings.Cut(string(p[1:]), "\x00")
		return entry.ID{Key: key, Caller: caller}
	case len(p) == router || len(p) > router && p[router] == 0:
		id := entry.ID{Session: binary.BigEndian.Uint64(p[1:]), Counter: binary.BigEndian.Uint64(p[9:])}
		if len(p) > router {
			id.Caller = string(p[router+1:])
		}
		return id
	}
	d.fail(errors.New("an id"))
	return entry.ID{}
}

func (d *feedReader) table() *feedTable {
	number := d.count()
	switch {
	case d.err != nil || number > len(d.tables):
		d.fail(errors.New("a table's number"))
		return nil
	case number < len(d.tables):
		return &d.tables[number]
	}
	name := string(d.part())
	ids, names := make([]uint32, d.count()), []string(nil)
	for i := range ids {
		ids[i] = uint32(d.number())
		names = append(names, string(d.part()))
	}
	t := feedTable{name: name, shape: value.NewShape(name, names), at: make([]int, len(ids)), none: make([]value.Value, len(ids))}
	for i := range t.at {
		t.at[i] = i
	}
	slices.SortFunc(t.at, func(a, b int) int { return int(ids[a]) - int(ids[b]) })
	for _, at := range t.at {
		t.ids = append(t.ids, ids[at])
	}
	for range d.count() {
		at := d.number()
		if at >= uint64(len(ids)) {
			d.fail(errors.New("a table's key"))
			return nil
		}
		t.key = append(t.key, int(at))
	}
	if d.names != nil {
		if err := d.names.identify(&t, d.revision); err != nil {
			d.fail(err)
		}
	}
	d.tables = append(d.tables, t)
	return &d.tables[number]
}

// AppendJSON appends the event as JSON, as the HTTP interface shows it.
func (e *Event) AppendJSON(dst []byte) []byte {
	dst = strconv.AppendUint(append(dst, `{"revision":`...), e.Revision, 10)
	dst = value.AppendJSONString(append(dst, `,"id":`...), e.ID.String())
	dst = value.AppendTimestamp(append(dst, `,"time":"`...), instant(e.TimeMillis))
	dst = append(dst, `","changes":[`...)
	for i := range e.Changes {
		dst = e.Changes[i].appendJSON(comma(dst, i))
	}
	dst = append(dst, `],"emitted":[`...)
	for i, m := range e.Messages {
		dst = value.AppendJSONString(append(comma(dst, i), `{"topic":`...), m.Topic)
		dst = append(append(append(dst, `,"value":`...), m.Value...), '}')
	}
	if len(e.Notices) > 0 {
		dst = append(dst, `],"schema":[`...)
	}
	for i := range e.Notices {
		dst = e.Notices[i].AppendJSON(comma(dst, i))
	}
	return append(dst, "]}"...)
}

func (c *RowChange) appendJSON(dst []byte) []byte {
	dst = value.AppendJSONString(append(dst, `{"table":`...), c.Table)
	if c.RenamedFrom != "" {
		dst = value.AppendJSONString(append(dst, `,"renamed_from":`...), c.RenamedFrom)
	}
	dst = append(append(append(dst, `,"op":"`...), c.Op()...), `","key":`...)
	dst = value.AppendJSON(dst, value.OfList(c.Key))
	if !c.Old.IsNull() {
		dst = value.AppendJSON(append(dst, `,"old":`...), c.Old)
	}
	if !c.New.IsNull() {
		dst = value.AppendJSON(append(dst, `,"new":`...), c.New)
	}
	return append(dst, '}')
}

func comma(dst []byte, i int) []byte {
	if i > 0 {
		return append(dst, ',')
	}
	return dst
}
