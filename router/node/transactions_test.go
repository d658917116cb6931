package node_test

import (
	"fmt"
	"strings"
	"testing"
)

// tillSchema is a schema before and after a change that invalidates all documents of
// TestAnOutcomeOutlivesItsSchema.
var tillSchema = [2]string{`
tables:
  payments: {columns: {id: {type: int}, by: {type: string}}, key: [id]}
  notes: {columns: {id: {type: int}}, key: [id]}
procedures:
  pay: {params: {id: int}, steps: [{insert: {table: payments, row: {id: "params.id", by: "'pay'"}}}], return: "params.id"}
  give: {params: {id: int}, steps: [{insert: {table: payments, row: {id: "params.id", by: "'give'"}}}]}
  mark: {params: {n: uint}, steps: [], return: "params.n"}
`, `
tables:
  payments: {columns: {id: {type: int}, by: {type: string}}, key: [id]}
procedures:
  give: {params: {id: int, by: string}, steps: [{insert: {table: payments, row: {id: "params.id", by: "params.by"}}}]}
  mark: {params: {n: json}, steps: [], return: "params.n"}
`}

// A client retries a payment that the schema no longer accepts. It must get the recorded outcome,
// by any route and at any node. The same id with another document is refused.
func TestAnOutcomeOutlivesItsSchema(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 2, 0)
	n1, n2 := nodes[0], nodes[1]
	n1.createOwn(n1.bank, "n1")
	n1.must("PUT", n1.bankPath()+"/schema", tillSchema[0])

	stories := []struct{ name, document, other, code string }{
		{"dropped procedure", `"procedure": "pay", "params": {"id": 1}`, `"procedure": "pay", "params": {"id": 2}`, "unknown_procedure"},
		{"another param", `"procedure": "give", "params": {"id": 3}`, `"procedure": "give", "params": {"id": 4}`, "invalid"},
		{"dropped table", `"steps": [{"insert": {"table": "notes", "row": {"id": 5}}}]`, `"steps": [{"insert": {"table": "notes", "row": {"id": 6}}}]`, "unknown_table"},
		{"a number that no json holds", `"procedure": "mark", "params": {"n": 18446744073709551615}`, `"procedure": "mark", "params": {"n": 18446744073709551615, "m": 1}`, "malformed"},
		{"an abort, for it was paid already", `"procedure": "pay", "params": {"id": 1}`, `"procedure": "pay", "params": {"id": 9}`, "unknown_procedure"},
	}
	ways := []struct {
		name string
		at   *member
		send func(m *member, id, document string) string
	}{
		{"key in the header", n1, withKey}, {"id in the document", n1, withID},
		{"line", n1, asLine("")}, {"ordered line", n1, asLine("?ordered=true")},
		{"header, from a node without a copy", n2, withKey}, {"document, from there", n2, withID},
		{"line, from there", n2, asLine("")}, {"ordered line, from there", n2, asLine("?ordered=true")},
	}
	recorded := make([]ending, len(stories))
	for i, s := range stories {
		answer := withKey(n1, fmt.Sprint("pay-", i), s.document)
		if recorded[i] = endingOf(t, answer); recorded[i].Revision == 0 {
			t.Fatalf("%s: %s", s.name, answer)
		}
	}
	n1.must("PUT", n1.bankPath()+"/schema", tillSchema[1])
	for i, s := range stories {
		for _, w := range ways {
			id := fmt.Sprint("pay-", i)
			if got := w.send(w.at, id, s.document); endingOf(t, got) != recorded[i] {
				t.Errorf("%s, by %s: got %s, want %+v", s.name, w.name, got, recorded[i])
			}
			if got := w.send(w.at, id, s.other); !strings.Contains(got, `"code":"idempotency_key_reused"`) {
				t.Errorf("%s, by %s: another document under its id: %s", s.name, w.name, got)
			}
			if got := w.send(w.at, "new-"+id, s.document); !strings.Contains(got, `"code":"`+s.code+`","outcome":"not_applied"`) {
				t.Errorf("%s, by %s: under a new id: %s", s.name, w.name, got)
			}
		}
	}
}

// ending is a transaction's outcome, taken from any form of answer.
type ending struct {
	ID, Code string
	Revision uint64
	Result   any
}

func endingOf(t *testing.T, answer string) (v ending) {
	t.Helper()
	decode(t, answer, &v)
	return v
}

// The ways to send a document, given without its braces, under an id.

func withKey(m *member, id, document string) string {
	m.t.Helper()
	return m.send("POST", m.bankPath()+"/transactions", "{"+document+"}", jsonBody, "Idempotency-Key: "+id).body
}

func withID(m *member, id, document string) string {
	m.t.Helper()
	_, _, text := m.ask("POST", m.bankPath()+"/transactions", "application/json", fmt.Appendf(nil, `{"id": %q, %s}`, id, document))
	return text
}

func asLine(query string) func(m *member, id, document string) string {
	return func(m *member, id, document string) string {
		m.t.Helper()
		_, _, text := m.ask("POST", m.bankPath()+"/transactions"+query, "application/x-ndjson", fmt.Appendf(nil, `{"id": %q, %s}`, id, document))
		return text
	}
}

