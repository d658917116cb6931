package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/testdata/call"
)

const evolutionSchema = `
tables:
  people:
    columns: {id: {type: int}, n: {type: int, default: 0}, %s}
    key: [id]
    indexes: {by_zip: {columns: [zip], unique: true}}
    checks: [{expr: "row.n < 9", code: too_often}]
procedures:
  add:
    params: {ids: [int]}
    steps: [{each: {in: "params.ids", as: id, do: [{insert: {table: people, row: {id: "id", city: "'Ulm'", zip: "%s"}}}]}}]
  visit:
    params: {id: int}
    steps: [{update: {table: people, key: ["params.id"], set: {n: "row.n + 1"}, as: it}}]
    return: "it"
`

// makeEvolution returns a group that renames, converts, drops and restores columns, and calls
// a procedure for every row.
func makeEvolution(t testing.TB) *primary {
	p := newPrimary(t, 13, 50)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatImports}))
	traffic := func() {
		p.send(call.Procedure("add", call.Params{"ids": []int{p.rng.IntN(150), p.rng.IntN(150)}}), call.Procedure("visit", call.Params{"id": p.rng.IntN(150)}))
	}
	work := func(run int) {
		for range 80 {
			traffic()
			p.send(fmt.Sprintf(`{"procedure": "visit", "over": {"table": "people", "run": %d, "rows": 2}}`, run))
		}
		p.checkpoint()
	}
	p.schema(fmt.Sprintf(evolutionSchema, `city: {type: string}, zip: {type: int}, since: {type: int, default: tx.revision}`, "id % 120"), nil)
	work(1)
	if !p.schema(fmt.Sprintf(evolutionSchema, `town: {type: string, renamed_from: city}, zip: {type: string, from: "string(old.zip)"}`, "string(id % 120)"), traffic) {
		t.Fatal("the conversion was abandoned")
	}
	work(2)
	for _, v := range p.order(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.now, Restore: entry.Restore{Name: "people.since"}})) {
		if !v.Outcome.Committed {
			t.Fatal(v.Outcome.Message)
		}
	}
	work(3)
	return p
}
