package golden

import (
	"testing"

	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/testdata/call"
)

const typedSchema = `
tables:
  numbers:
    columns: {id: {type: int}, n: {type: int, optional: true}, j: {type: json, optional: true}}
    key: [id]
    indexes: {by_n: {columns: [n]}}
procedures:
  keep:
    params: {id: int, j: json}
    steps: [{upsert: {table: numbers, row: {id: "params.id", n: "int(params.j)", j: "params.j"}, as: it}}]
    return: "it"
  choose:
    params: {id: int, list: json}
    steps: [{upsert: {table: numbers, row: {id: "params.id", n: "([1] + params.list)[1]"}, as: it}}]
    return: "[it.n, max(params.list), params.list[0]]"
  add:
    params: {id: int, by: int}
    steps: [{update: {table: numbers, key: ["params.id"], set: {j: "row.n"}, as: it}}]
    return: "{'row': it, 'n': coalesce(it.n, 0) - params.by}"
  many:
    params: {from: int}
    steps:
      - each: {in: "lists.range(600)", as: i, do: [{insert: {table: numbers, row: {id: "params.from + i"}}}]}
  count:
    steps: [{scan: {table: numbers, count: true, as: all}}, {scan: {table: numbers, index: by_n, prefix: [null], count: true, limit: 700, as: some}}]
    return: "[all, some]"
`

// makeTyped returns a group that switches to the language version with guaranteed types,
// and has rows from before.
func makeTyped(t testing.TB) *primary {
	c := &cook{primary: newPrimary(t, 7, 50)}
	c.schema(typedSchema, nil)
	for n := range 1500 {
		switch n {
		case 500:
			c.language(lang.TypedVersion)
		case 480, 520, 540:
			c.send(call.Procedure("many", call.Params{"from": 1000 * n}))
		}
		if n%300 == 299 {
			c.checkpoint()
		}
		id := c.rng.IntN(30)
		switch c.rng.IntN(6) {
		case 0:
			c.send(call.Procedure("keep", call.Params{"id": id, "j": 1<<53 + c.rng.IntN(5)}))
		case 1:
			c.send(call.Procedure("choose", call.Params{"id": id, "list": []any{c.pickNumber(), c.pickNumber()}}))
		case 2:
			c.send(call.Procedure("add", call.Params{"id": id, "by": c.rng.IntN(5)}))
		case 3:
			c.send(call.Procedure("count", call.Params{}))
		default:
			c.send(c.expression())
		}
	}
	c.checkpoint()
	return c.primary
}

// pickNumber usually returns an int that a double can't represent.
func (c *cook) pickNumber() any {
	if c.rng.IntN(4) == 0 {
		return c.json(0)
	}
	return 1<<53 + c.rng.IntN(9)
}

// language switches the group to a version of the language.
func (p *primary) language(version uint32) {
	for _, v := range p.order(entry.Encode(&entry.Language{Origin: p.origin(), TimeMillis: p.now, Version: version})) {
		if !v.Outcome.Committed {
			p.t.Fatal(v.Outcome.Message)
		}
	}
}
