package engine

import (
	"errors"
	"fmt"

	"lockstep/engine/dedup"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/keys"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// View reads a replica's state at one revision. It sees no uncommitted and no partial
// changes. It is not safe for concurrent use.
type View struct {
	reader    keyspace.Reader
	pos       Position
	retention dedup.Retention
	feed      feed.Extent
	feedKept  feed.Retention
	compiled  *program.Compiled
	index     *dedup.Index // may be nil
	buf       []byte
	key       []byte
	guard     func(program.State) program.State // nil: no rows are hidden
	meter     *lang.Meter                       // of the running query, or nil
	spared    map[string]bool                   // from loadSpared; nil until a read meets an expired row
}

// Limits of a page of rows.
const (
	DefaultPageRows = 100
	MaxPageRows     = 1000
	// MaxPageBytes ends a page early, by the estimated size of its rows.
	MaxPageBytes = 4 << 20
)

// OpenView opens a snapshot. It uses the present schema if the snapshot has the same
// version, and otherwise compiles the snapshot's own.
func OpenView(r keyspace.Reader, present *program.Compiled, env *lang.Env) (*View, error) {
	m := Machine{store: &asyncStore{Store: readOnlyStore{r}}}
	raw, ok, err := r.Get(keyspace.StateKey(), nil)
	if err == nil && ok {
		err = m.decodeState(raw)
	}
	if err != nil {
		return nil, fmt.Errorf("open a view: %w", err)
	}
	v := &View{reader: r, pos: m.Position(), retention: m.retention, feedKept: m.feedKept}
	if v.feed, err = feed.LoadExtent(r); err != nil {
		return nil, fmt.Errorf("open a view: %w", err)
	}
	v.pos.Feed = v.feed.On
	if present != nil && present.Version == v.pos.Schema {
		v.compiled = present
		return v, nil
	}
	if v.compiled, err = loadSchema(r, v.pos.Schema, env); err != nil {
		return nil, fmt.Errorf("open a view: %w", err)
	}
	return v, nil
}

// Clone returns a view of the same revision for another goroutine. The reader must be
// safe for concurrent use.
func (v *View) Clone() *View {
	other := *v
	other.buf, other.key, other.spared = nil, nil, nil
	return &other
}

// readOnlyStore lets a Machine decode the state of a Reader.
type readOnlyStore struct{ keyspace.Reader }

func (readOnlyStore) NewBatch() keyspace.Batch { return nil }

// Change returns the schema change in progress with its document; nil if there is none.
func (v *View) Change() (*ChangeStatus, []byte, error) {
	p, ok, err := loadProgress(v.reader)
	if err != nil || !ok {
		return nil, nil, err
	}
	doc, ok, err := v.reader.Get(changeDocKey(), nil)
	if err != nil || !ok {
		return nil, nil, errors.Join(err, keyspace.Missing(ok, "document of a schema change under way"))
	}
	s := p.status()
	return &s, doc, nil
}

// ChangeEnds returns how many changes of several steps were begun, and the results of the
// last ones, oldest first.
func (v *View) ChangeEnds() (begun uint64, ends []ChangeEnd, err error) { return loadEnds(v.reader) }

// CountRows counts the rows of the tables with these numbers.
func CountRows(r keyspace.Reader, tables []uint32, stop <-chan struct{}) (uint64, error) {
	n := uint64(0)
	const checkEvery = 1024
	for _, id := range tables {
		start := keyspace.Prefix(keyspace.Rows, id)
		it := r.NewIter(start, keyspace.PrefixEnd(start))
		for ok := it.First(); ok; ok = it.Next() {
			if n++; n%checkEvery == 0 && stopped(stop) {
				return n, keyspace.Close(it, ErrStopped)
			}
		}
		if err := keyspace.Close(it, it.Err()); err != nil {
			return n, err
		}
	}
	return n, nil
}

// Guard makes all following reads pass through another state, which hides what the caller
// may not see (package access).
func (v *View) Guard(over func(program.State) program.State) { v.guard = over }

// guarded returns the state for reads, with the guard if there is one.
func (v *View) guarded() program.State {
	if v.guard == nil {
		return v
	}
	return v.guard(v)
}

// Position returns the position that the view reflects, without its Index.
func (v *View) Position() Position { return v.pos }

// Compiled returns the schema of the view, nil before the first.
func (v *View) Compiled() *program.Compiled { return v.compiled }

// Outcome finds the recorded outcome of a transaction.
func (v *View) Outcome(id entry.ID) (outcome.Outcome, bool, error) {
	return dedup.FindStored(v.reader, &v.retention, v.pos.Revision, v.index, id)
}

// Given reports whether a router has certainly used an id: its session has executed a
// transaction with this counter or a later one.
func (v *View) Given(id entry.ID) (bool, error) { return dedup.Given(v.reader, id) }

// ErrNoTable reports that the schema has no such table.
var ErrNoTable = errors.New("the schema has no such table")

// InputError describes an invalid parameter of a read.
type InputError struct {
	Field  string // "key", "prefix", "index", "after", "limit"
	Detail string
}

func (e *InputError) Error() string { return e.Field + ": " + e.Detail }

// Row reads a row by the values of its key as text; null if there is none.
func (v *View) Row(table string, key []string) (value.Value, error) {
	t, err := v.table(table)
	if err != nil {
		return value.Value{}, err
	}
	tuple, err := parseTuple(t, "key", key)
	if err != nil {
		return value.Value{}, err
	}
	if len(tuple) != len(t.Key) {
		return value.Value{}, &InputError{"key", fmt.Sprintf("the key of %s has %d columns and %d were given: write key= once for each, in order", table, len(t.Key), len(tuple))}
	}
	return v.guarded().Get(t, tuple)
}

func (v *View) table(name string) (*schema.Table, error) {
	if v.compiled == nil {
		return nil, ErrNoTable
	}
	if t := v.compiled.Table(name); t != nil {
		return t, nil
	}
	return nil, ErrNoTable
}

// View implements program.State for queries.
func (v *View) Get(t *schema.Table, key []value.Value) (value.Value, error) {
	v.key = keyspace.AppendRowKey(v.key[:0], t, key)
	if len(v.key) > keyspace.MaxRowKey {
		return value.Value{}, nil
	}
	row, _, err := keyspace.ReadRow(v.reader, t, v.key, &v.buf)
	if expired, err := v.expired(t, row); expired {
		return value.Value{}, err
	}
	return row, err
}

// now returns the time by which rows expire.
func (v *View) now() value.Value { return instant(v.pos.NowMillis) }

var errReadOnly = errors.New("a query can't write")

// Put returns an error, because queries have no steps that write.
func (v *View) Put(*schema.Table, []value.Value, value.Value, value.Value) (*program.Abort, error) {
	return nil, errReadOnly
}

// Delete returns an error, because queries have no steps that write.
func (v *View) Delete(*schema.Table, []value.Value, value.Value) error { return errReadOnly }

// Emit returns an error, because queries have no steps that write.
func (v *View) Emit(string, value.Value) error { return errReadOnly }

// Append returns an error, because queries have no steps that write.
func (v *View) Append(*schema.Topic, string, int64, value.Value) (*program.Abort, error) {
	return nil, errReadOnly
}

// Ack returns an error, because queries have no steps that write.
func (v *View) Ack(*schema.Topic, string, string) (*program.Abort, error) { return nil, errReadOnly }

// Later returns an error, because queries have no steps that write.
func (v *View) Later(*program.Call) (*program.Abort, error) { return nil, errReadOnly }

// Forget returns an error, because queries have no steps that write.
func (v *View) Forget(string) (bool, *program.Abort, error) { return false, nil, errReadOnly }

// Revision returns the snapshot's revision.
func (v *View) Revision() int64 { return int64(v.pos.Revision) }

// LastWriter returns the revision that last wrote the row; 0 if there is none.
func (v *View) LastWriter(t *schema.Table, key []value.Value) (int64, error) {
	row, err := v.Get(t, key)
	if err != nil || row.IsNull() {
		return 0, err
	}
	return row.Field(t.RevisionIndex()).Int(), nil
}

// parseTuple parses values for the leading columns of a table's key, in the form that
// URLs use (value.ParseText).
func parseTuple(t *schema.Table, field string, texts []string) ([]value.Value, error) {
	return parseColumns(t, "the key of "+t.Name+" has", t.Key, t.KeyKinds(), field, texts)
}

// parseColumns parses values for the first of some columns. whose is the beginning of the
// error message about their number.
func parseColumns(t *schema.Table, whose string, columns []int, kinds []value.Kind, field string, texts []string) ([]value.Value, error) {
	if len(texts) > len(columns) {
		return nil, &InputError{field, fmt.Sprintf("%s %d columns and %d were given", whose, len(columns), len(texts))}
	}
	tuple := make([]value.Value, len(texts))
	size := 0
	for i, text := range texts {
		column := &t.Columns[columns[i]]
		v, err := value.ParseText(kinds[i], text)
		if err != nil {
			return nil, &InputError{field, fmt.Sprintf("%q is no %s, which column %s is", clip(text), column.Type.String(), column.Name)}
		}
		tuple[i] = v
		size += len(text)
	}
	if size > keys.MaxKey {
		return nil, &InputError{field, fmt.Sprintf("it is longer than any key: %d bytes", keys.MaxKey)}
	}
	return tuple, nil
}

func clip(s string) string {
	const most = 64
	if len(s) > most {
		return s[:most] + "…"
	}
	return s
}

// OutcomeIndex returns the index for View.UseIndex.
func (m *Machine) OutcomeIndex() *dedup.Index { return m.outcomes.Index() }

// UseIndex speeds up Outcome with the index of the Machine that wrote the view's state.
// Without it, each look-up reads all of the latest outcomes.
func (v *View) UseIndex(x *dedup.Index) { v.index = x }
