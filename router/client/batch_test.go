package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

const committedOutcome = `{"id":"t1","revision":7,"status":"committed"}`

func commitAll(w http.ResponseWriter, lines int) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	for n := range lines {
		fmt.Fprintf(w, `{"index":%d,"status":200,"body":%s}`+"\n", n, committedOutcome)
	}
	w.(http.Flusher).Flush()
}

// batchNode commits everything. It reports each request as its lines, after which it answers.
func batchNode(t *testing.T, seen func(r *http.Request, batch bool, lines []sentLine)) string {
	return newServer(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/batch") {
			lines := linesOf(t, r)
			seen(r, true, lines)
			commitAll(w, len(lines))
			return
		}
		body, _ := io.ReadAll(r.Body) // the test sees a short one
		seen(r, false, []sentLine{{Key: r.Header.Get("Idempotency-Key"), Traceparent: r.Header.Get("Traceparent"), Transaction: body}})
		io.WriteString(w, committedOutcome)
	}).URL
}

type tenantKey struct{}

// Many callers share requests. Each call is sent once, with its own headers, and nothing is left behind.
func TestConcurrentCallsKeepTheirHeaders(t *testing.T) {
	var calls, batched, asked atomic.Int64
	server := batchNode(t, func(r *http.Request, batch bool, lines []sentLine) {
		for _, line := range lines {
			if !strings.HasPrefix(line.Key, r.Header.Get("Tenant")+"-") || line.Traceparent != line.Key {
				t.Errorf("%+v came with the header %v", line, r.Header)
			}
		}
		if calls.Add(int64(len(lines))); batch {
			batched.Add(int64(len(lines)))
		}
	})
	c := newClient(t, client.Config{AddHeaders: func(ctx context.Context, h http.Header) {
		asked.Add(1)
		id := ctx.Value(tenantKey{}).(string)
		h.Set("Tenant", id[:1])
		h.Set("traceparent", id)
	}}, server)
	var callers sync.WaitGroup
	for caller := range 60 {
		callers.Go(func() {
			for n := range 20 {
				id := fmt.Sprintf("%d-%d-%d", caller%2, caller, n)
				if _, err := c.Transact(context.WithValue(t.Context(), tenantKey{}, id), "bank", []byte(transfer), id); err != nil {
					t.Error(err)
				}
			}
		})
	}
	callers.Wait()
	if calls.Load() != 1200 || asked.Load() != 1200 || batched.Load() < 600 {
		t.Errorf("of 1200 calls, %d arrived and %d in batches; AddHeaders was called %d times", calls.Load(), batched.Load(), asked.Load())
	}
	wait.Until(t, "no lane is left", func() (string, bool) {
		lanes, _ := c.Lanes()
		return strconv.Itoa(lanes), lanes == 0
	})
}

// A call goes alone if a line could change its meaning, or if the client must not combine calls.
func TestCallsThatGoAlone(t *testing.T) {
	for name, call := range map[string]struct {
		doc, id string
		cfg     client.Config
	}{
		"a document that adds a member": {doc: `{},"key":"other"`, id: "t"},
		"a document that adds a line":   {doc: "{}}\n{\"transaction\":{}", id: "t"},
		"a line break in a string":      {doc: "{\"procedure\":\"a\nb\"}", id: "t"},
		"no document":                   {id: "t"},
		"a large document":              {doc: `"` + strings.Repeat("x", 16<<10) + `"`, id: "t"},
		"a quoted id":                   {doc: transfer, id: `"t"`},
		"an id with spaces around it":   {doc: transfer, id: " t"},
		"NoBatches":                     {doc: transfer, id: "t", cfg: client.Config{NoBatches: true}},
		"an unknown transport":          {doc: transfer, id: "t", cfg: client.Config{Transport: struct{ *http.Transport }{&http.Transport{}}}},
	} {
		c := newClient(t, call.cfg, batchNode(t, func(_ *http.Request, batch bool, lines []sentLine) {
			if batch || string(lines[0].Transaction) != call.doc {
				t.Errorf("%s: arrived as %+v", name, lines)
			}
		}))
		c.HoldCalls("bank")
		ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
		if _, err := c.Transact(ctx, "bank", []byte(call.doc), call.id); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		cancel()
	}
}

