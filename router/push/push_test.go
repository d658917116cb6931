package push

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"lockstep/engine/across/coordinator"
	"lockstep/router/tasks"
)

// The values are the test vector of the libraries for Standard Webhooks.
func TestSignature(t *testing.T) {
	key, err := Secrets{"s": tasks.KeyPrefix + "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}.key("s")
	got := sign(key, "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`))
	if err != nil || got != "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=" {
		t.Errorf("%s, %v", got, err)
	}
}

func TestOldDeadLettersDifferInTheirWebhookIDs(t *testing.T) {
	for want, m := range map[string]Message{
		"g/t/c/o7/5-0": {ID: "o7", Revision: 5, Dead: &Dead{ID: "o7"}},
		"g/t/c/o7/5-1": {ID: "o7", Revision: 5, Offset: 1, Dead: &Dead{ID: "o7"}},
		"g/t/c/9-1-2":  {ID: "9-1-2", Revision: 9, Offset: 2, Dead: &Dead{ID: "o7"}},
	} {
		if got := (&delivery{"g", "t", "c", m}).id(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestInvalidTargetsAndSecrets(t *testing.T) {
	const u = "https://example.org/"
	for want, target := range map[string]Target{
		"write a URL":       {URL: "example.org"},
		"in a header":       {URL: u + "${token}"},
		"not its value":     {URL: u, Secret: tasks.KeyPrefix + "abcd"},
		"name of a header":  {URL: u, Headers: map[string]string{"a b": ""}},
		"sets Host itself":  {URL: u, Headers: map[string]string{"Host": "x"}},
		"twice":             {URL: u, Headers: map[string]string{"a": "", "A": ""}},
		"one line":          {URL: u, Headers: map[string]string{"a": "x\r\nb: y"}},
		"invalid reference": {URL: u, Headers: map[string]string{"a": "${token"}},
	} {
		if w := target.Valid(); w == nil || !strings.Contains(w.Detail, want) {
			t.Errorf("%+v: got %v, want %q", target, w, want)
		}
	}
	for _, s := range []Secrets{{"a": ""}, {"a": "hidden\n"}, {"a": tasks.KeyPrefix + "hidden!"}, {tasks.KeyPrefix + "hidden": "="}} {
		if err := s.Valid(); err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%q: %v", s, err)
		}
	}
}

func TestPaceFollowsTheReceiver(t *testing.T) {
	p, now := pace{window: 1}, time.Now()
	for _, step := range []struct {
		result             *failure
		window, unanswered int
		pause              time.Duration
	}{
		{nil, maxRequests, 0, 0},
		{&failure{status: 400}, 1, 0, firstPause},
		{&failure{}, 1, 100, maxPause},
		{nil, maxRequests, 0, 0},
	} {
		for range 100 {
			p.running = append(p.running, now)
			p.ended(now, now, true, step.result)
		}
		if p.room(now.Add(step.pause)) != step.window || p.unanswered != step.unanswered || step.pause > 0 && p.room(now.Add(step.pause-1)) != 0 {
			t.Errorf("after %+v: %+v", step.result, p)
		}
	}
	for attempt, want := range map[int]time.Duration{1: time.Second, 4: 8 * time.Second, 1 << 30: maxDelay} {
		if got := delay(attempt, &failure{}); got > want || got < want*4/5 {
			t.Errorf("attempt %d: %v", attempt, got)
		}
	}
}

// oneMessage is a queue with a single message.
type oneMessage struct {
	Queue
	ready   chan struct{}
	settled chan settlement
	change  error     // why the consumer's settings are outdated once the message is leased
	ackBy   time.Time // the deadline of the last Ack
}

type settlement struct {
	after  time.Duration
	reason string // empty after Ack
}

func (q *oneMessage) Wait(ctx context.Context, _ *Consumer) error {
	select {
	case <-q.ready:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (q *oneMessage) Receive(context.Context, int, time.Duration) ([]Message, error) {
	return []Message{{ID: "a.b\n", Value: []byte(`9007199254740993`), Attempt: 1}}, nil
}

func (q *oneMessage) ReceiveUntried(context.Context, *Consumer, time.Duration, bool) ([]Message, error) {
	return nil, nil
}

func (q *oneMessage) Check(*Consumer) error { return q.change }

func (q *oneMessage) Release(ctx context.Context, receipts []string) error {
	return q.Retry(ctx, receipts[0], 0, "released")
}

func (q *oneMessage) Ack(ctx context.Context, receipt string) error {
	q.ackBy, _ = ctx.Deadline()
	return q.Retry(ctx, receipt, 0, "")
}

func (q *oneMessage) Retry(_ context.Context, _ string, after time.Duration, reason string) error {
	q.settled <- settlement{after, reason}
	return nil
}

// start runs a task that posts one message to handle.
func start(t *testing.T, handle http.HandlerFunc, change func(*Config, *Consumer)) (*Runner, *oneMessage, *Consumer) {
	return startWith(t, &oneMessage{}, handle, change)
}

func startWith(t *testing.T, q *oneMessage, handle http.HandlerFunc, change func(*Config, *Consumer)) (*Runner, *oneMessage, *Consumer) {
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	cfg := Config{Allow: tasks.Allow{Hosts: []string{server.Listener.Addr().String()}}, Secrets: Secrets{"key": "k", "token": "t"}, Log: slog.New(slog.DiscardHandler)}
	c := Consumer{Topic: "orders", Name: "billing", Timeout: time.Minute,
		Target: Target{URL: server.URL + "/hidden", Secret: "key", Headers: map[string]string{"Authorization": "Bearer ${token}"}}}
	if change != nil {
		change(&cfg, &c)
	}
	r := New(cfg)
	q.ready, q.settled = make(chan struct{}, 1), make(chan settlement, 1)
	t.Cleanup(func() { r.Stop(t.Context()) })
	q.ready <- struct{}{}
	r.Hold([]Held{{Key: tasks.Key{Group: "shop", Task: c.Task()}, Epoch: 1, Consumer: c, Queue: q}})
	return r, q, &c
}

func TestALostTaskFinishesItsRequest(t *testing.T) {
	arrived, lost := make(chan struct{}), make(chan struct{})
	r, q, _ := start(t, func(_ http.ResponseWriter, rq *http.Request) {
		body, _ := io.ReadAll(rq.Body)
		const id = "shop/orders/billing/a%2Eb%0A"
		if h := rq.Header; h.Get("Webhook-Id") != id || h.Get("Authorization") != "Bearer t" || !strings.Contains(string(body), `"value":9007199254740993`) ||
			h.Get("Webhook-Signature") != sign([]byte("k"), id, h.Get("Webhook-Timestamp"), body) {
			t.Errorf("%v %s", h, body)
		}
		close(arrived)
		<-lost
	}, nil)
	<-arrived
	r.Hold(nil)
	close(lost)
	r.Stop(t.Context())
	if len(q.settled) != 1 || <-q.settled != (settlement{}) {
		t.Error("the message was not acknowledged")
	}
}

func TestAMessageLeasedAfterAChangeIsNotSentToTheFormerURL(t *testing.T) {
	changed := &oneMessage{change: errors.New("the consumer has changed")}
	_, q, _ := startWith(t, changed, func(http.ResponseWriter, *http.Request) { t.Error("the former receiver was called") }, nil)
	if got := <-q.settled; got.reason != "released" {
		t.Errorf("got %+v, want a release", got)
	}
}

// A barrier holds the acknowledgement. A worker that gave up would send the message again.
func TestAnAcknowledgementOutlastsTheLongestBarrier(t *testing.T) {
	began := time.Now()
	_, q, _ := start(t, func(http.ResponseWriter, *http.Request) {}, nil)
	<-q.settled
	if patience, longest := q.ackBy.Sub(began), coordinator.MaxHoldMillis*time.Millisecond; patience <= longest {
		t.Errorf("the worker gives up after %v, and a barrier may last %v", patience, longest)
	}
}

func TestFailuresAreRetried(t *testing.T) {
	for _, test := range []struct {
		reason         string
		timeout, after time.Duration
		handle         http.HandlerFunc
	}{
		{"redirects are not followed", time.Minute, firstDelay, func(w http.ResponseWriter, rq *http.Request) {
			http.Redirect(w, rq, "/other", http.StatusTemporaryRedirect)
		}},
		{"answered 429", time.Minute, 2 * time.Minute, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "120")
			http.Error(w, "hidden", http.StatusTooManyRequests)
		}},
		{"did not answer: ", time.Minute, firstDelay, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }},
		{"within the lease", 50 * time.Millisecond, firstDelay, func(_ http.ResponseWriter, rq *http.Request) {
			_, _ = io.ReadAll(rq.Body)
			<-rq.Context().Done()
		}},
	} {
		_, q, _ := start(t, test.handle, func(_ *Config, c *Consumer) { c.Timeout = test.timeout })
		if got := <-q.settled; !strings.Contains(got.reason, test.reason) || strings.Contains(got.reason, "hidden") || got.after > test.after || got.after < test.after*4/5 {
			t.Errorf("want %q after %v, got %+v", test.reason, test.after, got)
		}
	}
}

func TestANodeNeedsTheHostAndTheSecrets(t *testing.T) {
	for want, change := range map[string]func(*Config, *Consumer){
		"tasks.webhook_hosts": func(cfg *Config, _ *Consumer) { cfg.Allow.Hosts = nil },
		`no secret "key"`:     func(cfg *Config, _ *Consumer) { delete(cfg.Secrets, "key") },
		`no secret "token"`:   func(cfg *Config, _ *Consumer) { delete(cfg.Secrets, "token") },
	} {
		r, _, c := start(t, func(http.ResponseWriter, *http.Request) { t.Error("the receiver was called") }, change)
		for _, when := range []string{"while it is held", "after it has moved"} {
			r.Forget(func(tasks.Key) *Consumer { return c })
			if f := r.Failures(); len(f) != 1 || !f[0].Unable || !strings.Contains(f[0].Why, want) {
				t.Errorf("%s: want %q, got %+v", when, want, f)
			}
			r.Hold(nil)
		}
		r.Forget(func(tasks.Key) *Consumer { return nil })
		if f := r.Failures(); f != nil {
			t.Errorf("after the consumer was deleted: %+v", f)
		}
	}
}
