package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/node"
)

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
	awaits(t, "the cluster has its format", func() bool { return m.format().Version == format })
	m.createQueue(`"n1"`)
	m.must("PUT", queueWork, `{"push": {"url": "http://receiver.test/"}}`)
	return m
}

func (m *member) awaitText(t *testing.T, path, text string) {
	t.Helper()
	awaits(t, fmt.Sprintf("%s with %s", path, text), func() bool { return strings.Contains(m.must("GET", path, ""), text) })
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
	m.awaitText(t, queueWork, `"leased":1,"acknowledged":1`)

	m.appendJobs(`{"value": {"n": 3}}`)
	m.awaitText(t, queueWork, `"paused":true`)
	release <- struct{}{} // a later failure must not hide the cause of the pause
	m.awaitText(t, queueWork, `"leased":0`)
	fixed.Store(true)
	m.stop()
	m.start()
	m.awaitReady()
	m.awaitText(t, "/v1/status", "its receiver answered 410 Gone")
	m.awaitText(t, "/v1/status", "lockstep consumer resume queue jobs work")
	m.awaitText(t, queueWork, `"waiting":2`)
	m.must("POST", queueWork+"/resume", "")
	m.awaitText(t, queueWork, `"acknowledged":3`)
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
	m.awaitText(t, queueWork, `"acknowledged":1`)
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
	m.awaitText(t, queueWork, fmt.Sprintf(`"waiting":0,"leased":0,"acknowledged":2,"redelivered":%d,"dead":1`, attempts-1))
	if got := failures.Load(); got != int64(attempts) {
		t.Errorf("a message with %d attempts was sent %d times", attempts, got)
	}
}
