package node_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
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
	if err := json.Unmarshal([]byte(answer), &v); err != nil {
		t.Fatalf("%s: %v", answer, err)
	}
	return v
}

// The ways to send a document, given without its braces, under an id.

func withKey(m *member, id, document string) string {
	m.t.Helper()
	rq, err := http.NewRequest("POST", "http://"+m.cfg.HTTP+m.bankPath()+"/transactions", strings.NewReader("{"+document+"}"))
	if err != nil {
		m.t.Fatal(err)
	}
	rq.Header.Set("Content-Type", "application/json")
	rq.Header.Set("Idempotency-Key", id)
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		m.t.Fatal(err)
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if err != nil {
		m.t.Fatal(err)
	}
	return string(text)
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
