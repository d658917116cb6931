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
func refusedHold(t *testing.T, first, later string) (last string, err error) {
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
	err = c.Hold(ctx, client.HoldOptions{Task: "sweep", Node: "n1", Lease: 600 * time.Millisecond}, nil)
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
		last, err := refusedHold(t, story.first, story.later)
		if last != story.last || !errors.Is(err, context.Canceled) {
			t.Errorf("%+v: Hold sent %q, and ended with %v", story, last, err)
		}
	}
}

func TestAHoldEndsIfThereIsOnlyAnotherCallersSession(t *testing.T) {
	last, err := refusedHold(t, "ann", "ann with other claims")
	explained := client.HasCode(err, "unauthenticated") && strings.Contains(err.Error(), "another user, role or claims")
	if last != "ann" || !explained {
		t.Errorf("Hold sent %q, and ended with %v", last, err)
	}
}
