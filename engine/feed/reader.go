package feed

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Reader reads the feed of a snapshot, and gives tables and columns their present names. Records
// have the names of their time, and the layouts of the replaced schemas have the numbers, which are never reused.
type Reader struct {
	store   keyspace.Reader
	present *program.Compiled // nil: tables keep their recorded names
	past    []ReplacedSchema
	layouts map[int]*schema.Layout // by position in past
	fates   map[pastColumn]uint32  // the results of fate
	err     error

	parsed   *schema.Document // the last result of document
	parsedAt int
}

// maxLayouts limits the decoded layouts that a reader keeps.
const maxLayouts = 64

// ReplacedSchema names a schema whose document and layout the store still has.
type ReplacedSchema struct {
	Version uint64
	Until   uint64 // the revision that replaced it
}

// NewReader returns a reader for a snapshot with its present schema and the replaced ones, oldest
// first. Without a schema, events have the names of their time.
func NewReader(store keyspace.Reader, present *program.Compiled, past []ReplacedSchema) *Reader {
	return &Reader{store: store, present: present, past: past}
}

// ifNamed returns the reader if it can tell the present names, and otherwise nil.
func (r *Reader) ifNamed() *Reader {
	if r.present == nil {
		return nil
	}
	return r
}

// index returns the position of the schema that held at a revision; len(r.past) is the present one.
func (r *Reader) index(revision uint64) int {
	at, _ := slices.BinarySearchFunc(r.past, revision+1, func(s ReplacedSchema, to uint64) int { return cmp.Compare(s.Until, to) })
	return at
}

func (r *Reader) layout(at int) *schema.Layout {
	if at == len(r.past) {
		return &r.present.Layout
	}
	if r.layouts[at] == nil {
		if r.layouts == nil || len(r.layouts) >= maxLayouts {
			r.layouts = map[int]*schema.Layout{}
		}
		raw, _, readErr := r.store.Get(keyspace.PastKey(keyspace.LayoutKey(), r.past[at].Version), nil)
		layout, err := schema.DecodeLayout(raw)
		r.layouts[at], r.err = &layout, errors.Join(r.err, cmp.Or(readErr, err))
	}
	return r.layouts[at]
}

// known reports whether the schema of a revision is kept. A group without earlier revisions keeps no
// replaced schemas.
func (r *Reader) known(revision uint64) bool {
	if len(r.past) > 0 {
		return revision >= r.past[0].Version
	}
	return revision >= r.present.Version
}

// identify finds the number of a record's table. Unless the table was dropped, it also gives
// it its present name, and adds the present names of its columns.
func (r *Reader) identify(t *table, revision uint64) error {
	then := r.index(revision)
	t.number = r.layout(then).TableNumber(t.name)
	present := r.present.TableByID(t.number)
	columnAt := func(i int) pastColumn { return pastColumn{then, t.number, t.ids[i], t.shape.Fields[t.at[i]]} }
	for i, field := range t.at {
		if r.fate(columnAt(i)) == gone {
			t.dropped = append(t.dropped, field)
		}
	}
	if present == nil {
		return r.err
	}
	if !r.known(revision) && !t.couldBe(present, r.present.Schema) {
		t.number, t.dropped = 0, nil
		return r.err
	}
	t.name, t.renamedFrom = present.Name, present.RenamedFrom
	var aliases []value.Alias
	for i, field := range t.at {
		at, ok := present.ColumnByID(t.ids[i])
		if !ok { // a converted column has a new number
			at, ok = present.Column(t.shape.Fields[field])
			if ok && r.fate(columnAt(i)) != present.Columns[at].ID {
				t.replaced, ok = append(t.replaced, field), false
			}
		}
		if !ok {
			continue
		}
		for _, name := range [...]string{present.Columns[at].Name, present.Columns[at].RenamedFrom} {
			_, taken := t.shape.Index(name)
			if name != "" && !taken && !slices.ContainsFunc(aliases, func(a value.Alias) bool { return a.Name == name }) {
				aliases = append(aliases, value.Alias{Name: name, Field: field})
			}
		}
	}
	if aliases != nil {
		t.shape = value.NewShape(t.name, t.shape.Fields, aliases...)
	}
	return r.err
}

// couldBe reports whether a record of an unknown schema may describe a present table. The numbers of
// a table's columns stay, so a namesake with other columns is recognized.
func (t *table) couldBe(present *schema.Table, s *schema.Schema) bool {
	for i, field := range t.at {
		at, kept := present.ColumnByID(t.ids[i])
		switch {
		case t.ids[i] >= s.NextColumn(present.ID), slices.Contains(t.key, field) != (kept && present.IsKey(at)):
			return false
		case kept && s.Language < lang.EvolutionVersion && present.Columns[at].Name != t.shape.Fields[field]:
			return false
		}
	}
	return true
}

// identifyTopics finds the numbers of the topics that were declared when the messages were emitted.
func (r *Reader) identifyTopics(e *Event) error {
	for i := range e.Messages {
		e.Messages[i].Number = r.layout(r.index(e.Revision)).TopicNumber(e.Messages[i].Topic)
	}
	return r.err
}

// is reports whether a record's table is a table of any version of the schema.
func (t *table) is(other *schema.Table) bool {
	if t.number != 0 {
		return t.number == other.ID
	}
	return t.name == other.Name
}

// LastNamesake returns the revision that replaced the last schema in which a present name meant
// something else; 0 if there is none.
func (r *Reader) LastNamesake() (until uint64, err error) {
	for at, s := range slices.Backward(r.past) {
		if r.layout(at).HasNamesakeIn(&r.present.Layout) {
			return s.Until, r.err
		}
	}
	return 0, r.err
}

// Events calls yield for the retained transactions after a revision, in order, until it returns false.
func (r *Reader) Events(after uint64, yield func(*Event) bool) error {
	names := r.ifNamed()
	return eachRecord(r.store, after, func(key, record []byte) (bool, error) {
		more := true
		err := decode(key, record, names, func(e *Event) bool {
			if e.Revision > after {
				more = yield(e)
			}
			return more
		})
		return more, err
	})
}

// eachRecord visits the records that end after a revision. All reads of the feed use it.
func eachRecord(store keyspace.Reader, after uint64, visit func(key, record []byte) (more bool, err error)) error {
	from := binary.BigEndian.AppendUint64([]byte{keyspace.Feed}, after+1)
	it := store.NewIter(from, []byte{keyspace.Feed + 1})
	for ok := it.First(); ok; ok = it.Next() {
		more, err := visit(it.Key(), it.Value())
		if err != nil || !more {
			return keyspace.Close(it, err)
		}
	}
	return keyspace.Close(it, it.Err())
}
