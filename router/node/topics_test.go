package node_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
)

const (
	queueSchema = `{"topics": {"jobs": {"value": {"n": "int"}}, "failed": {}, "small": {"max_size": "1MiB"}}}`
	queueTopics = "/v1/groups/queue/topics"
	queueJobs   = queueTopics + "/jobs"
	queueWork   = queueJobs + "/consumers/work"
)

type leasedJob struct {
	ID, Receipt string
	Attempt     int
	Value       struct{ N int }
}

func (j leasedJob) receipts() string { return fmt.Sprintf(`{"receipts": [%q]}`, j.Receipt) }

func (m *member) createQueue(nodes string) {
	m.must("POST", "/v1/groups", `{"name": "queue", "nodes": [`+nodes+`]}`)
	m.must("PUT", "/v1/groups/queue/schema", queueSchema)
}

// neglectTopic makes a nearly full topic whose consumer soon has a dead letter.
func (m *member) neglectTopic() {
	m.createQueue(`"n1"`)
	m.must("PUT", queueTopics+"/small/consumers/slow", `{"attempts": 1, "lease": "100ms"}`)
	for range 30 {
		m.must("POST", queueTopics+"/small", fmt.Sprintf(`{"value": "%30000d"}`, 0))
	}
	m.must("POST", queueTopics+"/small/consumers/slow/receive", "")
}

// leaseJob receives exactly one message. It may be called from any goroutine.
func (m *member) leaseJob(body string) leasedJob {
	m.t.Helper()
	_, text := m.as("", "POST", queueWork+"/receive", body)
	var got struct{ Messages []leasedJob }
	if err := json.Unmarshal([]byte(text), &got); err != nil || len(got.Messages) != 1 {
		m.t.Errorf("receive %s: %s", body, text)
		return leasedJob{}
	}
	return got.Messages[0]
}

func (m *member) appendJobs(lines string) string {
	_, _, text := m.ask("POST", queueJobs, ndjson, []byte(lines))
	return text
}

func (m *member) queueRevision() (revision int) {
	_, h, _ := m.ask("GET", queueTopics, "", nil)
	if _, err := fmt.Sscan(h.Get("Lockstep-Revision"), &revision); err != nil {
		m.t.Fatal(err)
	}
	return revision
}

// Every node gives the same answers, with or without a copy.
func TestSlowTopicsAtAnyNode(t *testing.T) {
	t.Parallel()
	for i, name := range []string{"with a copy", "without a copy"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := cluster(t, i+1, 1)[i]
			m.createQueue(`"n1"`)
			m.must("PUT", queueWork, `{"attempts": 2, "dead_letters": "failed"}`)
			checkTopicRefusals(t, m)
			checkAppendAndRead(t, m)
			checkLeases(t, m)
			checkLongPolls(t, m)
			checkFilteredReceive(t, m)
			checkTopicRights(t, m)
		})
	}
}

func checkTopicRefusals(t *testing.T, m *member) {
	m.refuses("POST", queueTopics+"/none", `{"value": 1}`, 404, "unknown_topic", "none")
	m.refuses("GET", queueTopics+"/none", "", 404, "unknown_topic", "none")
	m.refuses("POST", queueJobs+"/consumers/none/receive", "", 404, "unknown_consumer", "none")
	m.refuses("POST", queueJobs+"/consumers/none/pause", "", 404, "unknown_consumer", "none")
	m.refuses("POST", queueJobs, `{"value": {"n": true}}`, 422, "invalid", "/value/n")
	m.refuses("POST", queueJobs, `{"valeu": 1}`, 400, "malformed", "/valeu")
	m.refuses("GET", queueJobs+"?offset=7", "", 422, "invalid", "offset")
	m.refuses("PUT", queueWork, `{"mode": "fast"}`, 422, "invalid", "mode")
	m.refuses("PUT", queueWork, `{"filter": "value.m == 1"}`, 422, "invalid", "/filter")
	m.refuses("PUT", queueWork, `{"from": "middle"}`, 422, "invalid", "/from")
	m.refuses("POST", queueWork+"/receive", `{"max": 0}`, 422, "invalid", "/max")
	m.refuses("POST", queueWork+"/receive", `{"wait": "1d"}`, 422, "invalid", "to 5m")
	m.refuses("POST", queueWork+"/ack", "", 422, "invalid", "/receipts")
	wantParts(t, m.appendJobs(`{"value": {"n": 1}}`+"\n\n{}"), "line 3: /value")
}

