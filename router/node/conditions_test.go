package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// askIf is ask with one more header.
func (m *member) askIf(header, value, method, path, body string) int {
	m.t.Helper()
	rq, err := http.NewRequest(method, "http://"+m.cfg.HTTP+path, strings.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	rq.Header.Set(header, value)
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		m.t.Fatal(err)
	}
	_ = rs.Body.Close()
	return rs.StatusCode
}

// If-None-Match: * creates a versioned resource only if it doesn't exist. If-Match replaces or
// deletes it only if the version matches.
func TestDocumentsAreChangedUnderPreconditions(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	for path, doc := range map[string]string{
		"/v1/groups/bank/schema": `{"tables": {"t%d": {"columns": {"id": {"type": "int"}}, "key": ["id"]}}}`,
		"/v1/tasks/sweep":        `{"group": "bank", "payload": %d}`,
		"/v1/policies/near":      `{"policy": "near", "task": "primary", "prefer": [{"expr": "node.name == 'n1'", "weight": %d}]}`,
		"/v1/roles/teller":       `{"role": "teller", "group": "shop%d", "call": [{"procedure": "sell"}]}`,
	} {
		first, second, third := fmt.Sprintf(doc, 1), fmt.Sprintf(doc, 2), fmt.Sprintf(doc, 3)
		expect := func(want int, header, value, method, body string) {
			t.Helper()
			if status := n.askIf(header, value, method, path, body); status != want {
				t.Errorf("%s %s with %s: %s got %d, not %d", method, path, header, value, status, want)
			}
		}
		expect(412, "If-Match", "*", "PUT", first)
		expect(201, "If-None-Match", "*", "PUT", first)
		expect(412, "If-None-Match", "*", "PUT", first)
		expect(412, "If-None-Match", "*", "PUT", second)
		_, head, _ := n.ask("GET", path, "", nil)
		before := head.Get("ETag")
		expect(200, "If-Match", before, "PUT", second)
		expect(412, "If-Match", before, "PUT", third)
		_, head, _ = n.ask("GET", path, "", nil)
		expect(412, "If-Match", before+`, "a", W/`+head.Get("ETag"), "PUT", third)
		expect(412, "If-Match", before+`, "999999"`, "PUT", second)
		expect(200, "If-Match", before+`, "a", `+head.Get("ETag")+strings.Repeat(`, "999999"`, 30), "PUT", first)
		expect(200, "If-Match", "*", "PUT", third)
		if _, head, text := n.ask("GET", path, "", nil); head.Get("ETag") == before || strings.Contains(text, "derived") && !strings.Contains(text, "t3") {
			t.Errorf("%s is %s, %s", path, head.Get("ETag"), text)
		}
		if strings.HasSuffix(path, "schema") {
			continue
		}
		expect(412, "If-Match", before, "DELETE", "")
		_, head, _ = n.ask("GET", path, "", nil)
		expect(200, "If-Match", before+", "+head.Get("ETag"), "DELETE", "")
		expect(404, "If-Match", "*", "GET", "")
	}
}
