package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/participant"
)

// makeTextTypes returns a group whose prepares name the types of their results' strings.
func makeTextTypes(t testing.TB) *primary {
	p := &partGroup{courier{primary: newPrimary(t, 48, 1000)}}
	p.raise(engine.FormatUpkeep)
	p.schema(`
tables: {bills: {key: [id], columns: {id: {type: int}, total: {type: decimal, scale: 2, optional: true}}}}
procedures:
  bill:
    params: {id: int, n: int}
    steps:
      - insert: {table: bills, row: {id: params.id, total: "when(params.n == 0, decimal(params.id))"}}
      - scan: {table: bills, limit: 40, partial: true, as: first}
    return: "[first, {1: tx.now, 2: '2'}, date(tx.now, 'UTC'), duration('1s'), b'a', 9007199254740993, 2.0]"`, nil)
	for i := range 60 {
		attempt := fmt.Sprint("a", i)
		r := participant.ParseResult(p.prepare(attempt, cell("bill", i, i%3)).Result)
		const want = `[[{"total":"decimal"}],{"1":"timestamp"},"date","duration","bytes","int",null]`
		if (i == 0 || i > 40) && string(r.TextTypes) != want {
			t.Errorf("got the types %s, want %s", r.TextTypes, want)
		}
		if p.decide(attempt, true); i%12 == 11 {
			p.checkpoint()
		}
	}
	return p.primary
}
