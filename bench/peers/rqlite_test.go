package peers

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockstep/bench/load"
)

// The statements of a pipeline have no common transaction, so an overdraft undoes only its own. They go
// to the leader.
func TestRqlitePipeline(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.String() != "/db/execute" {
			t.Errorf("got a request for %s", r.URL)
		}
		_, _ = io.WriteString(w, `{"results":[{"error":"CHECK constraint failed: balance >= 0"},{"rows_affected":2}]}`) // the client fails the test if this fails
	}))
	defer server.Close()
	follower := httptest.NewServer(http.NotFoundHandler())
	defer follower.Close()
	nodes := []string{server.Listener.Addr().String(), follower.Listener.Addr().String()}
	connected, err := (&rqlitePeer{client: server.Client(), nodes: nodes}).Connect(t.Context())
	teller, ok := connected.(*rqliteTeller)
	if !ok || teller.node != 0 {
		t.Fatalf("got %+v, %v", connected, err)
	}
	if done, err := teller.Pipeline(t.Context(), make([]load.Transfer, 2)); err != nil || done[0] || !done[1] {
		t.Errorf("done %v, %v", done, err)
	}
	if _, err := teller.Pipeline(t.Context(), make([]load.Transfer, 3)); err == nil {
		t.Error("a missing result was not noticed")
	}
}

// rqlite's answer to a transfer can be a success, a rejection, or unclear. In the last case the
// client uses the next node.
func TestRqliteAnswers(t *testing.T) {
	var answer string
	status := http.StatusOK
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		var statements [][]any
		if err != nil || json.Unmarshal(body, &statements) != nil || len(statements) != 2 || r.URL.String() != "/db/execute?transaction" {
			t.Errorf("%s got the request %s: %v", r.URL, body, err)
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, answer) // the client fails the test if this fails
	}))
	defer server.Close()
	node := strings.TrimPrefix(server.URL, "http://")
	teller := &rqliteTeller{&rqlitePeer{client: server.Client(), nodes: []string{node, node}}, 0}
	for _, one := range []struct {
		status int
		answer string
		done   bool
		says   string
		node   int
	}{
		{200, `{"results":[{"rows_affected":1},{"rows_affected":1}]}`, true, "", 0},
		{200, `{"results":[{"error":"CHECK constraint failed: balance >= 0"}]}`, false, "", 0},
		{200, `{"results":[{"error":"no such table: accounts"}]}`, false, "no such table", 0},
		{200, `{"results":[],"error":"leadership lost"}`, false, "leadership lost", 1},
		{503, `leader not found`, false, "leader not found", 0},
	} {
		status, answer = one.status, one.answer
		done, err := teller.Transfer(t.Context(), load.Transfer{From: 1, To: 2, Amount: 3})
		if done != one.done || (err == nil) != (one.says == "") || err != nil && !strings.Contains(err.Error(), one.says) || teller.node != one.node {
			t.Errorf("%s: done %v, %v, next node %d", one.answer, done, err, teller.node)
		}
	}
}
