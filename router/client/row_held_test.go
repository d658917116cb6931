package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

func TestAHeldRowIsNotRetriedJustBeforeTheDeadline(t *testing.T) {
	var attempts atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		attempts.Add(1)
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusConflict)
		io.WriteString(w, `{"status":409,"code":"row_held","outcome":"not_applied","retryable":true,"retry_after_ms":4750}`)
	}))
	defer s.Close()
	c, err := New(Config{Servers: []string{s.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	// After the advised wait, at most 250 ms are left.
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	_, err = c.Transact(ctx, "eu", []byte(`{"procedure":"deposit"}`), "a")
	var p *Problem
	if !errors.As(err, &p) || p.Code != "row_held" || p.Outcome != NotApplied || attempts.Load() != 1 {
		t.Fatalf("got %v after %d attempts, want row_held after one", err, attempts.Load())
	}
}
