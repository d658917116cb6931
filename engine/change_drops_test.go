package engine_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine"
	"lockstep/engine/entry"
)

// dropScene has the table t with two rows.
type dropScene struct{ *scene }

const (
	wideTable = `t: {key: [id], indexes: {by_a: {columns: [a], unique: true}},
  columns: {id: {type: int}, n: {type: int, default: 0}, a: {type: string}, z: {type: int, default: 7}}}`
	narrowTable = `t: {key: [id], columns: {id: {type: int}, n: {type: int, default: 0}}}`
)

func newDropScene(t *testing.T) dropScene {
	s := dropScene{newScene(t)}
	s.apply(entry.Encode(&entry.Format{TimeMillis: s.millis, Version: engine.FormatDrops}))
	s.tables(wideTable)
	s.want(s.write(`{"id": 1, "a": "first", "z": 1}, {"id": 2, "a": "second", "z": 2}`), `"inserted":2`)
	return s
}

func (s dropScene) want(got string, parts ...string) {
	s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			s.t.Fatalf("want %s in %s", part, got)
		}
	}
}

func (s dropScene) tables(text string) {
	s.t.Helper()
	s.want(s.schema(&datadriven.TestData{Input: "tables: {" + text + "}"}), "applied: true")
}

func (s dropScene) write(rows string) string {
	return s.entry(&datadriven.TestData{Input: `{"import": {"table": "t", "existing": "update", "rows": [` + rows + `]}}`})
}

func (s dropScene) restore(name, as string, revision uint64) string {
	return s.apply(entry.Encode(&entry.Schema{Origin: s.origin(), TimeMillis: s.millis, Restore: entry.Restore{Name: name, As: as, Revision: revision}}))
}

func (s dropScene) read(table string) string {
	return s.rows(&datadriven.TestData{CmdArgs: []datadriven.CmdArg{{Key: table}}})
}

// idle applies an entry each second, and commits only at the end.
func (s dropScene) idle(seconds int) {
	for range seconds {
		s.millis += 1000
		s.index++
		cmd := entry.Encode(&entry.Format{TimeMillis: s.millis, Version: engine.FormatDrops})
		if err := s.machine.Apply(entry.Raw{Index: s.index, Cmd: cmd}); err != nil {
			s.t.Fatal(err)
		}
	}
	if _, err := s.machine.Commit(); err != nil {
		s.t.Fatal(err)
	}
}

// stored reports whether any key or value has a text.
func (s dropScene) stored(text string) bool {
	it := s.store.NewIter([]byte{0}, []byte{0xff})
	defer func() { _ = it.Close() }()
	for ok := it.First(); ok; ok = it.Next() {
		if bytes.Contains(it.Key(), []byte(text)) || bytes.Contains(it.Value(), []byte(text)) {
			return true
		}
	}
	return false
}

func TestDroppedColumnsSurviveUpdates(t *testing.T) {
	s := newDropScene(t)
	s.tables(narrowTable)
	s.write(`{"id": 1, "n": 1}, {"id": 3}`)
	s.crash(true)
	// Two transactions in one entry run speculatively.
	const update = `{"import": {"table": "t", "existing": "update", "rows": [{"id": %d, "n": 5}]}}` + "\n"
	s.entry(&datadriven.TestData{Input: fmt.Sprintf(update+update, 1, 3)})
	s.want(s.restore("t.a", "n", 0), "the name n is in use")
	s.want(s.restore("t.a", "no name", 0), "applied: false")
	s.want(s.restore("t.a", "", 0), "applied: true")
	s.want(s.restore("t.z", "", 0), "applied: true")
	s.crash(true)
	s.want(s.restore("t.z", "y", 0), "not_found")
	s.want(s.read("t"), `"a":"first","id":1,"n":5,"z":1`, `"a":"second","id":2,"n":0,"z":2`, `"a":null,"id":3,"n":5,"z":7`)
	s.want(string(s.machine.Compiled().Doc.Canonical()), `"a":{"optional":true,"type":"string"}`, `"z":{"default":7,"type":"int"}`)
}

func TestDroppedTwice(t *testing.T) {
	s := newDropScene(t)
	s.tables(narrowTable)
	s.tables("")
	s.tables(narrowTable)
	s.want(s.write(`{"id": 1}`), `"inserted":1`)
	s.want(s.restore("t", "", 0), "the name t is in use")
	s.want(s.restore("t.a", "", 0), "restore the table first")
	s.tables("")
	s.want(s.restore("t", "", 0), "[4 7]; choose one")
	s.want(s.restore("t", "u", 4), "applied: true")
	s.want(s.restore("u.a", "b", 0), "applied: true")
	s.want(s.read("u"), `"b":"first"`)
}

func TestDroppedDataIsKeptForADay(t *testing.T) {
	const day = 24 * 60 * 60
	for _, history := range []bool{false, true} {
		s := newDropScene(t)
		if history {
			s.feed()
		}
		// The feed expires only if newer records follow.
		pass := func(seconds int) {
			s.idle(seconds / 2)
			s.entry(&datadriven.TestData{Input: `{"steps": [{"let": {"x": "1"}}]}`})
			s.idle(seconds / 2)
		}
		s.tables("")
		s.millis += 1000 * 1000 * day
		pass(day - 2)
		s.want(s.restore("t", "", 0), "applied: true")
		s.tables("")
		s.want(s.restore("t", "", 0), "applied: true")
		pass(day)
		s.want(s.read("t"), "first", "second")
		s.want(s.write(`{"id": 3, "a": "second"}`), "unique")
		s.tables("")
		s.crash(true)
		pass(day)
		s.want(s.restore("t", "", 0), "not_found")
		if s.stored("first") {
			t.Errorf("history %t: the data is still stored", history)
		}
	}
}

func TestDroppedTablesAreLimited(t *testing.T) {
	s := newDropScene(t)
	var many []string
	for i := range 1000 {
		many = append(many, fmt.Sprintf("t%d: {key: [id], columns: {id: {type: int}}}", i))
	}
	s.tables(strings.Join(many, ", "))
	s.tables("")
	if list, err := s.view().Drops(); err != nil || len(list) != 1000 || s.stored("first") {
		t.Errorf("want 1000 drops without the oldest, got %d, %v", len(list), err)
	}
}

func TestDroppedColumnOfARenamedAndConvertedTable(t *testing.T) {
	s := newDropScene(t)
	s.tables(narrowTable)
	s.want(s.schema(&datadriven.TestData{Input: `tables: {u: {renamed_from: t, key: [id],
  columns: {id: {type: int}, m: {type: string, renamed_from: n, from: "string(old.n)"}}}}`}), "under way")
	s.want(s.restore("t.a", "", 0), engine.CodeInProgress)
	s.write(`{"id": 1, "n": 5}`)
	s.apply(entry.Encode(&entry.Backfill{Change: 1, Rows: 10}))
	s.apply(entry.Encode(&entry.Finish{TimeMillis: s.millis, Change: 1}))
	s.want(s.restore("u.n", "x", 0), "not_found")
	s.want(s.restore("u.a", "n", 0), "the name n is in use")
	s.want(s.restore("u.a", "", 0), "applied: true")
	s.want(s.read("u"), `"a":"first","id":1,"m":"5"`, `"a":"second","id":2,"m":"0"`)
	s.want(s.schema(&datadriven.TestData{Input: `tables: {u: {key: [id], columns: {id: {type: int}, a: {type: string, from: old.a}}}}`}), "under way")
}
