package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
)

// moneySchema uses every function of decimals and dates. Its verbs are the mode of rounding and
// the largest total.
const moneySchema = `
functions:
  gross: {params: {rate: int, net: decimal}, expr: "round(net + div(net * rate, 100, 6, 'down'), 2, '%s')"}
  most:  {expr: "decimal('%s')"}
tables:
  bills:
    key: [day, total]
    columns: {day: {type: date}, total: {type: decimal, scale: 2}}
    checks: [{expr: "math.abs(row.total) < most()", code: too_much}]
procedures:
  bill:
    params: {net: decimal, n: int}
    steps:
      - let: {d: "date(2024, 1, 31).addMonths(params.n).addDays(params.n)"}
      - upsert: {table: bills, row: {day: d, total: "gross(19, params.net)"}, as: b}
      - scan: {table: bills, from: [d], limit: 3, as: next}
    return: >-
      [sum(next.map(r, r.total)), next.map(r, -r.total).sort(), max(next.map(r, r.day)), div(b.total, params.n, 20, 'half_even'),
      int(b.total), double(b.total), b.total.format('00000.000'), d.format('%%y %%j').padStart(7, '*').padEnd(8, '.'),
      d.endOfMonth() - d.startOfMonth(), d.year(), d.month(), d.day(), d.weekday(), date(d.startOfDay('UTC') + duration('14d'), 'UTC')]
`

// makeMoney returns a group whose functions change while it computes with decimals and dates. A
// change fails if existing rows don't pass a check with its new function.
func makeMoney(t testing.TB) *primary {
	p := newPrimary(t, 53, 1000)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatGuards}))
	bill := func() {
		p.send(fmt.Sprintf(`{"procedure": "bill", "params": {"net": %de%d, "n": %d}}`, p.rng.IntN(2e6)-1e6, []int{-3, -3, -2, 31}[p.rng.IntN(4)], p.rng.IntN(20)))
	}
	for _, c := range [][2]string{{"half_up", "5000"}, {"floor", "5000"}, {"up", "10"}, {"half_even", "9000"}, {"ceiling", "1e30"}} {
		if applied := p.schema(fmt.Sprintf(moneySchema, c[0], c[1]), bill); applied != (c[1] != "10") {
			t.Errorf("the schema with the limit %s was applied: %t", c[1], applied)
		}
		for range 20 {
			bill()
		}
		p.send(`{"steps": [], "params": {"zone": "Asia/Tokyo"}, "return": "date(tx.now, params.zone)"}`)
		p.checkpoint()
	}
	return p
}
