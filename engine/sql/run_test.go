package sql

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/keyspace"
	"lockstep/engine/value"
)

// countedGets counts the searches for single keys. Its iterators can't make any.
type countedGets struct {
	testStore
	gets int
}

func (s *countedGets) Get(key, dst []byte) ([]byte, bool, error) {
	s.gets++
	return s.testStore.Get(key, dst)
}

func (s *countedGets) NewIter(lo, hi []byte) keyspace.Iterator {
	return struct{ keyspace.Iterator }{s.testStore.NewIter(lo, hi)}
}

func TestSubqueriesShareTheRowsOfAnIndex(t *testing.T) {
	g := numbers(t, 20_000)
	store := &countedGets{testStore: g.store}
	check := func(prefix string, o Options, least, most int) {
		t.Helper()
		g.view = must(engine.OpenView(store, g.machine.Compiled(), g.env))
		want := g.lines(fmt.Sprintf("select sum(n), max(n) from numbers where name || '' glob '%s*'", prefix), o)
		store.gets = 0
		got := g.lines(fmt.Sprintf("select sum(n), (select max(n) from numbers where name glob '%s*') from numbers where name glob '%[1]s*'", prefix), o)
		if !sameRows(got, want) || store.gets < least || store.gets > most {
			t.Errorf("%s: got %v with %d searches, want %v with %d to %d", prefix, got, store.gets, want, least, most)
		}
	}
	check("name123", Options{}, 111, 111)
	check("name123", seeing("numbers", func(row value.Value) (bool, error) { return row.Field(0).Int()%2 == 0, nil }), 111, 111)
	g.transact(`{"steps": [{"update": {"table": "numbers", "key": ["123"], "set": {"n": "5000"}}}]}`)
	check("name123", Options{}, 111, 111)
	check("name1", Options{}, 11_112, 20_000) // not all of its 11,111 rows fit
}
