package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/node"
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
	n1.restore(fork+"/restore?history=true&from=shop", nil)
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

// pushTo starts a node whose consumer pushes to answer, which returns the status for a message.
func pushTo(t *testing.T, format uint32, answer func(n int) int) *member {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, rq *http.Request) {
		var m struct{ Value struct{ N int } }
		if err := json.NewDecoder(rq.Body).Decode(&m); err == nil {
			w.WriteHeader(answer(m.Value.N))
		}
	}))
	t.Cleanup(server.Close)
	// The server is the proxy too, so nothing else can answer for this name.
	m := cluster(t, 1, 1, func(cfg *node.Config) {
		cfg.WebhookHosts, cfg.WebhookProxy = []string{"receiver.test"}, server.URL
		node.KnowFormat(cfg, format)
	})[0]
	m.awaitFormat(format)
	m.createQueue(`"n1"`)
	m.must("PUT", queueWork, `{"push": {"url": "http://receiver.test/"}}`)
	return m
}

func TestPushPassesAHangingMessageAndPausesAtGone(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{engine.FormatGuards - 1, engine.FormatGuards} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) { passesAndPauses(t, format) })
	}
}

func passesAndPauses(t *testing.T, format uint32) {
	t.Parallel()
	var fixed atomic.Bool
	release := make(chan struct{}, 1)
	defer close(release)
	m := pushTo(t, format, func(n int) int {
		switch {
		case fixed.Load() || n == 2:
			return http.StatusOK
		case n == 1:
			<-release
			return http.StatusInternalServerError
		}
		return http.StatusGone
	})
	m.appendJobs(`{"value": {"n": 1}}`)
	m.appendJobs(`{"value": {"n": 2}}`)
	m.awaitText(queueWork, `"leased":1,"acknowledged":1`)

	m.appendJobs(`{"value": {"n": 3}}`)
	m.awaitText(queueWork, `"paused":true`)
	release <- struct{}{} // a later failure must not hide the cause of the pause
	m.awaitText(queueWork, `"leased":0`)
	fixed.Store(true)
	m.stop()
	m.start()
	m.awaitReady()
	m.awaitText("/v1/status", "its receiver answered 410 Gone")
	m.awaitText("/v1/status", "lockstep consumer resume queue jobs work")
	m.awaitText(queueWork, `"waiting":2`)
	m.must("POST", queueWork+"/resume", "")
	m.awaitText(queueWork, `"acknowledged":3`)
	if text := m.must("POST", queueWork+"/pause", ""); strings.Contains(text, "410 Gone") != (format < engine.FormatGuards) {
		t.Errorf("a later pause shows %s", text)
	}
}

func TestAHeldAcknowledgementWaitsForABarrierWithoutWriting(t *testing.T) {
	t.Parallel()
	arrived, barred := make(chan struct{}, 2), make(chan struct{})
	m := pushTo(t, engine.FormatGuards, func(int) int {
		arrived <- struct{}{}
		<-barred
		return http.StatusOK
	})
	m.appendJobs(`{"value": {"n": 1}}`)
	<-arrived
	m.must("POST", "/v1/groups/queue/transactions", `{"id": "cut", "hold": "3500ms", "parts": [{"group": "queue", "barrier": true}]}`)
	before := m.Follows("queue").Index
	close(barred)
	m.awaitText(queueWork, `"acknowledged":1`)
	// Up to 20 tries renew the claim in the first second.
	if entries := m.Follows("queue").Index - before; entries > 35 {
		t.Errorf("the log grew by %d entries", entries)
	}
}

// An unanswered request may be the start of an outage, in which every further message would die.
// Format 6 would have to send repeats to reach an untried message, which uses up their attempts.
func TestPushRisksNoMessageThatHasFewAttempts(t *testing.T) {
	t.Parallel()
	for format, attempts := range map[uint32]int{engine.FormatGuards: 1, engine.FormatGuards - 1: 2} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) { risksNoMessage(t, format, attempts) })
	}
}

