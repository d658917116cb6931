package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"lockstep/cmd/lockstep/dev"
	"lockstep/txlog/testkit/wait"
)

// shopAt creates the group shop with two topics. It returns a function for requests below its topics.
func shopAt(t *testing.T, info dev.Info) func(method, path, body string) string {
	send := func(method, path, body string) string {
		t.Helper()
		rq, err := http.NewRequestWithContext(t.Context(), method, "http://"+info.Nodes[0].HTTP+"/v1/groups"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		rq.Close = true
		rq.Header.Set("Content-Type", "application/json")
		rs, err := http.DefaultClient.Do(rq)
		if err != nil {
			t.Fatal(err)
		}
		defer rs.Body.Close()
		text, err := io.ReadAll(rs.Body)
		if err != nil || rs.StatusCode/100 != 2 {
			t.Fatalf("%s %s: %v %s", method, path, err, text)
		}
		return string(text)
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
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, rq *http.Request) {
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
	}))
	t.Cleanup(receiver.Close)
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
		if err := json.Unmarshal([]byte(must(t, "task", "get", "push:orders:billing", "--group", "shop", "-o", "json", "--server", addresses(info))), &task); err != nil {
			t.Fatal(err)
		}
		return task.Holder
	}
	killed := holder()
	for _, n := range info.Nodes {
		if n.Name == killed {
			if err := syscall.Kill(n.PID, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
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
