package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockstep/router/client"
)

func TestEveryRequestHasTheAddedHeaders(t *testing.T) {
	type traceKey struct{}
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Traceparent") != parent || r.Header.Get("Authorization") != "Bearer visitor" {
			t.Errorf("%s has the headers %v", r.URL, r.Header)
		}
		w.Header().Set("Connection", "close") // so it doesn't wait for the end of a stream
		refuse(w, client.Problem{Status: 403, Code: "forbidden", Outcome: client.NotApplied})
	}))
	defer server.Close()
	c := newClient(t, client.Config{Token: "mine", AddHeaders: func(ctx context.Context, h http.Header) {
		h.Set("Traceparent", ctx.Value(traceKey{}).(string))
		h.Set("Authorization", "Bearer visitor")
	}}, server.URL)
	for path, send := range requestPaths {
		if err := send(context.WithValue(t.Context(), traceKey{}, parent), c); !client.HasCode(err, "forbidden") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestACallThatEndsBeforeItIsSentIsNotApplied(t *testing.T) {
	for path, send := range map[string]func(context.Context, *client.Client) error{
		"call": requestPaths["call"],
		"file": func(ctx context.Context, c *client.Client) error {
			_, err := c.Files("bank").Put(ctx, "a", strings.NewReader("text"), client.PutFileOptions{})
			return err
		},
	} {
		for _, atOnce := range []bool{true, false} {
			ctx, cancel := context.WithCancel(t.Context())
			if atOnce {
				cancel()
			}
			n := newNode(t, committing)
			err := send(ctx, newClient(t, client.Config{NoBatches: true, AddHeaders: func(context.Context, http.Header) { cancel() }}, n.URL))
			if u, ok := errors.AsType[*client.Unavailable](err); !ok || u.Outcome != client.NotApplied || len(n.requests()) != 0 {
				t.Errorf("%s, at once: %t: got %v after %d requests", path, atOnce, err, len(n.requests()))
			}
			cancel()
		}
	}
}
