package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"lockstep/router/client"
)

// An errgroup cancels its calls with the error of the first that fails. That says nothing about the others.
func TestTheCauseOfACancellationIsNotTheOutcome(t *testing.T) {
	for name, cause := range map[string]error{
		"an abort":      &client.Problem{Status: 409, Code: "insufficient_funds", Outcome: client.NotApplied, Revision: 7},
		"a failed dial": &net.OpError{Op: "dial", Err: io.ErrClosedPipe},
		"a nil pointer": (*client.Problem)(nil),
	} {
		for _, path := range []string{"unsent", "alone", "batch", "body", "file"} {
			t.Run(name+"/"+path, func(t *testing.T) {
				ctx, cancel := context.WithCancelCause(t.Context())
				defer cancel(nil)
				server := newServer(t, func(w http.ResponseWriter, r *http.Request) {
					if r.Method == http.MethodDelete { // of the abandoned upload
						return
					}
					_, _ = io.Copy(io.Discard, r.Body) // or it wouldn't notice that the client has left
					if path == "body" {
						w.(http.Flusher).Flush()
					} else {
						cancel(cause)
					}
					<-r.Context().Done()
				})
				var cfg client.Config
				if path == "body" {
					cfg.Transport = afterHeader{&http.Transport{}, func() { cancel(cause) }}
				}
				c := newClient(t, cfg, server.URL)
				check := func(err error, outcome string) {
					if got := resultOf(err); got.Code != "unavailable" || got.Outcome != outcome {
						t.Errorf("got %+v, want the outcome %s: %v", got, outcome, err)
					} else if name != "a nil pointer" && !errors.Is(err, context.Canceled) {
						t.Errorf("%v is no cancellation", err)
					}
				}
				switch path {
				case "unsent":
					cancel(cause)
					check(requestPaths["call"](ctx, c), client.NotApplied)
				case "file":
					_, err := c.Files("bank").Put(ctx, "a", strings.NewReader("text"), client.PutFileOptions{})
					check(err, client.Unknown)
				case "batch":
					release := c.HoldCalls("bank")
					var calls sync.WaitGroup
					for range 2 {
						calls.Go(func() { check(requestPaths["call"](ctx, c), client.Unknown) })
					}
					awaitQueued(t, c, 2)
					release()
					calls.Wait()
				default:
					check(requestPaths["call"](ctx, c), client.Unknown)
				}
			})
		}
	}
}

// afterHeader calls a function when the header of an answer has come.
type afterHeader struct {
	*http.Transport
	then func()
}

func (a afterHeader) RoundTrip(r *http.Request) (*http.Response, error) {
	defer a.then()
	return a.Transport.RoundTrip(r)
}