func TestBatchesAreLimited(t *testing.T) {
	large, _ := json.MarshalIndent(map[string]string{"procedure": strings.Repeat("x", 15_000)}, "", " ")
	for doc, want := range map[string][]int{transfer: {2, 128}, string(large): {11, 17, 17, 17, 17, 17, 17, 17}} {
		var mu sync.Mutex
		var sizes []int
		c := newClient(t, client.Config{}, batchNode(t, func(_ *http.Request, _ bool, lines []sentLine) {
			mu.Lock()
			defer mu.Unlock()
			sizes = append(sizes, len(lines))
		}))
		release := c.HoldCalls("bank")
		var calls sync.WaitGroup
		for n := range 130 {
			calls.Go(func() {
				if _, err := c.Transact(t.Context(), "bank", []byte(doc), strconv.Itoa(n)); err != nil {
					t.Error(err)
				}
			})
		}
		wait.Until(t, "all calls are queued or sent", func() (string, bool) {
			mu.Lock()
			defer mu.Unlock()
			_, n := c.Lanes()
			for _, size := range sizes {
				n += size
			}
			return strconv.Itoa(n), n == 130
		})
		release()
		calls.Wait()
		if slices.Sort(sizes); !slices.Equal(sizes, want) {
			t.Errorf("the batches have %v lines, want %v", sizes, want)
		}
	}
}

func TestACallThatEndsInTheQueueIsNeverSent(t *testing.T) {
	c := newClient(t, client.Config{}, batchNode(t, func(_ *http.Request, _ bool, lines []sentLine) {
		if len(lines) != 1 || lines[0].Key != "later" {
			t.Errorf("the node got %+v", lines)
		}
	}))
	release := c.HoldCalls("bank")
	ctx, cancel := context.WithCancel(t.Context())
	var call sync.WaitGroup
	call.Go(func() {
		if _, err := c.Transact(ctx, "bank", []byte(transfer), "cancelled"); resultOf(err).Outcome != client.NotApplied {
			t.Errorf("got %+v: %v", resultOf(err), err)
		}
	})
	awaitQueued(t, c, 1)
	cancel()
	call.Wait()
	release()
	transact(t, c, "bank", "later")
}

// A batch ends when its last caller has left. That is no reason to avoid batches.
func TestADesertedBatchIsAborted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	aborted := make(chan struct{})
	c := newClient(t, client.Config{}, batchNode(t, func(r *http.Request, batch bool, lines []sentLine) {
		if !batch {
			t.Errorf("%+v went alone", lines)
		} else if lines[0].Key == "deserted" {
			cancel()
			<-r.Context().Done()
			close(aborted)
		}
	}))
	twice := func(ctx context.Context, id, outcome string) {
		release := c.HoldCalls("bank")
		var calls sync.WaitGroup
		for range 2 {
			calls.Go(func() {
				if _, err := c.Transact(ctx, "bank", []byte(transfer), id); resultOf(err).Outcome != outcome {
					t.Errorf("%s: %v", id, err)
				}
			})
		}
		awaitQueued(t, c, 2)
		release()
		calls.Wait()
	}
	twice(ctx, "deserted", client.Unknown)
	<-aborted
	twice(t.Context(), "later", "")
}