func checkAppendAndRead(t *testing.T, m *member) {
	rs, err := (&http.Client{Timeout: patience}).Get("http://" + m.cfg.HTTP + queueJobs + "?from=0&limit=2")
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	first := m.postKeyed("a", queueJobs, `{"value": {"n": 1}, "id": "one"}`)
	wantParts(t, first, `"appended":1`, `"first_offset":0`, `"id":"one"`)
	wantParts(t, m.postKeyed("a", queueJobs, `{"id":"one","value":{"n":1}}`), first)
	wantParts(t, m.postKeyed("a", queueJobs, `{"value": {"n": 2}}`), "idempotency_key_reused")
	wantParts(t, m.appendJobs(`{"value": {"n": 1}, "id": "one"}`+"\r\n"+`{"value": {"n": 2}, "key": "k"}`), `"appended":1,"duplicates":1`)
	followed, err := io.ReadAll(rs.Body)
	stored := m.must("GET", queueJobs+"?follow=false", "")
	if err != nil || strings.Count(stored, "\n") != 2 {
		t.Errorf("%v: %s", err, stored)
	}
	wantParts(t, string(followed), strings.Fields(stored)...)
	wantParts(t, m.must("GET", queueJobs+"?offset=1&limit=1", ""), `"key":"k","value":{"n":2}`)
}

func checkLeases(t *testing.T, m *member) {
	held, lost := m.leaseJob(""), m.leaseJob(`{"lease": "200ms"}`)
	again := m.leaseJob(`{"wait": "30s"}`)
	if again.ID != lost.ID || again.Attempt != 2 {
		t.Errorf("%+v came back as %+v", lost, again)
	}
	_, text := m.as("", "POST", queueWork+"/ack", fmt.Sprintf(`{"receipts": [%q, %q]}`, held.Receipt, lost.Receipt))
	wantParts(t, text, `"code":"lease_lost","outcome":"applied"`, `"receipts":["`+lost.Receipt+`"]`)
	_, text = m.as("", "POST", queueWork+"/ack", fmt.Sprintf(`{"receipts": [%q]}`, again.ID))
	wantParts(t, text, `"code":"lease_lost"`, `is no receipt`)
	m.refuses("POST", queueWork+"/ack", `{"count": false, `+again.receipts()[1:], 422, "invalid", "/count")
	m.must("POST", queueWork+"/retry", `{"count": false, `+again.receipts()[1:])
	again = m.leaseJob(`{"wait": "30s"}`)
	m.must("POST", queueWork+"/retry", `{"reason": "broken", `+again.receipts()[1:])
	wantParts(t, m.must("GET", queueTopics+"/failed?from=0&limit=1", ""), `"attempts":3,"reason":"broken"`)
	wantParts(t, m.must("POST", queueWork+"/redrive", ""), `"count":1`)
	m.must("POST", queueWork+"/ack", m.leaseJob(`{"wait": "30s"}`).receipts())
	wantParts(t, m.must("GET", queueWork, ""), `"waiting":0,"leased":0,"acknowledged":2`)
}

func checkLongPolls(t *testing.T, m *member) {
	// A worker that hangs up stops waiting.
	conn, err := net.Dial("tcp", m.cfg.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "POST %s/receive HTTP/1.1\r\nHost: %s\r\nContent-Length: 13\r\n\r\n"+`{"wait":"5m"}`, queueWork, m.cfg.HTTP)
	_ = conn.(*net.TCPConn).CloseWrite()
	_ = conn.SetDeadline(time.Now().Add(patience))
	status, _ := bufio.NewReader(conn).ReadString('\n')
	wantParts(t, status, "200 OK")

	const workers = 40
	before, began := m.queueRevision(), time.Now()
	got := make(chan leasedJob, workers)
	for range workers {
		go func() { got <- m.leaseJob(`{"wait": "1m"}`) }()
	}
	m.awaitMetric(fmt.Sprint("lockstep_http_in_flight ", workers+1))
	wantParts(t, m.must("POST", queueWork+"/receive", `{"wait": "200ms"}`), `{"messages":[],"lease":"30s"}`)
	for n := range workers {
		m.must("POST", queueJobs, fmt.Sprintf(`{"value": {"n": %d}}`, n))
		if job := <-got; job.Value.N != n {
			t.Errorf("message %d: %+v", n, job)
		}
	}
	housekeeping := 5 + int(3*time.Since(began).Seconds())
	if logged := m.queueRevision() - before; logged > 2*workers+housekeeping {
		t.Errorf("%d messages for waiting workers took %d transactions", workers, logged)
	}
}

