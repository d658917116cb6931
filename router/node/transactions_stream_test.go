package node_test

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// openStream begins a stream to the bank. send adds a transaction, and returns its answer.
func (m *member) openStream(token string) (send func(line string) string) {
	lines, feed := io.Pipe()
	m.t.Cleanup(func() { feed.Close() })
	stream := m.open("POST", "/v1/groups/bank/transactions", lines, linesBody, bearer(token))
	go func() {
		for tick := time.Tick(time.Second); ; {
			select {
			case <-tick:
				fmt.Fprintln(feed) // a slow test must not make the stream idle
			case <-m.t.Context().Done():
				return
			}
		}
	}()
	answers := bufio.NewReader(stream.Body)
	return func(line string) string {
		fmt.Fprintln(feed, line)
		answer, err := answers.ReadString('\n')
		return fmt.Sprint(answer, err)
	}
}

func TestAStreamDoesNotGoOnInANamesake(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	send := m.openStream("")
	m.must("DELETE", "/v1/groups/bank", "")
	m.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	if answer := send(`{"steps": []}`); !strings.Contains(answer, "recreated since the stream began") {
		t.Error(answer)
	}
}

// Each switch replaces the replica at which the stream and the feed began. The stream keeps its caller's
// rights, no more and no less, and sees a new schema.
func TestSlowAStreamAndAFeedGoThroughSwitches(t *testing.T) {
	simulate(t, testAStreamAndAFeedGoThroughSwitches)
}

func testAStreamAndAFeedGoThroughSwitches(t *testing.T) {
	east, _ := sites(t, 1)
	n1 := east[0]
	n1.must("PUT", "/v1/roles/clerk", `{"role": "clerk", "group": "bank", "call": ["open"]}`)
	admin, clerk := n1.grant("", "root", "admin"), n1.grant("", "ann", "clerk")
	must := func(method, path, body string) {
		t.Helper()
		awaits(t, path+" is done", func() bool { status, _ := n1.as(admin, method, path, body); return status/100 == 2 })
	}
	must("PUT", "/v1/auth", `{"enabled": true}`)
	c, err := client.New(client.Config{Servers: []string{n1.cfg.HTTP}, Token: admin, Transport: clientTransport()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	send := n1.openStream(clerk)
	expect := func(line, want string) {
		t.Helper()
		// An election may interrupt a line, and clients then repeat it.
		answer := wait.Until(t, "a final answer", func() (string, bool) {
			answer := send(line)
			return answer, !strings.Contains(answer, `"retryable":true`)
		})
		if !strings.Contains(answer, want) {
			t.Fatalf("%s gets %s, want %s", line, answer, want)
		}
	}
	open := func(id int) {
		t.Helper()
		line := fmt.Sprintf(`{"id": "open-%d", "procedure": "open", "params": {"id": "a%[1]d", "owner": "A", "balance": 5}}`, id)
		expect(line, `"committed"`)
		expect(`{"steps": [{"delete": {"table": "accounts", "key": ["'a0'"]}}]}`, "forbidden")
	}
	changes := []func(){
		func() { must("POST", "/v1/sites/west/switch", "") },
		func() {
			if _, err := c.PutSchema(t.Context(), "bank", []byte(strings.Replace(bank.Schema, "by_owner:", "by_balance: {columns: [balance]}\n      by_owner:", 1)), client.SchemaOptions{}); err != nil {
				t.Fatal(err)
			}
		},
		func() { must("POST", "/v1/sites/east/switch", "") },
	}
	open(0)
	seen := 0
	for e, err := range c.Changes(t.Context(), "bank", client.ChangesOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(e.ID, "open-") {
			continue
		}
		if !strings.HasSuffix(e.ID, fmt.Sprint("open-", seen)) {
			t.Fatalf("the feed has %s after %d lines", e.ID, seen)
		}
		if seen++; seen > len(changes) {
			break
		}
		changes[seen-1]()
		open(seen)
	}
	must("DELETE", "/v1/auth/tokens/ann", "")
	awaits(t, "the stream ends", func() bool { return strings.Contains(send(`{"steps": []}`), "unauthenticated") })
}
