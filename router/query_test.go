package router

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/api"
)

const queryPath = "/v1/groups/bank/query"

// heavyQuery runs until it is stopped.
const heavyQuery = `{"steps":[],"params":{"spin":true}}`

// A running query is stopped at its deadline, and the problem says so.
func TestAQueryIsStoppedAtItsDeadline(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}})
	began := time.Now()
	status, _, body := send(t, clientOf(t, ln), "POST", queryPath+"?timeout=0.2&consistency=local", heavyQuery)
	took := time.Since(began)
	if status != 504 || !strings.Contains(body, `"code":"deadline_exceeded","outcome":"not_applied","retryable":true`) || !strings.Contains(body, "while the query ran") {
		t.Errorf("%d %s", status, body)
	}
	if took < 200*time.Millisecond || took > time.Minute {
		t.Errorf("it took %v", took)
	}
}

// Only a few heavy queries run at once, so that replicas keep applying the log. Others wait until
// their deadline. Light queries never wait.
func TestHeavyQueriesTakeTurns(t *testing.T) {
	s, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, func(c *Config) { c.HeavyQueries = 2 })
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for range 2 {
		if p := s.heavy.enter(ctx, "somebody"); p != nil {
			t.Fatal(p)
		}
	}
	c := clientOf(t, ln)
	status, _, body := send(t, c, "POST", queryPath+"?timeout=0.2&consistency=local", heavyQuery)
	if status != 504 || !strings.Contains(body, "waited for other heavy queries") {
		t.Errorf("%d %s", status, body)
	}
	if status, _, body := send(t, c, "POST", queryPath, `{"steps":[],"params":{"a":1}}`); status != 200 {
		t.Errorf("a light query: %d %s", status, body)
	}
	s.heavy.leave(time.Second)
	status, _, body = send(t, c, "POST", queryPath+"?timeout=0.2&consistency=local", heavyQuery)
	if status != 504 || !strings.Contains(body, "while the query ran") {
		t.Errorf("with a free slot: %d %s", status, body)
	}
	if s.heavy.free != 1 || s.heavy.count != 0 {
		t.Errorf("with one slot held, %d are free and %d queries wait", s.heavy.free, s.heavy.count)
	}
}

// Queries are refused immediately if the queue is full.
func TestTooManyHeavyQueriesAreShed(t *testing.T) {
	g := newHeavyGate(1)
	ctx, cancel := context.WithCancel(context.Background())
	if p := g.enter(ctx, "bank"); p != nil {
		t.Fatal(p)
	}
	var all sync.WaitGroup
	shed := make(chan *api.Problem, maxHeavyWaiting+1)
	for range maxHeavyWaiting + 1 {
		all.Go(func() { shed <- g.enter(ctx, "bank") })
	}
	if p := <-shed; p == nil || p.Code != "overloaded" {
		t.Errorf("beyond the limit: %v", p)
	}
	cancel()
	all.Wait()
	for range maxHeavyWaiting {
		if p := <-shed; p == nil || p.Code != "deadline_exceeded" {
			t.Errorf("a waiting query: %v", p)
		}
	}
}

// Both results and aborts include the explanation.
func TestAQueryIsExplained(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}})
	c := clientOf(t, ln)
	for body, want := range map[string]int{`{"steps":[],"params":{"a":1}}`: 200, `{"steps":[],"params":{"abort":1}}`: 409} {
		status, _, text := send(t, c, "POST", queryPath+"?explain=true", body)
		if status != want || !strings.Contains(text, `"explain":{"steps":[{"step":"steps[0]","kind":"get","runs":1,"rows_read":0,"cost":0}]`) ||
			!strings.Contains(text, `"cost":44,`) || !strings.Contains(text, `"time_ms":`) {
			t.Errorf("%d %s", status, text)
		}
	}
	if status, _, text := send(t, c, "POST", queryPath, `{"steps":[],"params":{"a":1}}`); status != 200 || strings.Contains(text, "explain") {
		t.Errorf("without explain: %d %s", status, text)
	}
}

// Parameters are checked before anything runs. Transactions refuse those that are only for queries.
func TestQueryParametersAreChecked(t *testing.T) {
	bank := newBank(t)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	c := clientOf(t, ln)
	for path, want := range map[string]string{
		queryPath + "?explain=maybe":                                         "explain: write true or false",
		queryPath + "?limit=0":                                               "limit: write a whole number from 1 to 10000",
		queryPath + "?limit=10001":                                           "limit: write a whole number from 1 to 10000",
		transactionsPath + "?explain=true":                                   "it is for POST query",
		"/v1/groups/bank/tables/accounts/rows?key=alice&index=by_owner":      "key names one row",
		"/v1/groups/bank/tables/accounts/rows?index=by_owner&limit=10000000": "limit: write a whole number from 1 to 1000",
	} {
		method := http.MethodPost
		if strings.HasPrefix(path, "/v1/groups/bank/tables") {
			method = http.MethodGet
		}
		if status, _, body := send(t, c, method, path, `{"steps":[],"params":{"a":1}}`); status != 400 || !strings.Contains(body, want) {
			t.Errorf("%s: %d %s", path, status, body)
		}
	}
	if bank.submitted != 0 {
		t.Errorf("%d transactions were ordered", bank.submitted)
	}
}