// A receive that takes several operations is still repeatable.
func checkFilteredReceive(t *testing.T, m *member) {
	const picky = queueJobs + "/consumers/picky"
	m.must("PUT", picky, `{"from": "end", "filter": "value.n == 7"}`)
	m.must("PUT", picky, `{"filter": "value.n == 7"}`)
	_, moved := m.as("", "PUT", picky, `{"from": "start"}`)
	wantParts(t, moved, `"conflict"`, "use seek")
	m.appendJobs(strings.Repeat(`{"value": {"n": 0}}`+"\n", 49_000) + strings.Repeat(`{"value": {"n": 7}}`+"\n", 2))
	first := m.postKeyed("r", picky+"/receive", "")
	wantParts(t, first, `"value":{"n":7}`)
	wantParts(t, m.postKeyed("r", picky+"/receive", `{"wait": "1s"}`), first)
	if n := strings.Count(m.must("GET", queueJobs+"?follow=false&offset=42", ""), "\n"); n != 49_002 {
		t.Errorf("read %d messages", n)
	}
}

func checkTopicRights(t *testing.T, m *member) {
	hook, push := queueTopics+"/small/consumers/hook", `{"push": {"url": "http://`+m.cfg.HTTP+`/healthz", "headers": {"X-Key": "private"}}}`
	m.must("PUT", hook, push)
	m.must("PUT", "/v1/roles/handler", `{"role": "handler", "group": "queue", "consume": ["small", {"topic": "jobs", "consumer": "work"}]}`)
	admin, worker := m.grant("", "root", "admin"), m.grant("", "ann", "handler")
	m.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
	for _, c := range [][4]string{
		{"POST", queueWork + "/receive", "", `"receipt"`},
		{"POST", queueJobs + "/consumers/picky/receive", "", "forbidden"},
		{"POST", queueWork + "/receive", `{"ack": ["x"]}`, `"lost":["x"]`},
		{"POST", queueJobs + "/consumers/picky/receive", `{"ack": ["x"]}`, "forbidden"},
		{"POST", hook + "/receive", `{"ack": ["x"]}`, "webhook"},
		{"POST", queueJobs, `{"value": {"n": 1}}`, "forbidden"},
		{"GET", queueJobs + "?limit=1&from=0", "", "forbidden"},
		{"DELETE", queueWork, "", "forbidden"},
		{"GET", queueTopics + "/failed/consumers", "", "forbidden"},
		{"GET", queueTopics, "", `{"topics":[{"name":"jobs"`},
		{"GET", hook, "", `"X-Key":"(hidden)"`},
		{"POST", hook + "/receive", "", "webhook"},
		{"POST", hook + "/resume", "", "forbidden"},
		{"PUT", hook + "2", push, "forbidden"},
		{"PUT", hook + "2", "", `"name":"hook2"`},
	} {
		if _, text := m.as(worker, c[0], c[1], c[2]); !strings.Contains(text, c[3]) {
			t.Errorf("%v: %s", c, text)
		}
	}
	// A request with a key may have acknowledged its receipts before the caller lost the right.
	m.files(t).send("POST", queueJobs+"/consumers/picky/receive", ackingJobs("x"), bearer(worker), "Idempotency-Key: k").is(403, `"outcome":"unknown"`)
}

// The next primary expires leases and releases delayed messages, although nobody writes.
func TestTopicsAfterAFailover(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3, 1)
	m := nodes[0]
	m.createQueue(`"n1", "n2", "n3"`)
	m.handOver("queue", "n3")
	m.must("PUT", queueWork, "")
	m.appendJobs(`{"value": {"n": 1}}` + "\n" + `{"value": {"n": 2}, "delay": "2s"}`)
	m.leaseJob(`{"lease": "1s"}`)
	nodes[2].crash()
	awaits(t, "a new primary", func() bool {
		status, _ := m.as("", "GET", queueWork, "")
		return status == 200
	})
	attempts := map[int]int{}
	for range 2 {
		job := m.leaseJob(`{"wait": "1m"}`)
		attempts[job.Value.N] = job.Attempt
	}
	if attempts[1] != 2 || attempts[2] != 1 {
		t.Errorf("attempts by message: %v", attempts)
	}
}

func TestTopicsInTheStatus(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2, 1)
	m := nodes[1]
	m.neglectTopic()
	m.untilStatus("the topic's troubles", func(s *api.ClusterStatus) bool {
		return trouble(s, "% full") != nil && trouble(s, "has dead letters: 1") != nil
	})
	nodes[0].awaitMetric(`lockstep_consumer_dead{consumer="slow",group="queue",topic="small"} 1`)
	m.refuses("POST", queueTopics+"/small", fmt.Sprintf(`{"value": "%200000d"}`, 0), 409, "topic_full", "small")
}

