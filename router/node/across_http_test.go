package node_test

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

const (
	euTransactions = "/v1/groups/eu/transactions"
	usTransactions = "/v1/groups/us/transactions"
	depositOne     = `{"id": "one", "procedure": "deposit", "params": {"id": "a", "amount": 1}}`
)

// createRegions creates the banks eu and us on one node each. Both have 100 in the account a.
func (m *member) createRegions(eu, us string) {
	for group, node := range map[string]string{"eu": eu, "us": us} {
		m.must("POST", "/v1/groups", fmt.Sprintf(`{"name": %q, "nodes": [%q]}`, group, node))
		m.must("PUT", "/v1/groups/"+group+"/schema", bank.Schema)
		m.must("POST", "/v1/groups/"+group+"/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	}
}

// bothDeposits pays 10 into eu's account, and a computed amount into that of us.
func bothDeposits(fields, amount string) string {
	return fmt.Sprintf(`{%s, "parts": [{"group": "eu", "procedure": "deposit", "params": {"id": "a", "amount": 10}, "as": "balance"},
		{"group": "us", "procedure": "deposit", "params": {"id": "a"}, "with": {"amount": %q}}]}`, fields, amount)
}

// No node has both groups, and the one that takes the requests has neither.
func TestPartsOverHTTP(t *testing.T) {
	t.Parallel()
	m := cluster(t, 3, 1)[2]
	m.createRegions("n1", "n2")
	expect := m.expecter("")
	for range 2 {
		expect("POST", euTransactions, bothDeposits(`"id": "paid"`, "balance / 10"), 200, `"status":"committed"`, `"result":110`, `"result":111`)
		expect("POST", euTransactions, bothDeposits(`"id": "bad"`, "-1"), 409, `"code":"bad_amount"`, `"group":"us"`, `"part":1`)
	}
	expect("GET", euTransactions+"/paid", "", 200, `"as":"balance","revision":`)
	expect("GET", euTransactions+"/bad", "", 200, `"status":"aborted"`, `"part":1`)
	expect("POST", euTransactions, bothDeposits(`"id": "paid"`, "1"), 422, "idempotency_key_reused")
	expect("POST", euTransactions, `{"id": "paid", "steps": []}`, 422, "idempotency_key_reused")
	expect("POST", euTransactions, bothDeposits(`"id": "type"`, "balance > 0"), 422, `"pointer":"/parts/1/with/amount"`)
	expect("POST", euTransactions, bothDeposits(`"id": "zero"`, "balance / 0"), 409, `"step":"with.amount"`)
	expect("POST", euTransactions, `{"parts": [{"group": "asia", "steps": []}]}`, 404, "unknown_group", `"group":"asia"`)
	expect("POST", euTransactions+"/none/commit", "", 404, "unknown_transaction")
	if _, _, text := m.ask("POST", euTransactions, "application/x-ndjson", []byte(`{"parts": []}`)); !strings.Contains(text, "its own request") {
		t.Errorf("in a stream: %s", text)
	}

	line := func(key, doc string) string {
		return `{"key": "` + key + `", "transaction": ` + strings.ReplaceAll(doc, "\n", "") + "}\n"
	}
	batch := line("paid", bothDeposits(`"id": "paid"`, "balance / 10")) + line("kept", `{"hold": "1m", "parts": [{"group": "eu", "steps": []}]}`) + line("plain", `{"steps": []}`)
	_, _, text := m.ask("POST", "/v1/groups/eu/batch", "application/x-ndjson", []byte(batch))
	for _, want := range []string{`"index":0,"status":200,"body":{"id":"paid"`, `"index":1,"status":202,"body":{"id":"kept"`, `"index":2,"status":200,"body":{"id":"plain"`} {
		if !strings.Contains(text, want) {
			t.Errorf("a batch lacks %s: %s", want, text)
		}
	}
	expect("POST", euTransactions+"/kept/abort", "", 200)

	expect("POST", euTransactions, bothDeposits(`"id": "held", "hold": "1m"`, "5"), 202, `"status":"prepared"`, `"expires"`, `"result":116`)
	expect("GET", euTransactions+"/held", "", 200, `"status":"prepared"`)
	expect("GET", "/v1/groups/us/tables/accounts/rows?key=a", "", 200, `"balance":111`)
	expect("POST", usTransactions, depositOne, 409, `"code":"row_held","outcome":"not_applied","retryable":true`)
	m.untilStatus("both parts in doubt", func(s *api.ClusterStatus) bool {
		return len(s.InDoubt) == 2 && !s.InDoubt[1].Expires.IsZero() && len(s.InDoubt[1].Rows) > 0 && trouble(s, "in doubt") == nil
	})
	for range 2 {
		expect("POST", euTransactions+"/held/commit", "", 200, `"status":"committed"`)
		expect("POST", euTransactions+"/held/abort", "", 409, "already_committed")
		expect("POST", usTransactions, depositOne, 200, `"result":117`)
	}
	expect("POST", euTransactions, bothDeposits(`"id": "undone", "hold": "1m"`, "5"), 202)
	for range 2 {
		expect("POST", euTransactions+"/undone/abort", "", 200, `"status":"aborted"`)
		expect("POST", euTransactions+"/undone/commit", "", 409, "aborted_by_caller")
	}
	expect("POST", euTransactions, bothDeposits(`"id": "late", "hold": "300ms"`, "5"), 202)
	m.answerHas("", euTransactions+"/late", "hold_expired")
	expect("POST", euTransactions+"/late/commit", "", 409, "hold_expired")
	m.untilStatus("nothing in doubt", func(s *api.ClusterStatus) bool { return len(s.InDoubt) == 0 })
	expect("POST", euTransactions, bothDeposits(`"id": "last"`, "1"), 200, `"result":130`, `"result":118`)

	now := time.Now().UTC()
	m.must("PUT", "/v1/groups/us/settings", fmt.Sprintf(`{"update_windows": [{"deny": "updates", "name": "audit", "from": %q, "to": %q}]}`,
		now.Add(-time.Hour).Format("15:04"), now.Add(time.Hour).Format("15:04")))
	wait.Until(t, "the closed window of another node's group", func() (string, bool) {
		_, text := m.as("", "POST", euTransactions, bothDeposits(`"id": "`+rand.Text()+`"`, "1"))
		return text, strings.Contains(text, `"window":"audit:`) && strings.Contains(text, `"opens_at"`)
	})
}

func TestPartsWithoutACoordinatorAreReported(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3, 1)
	m := nodes[0]
	m.createRegions("n3", "n1")
	m.must("POST", euTransactions, bothDeposits(`"id": "held", "hold": "1m"`, "5"))
	nodes[2].crash()
	m.untilStatus("the stuck part", func(s *api.ClusterStatus) bool { return trouble(s, "its part in us is prepared") != nil })
	m.awaitMetric(`lockstep_group_in_doubt_stuck{group="us"} 1`)
}

func TestPartsNeedRights(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.createRegions("n1", "n1")
	early := bothDeposits(`"id": "early"`, "5")
	m.must("POST", euTransactions, early)
	for _, group := range []string{"eu", "us"} {
		m.must("PUT", "/v1/roles/"+group, fmt.Sprintf(`{"role": %q, "group": %[1]q, "call": [{"procedure": "deposit"}], "read": ["accounts"]}`, group))
	}
	admin := m.expecter(m.grant("", "root", "admin"))
	local, global := m.expecter(m.grant("", "local", "eu")), m.expecter(m.grant("", "global", "eu", "us"))
	admin("PUT", "/v1/auth", `{"enabled": true}`, 200)
	global("POST", euTransactions, early, 200, `"result":110`)

	held := bothDeposits(`"id": "held", "hold": "1m"`, "5")
	local("POST", euTransactions, held, 403, `"group":"us"`, `"part":1`)
	local("POST", usTransactions, held, 403, "no role in the group us")
	local("POST", euTransactions, `{"parts": [{"group": "eu", "barrier": true}]}`, 403, "admin")
	global("POST", euTransactions, held, 202, `"result":120`)
	local("POST", euTransactions+"/held/abort", "", 404)
	local("GET", euTransactions+"/held", "", 404)
	global("POST", euTransactions+"/held/commit", "", 200)
}

func TestReadersCannotHoldRows(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.createRegions("n1", "n1")
	m.must("PUT", "/v1/roles/audit", `{"role": "audit", "read": ["accounts"]}`)
	admin := m.expecter(m.grant("", "root", "admin"))
	reader, auditor := m.expecter(m.grant("", "ann", "reader", "writer@eu")), m.expecter(m.grant("", "bob", "audit"))
	admin("PUT", "/v1/auth", `{"enabled": true}`, 200)
	const read = `"parts": [{"group": "us", "steps": [{"get": {"table": "accounts", "key": ["'a'"], "as": "a"}}], "return": "a.balance"}]}`
	reader("POST", euTransactions, `{"id": "look", `+read, 200, `"result":100`)
	reader("POST", euTransactions, `{"hold": "5m", `+read, 403, "may not hold rows in the group us")
	reader("POST", euTransactions, `{"id": "look", "hold": "5m", `+read, 403, "may not hold rows")
	auditor("POST", euTransactions, `{"hold": "5m", `+read, 403, "may not hold rows")
	admin("POST", usTransactions, depositOne, 200)
	admin("POST", euTransactions, `{"hold": "5m", `+read, 202)
}

func TestHoldsFromBeforeAuthenticationNeedAWriter(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.createRegions("n1", "n1")
	m.must("POST", euTransactions, bothDeposits(`"id": "held", "hold": "1m"`, "5"))
	admin := m.expecter(m.grant("", "root", "admin"))
	reader, writer := m.expecter(m.grant("", "ann", "reader")), m.expecter(m.grant("", "bob", "writer"))
	admin("PUT", "/v1/auth", `{"enabled": true}`, 200)
	reader("POST", euTransactions+"/held/abort", "", 404)
	writer("POST", euTransactions+"/held/commit", "", 200, `"status":"committed"`)
}

func TestWithDividesDoubles(t *testing.T) {
	inBothFormats(t, 1, func(t *testing.T, all []*member, guarded bool) {
		m := all[0]
		m.must("POST", "/v1/groups", `{"name": "bills", "nodes": ["n1"]}`)
		m.must("PUT", "/v1/groups/bills/schema", `
procedures:
  bill: {params: {total: double}, steps: [], return: "{'total': params.total, 'people': 4, 'note': '1.0', 'items': [params.total]}"}
  book: {params: {amount: double}, steps: [], return: params.amount}`)
		share := func(first, amount string, texts ...string) {
			t.Helper()
			m.expecter("")("POST", "/v1/groups/bills/transactions", `{"parts": [{"group": "bills", "as": "bill", `+first+`},
				{"group": "bills", "procedure": "book", "with": {"amount": "`+amount+`"}}]}`, 200, texts...)
		}
		const bill = `"procedure": "bill", "params": {"total": 10}`
		share(bill, "bill.total / bill.people", `"result":2.5`, `{"items":[10],"note":"1.0","people":4,"total":10}`)
		share(bill, "bill.items[0] / 4", `"result":2.5`)
		share(bill, "10 / bill.people", `"result":2}`)
		m.expecter("")("POST", "/v1/groups/bills/transactions", `{"parts": [{"group": "bills", "as": "bill", `+bill+`},
			{"group": "bills", "steps": [], "return": "100 - params.n", "with": {"n": "bill.total"}}]}`, 200, `"result":90`) // steps take it for an int
		if guarded { // no type says that this is a double
			share(`"steps": [], "params": {"total": 10.0}, "return": "params"`, "bill.total / 4", `"result":2.5`)
		}
	})
}
