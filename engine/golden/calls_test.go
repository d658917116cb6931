package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
)

const callsSchema = `
tables:
  legs: {key: [id], columns: {id: {type: string, default: "tx.uuid(0)"}, amount: {type: int}}}
procedures:
  book:
    private: true
    params: {leg: {amount: int}}
    steps:
      - require: {expr: "params.leg.amount % 7 != -6", code: unlucky}
      - insert: {table: legs, row: {amount: "100 / params.leg.amount"}, as: booked}
    return: booked
  post:
    params: {n: int}
    steps:
      - each: {in: "[{'amount': params.n}, {'amount': -params.n}]", as: leg, do: [{call: {procedure: book, params: {leg: leg}, as: b}}], collect: b.id, into: ids}
    return: "ids + [tx.uuid(0)]"
`

// makeCalls returns a group whose procedures call each other. It fixes the paths of aborts, and the
// values that each call draws.
func makeCalls(t testing.TB) *primary {
	p := newPrimary(t, 41, 1000)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatGuards}))
	if !p.schema(callsSchema, nil) {
		t.Fatal("the schema was refused")
	}
	for i := range 80 {
		p.send(fmt.Sprintf(`{"procedure": "post", "params": {"n": %d}}`, i),
			fmt.Sprintf(`{"steps": [{"call": {"procedure": "post", "params": {"n": "params.n"}, "as": "ids"}}], "params": {"n": %d}, "return": "ids"}`, i),
			fmt.Sprintf(`{"steps": [{"expect_task": {"task_expr": "params.task", "epoch": 1}}], "params": {"task": "t%d"}}`, i))
		if i%20 == 19 {
			p.checkpoint()
		}
	}
	return p
}