func TestDeadMessagesWithoutATopic(t *testing.T) {
	inBothFormats(t, 2, func(t *testing.T, all []*member, guarded bool) {
		m := all[1] // it has no copy
		m.createQueue(`"n1"`)
		m.must("PUT", queueWork, `{"attempts": 1}`)
		m.appendJobs(`{"value": {"n": 1}, "id": "a"}` + "\n" + `{"value": {"n": 2}}`)
		for range 2 {
			job := m.leaseJob("")
			m.must("POST", queueWork+"/retry", `{"reason": "broken", `+job.receipts()[1:])
			m.refuses("POST", queueWork+"/ack", job.receipts(), 409, "lease_lost", "1 of 1 receipts are no longer valid: their messages are dead")
		}
		m.refuses("POST", queueWork+"/ack", `{"receipts": ["jobs:other:0:4:0"]}`, 409, "lease_lost", "another topic or consumer")
		m.refuses("POST", queueWork+"/ack", `{"receipts": ["a"]}`, 409, "lease_lost", "is no receipt")
		m.refuses("POST", queueWork+"/ack", `{"receipts": ["jobs:work:9:9:0"]}`, 409, "lease_lost", `acknowledged, discarded, given to another worker or taken back"`)
		wantParts(t, m.must("GET", queueWork+"/dead?limit=1", ""), `{"id":"a","offset":0,`, `"consumer":"work","id":"a"`, `"more":true,"total":2`)
		wantParts(t, m.must("GET", queueWork+"/dead?limit=1&offset=1", ""), `"value":{"n":2}`, `"more":false`)
		wantParts(t, m.must("GET", queueWork+"/dead", ""), `"value":{"n":1}`, `"value":{"n":2}`)
		m.refuses("GET", queueWork+"/dead?limit=1001", "", 400, "malformed", "limit")
		m.refuses("GET", queueWork+"/dead?offset=a", "", 400, "malformed", "offset")
		m.refuses("GET", queueJobs+"/consumers/none/dead", "", 404, "unknown_consumer", "none")
		m.refuses("POST", queueWork+"/discard", "", 422, "invalid", "/offsets")
		m.refuses("POST", queueWork+"/discard", `{"offsets": [0`+strings.Repeat(",0", 1000)+`]}`, 422, "invalid", "/offsets")
		if !guarded {
			m.refuses("POST", queueWork+"/discard", `{"offsets": [0]}`, 422, "invalid", "lockstep cluster format 7")
			return
		}
		m.refuses("POST", queueWork+"/discard", `{"offsets": [0, 2]}`, 409, "conflict", "offset 2")

		m.must("PUT", queueJobs+"/consumers/hook", `{"from": "end", "push": {"url": "http://`+m.cfg.HTTP+`/healthz"}}`)
		m.must("PUT", "/v1/roles/working", `{"role": "working", "group": "queue", "consume": [{"topic": "jobs", "consumer": "work"}]}`)
		m.must("PUT", "/v1/roles/reading", `{"role": "reading", "group": "queue", "read": [{"topic": "jobs"}]}`)
		m.must("PUT", "/v1/roles/owning", `{"role": "owning", "group": "queue", "consume": ["jobs"]}`)
		admin, worker, reader, owner := m.grant("", "root", "admin"), m.grant("", "ann", "working"), m.grant("", "ben", "reading"), m.grant("", "eve", "owning")
		m.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		for _, c := range [][5]string{
			{worker, "GET", queueWork + "/dead", "", "forbidden"},
			{reader, "GET", queueWork + "/dead", "", `"reason":"(hidden)"`},
			{owner, "GET", queueWork + "/dead", "", `"attempts":1,"reason":"broken"`},
			{worker, "POST", queueWork + "/discard", `{"offsets": [0]}`, "forbidden"},
			{reader, "POST", queueWork + "/discard", `{"offsets": [0]}`, "forbidden"},
			{owner, "POST", queueJobs + "/consumers/hook/discard", `{"offsets": [0]}`, "forbidden"},
			{owner, "POST", queueWork + "/discard", `{"offsets": [0]}`, `"count":1`},
			{owner, "GET", queueWork, "", `"dead":1`},
		} {
			if _, text := m.as(c[0], c[1], c[2], c[3]); !strings.Contains(text, c[4]) {
				t.Errorf("%v: %s", c[1:], text)
			}
		}
	})
}
