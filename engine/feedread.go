package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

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

var errFeed = errors.New("entry of the change feed is corrupt")

// Events calls yield for the retained transactions after a revision, in order, until it returns false.
func (n *feedNames) Events(after uint64, yield func(*Event) bool) error {
	names := n.ifNamed()
	return eachRecord(n.store, after, func(key, record []byte) (bool, error) {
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
func eachRecord(store Reader, after uint64, visit func(key, record []byte) (more bool, err error)) error {
	from := binary.BigEndian.AppendUint64([]byte{spaceFeed}, after+1)
	it := store.NewIter(from, []byte{spaceFeed + 1})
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
	id, ok := parseID(d.part())
	if !ok {
		d.fail(errors.New("an id"))
	}
	return id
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
	dst = value.AppendTimestamp(append(dst, `,"time":"`...), value.OfTimestamp(e.TimeMillis/1000, int32(e.TimeMillis%1000)*1e6))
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
