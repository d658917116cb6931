package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/node"
)

// ackingJobs returns the body of a receive that acknowledges messages.
func ackingJobs(receipts ...string) string {
	list, _ := json.Marshal(receipts) // strings always fit
	return fmt.Sprintf(`{"wait": "5m", "ack": %s}`, list)
}

// closeQueue closes the update window of the group queue.
func (m *member) closeQueue() {
	now := time.Now().UTC()
	m.must("PUT", "/v1/groups/queue/settings", fmt.Sprintf(`{"update_windows": [{"deny": "updates", "from": %q, "to": %q}]}`,
		now.Add(-time.Hour).Format("15:04"), now.Add(time.Hour).Format("15:04")))
	m.awaitRedrive(`"code":"held"`)
}

// awaitRedrive waits until a request without effect has a certain answer.
func (m *member) awaitRedrive(part string) {
	awaits(m.t, part, func() bool {
		_, text := m.as("", "POST", queueWork+"/redrive", "")
		return strings.Contains(text, part)
	})
}

// workOnJobs appends some jobs and leases the first. It returns a receive that acknowledges it under one key.
func (m *member) workOnJobs(consumer string, jobs int) (receive func() string) {
	m.createQueue(`"n1"`)
	m.must("PUT", "/v1/groups/queue/schema", strings.Replace(queueSchema, `"int"`, `"int", "note?": "string"`, 1))
	m.must("PUT", queueWork, consumer)
	m.appendJobs(strings.Repeat(`{"value": {"n": 1}}`+"\n", jobs))
	body := ackingJobs(m.leaseJob("").Receipt)
	return func() string { return m.postKeyed("a", queueWork+"/receive", body) }
}

func TestAReceiveAcknowledges(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		format uint32
		at     int
	}{"in one item": {engine.FormatGuards, 0}, "in an older format": {engine.FormatFiles, 0}, "without a copy": {engine.FormatGuards, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := cluster(t, x.at+1, 1, func(cfg *node.Config) { node.KnowFormat(cfg, x.format) })[x.at]
			m.createQueue(`"n1"`)
			m.must("PUT", queueWork, `{"lease": "1h"}`)
			m.appendJobs(strings.Repeat(`{"value": {"n": 1}, "key": "k"}`+"\n", 4))
			first := m.leaseJob(`{"ack": []}`)

			// The acknowledgement makes way for the next message of its key, and a retry changes nothing.
			answer := m.postKeyed("a", queueWork+"/receive", ackingJobs(first.Receipt, "wrong"))
			wantParts(t, answer, `"offset":1`, `"acknowledged":1,"lost":["wrong"]`)
			wantParts(t, m.postKeyed("a", queueWork+"/receive", ackingJobs(first.Receipt, "wrong")), answer)
			wantParts(t, m.postKeyed("a", queueWork+"/receive", ackingJobs(first.Receipt)), "idempotency_key_reused")
			second := strings.Trim(fieldIn(answer, "receipt"), `"`)
			m.refuses("POST", queueWork+"/receive", ackingJobs(make([]string, 1001)...), 422, "invalid", "/ack")
			m.refuses("POST", queueJobs+"/consumers/none/receive", ackingJobs(second), 404, "unknown_consumer", "none")

			// Neither a pause nor a closed window keeps an acknowledgement waiting.
			m.must("POST", queueWork+"/pause", "")
			wantParts(t, m.must("POST", queueWork+"/receive", ackingJobs(second)), `{"messages":[],"lease":"1h","acknowledged":1,"lost":[]}`)
			m.must("POST", queueWork+"/resume", "")
			third := m.leaseJob("")
			m.closeQueue()
			for range 2 {
				wantParts(t, m.postKeyed("b", queueWork+"/receive", ackingJobs(third.Receipt)), `{"messages":[],"lease":"1h","acknowledged":1,"lost":[]}`)
			}
			wantParts(t, m.must("GET", queueWork, ""), `"waiting":1,"leased":0,"acknowledged":3`)
		})
	}
}

