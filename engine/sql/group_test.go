package sql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/store"
	"lockstep/engine/value"
	"lockstep/router/zones"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type testStore struct{ *store.Store }

func (s testStore) NewIter(lo, hi []byte) keyspace.Iterator { return s.Store.NewIter(lo, hi) }
func (s testStore) NewBatch() keyspace.Batch                { return s.Store.NewBatch() }

// group is one replica without a log.
type group struct {
	testing.TB
	pool    Pool
	store   testStore
	env     *lang.Env
	machine *engine.Machine
	index   uint64
	view    *engine.View

	nowMillis int64
	evaluated []program.Typed // and not logged yet
	who       access.Who      // submits
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newGroup(t testing.TB, document string) *group {
	cache := store.NewCache(160 << 20)
	g := &group{TB: t, nowMillis: 1, env: must(lang.NewEnv())}
	g.store.Store = must(store.Open(store.Options{Dir: "db", FS: vfs.NewMem(), MemTableBytes: 8 << 20, Cache: cache, TableEnd: engine.TableEnd}))
	t.Cleanup(func() {
		g.pool.Close()
		if err := g.store.Close(); err != nil {
			t.Error(err)
		}
		cache.Close()
	})
	g.machine = must(engine.Open(g.store, engine.Options{Local: 1, Env: g.env}))
	if strings.HasPrefix(document, "# ordered") || strings.Contains(document, "decimal") || strings.Contains(document, "time_zones") { // the other tests also cover what early languages could store
		g.apply(entry.Encode(&entry.Format{TimeMillis: 1, Version: engine.NewestFormat}))
	}
	g.setSchema(document)
	return g
}

func (g *group) storedSchema(document string) []byte {
	doc, problems := zones.ParseSchema([]byte(document))
	if problems != nil {
		g.Fatal(problems)
	}
	if len(doc.Zones()) > 0 || strings.HasPrefix(document, "# ordered") {
		return doc.Stored()
	}
	return doc.Canonical()
}

func (g *group) setSchema(document string) {
	stored := g.storedSchema(document)
	g.apply(entry.Encode(&entry.Schema{Origin: entry.Origin{Proposer: 1, Sequence: g.index + 1}, Document: stored, TimeMillis: 1}))
}

func (g *group) setLanguage(version uint32) {
	g.apply(entry.Encode(&entry.Language{Origin: entry.Origin{Proposer: 1, Sequence: g.index + 1}, Version: version, TimeMillis: 1}))
}

func (g *group) apply(cmd []byte) {
	g.index++
	if err := g.machine.Apply(entry.Raw{Index: g.index, Cmd: cmd}); err != nil {
		g.Fatal(err)
	}
	for _, applied := range must(g.machine.Commit()) {
		for _, v := range applied.Replies {
			if !v.Outcome.Committed {
				g.Fatalf("not committed: %+v", v)
			}
		}
	}
	g.view = must(engine.OpenView(g.store, g.machine.Compiled(), g.env))
}

func (g *group) transact(documents ...string) {
	b := entry.Batch{Origin: entry.Origin{Proposer: 1, Sequence: g.index + 1}, TimeMillis: 1, SchemaVersion: g.view.Compiled().Version}
	for i, doc := range documents {
		typed, refusal := program.ParseTransaction([]byte(doc), g.view.Compiled())
		if refusal != nil {
			g.Fatal(doc, refusal)
		}
		id := entry.ID{Session: 1, Counter: g.view.Position().Revision + uint64(i)}
		b.Items = append(b.Items, entry.Item{ID: id, Proc: int32(typed.Proc), Params: typed.Params, Source: typed.Source})
	}
	g.apply(entry.AppendBatch(nil, &b))
}

// insert adds a row, given as an object of expressions.
func (g *group) insert(table, row string) {
	g.transact(fmt.Sprintf(`{"steps": [{"insert": {"table": %q, "row": %s}}]}`, table, row))
}

// query returns each row as JSON.
func (g *group) query(r *Request, o Options) (lines []string, columns []Column, err error) {
	rows, err := g.pool.Query(g.view, r, o)
	if err != nil {
		return nil, nil, err
	}
	defer rows.Close()
	for rows.Next() {
		lines = append(lines, string(value.AppendJSON(nil, value.OfList(slices.Clone(rows.Values())))))
	}
	return lines, rows.Columns(), rows.Err()
}

// numbers returns a group with a table of that many rows.
func numbers(t testing.TB, count int) *group {
	g := newGroup(t, `
tables:
  numbers:
    columns: {id: {type: int}, n: {type: int}, name: {type: string}}
    key: [id]
    indexes: {by_name: {columns: [name]}}
procedures:
  add:
    params: {id: int}
    steps: [{insert: {table: numbers, row: {id: params.id, n: params.id * 7 % 1000, name: "'name' + string(params.id)"}}}]`)
	var batch []string
	for id := range count {
		if batch = append(batch, fmt.Sprintf(`{"procedure": "add", "params": {"id": %d}}`, id)); len(batch) == 1000 || id == count-1 {
			g.transact(batch...)
			batch = nil
		}
	}
	return g
}
