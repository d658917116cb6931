package engine_test

import (
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

func drawingScene(t *testing.T, format uint32) *scene {
	s := newScene(t)
	s.apply(entry.Encode(&entry.Format{TimeMillis: s.millis, Version: format}))
	s.schema(&datadriven.TestData{Input: `tables: {t: {key: [id], columns: {id: {type: string, default: "tx.uuid(0)"}, n: {type: int},
  again: {type: string, default: "tx.uuid(0)"}, by: {type: string, default: tx.id}, luck: {type: int, default: "int(tx.random(0) * 1e15)"}},
  checks: [{expr: "size(row.id) == 1 || row.id == row.again", code: differ}],
  indexes: {by: {columns: [by], unique: true}, luck: {columns: [luck], unique: true}}}}`})
	return s
}

func TestEachImportedRowGetsItsOwnDefaults(t *testing.T) {
	for format, want := range map[uint32]string{
		engine.FormatGuards - 1: `"inserted":1,"more":false,"rejected":[],"skipped":0,"updated":2`,
		engine.FormatGuards:     `"inserted":3,"more":false,"own_defaults":true,"rejected":[],"skipped":0,"updated":0`,
	} {
		got := drawingScene(t, format).entry(&datadriven.TestData{Input: `{"import": {"table": "t", "existing": "update", "columns": ["n"], "rows": [[1], [2], [3]]}}`})
		if !strings.Contains(got, want) {
			t.Errorf("format %d: want %s in %s", format, want, got)
		}
	}
}

func TestRowsThatWouldShareADefaultAreFound(t *testing.T) {
	compiled := drawingScene(t, engine.FormatGuards-1).machine.Compiled()
	exists := func(_ *schema.Table, key []value.Value) bool { return key[0].Str() == "old" }
	for rows, want := range map[string]string{
		`"columns": ["id", "again", "luck"], "rows": [["a", "a", 1], ["b", "b", 2]]`: "",
		`"rows": [{"n": 1}]`:                                           "",
		`"rows": [{"n": 1}, {"n": "wrong"}]`:                           "",
		`"rows": [{"id": "a"}, {"id": "b"}]`:                           "again",
		`"rows": [{"id": "a"}, {"id": "b"}], "existing": "update"`:     "again",
		`"rows": [{"id": "a"}, {"id": "a"}], "existing": "update"`:     "",
		`"rows": [{"id": "a"}, {"id": "old"}], "existing": "skip"`:     "",
		`"rows": [{"again": "a"}, {"id": null}], "existing": "update"`: "id",
	} {
		batch, refused := program.ParseTransaction([]byte(`{"import": {"table": "t", `+rows+`}}`), compiled)
		if refused != nil {
			t.Fatal(refused)
		}
		if got := compiled.SharedDefault(batch, exists); got != want {
			t.Errorf("%s: %q, want %q", rows, got, want)
		}
	}
}