// The first operation may spend its budget on messages that the filter skips.
func TestAReceiveThatAcknowledgesPassesFilteredMessages(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.createQueue(`"n1"`)
	m.must("PUT", queueWork, `{"filter": "value.n == 7"}`)
	const wanted = `{"value": {"n": 7}}` + "\n"
	m.appendJobs(wanted + strings.Repeat(`{"value": {"n": 0}}`+"\n", 30_000) + wanted)
	body := ackingJobs(m.leaseJob("").Receipt)
	answer := m.postKeyed("a", queueWork+"/receive", body)
	wantParts(t, answer, `"offset":30001`, `"acknowledged":1`)
	wantParts(t, m.postKeyed("a", queueWork+"/receive", body), answer)
}

func TestARetriedReceiveKeepsItsAcknowledgements(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{engine.FormatGuards - 1, engine.FormatGuards} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			m := cluster(t, 1, 0, func(cfg *node.Config) { node.KnowFormat(cfg, format) })[0]
			m.awaitFormat(format)
			receive := m.workOnJobs(`{"lease": "1h"}`, 3)
			answer := receive()
			wantParts(t, answer, `"offset":1`, `"acknowledged":1,"lost":[]`)

			m.closeQueue()
			wantParts(t, receive(), answer)
			m.must("PUT", "/v1/groups/queue/settings", `{"update_windows": []}`)
			m.awaitRedrive(`"count":0`)
			if format < engine.FormatGuards {
				m.stop()
				node.KnowFormat(&m.cfg, engine.FormatGuards)
				m.start()
				awaits(t, "the format is raised", func() bool { status, _ := m.as("", "PUT", "/v1/format", `{"version": 7}`); return status == 200 })
				m.awaitRedrive(`"count":0`) // its copy is open again
				awaits(t, "the group has the format", func() bool { return m.Follows("queue").Format == engine.FormatGuards })
			}
			wantParts(t, receive(), answer)
			wantParts(t, m.must("GET", queueWork, ""), `"waiting":1,"leased":1,"acknowledged":1`)

			m.must("DELETE", queueWork, "")
			wantParts(t, receive(), `{"messages":[],`, `"acknowledged":1,"lost":[]`)
			wantParts(t, m.postKeyed("new", queueWork+"/receive", ackingJobs("x")), "unknown_consumer", `"outcome":"not_applied"`)
			m.must("PUT", "/v1/groups/queue/schema", `{"topics": {"failed": {}}}`)
			wantParts(t, receive(), `{"messages":[],`, `"acknowledged":1,"lost":[]`)
		})
	}
}

func TestAReceiveFromAClosedWindowIsRetriedInAnOpenOne(t *testing.T) {
	t.Parallel()
	var used atomic.Uint64
	m := cluster(t, 1, 0, func(cfg *node.Config) {
		node.Disk(cfg, func() (free, total uint64) { return (100 - used.Load()) << 30, 100 << 30 })
	})[0]
	receive := m.workOnJobs(`{"lease": "1h"}`, 2)
	m.closeQueue()
	wantParts(t, receive(), `{"messages":[],"lease":"1h","acknowledged":1,"lost":[]}`)
	m.must("PUT", "/v1/groups/queue/settings", `{"update_windows": []}`)

	// Only the receive is refused, so the request as a whole has had an effect.
	used.Store(100)
	m.awaitRedrive("disk_full")
	// The first refusals come before the node's report. A late report would stop writes again after the room is back.
	awaits(t, "the disk is reported", func() bool { return m.WaitsForDisks("queue") })
	wantParts(t, receive(), "disk_full", `"outcome":"unknown"`)
	used.Store(0)
	m.awaitRedrive(`"count":0`)
	wantParts(t, receive(), `"offset":1`, `"acknowledged":1,"lost":[]`)
}

func TestAReceiveAcknowledgesDespiteABrokenFilter(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	receive := m.workOnJobs(`{"lease": "1h", "filter": "value.note == null"}`, 2)
	m.must("PUT", "/v1/groups/queue/schema", `{"topics": {"jobs": {}}}`)
	for range 2 {
		wantParts(t, receive(), `{"messages":[],"lease":"1h","acknowledged":1,"lost":[]}`)
	}
	m.refuses("POST", queueWork+"/receive", "", 422, "invalid", "another filter")
}
