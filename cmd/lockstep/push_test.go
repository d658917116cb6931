package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"

	"lockstep/cmd/lockstep/dev"
	"lockstep/txlog/testkit/wait"
)

// shopAt creates the group shop with two topics. It returns a function for requests below its topics.
func shopAt(t *testing.T, info dev.Info) func(method, path, body string) string {
	send := func(method, path, body string) string {
		t.Helper()
		status, text := request(t, method, info.Nodes[0].HTTP+"/v1/groups"+path, body, "Content-Type", "application/json")
		if status/100 != 2 {
			t.Fatalf("%s %s: %d %s", method, path, status, text)
		}
		return text
	}
	send("POST", "", fmt.Sprintf(`{"name": "shop", "copies": %d}`, len(info.Nodes)))
	send("PUT", "/shop/schema", `{"topics": {"orders": {}, "orders_dead": {}}}`)
	return func(method, path, body string) string {
		t.Helper()
		return send(method, "/shop/topics/"+path, body)
	}
}

// Only the message whose request was in progress is repeated.
func TestSlowPushSurvivesAKilledHolder(t *testing.T) {
	const messages, interrupted = 20, 7
	var mu sync.Mutex
	var got, want []int
	arrived := make(chan struct{})
	receiver := startServer(t, func(_ http.ResponseWriter, rq *http.Request) {
		var m struct{ Value, Attempt int }
		body, _ := io.ReadAll(rq.Body)
		if err := json.Unmarshal(body, &m); err != nil || rq.Header.Get("Webhook-Signature") == "" {
			t.Errorf("%v: %v %s", err, rq.Header, body)
		}
		mu.Lock()
		got = append(got, m.Value)
		mu.Unlock()
		if m.Value == interrupted && m.Attempt == 1 {
			close(arrived)
			<-rq.Context().Done()
		}
	})
	t.Setenv("LOCKSTEP_TASKS_WEBHOOK_HOSTS", receiver.Listener.Addr().String())
	t.Setenv("LOCKSTEP_TASKS_SECRETS", "key=whsec_dGVzdA==")
	_, info := startDev(t, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 3)))
	shop := shopAt(t, info)
	for n := range messages {
		shop("POST", "orders", fmt.Sprintf(`{"value": %d}`, n))
		want = append(want, n)
	}
	shop("PUT", "orders/consumers/billing", fmt.Sprintf(`{"mode": "ordered", "lease": "2s", "push": {"url": %q, "secret": "key"}}`, receiver.URL))
	wait.For(t, "the request to interrupt", arrived)

	holder := func() string {
		var task struct{ Holder string }
		decode(t, must(t, "task", "get", "push:orders:billing", "--group", "shop", "-o", "json", "--server", addresses(info)), &task)
		return task.Holder
	}
	killed := holder()
	for _, n := range info.Nodes {
		if n.Name == killed {
			kill(t, n.PID)
		}
	}
	want = slices.Insert(want, interrupted, interrupted)
	wait.Until(t, "all messages in order", func() ([]int, bool) {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(got), slices.Equal(got, want)
	})
	if holder() == killed {
		t.Errorf("%s still holds the task", killed)
	}
}
