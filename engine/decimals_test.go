package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
)

const pricesSchema = `
tables:
  prices:
    columns:
      amount: {type: decimal, scale: 2}
      day: {type: date}
      most: {type: decimal, scale: 2, default: 12345678901234567890.10}
    key: [amount]
    indexes: {by_day: {columns: [day]}}
procedures:
  add:
    params: {amount: decimal, day: date}
    steps: [{insert: {table: prices, row: {amount: params.amount, day: params.day}}}]
`

func TestEqualDecimalsAreOneKeyEverywhere(t *testing.T) {
	l := newLab(t, engine.NewestFormat, pricesSchema)
	l.grant("ann", `call: [{procedure: add, when: "params.amount <= decimal('10.0')"}]`)
	add := func(amount string) string {
		return `{"procedure": "add", "params": {"day": "2026-03-01", "amount": ` + amount + `}}`
	}
	expect := func(got, want string) {
		if t.Helper(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	l.must(l.send("ann", add(`10`)))
	l.must(l.send("ann", add(`-90071992547409.93`)))
	expect(said(l.send("ann", add(`10.01`))), "forbidden")

	attempt, reply := l.hold("ann", add(`"9.5"`))
	l.must(reply)
	l.reopen(l.backup())
	_, rows := l.view().Marked(l.machine.Prepared(attempt))
	expect(fmt.Sprint(rows), `[prices["9.50"]]`)
	if said(l.send("ann", add(`9.500`))) == "ok" {
		t.Error("another scale passes a hold")
	}
	l.decide(attempt, true)
	l.restore(l.backup(), false)
	expect(said(l.send("ann", add(`95e-1`))), "already_exists")
	l.must(l.send("ann", add(`0`)))

	for _, o := range []engine.PageOptions{{Limit: 1}, {Limit: 1, Index: "by_day", Prefix: []string{"2026-03-01"}}} {
		var amounts []string
		for more := true; more; more = o.After != "" {
			page := orFail(l.view().Page("prices", o))
			for _, row := range page.Rows {
				amounts = append(amounts, show(row.Field(0), nil))
				expect(show(row.Field(2), nil), `"12345678901234567890.10"`)
			}
			o.After = page.Next
		}
		expect(strings.Join(amounts, " "), `"-90071992547409.93" "0.00" "9.50" "10.00"`)
	}
}
