package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

func TestAWatchContinuesUntilItIsRefused(t *testing.T) {
	problem := func(code string, retryable bool) string {
		return fmt.Sprintf(`{"code": %q, "outcome": "not_applied", "retryable": %t}`, code, retryable)
	}
	steps := []struct {
		minRevision, hash string // that the request must have
		status            int
		answer            string
	}{
		{"", "", 200, `{"revision": 5, "results": [{"hash": "a", "answer": {"revision": 5, "result": 1}}]}`},
		{"5", "a", 200, `{"revision": 6, "results": [{"hash": "a"}]}`},
		{"6", "a", 503, problem("draining", true)},
		{"6", "a", 200, `{"revision": 7, "results": [{"hash": "b", "problem": {"status": 409, "code": "not_found"}}]}`},
		{"7", "b", 404, problem("unknown_revision", false)},
		{"", "b", 200, `{"revision": 2, "results": [{"hash": "c", "answer": {"revision": 2, "result": 2}}]}`},
		{"2", "c", 401, problem("unauthenticated", false)},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		step := steps[0]
		steps = steps[1:]
		body, _ := io.ReadAll(r.Body)
		if r.URL.Query().Get("min_revision") != step.minRevision || step.hash != "" && !strings.Contains(string(body), `"hash":"`+step.hash) {
			t.Errorf("%s with %s, want %+v", r.URL, body, step)
		}
		w.WriteHeader(step.status)
		fmt.Fprint(w, step.answer)
	}))
	defer server.Close()
	c, err := New(Config{Servers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var got []string
	for r, err := range c.Watch(t.Context(), "g", []byte(`{}`), WatchOptions{}) {
		if err != nil {
			got = append(got, err.Error())
		} else {
			got = append(got, string(r.Result))
		}
	}
	if want := []string{"1", "not_found", "2", "unauthenticated"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAWatchReportsAQueryThatKeepsTimingOut(t *testing.T) {
	late := []bool{true, false, true, true, false}
	var asked atomic.Int32
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		switch n := int(asked.Add(1)) - 1; {
		case n >= len(late):
			cancel()
		case late[n]: // with this advice, each call gives up after one attempt
			w.WriteHeader(http.StatusGatewayTimeout)
			fmt.Fprint(w, `{"code": "deadline_exceeded", "outcome": "not_applied", "retryable": true, "retry_after_ms": 600000}`)
		default:
			fmt.Fprint(w, `{"revision": 5, "results": [{"hash": "a", "answer": {"revision": 5, "result": 1}}]}`)
		}
	}))
	defer server.Close()
	c, err := New(Config{Servers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var got []string
	for r, err := range c.Watch(ctx, "g", []byte(`{}`), WatchOptions{}) {
		if err != nil {
			got = append(got, err.Error())
		} else {
			got = append(got, string(r.Result))
		}
	}
	if want := []string{"deadline_exceeded", "1", "deadline_exceeded", "1", "context canceled"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
