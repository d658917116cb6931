package push

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/router/tasks"
)

// memoryQueue is a shared consumer whose messages have different keys. Like a group, it hands out
// the oldest due messages first. It is also their receiver: a message's value is its response.
type memoryQueue struct {
	Queue
	outage   atomic.Int64 // the status of all responses, unless it is 0
	requests atomic.Int64
	accepted atomic.Int64
	open     atomic.Int64 // requests
	mostOpen int64

	mu        sync.Mutex
	messages  []*memoryMessage
	paused    bool
	changed   error
	lastError string
}

type memoryMessage struct {
	Message
	due   time.Time
	taken bool
}

// These values of messages are no status.
const (
	hangs   = iota // it gets no response
	slow504        // 504 after a second
	slow200        // 200 after eight seconds
)

func (q *memoryQueue) add(n, status int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for range n {
		q.messages = append(q.messages, &memoryMessage{Message: Message{Value: []byte(strconv.Itoa(status)), Receipt: strconv.Itoa(len(q.messages))}})
	}
}

func (q *memoryQueue) RoundTrip(rq *http.Request) (*http.Response, error) {
	q.requests.Add(1)
	q.locked(func() { q.mostOpen = max(q.mostOpen, q.open.Add(1)) })
	defer q.open.Add(-1)
	var m struct{ Value int }
	if err := json.NewDecoder(rq.Body).Decode(&m); err != nil {
		return nil, err
	}
	if status := q.outage.Load(); status != 0 {
		m.Value = int(status)
	}
	<-time.After(10 * time.Millisecond)
	switch m.Value {
	case hangs:
		<-rq.Context().Done()
		return nil, rq.Context().Err()
	case slow504:
		<-time.After(time.Second)
		m.Value = http.StatusGatewayTimeout
	case slow200:
		<-time.After(8 * time.Second)
		m.Value = http.StatusOK
	}
	resp := &http.Response{StatusCode: m.Value, Header: http.Header{}, Body: http.NoBody}
	if m.Value == http.StatusTooManyRequests {
		resp.Header.Set("Retry-After", "5")
	}
	return resp, nil
}

// due calls take for the due messages, until it returns false.
func (q *memoryQueue) due(take func(*memoryMessage) bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, m := range q.messages {
		if !q.paused && !m.taken && !m.due.After(time.Now()) && !take(m) {
			return
		}
	}
}

func (m *memoryMessage) lease() Message {
	m.taken = true
	m.Attempt++
	return m.Message
}

func (q *memoryQueue) Wait(ctx context.Context, _ *Consumer) error {
	for ready := false; ctx.Err() == nil; <-time.After(20 * time.Millisecond) {
		if q.due(func(*memoryMessage) bool { ready = true; return false }); ready {
			return nil
		}
	}
	return ctx.Err()
}

func (q *memoryQueue) Receive(_ context.Context, limit int, _ time.Duration) (out []Message, _ error) {
	q.due(func(m *memoryMessage) bool {
		out = append(out, m.lease())
		return len(out) < limit
	})
	return out, nil
}

func (q *memoryQueue) ReceiveUntried(_ context.Context, _ *Consumer, _ time.Duration, newest bool) ([]Message, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	order := slices.All(q.messages)
	if newest {
		order = slices.Backward(q.messages)
	}
	for _, m := range order {
		if !q.paused && !m.taken && m.Attempt == 0 {
			return []Message{m.lease()}, nil
		}
	}
	return nil, nil
}

func (q *memoryQueue) Check(*Consumer) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.changed
}

func (q *memoryQueue) Ack(context.Context, string) error {
	q.accepted.Add(1)
	return nil
}

func (q *memoryQueue) Retry(_ context.Context, receipt string, after time.Duration, reason string) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	i, err := strconv.Atoi(receipt)
	q.messages[i].taken, q.messages[i].due, q.lastError = false, time.Now().Add(after), reason
	return err
}

func (q *memoryQueue) Pause(context.Context) error {
	q.locked(func() { q.paused = true })
	return nil
}