func risksNoMessage(t *testing.T, format uint32, attempts int) {
	t.Parallel()
	var silent atomic.Bool
	var failures atomic.Int64
	m := pushTo(t, format, func(n int) int {
		if silent.Load() {
			t.Error("a message was sent while the receiver was silent")
		}
		switch n {
		case 1:
			silent.Store(true)
			<-time.After(time.Second)
			silent.Store(false)
		case 2:
			failures.Add(1)
			return http.StatusInternalServerError
		}
		return http.StatusOK
	})
	m.must("PUT", queueWork, fmt.Sprintf(`{"attempts": %d, "push": {"url": "http://receiver.test/"}}`, attempts))
	for n := range 3 {
		m.appendJobs(fmt.Sprintf(`{"value": {"n": %d}}`, n+1))
	}
	m.awaitText(queueWork, fmt.Sprintf(`"waiting":0,"leased":0,"acknowledged":2,"redelivered":%d,"dead":1`, attempts-1))
	if got := failures.Load(); got != int64(attempts) {
		t.Errorf("a message with %d attempts was sent %d times", attempts, got)
	}
}

func TestPushWithABrokenFilterWaitsWithoutWriting(t *testing.T) {
	t.Parallel()
	receiver := &pushReceiver{values: map[string][]int{}, cutOff: "nobody"}
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	m := cluster(t, 1, 1, func(cfg *node.Config) { cfg.WebhookHosts = []string{server.Listener.Addr().String()} })[0]
	m.must("POST", "/v1/groups", `{"name": "queue", "nodes": ["n1"]}`)
	consume := func(filter string) {
		m.must("PUT", queueWork, fmt.Sprintf(`{"filter": %q, "push": {"url": %q}}`, filter, server.URL))
	}
	execution := func(phase tasks.Phase, detail string) {
		t.Helper()
		awaits(t, "a task that is "+string(phase), func() bool {
			e := m.task("/v1/tasks/" + push.TaskName("jobs", "work") + "?group=queue").Execution
			return e != nil && e.Phase == phase && strings.Contains(e.Detail, detail)
		})
	}
	m.must("PUT", "/v1/groups/queue/schema", `{"topics": {"jobs": {"value": {"n": "int", "x": "double"}}}}`)
	consume("value.x / 4.0 > 2.0")
	execution(tasks.PhaseRunning, "")
	m.must("PUT", "/v1/groups/queue/schema", `{"topics": {"jobs": {}}}`)
	before := m.queueRevision()
	m.appendJobs(`{"value": {"n": 1, "x": 10}}`)
	execution(tasks.PhaseWaiting, "give it another filter")
	if got := m.queueRevision(); got != before+1 {
		t.Errorf("the group went from revision %d to %d with one append", before, got)
	}
	consume("double(value.x) > 8.0")
	receiver.expect(t, "queue", 1, 1)
}

func TestWorkThatIsDueWaitsForABarrierWithoutWriting(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.createQueue(`"n1"`)
	const transactions = "/v1/groups/queue/transactions"
	m.must("PUT", "/v1/groups/queue/schema", `{"topics": {"jobs": {"value": {"n": "int"}}},
		"procedures": {"remind": {"steps": [{"emit": {"topic": "jobs", "value": "{'n': 2}"}}]}}}`)
	m.must("PUT", queueWork, "{}")
	m.appendJobs(`{"value": {"n": 1}}`)
	m.must("POST", queueWork+"/retry", fmt.Sprintf(`{"receipts": [%q], "after": "1s"}`, m.leaseJob("").Receipt))
	m.must("POST", transactions, `{"steps": [{"later": {"id": "'r'", "in": "1s", "call": "remind"}}]}`)
	m.must("POST", transactions, `{"id": "cut", "hold": "2500ms", "parts": [{"group": "queue", "barrier": true}]}`)
	before := m.Follows("queue").Index
	awaits(t, "the delayed call's message", func() bool { return strings.Contains(m.must("GET", queueWork, ""), `"waiting":2`) })
	if entries := m.Follows("queue").Index - before; entries > 15 {
		t.Errorf("the log grew by %d entries", entries)
	}
}
