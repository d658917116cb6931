package engine

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/store"
	"lockstep/engine/value"
)

// converting runs one log on two replicas. The shelf commits after each entry. The twin
// speculates, has no cache, commits at random and crashes.
type converting struct {
	shelf
	twin      *Machine
	twinStore *store.Store
	entryLog  [][]byte

	rows    map[int]convertedRow
	text    bool              // the column n is a string
	columns string            // definitions of the added columns
	fills   string            // their values, as JSON
	states  map[uint64]string // expected rows by revision
}

type convertedRow struct {
	n        int
	revision uint64
}

func newEnv(t fataler) *lang.Env {
	env, err := lang.NewEnv()
	if err != nil {
		t.Fatal(err)
	}
	return env
}

func memoryStore(t *rapid.T) *store.Store {
	st, err := store.Open(store.Options{Dir: "copy", FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = st.Close() })
	return st
}

func (c *converting) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// order applies an entry to both replicas and returns the twin's replies.
func (c *converting) order(cmd []byte, alone bool) (answers []Applied) {
	var err error
	c.log(cmd)
	if c.twin == nil || rapid.IntRange(0, 5).Draw(c.t, "crash") == 5 {
		c.twin, err = Open(machineStore{c.twinStore}, Options{Everyone: true, Env: c.env, Memory: func() int { return 0 }, Cores: Cores{Many: 2, From: 2, Always: true}})
		c.must(err)
		for i := c.twin.index; i < uint64(len(c.entryLog)); i++ {
			c.must(c.twin.Apply(entry.Raw{Index: i + 1, Cmd: c.entryLog[i]}))
		}
	}
	commit := func() {
		if alone || rapid.IntRange(0, 3).Draw(c.t, "commit") == 3 {
			_, err = c.twin.Commit()
			c.must(err)
		}
	}
	commit()
	c.entryLog = append(c.entryLog, cmd)
	c.must(c.twin.Apply(entry.Raw{Index: c.index, Cmd: cmd}))
	answers = c.twin.Answers()
	commit()
	if c.twin.Position() != c.Position() {
		c.t.Fatalf("the replicas differ: %v and %v", c.twin.Position(), c.Position())
	}
	return answers
}

func (c *converting) literal(n int, quote string) string {
	if c.text {
		return fmt.Sprint(quote, n, quote)
	}
	return fmt.Sprint(n)
}

const convertedIDs = 6

// write orders a few transactions in one entry. All must commit.
func (c *converting) write() {
	b := entry.Batch{SchemaVersion: c.schema}
	for i := range rapid.Uint64Range(1, 3).Draw(c.t, "items") {
		id, n := rapid.IntRange(0, convertedIDs-1).Draw(c.t, "id"), rapid.IntRange(0, 20).Draw(c.t, "n")
		step := fmt.Sprintf(`{"upsert": {"table": "shelf", "row": {"id": %d, "n": "%s"}}}`, id, c.literal(n, "'"))
		c.rows[id], c.names[id] = convertedRow{n, c.revision + i + 1}, ""
		if n%5 == 4 {
			step = fmt.Sprintf(`{"delete": {"table": "shelf", "key": ["%d"], "optional": true}}`, id)
			delete(c.rows, id)
			delete(c.names, id)
		}
		typed, refusal := program.ParseTransaction([]byte(`{"steps": [`+step+`]}`), c.compiled)
		if refusal != nil {
			c.t.Fatal(refusal)
		}
		c.counter++
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Session: 5, Counter: c.counter}, Proc: -1, Source: typed.Source, Params: typed.Params})
	}
	for _, a := range c.order(entry.AppendBatch(nil, &b), false) {
		for i := range a.Replies {
			if !a.Replies[i].Outcome.Committed {
				c.t.Fatalf("a transaction was aborted: %+v", a.Replies[i])
			}
		}
	}
}

func (c *converting) propose(columns string) {
	doc := `{tables: {shelf: {columns: {id: {type: int}, ` + columns + `}, key: [id], indexes: {by_n: {columns: [n, id], unique: true}}}}}`
	answers := c.order(entry.Encode(&entry.Schema{Document: []byte(doc)}), true)
	if o := answers[0].Replies[0].Outcome; !o.Committed {
		c.t.Fatal(o.Message)
	}
}

