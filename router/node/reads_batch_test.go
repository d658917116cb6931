package node_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"lockstep/txlog/testkit/wait"
)

// batchAnswer is the answer to a line.
type batchAnswer struct {
	Index, Status int
	Body          json.RawMessage
}

// readInBatch reads a row by key twice, because a batch takes a shortcut for the second one. Then it sends a query.
func (m *member) readInBatch(token, group, table, key, query, options string) (all [3]batchAnswer) {
	m.t.Helper()
	row := fmt.Sprintf(`{"row": {"table": %q, "key": [%q]}, %s}`+"\n", table, key, options)
	text := m.asWith(token, "/v1/groups/"+group+"/batch", linesBody, row+row+`{"query": `+query+", "+options+"}")
	for line := range strings.Lines(text) {
		var a batchAnswer
		if err := json.Unmarshal([]byte(line), &a); err != nil || a.Body == nil {
			m.t.Errorf("a batch for %s at %s gets %s", group, m.cfg.Name, text)
		}
		all[a.Index] = a
	}
	return all
}

// readsAlike checks that a batch gets the same as single requests, and returns its last answers.
func (m *member) readsAlike(token, group, table, key, query string, levels ...string) (all [3]batchAnswer) {
	m.t.Helper()
	varying := regexp.MustCompile(`"(revision|time|request_id)":[^,}]+|\n`) // the group's own work goes on
	for _, level := range levels {
		all = m.readInBatch(token, group, table, key, query, `"timeout": 60, "consistency": "`+level+`"`)
		for i, a := range all {
			method, path, body := "GET", "/tables/"+table+"/rows?key="+key+"&", ""
			if i == 2 {
				method, path, body = "POST", "/query?", query
			}
			path = "/v1/groups/" + group + path + "timeout=60&consistency=" + level
			if status, text := m.as(token, method, path, body); status != a.Status || varying.ReplaceAllString(text, "") != varying.ReplaceAllString(string(a.Body), "") {
				m.t.Errorf("%s at %s gets %d %s, but line %d of a batch %d %s", path, m.cfg.Name, status, text, i, a.Status, a.Body)
			}
		}
	}
	return all
}

func balanceQuery(id string) string {
	return fmt.Sprintf(`{"procedure": "balance", "params": {"id": %q}}`, id)
}

// refusesBatches checks that a fenced copy serves only the local reads of a batch.
func (m *member) refusesBatches(why string) {
	m.t.Helper()
	wait.Until(m.t, m.cfg.Name+" refuses the reads of a batch", func() (text string, _ bool) {
		explained := true
		for _, a := range m.readInBatch("", "bank", "accounts", "a", balanceQuery("a"), `"timeout": 2`) {
			if a.Status < 500 {
				m.t.Fatalf("a batch at %s gets %d %s", m.cfg.Name, a.Status, a.Body)
			}
			text, explained = text+string(a.Body), explained && strings.Contains(string(a.Body), why)
		}
		return text, explained
	})
	m.readsAlike("", "bank", "accounts", "a", balanceQuery("a"), "local")
}

// The reads of a batch share a view, so the rights of one line must not reach the next.
func TestEachLineOfABatchHasItsOwnRights(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2, 0)
	m := nodes[0]
	m.must("POST", "/v1/groups", `{"name": "cards", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/cards/schema", `
tables:
  cards: {key: [id], columns: {id: {type: int}, owner: {type: string}}}
  pins: {key: [id], columns: {id: {type: int}}}
procedures:
  add:
    params: {id: int, owner: string}
    steps: [{insert: {table: cards, row: {id: params.id, owner: params.owner}}}, {insert: {table: pins, row: {id: params.id}}}]
  count: {steps: [{scan: {table: cards, as: all}}], return: size(all)}
`)
	m.must("PUT", "/v1/roles/own", `{"role": "own", "group": "cards", "call": [{"procedure": "count", "when": "true"}], "read": [{"table": "cards", "when": "row.owner == caller.name"}]}`)
	m.must("POST", cardTransactions, addCard(1, "ann"))
	m.must("POST", cardTransactions, addCard(2, "bob"))
	root := m.expecter(m.grant("", "root", "admin"))
	ann, bob, reader, stranger := m.grant("", "ann", "own"), m.grant("", "bob", "writer"), m.grant("", "rita", "reader"), m.grant("", "eve", "writer@other")
	root("PUT", "/v1/auth", `{"enabled": true}`, 200)
	tokens := [...]string{ann, m.session(bob, `{"role": "own"}`), reader, stranger}

	const no, hidden = `"code":"forbidden"`, "may not see the row"
	lines := []struct {
		text string
		want [len(tokens)]string
	}{
		{`{"row":{"table":"cards","key":["1"]}}`, [...]string{`"ann"`, hidden, `"ann"`, no}},
		{`{"row":{"table":"cards","key":["2"]}}`, [...]string{hidden, `"bob"`, `"bob"`, no}},
		{`{"row":{"table":"pins","key":["2"]}}`, [...]string{no, no, `"id":2`, no}},
		{`{"query":{"procedure":"count"}}`, [...]string{`"result":2`, `"result":2`, `"result":2`, no}},
		{`{"row":{"table":"cards","key":["2"]}}`, [...]string{hidden, `"bob"`, `"bob"`, no}},
		{`{"query":{"steps":[{"scan":{"table":"cards","as":"all"}}],"return":"all.map(c, c.id)"}}`, [...]string{"[1]", "[2]", "[1,2]", no}},
		{`{"row":{"table":"cards","key":["1"]},"at_revision":2}`, [...]string{`"ann"`, hidden, `"ann"`, no}},
		{`{"transaction":` + addCard(3, "ann") + `}`, [...]string{no, no, no, no}},
		{`{"query":{"procedure":"add","params":{"id":3,"owner":"ann"}}}`, [...]string{"not_applied", "not_applied", "not_applied", no}},
	}
	send := func(to *member, token string) string {
		var body strings.Builder
		for _, l := range lines {
			body.WriteString(l.text + "\n")
		}
		return to.asWith(token, "/v1/groups/cards/batch", linesBody, body.String())
	}
	for _, to := range nodes { // the second has no copy
		awaits(t, "authentication is on", func() bool { status, _ := to.as("", "GET", "/v1/groups", ""); return status == 401 })
		for caller, token := range tokens {
			answers := json.NewDecoder(strings.NewReader(send(to, token)))
			for range lines {
				var a batchAnswer
				if err := answers.Decode(&a); err != nil {
					t.Fatal(err)
				}
				if l := lines[a.Index]; !strings.Contains(string(a.Body), l.want[caller]) {
					t.Errorf("caller %d at %s: %s got %s, want %s", caller, to.cfg.Name, l.text, a.Body, l.want[caller])
				}
			}
		}
	}
	root("GET", "/v1/groups/cards/tables/cards/rows?key=3", "", 404)
	root("DELETE", "/v1/auth/tokens/bob", "", 200)
	for _, to := range nodes {
		awaits(t, "the session ends with its token", func() bool { return strings.HasPrefix(send(to, tokens[1]), `{"type":"/problems/unauthenticated"`) })
	}
}