func (q *memoryQueue) Paused() (paused bool) {
	q.locked(func() { paused = q.paused })
	return paused
}

func (q *memoryQueue) locked(do func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	do()
}

// simulate runs a worker in simulated time. It has delivered warm messages when test begins.
func simulate(t *testing.T, warm int, test func(*testing.T, *memoryQueue)) {
	synctest.Test(t, func(t *testing.T) {
		q := &memoryQueue{}
		r := New(Config{Allow: tasks.Allow{Hosts: []string{"receiver.test"}}, Log: slog.New(slog.DiscardHandler)})
		r.client = &http.Client{Transport: q}
		r.Hold([]Held{{Consumer: Consumer{Target: Target{URL: "http://receiver.test"}, Timeout: 30 * time.Second}, Queue: q}})
		defer func() { r.kill(); r.Stop(t.Context()) }()
		q.add(warm, http.StatusOK)
		<-time.After(time.Second)
		q.requests.Store(0)
		q.accepted.Store(0)
		test(t, q)
	})
}

func TestFailingMessagesDelayNoOthers(t *testing.T) {
	for _, status := range []int{hangs, http.StatusInternalServerError, http.StatusServiceUnavailable, http.StatusGatewayTimeout, http.StatusTooManyRequests} {
		for _, warm := range []int{0, 20} {
			simulate(t, warm, func(t *testing.T, q *memoryQueue) {
				q.add(12, status)
				<-time.After(time.Minute)
				for round := range 5 {
					q.add(20, http.StatusOK)
					<-time.After(3 * time.Second)
					if got := q.accepted.Swap(0); got != 20 {
						t.Fatalf("status %d, %d earlier messages, round %d: %d of 20 good messages arrived in 3 s", status, warm, round, got)
					}
					<-time.After(17 * time.Second)
				}
			})
		}
	}
}

func TestANewWorkerGetsPastFailingMessages(t *testing.T) {
	for _, status := range []int{hangs, http.StatusGatewayTimeout} {
		simulate(t, 0, func(t *testing.T, q *memoryQueue) {
			q.add(12, status)
			q.add(20, http.StatusOK)
			if <-time.After(15 * time.Second); q.accepted.Load() != 20 {
				t.Errorf("status %d: %d of 20 good messages arrived in 15 s", status, q.accepted.Load())
			}
		})
	}
}

func TestABurstOfFailingMessagesDelaysNoLaterOnes(t *testing.T) {
	for _, status := range []int{hangs, http.StatusInternalServerError, http.StatusServiceUnavailable} {
		for _, warm := range []int{0, 100} {
			for _, later := range []time.Duration{0, 3 * time.Second, 2 * time.Minute} {
				simulate(t, warm, func(t *testing.T, q *memoryQueue) {
					q.add(300, status)
					<-time.After(later)
					q.add(20, http.StatusOK)
					if <-time.After(2*maxPause + 6*time.Second); q.accepted.Load() != 20 {
						t.Errorf("status %d, %d earlier messages, %s later: %d of 20 good messages arrived", status, warm, later, q.accepted.Load())
					}
				})
			}
		}
	}
}

func TestABurstOfFailingMessagesDelaysNoEarlierOnes(t *testing.T) {
	simulate(t, 0, func(t *testing.T, q *memoryQueue) {
		q.add(12, http.StatusServiceUnavailable)
		q.add(20, http.StatusOK)
		q.add(300, http.StatusServiceUnavailable)
		if <-time.After(time.Minute + 15*time.Second); q.accepted.Load() != 20 {
			t.Errorf("%d of 20 good messages arrived", q.accepted.Load())
		}
	})
}

func TestHangingRequestsLeaveRoomForOthers(t *testing.T) {
	for _, hanging := range []int{maxRequests - 1, maxRequests, maxRequests + 5} {
		simulate(t, 100, func(t *testing.T, q *memoryQueue) {
			q.add(hanging, hangs)
			for round := range 12 { // their repeats hang too
				q.add(200, http.StatusOK)
				<-time.After(10 * time.Second)
				if got := q.accepted.Swap(0); got != 200 {
					t.Fatalf("%d hang, round %d: %d of 200 good messages arrived in 10 s", hanging, round, got)
				}
			}
		})
	}
}

