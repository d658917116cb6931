package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/client"
)

// refusedHold holds a task at a node that refuses every token, until that has had a few requests. The
// credentials are those of first, and then those of later. It returns the name of the last that were sent.
// With kept, Hold gets a context from KeepCaller, and the last request is another call's on that context.
func refusedHold(t *testing.T, first, later string, kept bool) (last string, err error) {
	headers := readSuccessions(t).Headers
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var requests atomic.Int64
	var sent atomic.Value
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent.Store(r.Header.Get("Authorization"))
		if requests.Add(1) == 4 {
			cancel()
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = io.WriteString(w, `{"type":"/problems/unauthenticated","status":401,"code":"unauthenticated","outcome":"not_applied"}`)
	}))
	defer node.Close()
	c := newClient(t, client.Config{AddHeaders: func(_ context.Context, h http.Header) {
		name := later
		if requests.Load() == 0 {
			name = first
		}
		if name != "none" {
			h.Set("Authorization", headers[name])
		}
	}}, node.URL)
	holding := ctx
	if kept {
		holding = c.KeepCaller(ctx)
	}
	err = c.Hold(holding, client.HoldOptions{Task: "sweep", Node: "n1", Lease: 600 * time.Millisecond}, nil)
	if kept {
		_, _ = c.Groups(context.WithoutCancel(holding))
	}
	for name, header := range headers {
		if header == sent.Load() {
			last = name
		}
	}
	return last, err
}

func TestAHoldWaitsForATokenThatComesLate(t *testing.T) {
	for _, story := range []struct{ first, later, last string }{
		{"none", "plain", "plain"},
		{"ann", "ann", "ann"},
		{"ann", "none", "ann"},
	} {
		last, err := refusedHold(t, story.first, story.later, false)
		if last != story.last || !errors.Is(err, context.Canceled) {
			t.Errorf("%+v: Hold sent %q, and ended with %v", story, last, err)
		}
	}
}

func TestAHoldEndsIfThereIsOnlyAnotherCallersSession(t *testing.T) {
	last, err := refusedHold(t, "ann", "ann with other claims", false)
	explained := client.HasCode(err, "unauthenticated") && strings.Contains(err.Error(), "user, role or claims")
	if last != "ann" || !explained {
		t.Errorf("Hold sent %q, and ended with %v", last, err)
	}
}

func TestAHoldLeavesAKeptCallerAnonymous(t *testing.T) {
	for _, visitor := range []string{"none", "empty"} {
		last, err := refusedHold(t, visitor, "bob", true)
		if last != visitor || !client.HasCode(err, "unauthenticated") {
			t.Errorf("a call of the visitor %q has the token %q, and Hold ended with %v", visitor, last, err)
		}
	}
}
