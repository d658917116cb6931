package load

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

// An application leaves the id to its client, so a measurement must send the same kind in the same place.
func TestRandomIDsAreSentBesideTheDocument(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var doc map[string]any
		id, err := r.Header.Get("Idempotency-Key"), json.NewDecoder(r.Body).Decode(&doc)
		if err != nil || doc["id"] != nil || doc["procedure"] != "transfer" || len(id) != len(client.NewID()) {
			t.Errorf("got the id %q and the document %v: %v", id, doc, err)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, commitLine(id, 1)) // the client fails the test if this fails
	}))
	defer server.Close()
	shared, err := client.New(client.Config{Servers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer shared.Close()
	p, _ := scripted(t, nil)
	p.Share(0, shared)
	p.UseRandomIDs()
	if err := p.send(t, 1, 1); err != nil {
		t.Fatal(err)
	}
}

// If the shared client gives up, the worker calls it again with the same document. An abort is an outcome.
func TestACallThatTheSharedClientGivesUpIsRepeated(t *testing.T) {
	const doubt = `{"type":"/problems/outcome_unknown","status":504,"code":"outcome_unknown","outcome":"unknown","retryable":false}`
	p, s := scripted(t, func(n int, id string) (string, bool) {
		switch n {
		case 0:
			return laterProblem, false
		case 1:
			return doubt, false
		case 3:
			return `{"type":"/problems/aborted","code":"poor","outcome":"not_applied","id":"` + id + `","revision":4}`, false
		}
		return commitLine(id, n+1), false
	})
	server, _, _ := strings.Cut(p.servers.url, "/v1/")
	shared, err := client.New(client.Config{Servers: []string{server}, Timeout: time.Minute, OnRetry: p.retried})
	if err != nil {
		t.Fatal(err)
	}
	defer shared.Close()
	p.Share(0, shared)
	if err := p.send(t, 2, 1); err != nil {
		t.Fatal(err)
	}
	if len(s.got) != 4 || s.got[1] != s.got[0] || s.got[2] != s.got[0] || s.got[3] == s.got[0] {
		t.Errorf("sent %v", s.got)
	}
	n := p.Counts()
	if p.SharedCommits() != 1 || n.Aborts["poor"] != 1 || n.Errors["no_primary"] != 1 || !checkResolved(p.book()).OK {
		t.Errorf("got %+v", n)
	}
}
