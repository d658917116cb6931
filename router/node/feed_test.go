package node_test

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/testdata/bank"
)

// feedReader follows a change feed.
type feedReader struct {
	t     *testing.T
	lines *bufio.Scanner
}

// follow opens a feed; it ends with the test.
func (m *member) follow(query, last string) *feedReader {
	m.t.Helper()
	rs := m.open("GET", "/v1/groups/bank/changes"+query, nil, optional("Last-Event-ID: ", last))
	if rs.StatusCode != http.StatusOK || rs.Header.Get("Content-Type") != "text/event-stream" {
		m.t.Fatalf("changes at %s: %d %s", m.cfg.Name, rs.StatusCode, rs.Header.Get("Content-Type"))
	}
	return &feedReader{m.t, bufio.NewScanner(rs.Body)}
}

// next returns the id and data of the next event.
func (f *feedReader) next() (id, data string) {
	f.t.Helper()
	for f.lines.Scan() {
		line := f.lines.Text()
		if after, ok := strings.CutPrefix(line, "id: "); ok {
			id = after
		}
		if after, ok := strings.CutPrefix(line, "data: "); ok {
			return id, after
		}
	}
	f.t.Fatalf("the feed ended: %v", f.lines.Err())
	return "", ""
}

// Every node, with or without a replica, sends one event per committed transaction, with the
// revision as its id. A client can resume after losing its node.
func TestChangeFeed(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 4, 3)
	n1, n4 := nodes[0], nodes[3]
	seen := n4.follow("?from=0", "")
	n1.must("POST", "/v1/groups/bank/transactions", `{"id": "a1", "procedure": "open", "params": {"id": "a", "owner": "A", "balance": 5}}`)
	id, data := seen.next()
	const change = `"changes":[{"table":"accounts","op":"insert","key":["a"],"new":{"balance":5,"id":"a",`
	if !strings.Contains(data, `"id":"a1"`) || !strings.Contains(data, change) {
		t.Errorf("event %s: %s", id, data)
	}
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "deposit", "params": {"id": "a", "amount": 1}}`)
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "deposit", "params": {"id": "a", "amount": 10}}`)
	for _, m := range nodes {
		if _, data := m.follow("?from=0", id).next(); !strings.Contains(data, `"op":"update","key":["a"],"old":{"balance":5,`) || !strings.Contains(data, `"new":{"balance":6,`) {
			t.Errorf("after %s %s has %s", id, m.cfg.Name, data)
		}
	}
	if _, data := n4.follow("?from=0&tables=accounts&where=new.balance%20-%20old.balance%20%3E%205", "").next(); !strings.Contains(data, `"new":{"balance":16,`) {
		t.Errorf("the large deposit is %s", data)
	}
	status, _, text := n1.ask("GET", "/v1/groups/bank/changes?where=balance", "", nil)
	if status != http.StatusUnprocessableEntity || !strings.Contains(text, "balance") {
		t.Errorf("a wrong expression: %d %s", status, text)
	}
}

// A reader that disconnects frees its slot.
func TestChangeFeedEnds(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	for i := range 3 {
		n.must("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "A", "balance": 5}}`, i))
	}
	if text := n.must("GET", "/v1/groups/bank/changes?from=0&follow=false", ""); strings.Count(text, "\ndata: ") != 3 {
		t.Errorf("what is there: %s", text)
	}
	f := n.follow("", "")
	n.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "A", "balance": 5}}`)
	if _, data := f.next(); !strings.Contains(data, `"key":["b"]`) {
		t.Errorf("what came: %s", data)
	}
	begun := time.Now()
	n.stop()
	if took := time.Since(begun); took > patience/2 {
		t.Errorf("a feed reader delays its node by %v", took)
	}
}

// client.Changes switches servers after a failure without missing or repeating an event.
func TestSlowChangeFeedResumesAtAnotherNode(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3, 3)
	var servers []string
	for _, m := range nodes {
		servers = append(servers, m.cfg.HTTP)
	}
	c, err := client.New(client.Config{Servers: servers})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	open := func(i int) {
		doc := fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "A", "balance": 5}}`, i)
		if _, err := c.Transact(t.Context(), "bank", []byte(doc), fmt.Sprint("open-", i)); err != nil {
			t.Error(err)
		}
	}
	open(0)
	seen := 0
	for e, err := range c.Changes(t.Context(), "bank", client.ChangesOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		if want := fmt.Sprint("open-", seen); e.ID != want {
			t.Fatalf("event %s came, not %s", e.ID, want)
		}
		if seen++; seen == 9 {
			break
		}
		if seen%3 == 0 { // each of the remaining two in turn
			nodes[seen/3-1].stop()
			nodes[seen/3-1].start()
		}
		open(seen)
	}
}
