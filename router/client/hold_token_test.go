package client_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/client"
)

func TestAHoldTakesATokenThatComesLate(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var refused, authorized atomic.Bool
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer late" {
			authorized.Store(true)
			cancel()
		}
		refused.Store(true)
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = io.WriteString(w, `{"type":"/problems/unauthenticated","status":401,"code":"unauthenticated","outcome":"not_applied"}`)
	}))
	defer node.Close()
	c := newClient(t, client.Config{AddHeaders: func(_ context.Context, h http.Header) {
		if refused.Load() {
			h.Set("Authorization", "Bearer late")
		}
	}}, node.URL)
	err := c.Hold(ctx, client.HoldOptions{Task: "sweep", Node: "n1"}, func(context.Context, *client.Held) error { return nil })
	if !authorized.Load() {
		t.Errorf("Hold never sent the token, and ended with %v", err)
	}
}
