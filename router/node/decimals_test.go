package node_test

import "testing"

// Both amounts have the same nearest double.
func TestADecimalKeepsItsDigitsOverHTTP(t *testing.T) {
	t.Parallel()
	const amount, other = "90071992547409.93", "90071992547409.94"
	m := cluster(t, 1, 1)[0]
	for _, group := range []string{"eu", "us"} {
		m.must("POST", "/v1/groups", `{"name": "`+group+`", "nodes": ["n1"]}`)
		m.must("PUT", "/v1/groups/"+group+"/schema", `
tables: {paid: {columns: {amount: {type: decimal, scale: 3}, day: {type: date, default: "date('2026-03-01')"}}, key: [amount]}}
topics: {amounts: {value: decimal}}
procedures:
  pay: {params: {amount: decimal}, steps: [{insert: {table: paid, row: {amount: params.amount}}}], return: params.amount}`)
	}
	expect := m.expecter("")
	parts := func(amount string) string {
		return `{"id": "parts", "parts": [{"group": "eu", "procedure": "pay", "params": {"amount": ` + amount + `}, "as": "paid"},
			{"group": "us", "procedure": "pay", "with": {"amount": "decimal(paid) * 3"}}]}`
	}
	inline := func(amount string) string {
		return `{"id": "inline", "steps": [], "types": {"a": "decimal"}, "params": {"a": ` + amount + `}, "return": "params.a * 3"}`
	}
	for _, document := range []func(string) string{parts, inline, parts, inline} {
		expect("POST", euTransactions, document(amount), 200, `"270215977642229.79"`)
		expect("POST", euTransactions, document(other), 422, "idempotency_key_reused")
	}
	expect("GET", "/v1/groups/eu/tables/paid/rows?key="+amount, "", 200, `"`+amount+`0"`, `"2026-03-01"`)
	expect("POST", "/v1/groups/eu/sql", `{"sql": "select sum(amount), day from paid where amount = ?", "params": [`+amount+`]}`,
		200, `"decimal"`, `"date"`, `[["`+amount+`0","2026-03-01"]]`)
	m.must("POST", "/v1/groups/eu/topics/amounts", `{"value": `+amount+`}`)
	expect("GET", "/v1/groups/eu/topics/amounts?from=0&follow=false", "", 200, `"`+amount+`"`)
}
