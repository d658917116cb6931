package feed

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/rows"
	"lockstep/engine/value"
)

var errCorrupt = errors.New("entry of the change feed is corrupt")

// decoder reads a record. After an error it returns zeros.
type decoder struct {
	src    []byte
	tables []table
	names  *Reader // nil: tables keep their recorded names
	err    error

	millis   int64      // time of the record
	revision uint64     // of the present transaction
	old      []oldValue // buffer for storedChange
}

// openChanges begins to read a record of version 2.
func openChanges(record []byte) decoder {
	if len(record) == 0 || record[0] != versionChanges {
		return decoder{err: fmt.Errorf("%w: unknown version", errCorrupt)}
	}
	d := decoder{src: record[1:]}
	d.millis = int64(d.number())
	return d
}

// nextTransaction reads the revision of the next transaction, if there is one.
func (d *decoder) nextTransaction() bool {
	if len(d.src) == 0 {
		return false
	}
	d.revision += d.number()
	return true
}

// table is a table as a record describes it.
type table struct {
	name  string
	shape *value.Shape
	ids   []uint32 // of the columns, ascending; at has their positions in the shape
	at    []int
	key   []int // positions in the shape
	none  []value.Value

	// These are set by Reader.identify.
	number      uint32
	renamedFrom string
	dropped     []int // positions in the shape of the columns that the table has lost since
	replaced    []int // positions in the shape of the dropped columns that have a namesake today
}

func decode(key, src []byte, names *Reader, yield func(*Event) bool) error {
	if len(src) == 0 || len(key) != 9 {
		return errCorrupt
	}
	if src[0] == versionMessages {
		d := decoder{src: src[1:]}
		e := Event{Revision: binary.BigEndian.Uint64(key[1:]), Messages: d.messages()}
		if d.err == nil && len(d.src) == 0 {
			yield(&e)
			return nil
		}
		return errCorrupt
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

func (d *decoder) fail(err error) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %w", errCorrupt, err)
	}
	d.src = nil
}

func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.src)
	if n <= 0 {
		d.fail(errors.New("a number"))
		return 0
	}
	d.src = d.src[n:]
	return v
}

// count reads the number of elements that follow, each of which takes at least a byte.
func (d *decoder) count() int {
	n := d.number()
	if n > uint64(len(d.src)) {
		d.fail(errors.New("a count"))
		return 0
	}
	return int(n)
}

func (d *decoder) part() []byte {
	n := d.count()
	p := d.src[:n:n]
	d.src = d.src[n:]
	return p
}

func (d *decoder) messages() []Message {
	var list []Message
	for range d.count() {
		topic := string(d.part())
		list = append(list, Message{Topic: topic, Value: slices.Clone(d.part())})
	}
	return list
}

func (d *decoder) value() value.Value {
	v, rest, err := value.DecodeBinary(d.src)
	if err != nil {
		d.fail(err)
		return value.Value{}
	}
	d.src = rest
	return v
}

func (d *decoder) id() entry.ID {
	id, ok := keyspace.ParseID(d.part())
	if !ok {
		d.fail(errors.New("an id"))
	}
	return id
}

func (d *decoder) table() *table {
	number := d.number()
	switch {
	case d.err != nil || number > uint64(len(d.tables)):
		d.fail(errors.New("a table's number"))
		return nil
	case number < uint64(len(d.tables)):
		return &d.tables[number]
	}
	name := string(d.part())
	ids, names := make([]uint32, d.count()), []string(nil)
	for i := range ids {
		ids[i] = uint32(d.number())
		names = append(names, string(d.part()))
	}
	if len(slices.Compact(slices.Sorted(slices.Values(names)))) < len(names) {
		d.fail(errors.New("a table's columns"))
		return nil
	}
	t := table{name: name, shape: value.NewShape(name, names), at: make([]int, len(ids)), none: make([]value.Value, len(ids))}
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

// storedChange is a change in a record, with its rows still encoded. It is valid until the
// next one is read.
type storedChange struct {
	table    *table
	kind     byte       // without flags
	row      []byte     // the new row, or the deleted one
	old      []oldValue // of the columns that an update changed
	age      uint64     // see withAge
	original []byte     // see withOriginal
}

type oldValue struct {
	column uint64
	value  value.Value
}

func (d *decoder) storedChange() (c storedChange) {
	if c.table = d.table(); d.err != nil || len(d.src) == 0 {
		d.fail(errors.New("a change"))
		return c
	}
	flagged := d.src[0]
	d.src = d.src[1:]
	c.kind, c.row = flagged&^(withAge|withOriginal), d.part()
	switch c.kind {
	case changeInsert, changeDelete:
	case changeUpdate:
		d.old = d.old[:0]
		for range d.count() {
			old := oldValue{d.number(), d.value()}
			if old.column >= uint64(len(c.table.ids)) {
				d.fail(errors.New("a column"))
			}
			d.old = append(d.old, old)
		}
		c.old = d.old
	default:
		d.fail(errors.New("a kind of change"))
	}
	if flagged&withAge != 0 {
		c.age = d.number()
	}
	if flagged&withOriginal != 0 {
		c.original = d.part()
	}
	return c
}

// before returns the fields that a row had before an update.
func (c *storedChange) before(fields []value.Value) []value.Value {
	fields = slices.Clone(fields)
	for _, old := range c.old {
		fields[old.column] = old.value
	}
	return fields
}

// fields decodes a stored row.
func (d *decoder) fields(t *table, row []byte) []value.Value {
	if d.err != nil {
		return nil
	}
	stored := make([]value.Value, len(t.ids))
	if _, err := rows.Decode(row, t.ids, t.none, stored); err != nil {
		d.fail(err)
		return nil
	}
	fields := make([]value.Value, len(t.ids))
	for i, at := range t.at {
		fields[at] = stored[i]
	}
	return fields
}

func (d *decoder) change() RowChange {
	stored := d.storedChange()
	t := stored.table
	row := d.fields(t, stored.row)
	if d.err != nil {
		return RowChange{}
	}
	c := RowChange{Table: t.name, RenamedFrom: t.renamedFrom, Number: t.number, replaced: t.replaced, recorded: t}
	for _, at := range t.key {
		c.Key = append(c.Key, row[at])
	}
	switch stored.kind {
	case changeInsert:
		c.New = value.OfObject(t.shape, row)
	case changeDelete:
		c.Old = value.OfObject(t.shape, row)
	case changeUpdate:
		c.Old, c.New = value.OfObject(t.shape, stored.before(row)), value.OfObject(t.shape, row)
	}
	return c
}
