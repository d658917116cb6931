package node_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/router/client"
	"lockstep/router/internal/calls"
	"lockstep/router/node/remote"
	"lockstep/txlog/testkit/wait"
)

const (
	callsGroup  = "/v1/groups/counted"
	callsSchema = `
tables: {notes: {key: [n], columns: {n: {type: int}}}}
procedures:
  add: {params: {n: int}, steps: [{insert: {table: notes, row: {n: params.n}}}]}
  list: {steps: [{scan: {table: notes, as: all}}], return: size(all)}
  fail: {params: {word: string}, steps: [{require: {expr: "false", code: broken, message: params.word}}]}
  visit: {params: {n: int}, steps: [{get: {table: notes, key: [params.n], as: note}}]}
`
)

func (m *member) createCounted(nodes string) {
	m.must("POST", "/v1/groups", `{"name": "counted", "nodes": [`+nodes+`]}`)
	m.must("PUT", callsGroup+"/schema", callsSchema)
}

// awaitCalls waits for a line with the calls, rows and aborts of each name.
func (m *member) awaitCalls(want ...string) (s client.CallStatistics) {
	m.t.Helper()
	wait.Until(m.t, fmt.Sprintf("the calls are %q", want), func() (got []string, ok bool) {
		s = client.CallStatistics{}
		status, text := m.as("", "GET", callsGroup+"/calls", "")
		if status != 200 || json.Unmarshal([]byte(text), &s) != nil {
			return []string{text}, false
		}
		for _, c := range s.Calls {
			got = append(got, fmt.Sprint(c.Kind, " ", cmp.Or(c.Statement, c.Name), " ", c.Calls, c.RowsRead, c.Aborts))
		}
		slices.Sort(got)
		return got, slices.Equal(got, want)
	})
	return s
}

func TestEveryNodeShowsEachCallOnce(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 4, 0)
	m, outsider := nodes[0], nodes[3]
	m.createCounted(`"n1", "n2", "n3"`)
	add := func(n int) string {
		return fmt.Sprintf(`{"id": "add-%d", "procedure": "add", "params": {"n": %[1]d}}`, n)
	}
	m.handOver("counted", "n2")
	for i, n := range nodes {
		n.must("POST", callsGroup+"/transactions", add(1)) // all but the first are retries
		n.must("POST", callsGroup+"/query", `{"procedure": "list"}`)
		n.must("POST", callsGroup+"/sql", fmt.Sprintf(`{"sql": "select n from notes where n < %d"}`, 10+i))
	}
	m.handOver("counted", "n1")
	m.ask("POST", callsGroup+"/batch", "application/x-ndjson", []byte(`{"query": {"procedure": "list"}}`+"\n"))
	m.ask("POST", callsGroup+"/batch", "application/x-ndjson", []byte(`{"transaction": `+add(2)+"}\n"))
	m.ask("POST", callsGroup+"/transactions", "application/x-ndjson", []byte(add(3)+"\n"+add(4)+"\n"))
	m.must("POST", callsGroup+"/transactions?dry_run=true", add(5))
	m.expecter("")("POST", callsGroup+"/transactions", `{"id": "h", "hold": "300ms", "parts": [{"group": "counted", "procedure": "add", "params": {"n": 5}}]}`, 202)
	m.must("POST", callsGroup+"/transactions", add(5)) // it is held at first
	m.must("POST", callsGroup+"/transactions", `{"procedure": "visit", "over": {"table": "notes", "run": 1, "rows": 10}}`)
	m.must("POST", callsGroup+"/transactions", `{"steps": [{"later": {"id": "'timer'", "in": "duration('0s')", "call": "fail", "params": {"word": "'why'"}}}]}`)
	for _, n := range nodes {
		s := n.awaitCalls("query list 5 5 map[]", "sql select n from notes where n < ? 4 4 map[]", "transaction (steps) 1 0 map[]",
			"transaction add 6 6 map[]", "transaction fail 1 0 map[broken:1]", "transaction visit 5 5 map[]")
		if a := s.Aborts[0]; a.ID != "timer" || a.Message != "why" || len(a.Source) != 1 || a.Source[0].Line != 6 {
			t.Errorf("%+v", a)
		}
	}
	outsider.must("DELETE", callsGroup+"/calls", "")
	m.awaitCalls()

	// Only a follower runs the query that nears its budget.
	var lines []string
	for n := 6; n <= 850; n++ {
		lines = append(lines, add(n))
	}
	m.ask("POST", callsGroup+"/transactions", "application/x-ndjson", []byte(strings.Join(lines, "\n")))
	nodes[2].must("POST", callsGroup+"/query", `{"procedure": "list"}`)
	outsider.awaitText("/v1/status", "the procedure list of counted has used at least 80% of its budget")
	outsider.awaitText("/v1/status", "lockstep calls counted --sort budget")
	m.answerHas("", callsGroup+"/calls", `"budget":0.85`)

	nodes[2].crash()
	m.answerHas("", callsGroup+"/calls", `{"node":"n3","error":`)
}

func TestCallsShowValuesOnlyToThoseWhoMayReadThem(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.createCounted(`"n1"`)
	expect := m.expecter("")
	expect("POST", callsGroup+"/transactions", `{"id": "secret-id", "procedure": "fail", "params": {"word": "secret-param"}}`, 409)
	expect("POST", callsGroup+"/query", `{"steps": [{"require": {"expr": "false", "code": "secret_code"}}]}`, 409)
	expect("POST", callsGroup+"/sql", `{"sql": "select json_extract('{}', 'secret-path'), 'secret-literal'"}`, 409)
	m.must("PUT", "/v1/roles/guest", `{"role": "guest", "group": "counted", "read": ["notes"]}`)
	tokens := map[string]string{}
	for _, role := range []string{"admin", "operator", "reader", "guest"} {
		tokens[role] = m.grant("", "the-"+role, role)
	}
	m.expecter(tokens["admin"])("PUT", "/v1/auth", `{"enabled": true}`, 200)
	secrets := []string{"secret-id", "secret-param", "secret_code", "secret-path", "secret-literal"}
	for _, c := range []struct {
		role, path string
		sees       int
	}{{"admin", callsGroup + "/calls", 4}, {"reader", callsGroup + "/calls", 1}, {"operator", callsGroup + "/calls", 0}, {"admin", "/metrics", 0}} {
		text := m.answers(tokens[c.role], "GET", c.path, "", 200, `"broken"`)
		for i, secret := range secrets {
			if sees := strings.Contains(text, secret); sees != (i < c.sees) {
				t.Errorf("%s sees %s in %s: %v", c.role, secret, c.path, sees)
			}
		}
	}
	// In a later catalog, the name may belong to another group with other admins.
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if r, err := m.AnswerPeer(ended, remote.Question{Op: "calls", Group: "counted", Catalog: 1 << 60}); err != nil || r.(calls.Report).Aborts != nil {
		t.Errorf("a node with an old catalog answers %+v, %v", r, err)
	}
	m.expecter(tokens["guest"])("GET", callsGroup+"/calls", "", 403)
	m.expecter(tokens["reader"])("DELETE", callsGroup+"/calls", "", 403)
	m.expecter(tokens["operator"])("DELETE", callsGroup+"/calls", "", 200)
}
