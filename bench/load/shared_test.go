package load

import (
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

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