// convert adds round to n and switches its type. That fails for 13. It also adds a column
// with a default, whose number may be that of an earlier attempt if numbers are reused.
func (c *converting) convert(round int) (succeeded bool) {
	kind, name := map[bool]string{false: "string", true: "int"}[c.text], fmt.Sprint("a", round)
	columns, fills := c.columns, c.fills
	for i := range round {
		columns += fmt.Sprintf("%s_%d: {type: int, default: 7}, ", name, i)
		fills += fmt.Sprintf(`"%s_%d":7,`, name, i)
	}
	version, unlucky := c.schema, false
	c.propose(columns + fmt.Sprintf(`n: {type: %s, from: "%[1]s(int(old.n) + %d + 0 / (int(old.n) - 13))"}`, kind, round))
	for now := c.Change(); now != nil; now = c.Change() {
		c.compare()
		switch next := rapid.IntRange(0, 20).Draw(c.t, "next"); {
		case next%2 == 1:
			c.write()
		case now.Phase != PhaseBuilding || next == 10:
			unlucky = next == 10 || now.Phase == PhaseFailed && strings.Contains(c.change.first[0].Detail, "zero")
			c.order(entry.Encode(&entry.Finish{Change: now.ID, Abandon: next == 10}), true)
		default:
			c.order(entry.Encode(&entry.Backfill{Change: now.ID, Step: now.Step, Rows: 2}), true)
		}
	}
	if succeeded = c.schema != version; succeeded == unlucky {
		c.t.Fatalf("the change ended wrongly: %+v", c.ends)
	}
	if succeeded {
		c.text, c.columns, c.fills = !c.text, columns, fills
		for id, row := range c.rows {
			if row.n == 13 {
				c.t.Fatalf("row %d can't have been converted", id)
			}
			c.rows[id] = convertedRow{row.n + round, row.revision}
		}
	}
	return succeeded
}

func (c *converting) view() *View {
	v, err := OpenView(machineStore{c.store}, c.compiled, c.env)
	c.must(err)
	return v
}

// compare records the expected rows of the present revision and checks them.
func (c *converting) compare() {
	want := ""
	for id := range convertedIDs {
		if row, ok := c.rows[id]; ok {
			want += fmt.Sprintf(`{"_revision":%d,%s"id":%d,"n":%s}`, row.revision, c.fills, id, c.literal(row.n, `"`))
		}
	}
	c.states[c.revision] = want
	c.compareView(c.view())
}

func (c *converting) compareView(v *View) {
	var got []byte
	for id := range convertedIDs {
		row, err := v.Get(v.compiled.Table("shelf"), []value.Value{value.OfInt(int64(id))})
		if c.must(err); !row.IsNull() {
			got = value.AppendJSON(got, row)
		}
	}
	if want := c.states[v.pos.Revision]; string(got) != want {
		c.t.Fatalf("revision %d has\n%s, want\n%s", v.pos.Revision, got, want)
	}
}

// replacedRows is a Past for reads of single rows.
type replacedRows struct {
	keyspace.Reader
	view     *View
	revision uint64
	rows     map[string]string
}

func (*replacedRows) Schema(uint64) *program.Compiled { return nil }
func (*replacedRows) Poll() error                     { return nil }

func (p *replacedRows) Replaced(t *schema.Table) (keyspace.Reader, error) {
	p.rows = map[string]string{}
	_, err := p.view.CollectReplaced(t, p.revision, p.revision, func(key, row []byte) { p.rows[string(key)] = string(row) })
	return p, err
}

func (p *replacedRows) Get(key, _ []byte) ([]byte, bool, error) {
	row, ok := p.rows[string(key)]
	return []byte(row), ok, nil
}

// stored returns the keys with a prefix and their values.
func (c *converting) stored(st *store.Store, prefix []byte) map[string]string {
	found := map[string]string{}
	it := st.NewIter(prefix, keyspace.PrefixEnd(prefix))
	for ok := it.First(); ok; ok = it.Next() {
		found[string(it.Key())] = string(it.Value())
	}
	c.must(keyspace.Close(it, it.Err()))
	return found
}

// A conversion changes each row exactly once and all rows at one revision, or none.
func TestSlowConversionsAreAtomic(t *testing.T) {
	env := newEnv(t)
	results := map[bool]int{}
	rapid.Check(t, func(t *rapid.T) {
		c := &converting{
			shelf:     shelf{t: t, store: memoryStore(t), env: env, names: map[int]string{}},
			twinStore: memoryStore(t), rows: map[int]convertedRow{}, states: map[uint64]string{},
		}
		c.open()
		c.order(entry.Encode(&entry.Format{Version: formatConversions}), true)
		c.order(entry.Encode(&entry.Feed{}), true)
		c.propose("n: {type: int}")
		for round := range 3 {
			c.write()
			results[c.convert(round+1)]++
			c.compare()
			index := keyspace.Prefix(keyspace.Indexes, c.compiled.Table("shelf").Index("by_n").ID)
			if got, want := c.stored(c.twinStore, index), c.expected(); !maps.Equal(got, want) {
				t.Fatalf("the index has %q, want %q", got, want)
			}
		}
		if !maps.Equal(c.stored(c.store, []byte{keyspace.Rows}), c.stored(c.twinStore, []byte{keyspace.Rows})) {
			t.Fatal("the replicas store different rows")
		}
		c.write()
		for revision := range c.revision {
			if _, ok := c.states[revision]; ok {
				then, err := c.view().At(revision, &replacedRows{view: c.view(), revision: revision}, env)
				c.must(err)
				c.compareView(then)
			}
		}
	})
	if len(results) != 2 {
		t.Errorf("the test covers too little: %v", results)
	}
}