// The doubt of a failed batch stays if the primary then refuses the single request.
func TestAShortcutKeepsTheDoubtOfItsBatch(t *testing.T) {
	primary := newServer(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/batch") {
			http.Error(w, "lost", http.StatusBadGateway)
			return
		}
		refuse(w, client.Problem{Status: 422, Code: "invalid", Outcome: client.NotApplied})
	})
	c := newClient(t, client.Config{}, newServer(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Lockstep-Primary", strings.TrimPrefix(primary.URL, "http://"))
		io.WriteString(w, committedOutcome)
	}).URL, primary.URL)
	c.SetShortcutPatience(10 * time.Second)
	transact(t, c, "bank", "earlier")
	release := c.HoldCallsTo(1, "bank")
	var calls sync.WaitGroup
	for range 2 {
		calls.Go(func() {
			if _, err := c.Transact(t.Context(), "bank", []byte(transfer), ""); resultOf(err) != (callResult{Code: "invalid", Outcome: client.Unknown}) {
				t.Errorf("got %+v: %v", resultOf(err), err)
			}
		})
	}
	awaitQueued(t, c, 2)
	release()
	calls.Wait()
}

// A function for headers that waits, for example for a token, ends with the attempt.
func TestAddHeadersEndsWithTheAttempt(t *testing.T) {
	c := newClient(t, client.Config{Timeout: 50 * time.Millisecond, AddHeaders: func(ctx context.Context, _ http.Header) { <-ctx.Done() }},
		batchNode(t, func(_ *http.Request, _ bool, lines []sentLine) { t.Errorf("the node got %+v", lines) }))
	if _, err := c.Transact(t.Context(), "bank", []byte(transfer), ""); resultOf(err) != (callResult{Code: "unavailable", Outcome: client.NotApplied, Retryable: true}) {
		t.Error(err)
	}
}

// Callers ask their context whether a call ran out of time.
func TestACallDoesNotEndBeforeItsContext(t *testing.T) {
	c := newClient(t, client.Config{}, batchNode(t, func(r *http.Request, _ bool, _ []sentLine) { <-r.Context().Done() }))
	var calls sync.WaitGroup
	for range 100 {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			if _, err := c.Transact(ctx, "bank", []byte(transfer), ""); err == nil || ctx.Err() == nil {
				t.Errorf("it returned early, with %v", err)
			}
		})
	}
	calls.Wait()
}

// Calls that hang keep a later one waiting only for a moment.
func TestHangingCallsDelayNoOther(t *testing.T) {
	var hanging atomic.Int64
	over := make(chan struct{})
	c := newClient(t, client.Config{}, batchNode(t, func(_ *http.Request, _ bool, lines []sentLine) {
		if lines[0].Key == "slow" {
			hanging.Add(int64(len(lines)))
			<-over
		}
	}))
	var calls sync.WaitGroup
	for range 20 {
		calls.Go(func() { transact(t, c, "bank", "slow") })
	}
	wait.Until(t, "20 calls hang", func() (string, bool) { return fmt.Sprint(hanging.Load()), hanging.Load() == 20 })
	transact(t, c, "bank", "fast")
	close(over)
	calls.Wait()
}

// Short deadlines turn batches off only if the server answers none for a second.
func TestShortDeadlinesAndBatches(t *testing.T) {
	c := newClient(t, client.Config{}, batchNode(t, func(r *http.Request, batch bool, lines []sentLine) {
		if batch && lines[0].Key == "short" {
			<-r.Context().Done()
		}
	}))
	// avoided makes two calls, and reports whether they went past the held queue.
	avoided := func(id string, timeout time.Duration) bool {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		var calls sync.WaitGroup
		defer calls.Wait()
		defer c.HoldCalls("bank")()
		var passed atomic.Bool
		for range 2 {
			calls.Go(func() {
				if _, err := c.Transact(ctx, "bank", []byte(transfer), id); err == nil {
					passed.Store(true)
				}
			})
		}
		wait.Until(t, "the calls are queued or have ended", func() (string, bool) {
			_, n := c.Lanes()
			return strconv.Itoa(n), n == 2 || passed.Load() || ctx.Err() != nil
		})
		return passed.Load()
	}
	for range 12 {
		if avoided("short", 100*time.Millisecond) || avoided("patient", wait.Patience) {
			t.Fatal("a server that answers batches gets single requests")
		}
	}
	wait.Until(t, "a silent server gets single requests", func() (string, bool) { return "batches", avoided("short", 100*time.Millisecond) })
}
