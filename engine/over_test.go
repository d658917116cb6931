package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine"
)

const overSchema = `
tables:
  t: {columns: {id: {type: int}, v: {type: int, default: 0}, note: {type: string, optional: true}}, key: [id]}
  log: {columns: {id: {type: string}}, key: [id]}
procedures:
  add:
    params: {id: int, v: int, by: int}
    steps:
      - insert: {table: log, row: {id: tx.uuid(0)}}
      - update: {table: t, key: [params.id], set: {v: params.v + params.by}}
  divide:
    params: {id: int}
    steps:
      - insert: {table: log, row: {id: tx.id}}
      - emit: {topic: seen, value: "'row' + string(params.id)"}
      - update: {table: t, key: [params.id], set: {v: 100 / (params.id - 20)}}
  move:
    params: {id: int}
    steps:
      - delete: {table: t, key: [params.id]}
      - insert: {table: t, row: {id: params.id + 15, v: 1}}
  heavy:
    steps:
      - scan: {table: t, count: true, as: all, limit: 10000}
  wrong: {params: {id: string, note: string, other: int}, steps: []}
`

// overScene has rows with the ids 10, 20 and so on.
func overScene(t *testing.T, rows int) *scene {
	s := importScene(t)
	if got := s.schema(&datadriven.TestData{Input: overSchema}); s.machine.Compiled().Table("log") == nil {
		t.Fatal(got)
	}
	var list []string
	for i := range rows {
		list = append(list, fmt.Sprintf(`{"id": %d}`, 10*(i+1)))
	}
	s.send(`{"import": {"table": "t", "rows": [` + strings.Join(list, ",") + `]}}`)
	return s
}

func (s *scene) over(procedure, params, options, want string) string {
	s.t.Helper()
	got := s.entry(&datadriven.TestData{Input: fmt.Sprintf(`{"procedure": %q, "params": {%s}, "over": {"table": "t", %s}}`, procedure, params, options)})
	if !strings.Contains(got, want) {
		s.t.Fatalf("want %s in %s", want, got)
	}
	return got
}

func (s *scene) wantCount(table, where string, want int) {
	s.t.Helper()
	o := s.send(fmt.Sprintf(`{"steps": [{"scan": {"table": %q, "where": %q, "count": true, "limit": 10000, "as": "c"}}], "return": "c"}`, table, where))
	if string(o.Result) != fmt.Sprint(want) {
		s.t.Fatalf("%s rows of %s have %s, want %d", o.Result, table, where, want)
	}
}

func TestARunCallsOncePerRow(t *testing.T) {
	s := overScene(t, 5)
	s.over("add", `"by": 1`, `"run": 1, "rows": 2`, `"called":2,"done":false`)
	s.crash(true)
	s.millis += 30 * 24 * 3600_000
	s.send(`{"import": {"table": "t", "rows": [{"id": 99, "v": 1}]}}`) // after the run's end
	s.over("add", `"by": 2`, `"run": 1, "rows": 2`, `other params`)
	for range 2 {
		s.over("add", `"by": 1`, `"run": 1, "rows": 9`, `"called":5,"done":true`)
	}
	s.wantCount("t", "row.v == 1", 6)
	s.over("add", `"by": 2`, `"run": 2, "rows": 9`, `"called":6,"done":true`)
	s.over("add", `"by": 1`, `"run": 1, "rows": 9`, `the latest run is number 2`)
	s.wantCount("t", "row.v == 3", 6)
}

func TestARunUndoesAFailingCall(t *testing.T) {
	s := overScene(t, 3)
	for range 2 {
		s.over("divide", "", `"run": 1, "rows": 9`, `"called":1,"done":false,"failed":[{"code":"evaluation_error","key":[20]`)
	}
	s.over("divide", "", `"run": 1, "rows": 9, "skip_failed": true`, `"called":2,"done":true,"failed":[{`)
	s.wantCount("log", "true", 2)
	if got := s.emitted(); strings.Contains(got, "row20") || !strings.Contains(got, "row30") {
		t.Errorf("messages: %s", got)
	}
}

func TestARunIgnoresRowsThatItInserted(t *testing.T) {
	s := overScene(t, 1200)
	for range 30 {
		s.over("move", "", `"run": 1, "rows": 100`, `"failed":[]`)
	}
	s.over("move", "", `"rows": 0`, `"called":1200,"done":true`)
	s.wantCount("t", "row.id % 10 == 5", 1200)
}

