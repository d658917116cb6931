package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/client"
)

func TestQuorumPatienceEndsOnlyCallsWithoutEffect(t *testing.T) {
	const (
		refused = `{"status": 503, "code": "no_quorum", "retryable": true, "outcome": "not_applied"}`
		away    = `{"status": 503, "code": "node_unavailable", "retryable": true, "outcome": "not_applied"}`
		unknown = `{"status": 503, "code": "outcome_unknown", "retryable": true, "outcome": "unknown"}`
	)
	for _, tt := range []struct {
		name     string
		patience time.Duration
		answers  []string // success follows
		fails    bool
	}{
		{"refused", time.Nanosecond, []string{refused}, true},
		{"a node may be starting", time.Nanosecond, []string{away}, false},
		{"not set", 0, []string{refused}, false},
		{"perhaps accepted", time.Nanosecond, []string{unknown, refused}, false},
	} {
		var asked atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			answer := "{}"
			if n := int(asked.Add(1)); n <= len(tt.answers) {
				answer = tt.answers[n-1]
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			fmt.Fprint(w, answer)
		}))
		t.Cleanup(server.Close)
		cl := newClient(t, client.Config{QuorumPatience: tt.patience}, server.URL)
		_, err := cl.DrainNode(t.Context(), "n4", false, true)
		if (err != nil) != tt.fails || client.HasCode(err, "no_quorum") != tt.fails {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}
