package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/client"
)

// retryCase is a case of testdata/retries.json. testdata/README.md explains the fields.
type retryCase struct {
	Name, Call       string
	Servers          []string
	Deadline         millis `json:"deadline_ms"`
	AttemptTimeout   millis `json:"attempt_timeout_ms"`
	DialPatience     millis `json:"dial_patience_ms"`
	QuorumPatience   millis `json:"quorum_patience_ms"`
	ShortcutPatience millis `json:"shortcut_patience_ms"`
	Primary          *int
	Attempts         []struct {
		Server   int
		Response string
		MinPause millis `json:"min_pause_ms"`
	}
	Result callResult
}

type callResult struct {
	OK            bool
	Code, Outcome string
	Retryable     bool
}

type millis int

func (m millis) duration() time.Duration { return time.Duration(m) * time.Millisecond }

type scriptedResponse struct {
	Status      int
	Headers     map[string]string
	JSON        json.RawMessage
	Text, Fault string
	Delay       millis `json:"delay_ms"`
}

func (s scriptedResponse) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case <-time.After(s.Delay.duration()):
	case <-r.Context().Done():
	}
	body := s.Text + string(s.JSON)
	for name, value := range s.Headers {
		w.Header().Set(name, value)
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	switch s.Fault {
	case "":
		w.WriteHeader(s.Status)
		io.WriteString(w, body)
		return
	case "cut":
		w.WriteHeader(s.Status)
		io.WriteString(w, body[:len(body)/2])
		w.(http.Flusher).Flush()
	case "hang":
		<-r.Context().Done()
	}
	panic(http.ErrAbortHandler)
}

// script plays the responses of one case on all its servers.
type script struct {
	mu       sync.Mutex
	left     []http.Handler
	arrivals []arrival
}

type arrival struct {
	server      int
	at          time.Time
	request, id string
}

func (s *script) serve(server int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a short body differs from the other attempts
		s.mu.Lock()
		s.arrivals = append(s.arrivals, arrival{server, time.Now(), r.Method + " " + r.RequestURI + " " + string(body), r.Header.Get("Idempotency-Key")})
		next := http.NotFoundHandler()
		if len(s.left) > 0 {
			next, s.left = s.left[0], s.left[1:]
		}
		s.mu.Unlock()
		next.ServeHTTP(w, r)
	}
}

// load sets the next responses, and returns the requests since the last call.
func (s *script) load(responses ...http.Handler) (arrivals []arrival) {
	s.mu.Lock()
	defer s.mu.Unlock()
	arrivals, s.arrivals, s.left = s.arrivals, nil, responses
	return arrivals
}

func TestSharedRetryCases(t *testing.T) {
	text, err := os.ReadFile("testdata/retries.json")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Responses map[string]scriptedResponse
		Cases     []retryCase
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&file); err != nil || len(file.Cases) == 0 {
		t.Fatalf("%d cases: %v", len(file.Cases), err)
	}
	var running sync.WaitGroup // the cases mostly wait, so t.Parallel would run too few at once
	for _, c := range file.Cases {
		running.Go(func() { t.Run(c.Name, func(t *testing.T) { c.run(t, file.Responses) }) })
	}
	running.Wait()
}

func (rc retryCase) run(t *testing.T, responses map[string]scriptedResponse) {
	var s script
	c := rc.client(t, &s)
	if rc.Primary != nil {
		s.load(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Lockstep-Primary", strings.TrimPrefix(c.Servers()[*rc.Primary], "http://"))
			responses["committed"].ServeHTTP(w, r)
		}))
		transact(t, c, "bank", "earlier")
	}
	var handlers []http.Handler
	for _, a := range rc.Attempts {
		response, ok := responses[a.Response]
		if !ok {
			t.Fatalf("there is no response %q", a.Response)
		}
		handlers = append(handlers, response)
	}
	s.load(handlers...)
	if err := rc.call(t, c); resultOf(err) != rc.Result {
		t.Errorf("got %+v (%v), want %+v", resultOf(err), err, rc.Result)
	}
	rc.checkAttempts(t, s.load())
}

func (rc retryCase) client(t *testing.T, s *script) *client.Client {
	var servers []string
	for n, kind := range rc.Servers {
		if kind == "refusing" {
			servers = append(servers, deadAddress(t))
			continue
		}
		server := httptest.NewServer(s.serve(n))
		t.Cleanup(server.Close)
		servers = append(servers, server.URL)
	}
	c := newClient(t, client.Config{AttemptTimeout: rc.AttemptTimeout.duration(), DialPatience: rc.DialPatience.duration(),
		QuorumPatience: rc.QuorumPatience.duration()}, servers...)
	if rc.ShortcutPatience > 0 {
		c.SetShortcutPatience(rc.ShortcutPatience.duration())
	}
	return c
}

func (rc retryCase) call(t *testing.T, c *client.Client) error {
	ctx, cancel := context.WithTimeout(t.Context(), rc.Deadline.duration())
	defer cancel()
	if rc.Call == "read" {
		r, err := c.Query(ctx, "bank", []byte(transfer), client.ReadOptions{})
		if err == nil && r.Revision != 7 {
			t.Errorf("the result is %s", r.Raw)
		}
		return err
	}
	o, err := c.Transact(ctx, "bank", []byte(transfer), "")
	if err == nil && (!o.Committed() || o.Revision != 7) {
		t.Errorf("the outcome is %s", o.Raw)
	}
	return err
}

func resultOf(err error) callResult {
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return callResult{Code: p.Code, Outcome: p.Outcome, Retryable: p.Retryable}
	}
	if u, ok := errors.AsType[*client.Unavailable](err); ok {
		return callResult{Code: "unavailable", Outcome: u.Outcome, Retryable: true}
	}
	return callResult{OK: err == nil}
}

func (rc retryCase) checkAttempts(t *testing.T, got []arrival) {
	if len(got) != len(rc.Attempts) {
		t.Fatalf("%d attempts, want %d: %+v", len(got), len(rc.Attempts), got)
	}
	for n, want := range rc.Attempts {
		if got[n].server != want.Server {
			t.Errorf("attempt %d went to server %d, want %d", n, got[n].server, want.Server)
		}
		if got[n].request != got[0].request || got[n].id != got[0].id || rc.Call == "write" && got[n].id == "" {
			t.Errorf("attempt %d is %+v, and the first was %+v", n, got[n], got[0])
		}
		if pause := got[n].at.Sub(got[max(n-1, 0)].at); pause < want.MinPause.duration() {
			t.Errorf("attempt %d came after %v, want at least %v", n, pause, want.MinPause.duration())
		}
	}
}

// The shared cases cover this only for requests with a body.
func TestALostAnswerToAWriteWithoutABodyLeavesDoubt(t *testing.T) {
	n := newNode(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		switch n {
		case 0:
			refuse(w, client.Problem{Status: 503, Code: "no_quorum", Outcome: client.NotApplied, Retryable: true})
		case 1:
			panic(http.ErrAbortHandler)
		default:
			refuse(w, client.Problem{Status: 403, Code: "forbidden", Outcome: client.NotApplied})
		}
	})
	err := newClient(t, client.Config{}, n.URL).Topic("bank", "mail").Consumer("sender").Delete(t.Context())
	if resultOf(err) != (callResult{Code: "forbidden", Outcome: client.Unknown}) {
		t.Errorf("got %+v: %v", resultOf(err), err)
	}
	if sent := n.requests(); sent[0].key == "" || sent[0].key != sent[2].key {
		t.Errorf("the ids differ: %+v", sent)
	}
}
