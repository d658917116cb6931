package client_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/client"
)

// A rejection says nothing about earlier attempts of the same line.
func TestARejectedLineIsUnknownIfAnEarlierAttemptMayHaveBeenApplied(t *testing.T) {
	const (
		rejected = `{"status":404,"code":"unknown_procedure","outcome":"not_applied","retryable":false}`
		aborted  = `{"type":"/problems/aborted","status":409,"code":"poor","outcome":"not_applied","id":"a","revision":7}`
		busy     = `{"status":429,"code":"overloaded","outcome":"not_applied","retryable":true}`
		late     = `{"status":504,"code":"timeout","outcome":"unknown","retryable":true}`
		broken   = "the connection ends without an answer"
		refused  = "the whole request is refused"
	)
	for name, c := range map[string]struct {
		answers []string
		down    bool // the first server accepts no connection
		want    string
	}{
		"at once":                     {answers: []string{rejected}, want: client.NotApplied},
		"after a broken connection":   {answers: []string{broken, rejected}, want: client.Unknown},
		"after an unknown outcome":    {answers: []string{late, rejected}, want: client.Unknown},
		"after a refused line":        {answers: []string{busy, rejected}, want: client.NotApplied},
		"after a refused request":     {answers: []string{refused, rejected}, want: client.NotApplied},
		"after a refused connection":  {answers: []string{rejected}, down: true, want: client.NotApplied},
		"an abort, which is recorded": {answers: []string{broken, aborted}, want: client.NotApplied},
	} {
		t.Run(name, func(t *testing.T) {
			var attempts atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				rc := http.NewResponseController(w)
				if err := rc.EnableFullDuplex(); err != nil {
					t.Error(err)
				}
				w.Header().Set("Connection", "close")
				for in := bufio.NewScanner(r.Body); in.Scan(); rc.Flush() {
					switch answer := c.answers[attempts.Add(1)-1]; answer {
					case broken:
						return
					case refused:
						w.WriteHeader(http.StatusTooManyRequests)
						fmt.Fprintln(w, busy)
						return
					default:
						fmt.Fprintln(w, answer)
					}
				}
			}))
			defer server.Close()
			servers := []string{server.URL}
			if c.down {
				gone := httptest.NewServer(nil)
				gone.Close()
				servers = []string{gone.URL, server.URL}
			}
			s := newClient(t, client.Config{}, servers...).Stream(t.Context(), "bank", client.StreamOptions{})
			defer s.Close()
			if err := s.Send([]byte(`{"id":"a","procedure":"p"}`)); err != nil {
				t.Fatal(err)
			}
			s.CloseSend()
			l, err := s.Recv()
			if err != nil {
				t.Fatal(err)
			}
			if l.Problem == nil || l.Problem.Outcome != c.want || !strings.Contains(string(l.Raw), `"outcome":"`+c.want+`"`) {
				t.Errorf("got %+v (%s), want the outcome %s", l.Problem, l.Raw, c.want)
			}
		})
	}
}

// Such a server answers in time, so the stream never stalls.
func TestAStreamLeavesAServerThatIsCutOff(t *testing.T) {
	answering := func(answer string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			rc := http.NewResponseController(w)
			if err := rc.EnableFullDuplex(); err != nil {
				t.Error(err)
			}
			w.Header().Set("Connection", "close")
			for in := bufio.NewScanner(r.Body); in.Scan(); rc.Flush() {
				fmt.Fprintln(w, answer)
			}
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	s := newClient(t, client.Config{},
		answering(`{"status":503,"code":"no_quorum","outcome":"not_applied","retryable":true}`),
		answering(`{"status":503,"code":"no_primary","outcome":"not_applied","retryable":true}`),
		answering(`{"id":"a","status":"committed","revision":7}`),
	).Stream(t.Context(), "bank", client.StreamOptions{})
	defer s.Close()
	if err := s.Send([]byte(`{"id":"a","procedure":"p"}`)); err != nil {
		t.Fatal(err)
	}
	if l, err := s.Recv(); err != nil || l.Outcome == nil {
		t.Errorf("got %+v and %v, want the last server's commit", l, err)
	}
}

// The stream leaves the server at the first refusal, and never learns what became of the second line.
func TestAStreamThatFailsAfterItLeftAServerIsUnknown(t *testing.T) {
	var asked atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if !asked.Swap(true) {
			fmt.Fprintln(w, `{"status":503,"code":"no_quorum","outcome":"not_applied","retryable":true}`)
			return
		}
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintln(w, `{"status":403,"code":"forbidden","outcome":"not_applied","retryable":false}`)
	}))
	defer server.Close()
	s := newClient(t, client.Config{}, server.URL).Stream(t.Context(), "bank", client.StreamOptions{})
	defer s.Close()
	if err := errors.Join(s.Send([]byte(`{"id":"a"}`)), s.Send([]byte(`{"id":"b"}`))); err != nil {
		t.Fatal(err)
	}
	s.CloseSend()
	_, err := s.Recv()
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Outcome != client.Unknown {
		t.Errorf("got %#v, want an unknown outcome", err)
	}
}