func TestARunEndsABatchAtTheLimits(t *testing.T) {
	s := overScene(t, 3400)
	s.over("heavy", "", `"run": 1, "rows": 9`, `"called":2,"done":false,"failed":[]`)
	s.over("heavy", "", `"run": 1, "rows": 9`, `"called":4,"done":false,"failed":[]`)
}

func TestARunExplainsMismatches(t *testing.T) {
	s := overScene(t, 1)
	s.over("wrong", ``, `"rows": 0`, `the param is string, but the column is int`)
	s.over("wrong", `"id": ""`, `"rows": 0`, `declare the param as "note?"`)
	s.over("add", ``, `"rows": 0`, `t has no column "by"`)
	s.over("add", `"bye": 1`, `"rows": 0`, `unknown param "bye"`)
	s.over("add", `"by": "x"`, `"rows": 0`, `/params/by: is no int`)
	s.over("move", `"id": 10`, `"rows": 0`, `id is part of the key of t`)
	s.over("move", ``, `"rows": 1`, `give both rows and run`)
}

func TestARunHasItsCallersRights(t *testing.T) {
	s := overScene(t, 3)
	s.access(&datadriven.TestData{CmdArgs: []datadriven.CmdArg{{Key: "version", Vals: []string{"1"}}}, Input: `on
ann: reader mover
bob: writer
eve: mover
max: reader
---
role: mover
call: [{procedure: move, when: params.id < 30}]`})
	for _, c := range [][2]string{
		{"eve", "read all rows of t"},
		{"max", "row [10]: max may not call move"},
		{"ann", `"called":2,"done":false`},
		{"ann", "row [30]: ann may not call move"},
		{"bob", `"called":3`},
	} {
		got := s.entry(&datadriven.TestData{CmdArgs: []datadriven.CmdArg{{Key: "by", Vals: c[:1]}},
			Input: `{"procedure": "move", "over": {"table": "t", "run": 1, "rows": 2, "skip_failed": true}}`})
		if !strings.Contains(got, c[1]) {
			t.Errorf("%s: want %s in %s", c[0], c[1], got)
		}
	}
}

func TestARestrictedCallerRestartsOnlyItsOwnUnfinishedRun(t *testing.T) {
	for format, want := range map[uint32]string{engine.FormatUpkeep: "ok", engine.FormatTenants: "conflict"} {
		l := newLab(t, format, "tables: {t: {key: [id], columns: {id: {type: int}, net: {type: int}}}}\n"+
			"procedures: {bill: {params: {id: int}, steps: [{update: {table: t, key: [params.id], set: {net: 0}}}]}}")
		l.grant("ann", "read: [t]\ncall: [bill]")
		l.must(l.send("root", twoRows))
		l.must(l.send("root", batchOf("bill", 1, 1)))
		if got := said(l.send("ann", batchOf("bill", 2, 1))); got != want {
			t.Fatalf("format %d: got %s, want %s", format, got, want)
		}
		if format == engine.FormatTenants {
			l.must(l.send("ann", batchOf("bill", 1, 9)))
			l.must(l.send("ann", batchOf("bill", 2, 1)))
			l.must(l.send("ann", batchOf("bill", 3, 1)))
			l.must(l.send("root", batchOf("bill", 4, 1)))
		}
	}
}

func TestARunContinuesAfterRenames(t *testing.T) {
	s := overScene(t, 3)
	s.language(&datadriven.TestData{CmdArgs: []datadriven.CmdArg{{Key: "version", Vals: []string{"4"}}}})
	s.over("add", `"by": 1`, `"run": 1, "rows": 2`, `"called":2`)
	renames := strings.NewReplacer("  add:", "  raise:\n    renamed_from: add", "  t: {", "  u: {renamed_from: t, ", "v: {type", "w: {renamed_from: v, type")
	t.Log(s.schema(&datadriven.TestData{Input: renames.Replace(overSchema)}))
	s.over("raise", `"by": 1`, `"run": 1, "rows": 2`, `"called":3,"done":true`)
	s.wantCount("u", "row.w == 1", 3)
}
