package node_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
)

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

func TestDecimalsInTheFeedAndInThePast(t *testing.T) {
	t.Parallel()
	const schema = `tables: {other: {key: [total], columns: {total: {type: int}}}, paid: {key: [day], columns: {day: {type: date}, total: {type: decimal, scale: 2}}}}`
	m := cluster(t, 1, 1)[0]
	m.must("POST", "/v1/groups", `{"name": "eu", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/eu/schema", schema)
	var done [2]struct{ Revision uint64 }
	for i, total := range []string{"99.5", "10071992547409.93"} {
		answer := m.must("POST", euTransactions, `{"steps": [{"upsert": {"table": "paid", "row": {"day": "date('2026-03-01')", "total": `+total+`}}}]}`)
		if err := json.Unmarshal([]byte(answer), &done[i]); err != nil {
			t.Fatal(err)
		}
	}
	expect := m.expecter("")
	expect("GET", fmt.Sprint("/v1/groups/eu/tables/paid/rows?key=2026-03-01&at_revision=", done[0].Revision), "", 200, `"99.50"`)
	expect("POST", fmt.Sprint("/v1/groups/eu/sql?at_revision=", done[0].Revision), `{"sql": "select sum(total) from paid where total < 100"}`, 200, `[["99.50"]]`)

	feed := func(where string) string {
		return "/v1/groups/eu/changes?from=0&follow=false&where=" + url.QueryEscape(where)
	}
	for _, where := range []string{
		"decimal(new.total) > 100",
		"decimal(new.total) > decimal(old.total) && date(key[0]) == date('2026-03-01')",
		"has(new.total) && new.total != null && new.total != old.total",
		"new.total > 100",
		"new.total * 2 > 199.5",
		"old['total'] == 99.5",
		"old.total == '99.50' && key[0] > '2026-02'",
		"new.total > old.total && key[0] == date('2026-03-01')",
	} {
		got := m.must("GET", feed(where), "")
		if strings.Contains(got, `"insert"`) || !strings.Contains(got, `"total":"99.50"`) || !strings.Contains(got, `"total":"10071992547409.93"`) {
			t.Errorf("%s must show only the update: %s", where, got)
		}
	}
	expect("GET", feed("new.total / 2 > 100"), "", 422, "div(", "double(")
}

// A client that resumes sends the same filter, so it must be accepted then too.
func TestANewTableWithOtherKeysLeavesAFeedAlone(t *testing.T) {
	t.Parallel()
	const users = `users: {key: [id], columns: {id: {type: int}}}`
	m := cluster(t, 1, 1)[0]
	m.must("POST", "/v1/groups", `{"name": "eu", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/eu/schema", `tables: {`+users+`}`)
	m.must("PUT", "/v1/groups/eu/schema", `tables: {`+users+`, days: {key: [id], columns: {id: {type: date}}}, prices: {key: [id], columns: {id: {type: decimal, scale: 1}}}}`)
	m.must("POST", euTransactions, `{"steps": [{"insert": {"table": "users", "row": {"id": 8}}},
		{"insert": {"table": "days", "row": {"id": "date('2026-03-01')"}}}, {"insert": {"table": "prices", "row": {"id": 7.5}}}]}`)
	for where, want := range map[string]string{"key[0] == 8": "users", "key[0] % 2 == 0": "users", "new.id == 8": "users", "key[0] > 7": "prices users"} {
		got := m.must("GET", "/v1/groups/eu/changes?from=0&follow=false&where="+url.QueryEscape(where), "")
		for _, table := range []string{"days", "prices", "users"} {
			if strings.Contains(got, `"table":"`+table+`"`) != strings.Contains(want, table) {
				t.Errorf("%s must show %s: %s", where, want, got)
			}
		}
	}
}

func TestAValueKeepsItsTypeBetweenParts(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	for group, language := range map[string]string{"eu": "8", "us": "7"} {
		m.must("POST", "/v1/groups", `{"name": "`+group+`", "nodes": ["n1"]}`)
		m.must("PUT", "/v1/groups/"+group+"/schema", "{}")
		m.must("PUT", "/v1/groups/"+group+"/schema?language="+language, "{}")
		m.must("PUT", "/v1/groups/"+group+"/schema", `
tables: {paid: {key: [n], columns: {n: {type: int}}}}
procedures:
  quote: {steps: [], return: "{'net': decimal('100'), 'fee': decimal('9.50'), 'day': date('2026-03-01'), 'hidden': dyn(decimal('1'))}"}
  pay: {params: {amount: decimal}, steps: [], return: params.amount}`)
	}
	expect := m.expecter("")
	after := func(group, part string) string {
		return `{"parts": [{"group": "` + group + `", "procedure": "quote", "as": "q"}, {"group": "` + group + `", ` + part + `}]}`
	}
	const call = `"procedure": "pay", "with": {"amount": "q.net + q.fee"}`
	const steps = `"steps": [], "with": {"a": "q.net", "q": "q"}, "return": "[params.a + params.q.hidden, 'due ' + params.q.day]"`
	expect("POST", euTransactions, after("eu", call), 200, `"result":{"day":"2026-03-01","fee":"9.50","hidden":"1","net":"100"}`, `"109.50"}]}`)
	expect("POST", euTransactions, after("eu", steps), 200, `["101","due 2026-03-01"]}]}`)
	expect("POST", euTransactions, after("us", call), 200, `"1009.50"`, "/parts/1/with/amount", "write decimal(q.net) + decimal(q.fee)")
	expect("POST", euTransactions, after("us", steps), 200, `"1001"`, "/parts/1/with/a: the steps get a decimal as text")

	// A client's param keeps its type too, and a retry may lack the field.
	const passed = `{"id": "passed", "parts": [{"group": "eu", "steps": [], "params": {"a": "100"}, "return": "{'net': params.a, 'fee': params.a}", "as": "q"},
		{"group": "us", ` + call + `}]`
	expect("POST", euTransactions, passed+`, "text_types": [{"a": "decimal"}, null]}`, 200, `"200"`)
	expect("POST", euTransactions, passed+`}`, 200, `"200"`)

	const count = `{"steps": [{"scan": {"table": "paid", "limit": 5, "count": true%s}}]}`
	expect("POST", "/v1/groups/us/dry-run", fmt.Sprintf(count, ""), 200, `"warnings":["steps[0].scan: the limit may cut`)
	expect("POST", "/v1/groups/us/dry-run", fmt.Sprintf(count, `, "partial": true`), 400, "--language 8")
	expect("POST", "/v1/groups/eu/dry-run", fmt.Sprintf(count, `, "partial": true`), 200, `"bytes_written":0}`)
}

// A finished record has no params, so the check of another role's rights computes them again.
func TestARetryInAnotherRoleIsJudgedByTheParamsThatRan(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.must("POST", "/v1/groups", `{"name": "eu", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/eu/schema", "{}")
	m.must("PUT", "/v1/groups/eu/schema?language=8", "{}")
	m.must("PUT", "/v1/groups/eu/schema", `
procedures:
  quote: {steps: [], return: "{'net': decimal('100'), 'fee': decimal('9.50')}"}
  pay: {params: {amount: decimal}, steps: [], return: "'secret'"}`)
	m.must("PUT", "/v1/roles/small", `{"role": "small", "group": "eu", "call": ["quote", {"procedure": "pay", "when": "params.amount < 50"}]}`)
	root, shop := m.grant("", "root", "admin"), m.grant("", "shop", "writer")
	m.expecter(root)("PUT", "/v1/auth", `{"enabled": true}`, 200)
	small := m.expecter(m.session(shop, `{"role": "small"}`))
	for amount, status := range map[string]int{"q.fee * 2": 200, "q.net > q.fee ? q.net : q.fee": 403} {
		doc := fmt.Sprintf(`{"id": "t%d", "parts": [{"group": "eu", "procedure": "quote", "as": "q"}, {"group": "eu", "procedure": "pay", "with": {"amount": %q}}]}`, status, amount)
		m.expecter(shop)("POST", euTransactions, doc, 200, "secret")
		eventually(t, func() error {
			if n := m.Follows("eu").Coordinated; n > 0 {
				return fmt.Errorf("%d records are unfinished", n)
			}
			return nil
		})
		small("POST", euTransactions, doc, status)
	}
}