func TestHangingRequestsAreLimited(t *testing.T) {
	simulate(t, 100, func(t *testing.T, q *memoryQueue) {
		for range 600 {
			q.add(1, hangs)
			q.add(1, http.StatusOK)
		}
		<-time.After(25 * time.Second)
		q.locked(func() {
			if q.mostOpen <= 2*maxRequests || q.mostOpen > 256 {
				t.Errorf("%d requests were open at once", q.mostOpen)
			}
		})
	})
}

func TestASlowReceiverGetsNoMoreRequests(t *testing.T) {
	simulate(t, 0, func(t *testing.T, q *memoryQueue) {
		q.add(2000, slow200)
		<-time.After(2 * time.Minute)
		q.locked(func() {
			if q.mostOpen != maxRequests {
				t.Errorf("%d requests were open at once", q.mostOpen)
			}
		})
	})
}

func TestAnOutageSlowsTheWholeConsumer(t *testing.T) {
	simulate(t, 100, func(t *testing.T, q *memoryQueue) {
		q.outage.Store(http.StatusServiceUnavailable)
		q.add(500, http.StatusOK)
		if <-time.After(time.Minute); q.requests.Load() > maxRequests+40 {
			t.Errorf("%d requests in the first minute", q.requests.Load())
		}
		q.requests.Store(0)
		if <-time.After(time.Minute); q.requests.Load() > 12 {
			t.Errorf("%d requests in the second minute", q.requests.Load())
		}
		q.outage.Store(0)
		if <-time.After(maxPause + 2*time.Second); q.accepted.Load() < 490 { // a few repeats are not due yet
			t.Errorf("%d of 500 messages arrived after the outage", q.accepted.Load())
		}
	})
}

// Standard Webhooks, "Delivery success and failure": after 410 Gone, the sender should stop.
func TestGonePausesTheConsumer(t *testing.T) {
	simulate(t, 5, func(t *testing.T, q *memoryQueue) {
		q.add(1, slow504)
		q.add(1, http.StatusGone)
		<-time.After(time.Minute)
		q.locked(func() {
			if !q.paused || !WasGone(q.lastError) || q.requests.Load() != 2 {
				t.Errorf("paused is %v after %d requests: %s", q.paused, q.requests.Load(), q.lastError)
			}
			q.paused = false
			q.outage.Store(http.StatusOK)
		})
		if <-time.After(time.Second); q.accepted.Load() != 2 {
			t.Errorf("%d of 2 messages arrived after a resume", q.accepted.Load())
		}
	})
}

func TestAFailureAfterAResumeHasItsOwnReason(t *testing.T) {
	simulate(t, 5, func(t *testing.T, q *memoryQueue) {
		q.add(1, slow504)
		q.add(1, http.StatusGone)
		<-time.After(500 * time.Millisecond)
		q.locked(func() { q.paused, q.messages[6].taken = false, true }) // another worker goes on
		<-time.After(time.Second)
		q.locked(func() {
			if !strings.Contains(q.lastError, "504") {
				t.Errorf("the last error is %q", q.lastError)
			}
		})
	})
}

func TestGoneFromAFormerURLPausesNothing(t *testing.T) {
	simulate(t, 0, func(t *testing.T, q *memoryQueue) {
		q.add(1, http.StatusGone)
		for q.requests.Load() == 0 {
			<-time.After(time.Millisecond)
		}
		q.locked(func() { q.changed = errors.New("the consumer has changed") })
		<-time.After(100 * time.Millisecond)
		q.locked(func() {
			if q.paused || q.lastError == "" || WasGone(q.lastError) {
				t.Errorf("paused is %v after %q", q.paused, q.lastError)
			}
		})
	})
}
