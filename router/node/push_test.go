package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"lockstep/router/push"
	"lockstep/router/tasks"
)

// pushReceiver records the values that it accepts. Each node sends its name as a secret.
type pushReceiver struct {
	mu      sync.Mutex
	values  map[string][]int // by group
	cutOff  string           // a node that gets no responses
	refuses int              // a value that gets status 500
}

func (r *pushReceiver) ServeHTTP(w http.ResponseWriter, rq *http.Request) {
	var m struct {
		Group string
		Value struct{ N int }
	}
	err := json.NewDecoder(rq.Body).Decode(&m)
	r.locked(func() {
		switch {
		case rq.Header.Get("Node") == r.cutOff:
			panic(http.ErrAbortHandler)
		case err != nil || m.Value.N == r.refuses:
			w.WriteHeader(http.StatusInternalServerError)
		default:
			r.values[m.Group] = append(r.values[m.Group], m.Value.N)
		}
	})
}

func (r *pushReceiver) locked(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

const pushKeys = 5

// expect waits for the values from…to, each once and in the order of its key, and forgets them.
func (r *pushReceiver) expect(t *testing.T, group string, from, to int) {
	t.Helper()
	var got, want []int
	for n := from; n <= to; n++ {
		want = append(want, n)
	}
	awaits(t, fmt.Sprintf("the values %d to %d of %s", from, to, group), func() bool {
		r.locked(func() { got, r.values[group] = append(got, r.values[group]...), nil })
		return len(got) >= len(want)
	})
	for _, list := range [][]int{got, want} {
		slices.SortStableFunc(list, func(a, b int) int { return a%pushKeys - b%pushKeys })
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func TestSlowPushDelivery(t *testing.T) {
	t.Parallel()
	receiver := &pushReceiver{values: map[string][]int{}}
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	nodes := map[string]*member{}
	var join []string
	for _, name := range []string{"n1", "n2", "n3"} {
		m := newMember(t, name, join...)
		m.cfg.Secrets = push.Secrets{"node": name}
		if name != "n1" {
			m.cfg.WebhookHosts = []string{server.Listener.Addr().String()}
		}
		m.start()
		m.awaitReady()
		nodes[name], join = m, []string{m.cfg.Raft}
	}
	n1 := nodes["n1"]
	const consumer, task = "/topics/orders/consumers/Billing", "/v1/tasks/push:orders:Billing?group="
	const shop, fork = "/v1/groups/shop", "/v1/groups/fork"
	send := func(from, to int) {
		var lines []byte
		for n := from; n <= to; n++ {
			lines = fmt.Appendf(lines, `{"key": "k%d", "value": {"n": %d}}`+"\n", n%pushKeys, n)
		}
		if status, _, text := n1.ask("POST", shop+"/topics/orders", "application/x-ndjson", lines); status != http.StatusOK {
			t.Fatal(text)
		}
	}
	shows := func(path, text string) {
		t.Helper()
		awaits(t, path+" with "+text, func() bool { return strings.Contains(n1.must("GET", path, ""), text) })
	}
	n1.must("POST", "/v1/groups", `{"name": "shop", "nodes": ["n1", "n2", "n3"]}`)
	n1.must("PUT", shop+"/schema", `{"topics": {"orders": {"value": {"n": "int"}}}}`)

	t.Log("a node that doesn't list the host sends nothing, and loses the task if the policies allow it")
	n1.must("PUT", "/v1/policies/pin", `{"policy": "pin", "task": "push:*", "require": ["node.name == 'n1'"]}`)
	n1.must("PUT", shop+consumer, fmt.Sprintf(`{"push": {"url": %q, "headers": {"Node": "${node}"}}}`, server.URL))
	send(1, 50)
	shows("/v1/tasks", `"phase":"refused"`)
	shows("/v1/status", "tasks.webhook_hosts")
	shows(shop+consumer, `"waiting":50`)
	n1.must("POST", "/v1/placements/explain", `{"group": "shop", "task": "push:orders:Billing"}`)
	n1.must("DELETE", "/v1/policies/pin", "")
	receiver.expect(t, "shop", 1, 50)

	t.Log("a failed message holds back its key")
	receiver.locked(func() { receiver.refuses = 51 })
	send(51, 100)
	shows(shop+consumer, `"acknowledged":90`)
	shows(shop+consumer, "answered 500")

	t.Log("a fork sends nothing until it is resumed")
	n1.restore(fork+"/restore?from=shop", nil)
	receiver.locked(func() { receiver.refuses = 0 })
	receiver.expect(t, "shop", 51, 100)
	awaits(t, "the fork's paused task", func() bool {
		e := n1.task(task + "fork").Execution
		return e != nil && e.Phase == tasks.PhasePaused
	})
	receiver.expect(t, "fork", 1, 0)
	n1.must("POST", fork+consumer+"/seek", `{"from": "start"}`)
	n1.must("POST", fork+consumer+"/resume", "")
	receiver.expect(t, "fork", 1, 100)
	n1.must("DELETE", fork+consumer, "")

	t.Log("the task leaves a node that can't reach the receiver")
	holder := n1.task(task + "shop").Holder
	receiver.locked(func() { receiver.cutOff = holder })
	send(101, 150)
	receiver.expect(t, "shop", 101, 150)
	receiver.locked(func() { receiver.cutOff = "" })

	t.Log("a stopping node hands the task over without duplicates")
	last := nodes[n1.task(task+"shop").Holder]
	send(151, 400)
	last.stop()
	receiver.expect(t, "shop", 151, 400)

	t.Log("the task ends with its consumer")
	n1.refuses("DELETE", "/v1/tasks/push:orders:Billing", "", 422, "invalid", "ends with its consumer")
	n1.must("DELETE", shop+consumer, "")
	n1.refuses("GET", task+"shop", "", 404, "not_found", "no such push consumer")
	awaits(t, "a status without the task", func() bool { return !strings.Contains(n1.must("GET", "/v1/status", ""), `"task":"push:`) })
}