func TestImportedRowsNeverShareARandomDefault(t *testing.T) {
	inBothFormats(t, 1, func(t *testing.T, all []*member, guarded bool) {
		m := all[0]
		awaits(t, "the cluster has its format", func() bool { return m.format().Version == m.format().Newest })
		m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
		m.must("PUT", "/v1/groups/g/schema", `tables: {t: {key: [id], columns: {id: {type: string, default: "tx.uuid(0)"}}}}`)
		const path, two = "/v1/groups/g/transactions", `{"import": {"table": "t", "existing": "update", "rows": [{}, {}]}}`
		expect := m.expecter("")
		expect("POST", path, `{"import": {"table": "t", "rows": [{}]}}`, 200, `"inserted":1`)
		if guarded {
			expect("POST", path, two, 200, `"inserted":2`, `"own_defaults":true`)
		} else {
			expect("POST", path, two, 413, "the same default for id", "lockstep cluster format 7")
		}
	})
}

// Only the group's rows tell whether an upsert inserts, and so whether it needs defaults.
func TestUpsertedRowsNeverShareARandomDefault(t *testing.T) {
	inBothFormats(t, 1, func(t *testing.T, all []*member, guarded bool) {
		m := all[0]
		awaits(t, "the cluster has its format", func() bool { return m.format().Version == m.format().Newest })
		m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
		m.must("PUT", "/v1/groups/g/schema", `tables: {t: {key: [id], columns: {id: {type: int}, token: {type: string, default: "tx.uuid(0)"}}}}`)
		const path = "/v1/groups/g/transactions"
		batch := func(existing, rows string) string {
			return `{"import": {"table": "t", "existing": "` + existing + `", "columns": ["id"], "rows": ` + rows + `}}`
		}
		root, reader := m.expecter(m.grant("", "root", "admin")), m.expecter(m.grant("", "ann", "reader"))
		root("PUT", "/v1/auth", `{"enabled": true}`, 200)
		root("POST", path, batch("update", "[[1]]"), 200, `"inserted":1`)
		root("POST", path, batch("update", "[[1], [2]]"), 200, `"inserted":1`, `"updated":1`)
		reader("POST", path, batch("update", "[[3], [4]]"), 403) // 413 would tell that the rows are missing
		if guarded {
			root("POST", path, batch("update", "[[3], [4]]"), 200, `"inserted":2`)
			return
		}
		for _, existing := range []string{"update", "skip"} {
			root("POST", path, batch(existing, "[[1], [3], [4]]"), 413, "the same default for token", "lockstep cluster format 7")
		}
	})
}

// Many cheap transactions with large results overflow an entry. The rest are ordered again, and
// every line is answered.
func TestSlowManyLargeResults(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	// A line that comes before the schema waits for a majority, which the other lines keep busy.
	nodes[1].must("GET", "/v1/groups/bank/tables/accounts/rows", "")
	const lines = 150
	doubling := `{"let": {"s0": "params.p + params.p"}}`
	for i := 1; i <= 9; i++ {
		doubling += fmt.Sprintf(`,{"let": {"s%d": "s%d + s%d"}}`, i, i-1, i-1)
	}
	line := fmt.Sprintf(`{"steps": [%s], "params": {"p": %q}, "return": "s9"}`, doubling, strings.Repeat("x", 1000))
	status, _, text := nodes[1].ask("POST", "/v1/groups/bank/transactions?timeout=300", "application/x-ndjson", []byte(strings.Repeat(line+"\n", lines)))
	for answer := range strings.Lines(text) {
		if !strings.Contains(answer, `"status":"committed"`) {
			t.Fatalf("%d: %.500s", status, answer)
		}
	}
	if got := strings.Count(text, "\n"); status != 200 || got != lines {
		t.Fatalf("%d: %d of %d lines are answered", status, got, lines)
	}
	if r := nodes[0].verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
}

// A client can't use up the ids that another router generates.
func TestRouterIDsCannotBeMadeUp(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 3)
	group := nodes[0].bankPath()
	var o struct{ ID string }
	text := nodes[0].must("POST", group+"/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	decode(t, text, &o)
	forged := o.ID[:strings.LastIndex(o.ID, "-")] + "-9000000000000000000"
	for _, n := range nodes {
		status, _, text := n.ask("POST", group+"/transactions", "application/json", []byte(`{"id": "`+forged+`", "procedure": "balance", "params": {"id": "a"}}`))
		if status != 422 {
			t.Errorf("%s accepts a forged id: %d %s", n.cfg.Name, status, text)
		}
	}
	// A retry with the generated id returns the same outcome at any node.
	again := nodes[1].must("POST", group+"/transactions", `{"id": "`+o.ID+`", "procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	if again != text {
		t.Errorf("a retry got %s, want %s", again, text)
	}
	nodes[0].must("POST", group+"/transactions", `{"procedure": "balance", "params": {"id": "a"}}`)
}
