package router

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/router/order"
)

const (
	transactionsPath = "/v1/groups/bank/transactions"
	transferOfOne    = `{"procedure":"transfer","params":{"from":"alice","to":"bob","amount":1}}`
)

// withDeposit is the bank's schema with one more procedure.
func withDeposit(t *testing.T, version uint64) *fakeCatalog {
	t.Helper()
	return catalogOf(t, bankSchema(t)+`
  deposit:
    params: {to: string}
    steps: []
`, version)
}

// A schema may only refuse a request if it includes every change that was acknowledged before. Here
// another node has acknowledged a new procedure that the local replica doesn't have yet.
func TestRefusalBySchemaWaitsForAcknowledgedChange(t *testing.T) {
	bank := newBank(t)
	next := withDeposit(t, 8)
	var rounds atomic.Int64
	bank.readIndex = func(context.Context) (uint64, error) {
		rounds.Add(1)
		go bank.advance(func() { bank.schema, bank.applied, bank.revision = next, 9, 8 })
		return 9, nil
	}
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	c := clientOf(t, ln)
	status, _, body := send(t, c, "POST", transactionsPath, `{"procedure":"deposit","params":{"to":"bob"}}`)
	if status != 200 {
		t.Fatalf("%d %s", status, body)
	}
	if n := rounds.Load(); n != 1 {
		t.Errorf("%d rounds, want 1", n)
	}
	status, _, body = send(t, c, "POST", transactionsPath, `{"procedure":"withdraw","params":{"to":"bob"}}`)
	if status != 404 || !strings.Contains(body, "deposit, transfer") {
		t.Errorf("%d %s", status, body)
	}
}

// A replica that can't confirm that its schema is current responds with 503 and not_applied.
func TestRefusalBySchemaNeedsQuorum(t *testing.T) {
	bank := newBank(t)
	bank.readIndex = func(context.Context) (uint64, error) { return 0, errors.New("no leader") }
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	status, _, body := send(t, clientOf(t, ln), "POST", transactionsPath+"?timeout=0.05", `{"procedure":"deposit","params":{}}`)
	if status != 503 || !strings.Contains(body, `"code":"no_quorum"`) || !strings.Contains(body, `"outcome":"not_applied"`) {
		t.Errorf("%d %s", status, body)
	}
}

// The log skips an entry with a stale schema. The document is then checked and submitted again
// under the same id.
func TestStaleSchemaRetriesWithSameID(t *testing.T) {
	for _, kind := range []string{"single", "stream"} {
		t.Run(kind, func(t *testing.T) {
			bank := newBank(t)
			next := withDeposit(t, 8)
			var mu sync.Mutex
			var ids []entry.ID
			var versions []uint64
			bank.submit = func(r *order.Request) bool {
				mu.Lock()
				defer mu.Unlock()
				ids, versions = append(ids, r.Item.ID), append(versions, r.SchemaVersion)
				if r.SchemaVersion == 8 {
					return false
				}
				r.Done(order.Answer{Reply: outcome.Reply{Kind: outcome.StaleSchema}})
				return true
			}
			bank.readIndex = func(context.Context) (uint64, error) {
				go bank.advance(func() { bank.schema, bank.applied = next, 9 })
				return 9, nil
			}
			_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
			header := []string{"Content-Type", "application/json"}
			if kind == "stream" {
				header[1] = "application/x-ndjson"
			}
			status, _, body := send(t, clientOf(t, ln), "POST", transactionsPath, transferOfOne, header...)
			if status != 200 || !strings.Contains(body, `"committed"`) {
				t.Fatalf("%d %s", status, body)
			}
			if len(ids) != 2 || ids[0] != ids[1] || versions[0] != 1 || versions[1] != 8 {
				t.Errorf("submitted as %v against %v", ids, versions)
			}
		})
	}
}

// If the orderer never answers, the request still ends at its deadline, with an unknown outcome.
func TestSilentOrdererEndsInUnknownOutcome(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		bank := newBank(t)
		bank.submit = func(*order.Request) bool { return true }
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
		for _, kind := range []string{"application/json", "application/x-ndjson"} {
			_, _, body := send(t, clientOf(t, ln), "POST", transactionsPath+"?timeout=0.03", transferOfOne, "Content-Type", kind)
			if !strings.Contains(body, `"code":"outcome_unknown"`) || !strings.Contains(body, `"id":"ls-`) {
				t.Errorf("%s: %s", kind, body)
			}
		}
	})
}

// Concurrent requests with one key are both submitted, and the orderer merges them.
func TestTwoRequestsWithOneKeyGetOneOutcome(t *testing.T) {
	bank := newBank(t)
	both := make(chan *order.Request, 2)
	bank.submit = func(r *order.Request) bool { both <- r; return true }
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	c := clientOf(t, ln)
	answers := make(chan string, 2)
	for range 2 {
		go func() {
			_, _, body := send(t, c, "POST", transactionsPath, transferOfOne, "Idempotency-Key", "k")
			answers <- body
		}()
	}
	first, second := <-both, <-both
	v := bank.execute(&first.Item, first.SchemaVersion)
	first.Done(order.Answer{Reply: v})
	second.Done(order.Answer{Reply: v})
	if a, b := <-answers, <-answers; a != b || !strings.Contains(a, `"revision":4`) {
		t.Errorf("%s\n%s", a, b)
	}
}

// fasthttp doesn't recover from panics, so the router must.
func TestPanicBecomesAProblem(t *testing.T) {
	bank := newBank(t)
	bank.submit = func(*order.Request) bool { panic("a fault") }
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	c := clientOf(t, ln)
	status, _, body := send(t, c, "POST", transactionsPath, transferOfOne)
	if status != 500 || !strings.Contains(body, `"outcome":"unknown"`) {
		t.Errorf("%d %s", status, body)
	}
	if status, _, _ = send(t, c, "GET", "/healthz", ""); status != 200 {
		t.Errorf("after the panic: %d", status)
	}
}

// Without a quorum, a linearizable read fails with 503 no_quorum after ReadPatience, even if its
// deadline is later.
func TestLinearizableReadWithoutQuorum(t *testing.T) {
	bank := newBank(t)
	bank.readIndex = func(ctx context.Context) (uint64, error) { <-ctx.Done(); return 0, ctx.Err() }
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.ReadPatience = 30 * time.Millisecond })
	c := clientOf(t, ln)
	path := "/v1/groups/bank/tables/accounts/rows?key=alice"
	if status, _, body := send(t, c, "GET", path, ""); status != 503 || !strings.Contains(body, `"code":"no_quorum"`) {
		t.Errorf("%d %s", status, body)
	}
	if status, _, _ := send(t, c, "GET", path+"&consistency=local", ""); status != 200 {
		t.Errorf("a local read needs no quorum: %d", status)
	}
}

// A read with min_revision waits until the replica has that revision.
func TestSessionReadWaits(t *testing.T) {
	bank := newBank(t)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	c := clientOf(t, ln)
	got := make(chan string, 1)
	go func() {
		_, h, body := send(t, c, "GET", "/v1/groups/bank/tables/accounts/rows?key=alice&consistency=session&min_revision=5", "")
		got <- h.Get("Lockstep-Revision") + " " + body
	}()
	bank.advance(func() { bank.revision, bank.rows["alice"] = 4, 40 })
	bank.advance(func() { bank.revision, bank.rows["alice"] = 5, 50 })
	if answer := <-got; answer != `5 {"_revision":3,"balance":50,"id":"alice"}` {
		t.Error(answer)
	}
}

// The measures time and allocations on the hot path of a single transaction.
func BenchmarkTransaction(b *testing.B) {
	s, _ := startServer(b, &fakeCluster{groups: map[string]*fakeGroup{"bank": promptBank(b)}})
	ctx := postOf(transactionsPath, transferOfOne)
	b.ReportAllocs()
	for b.Loop() {
		ctx.Response.Reset()
		s.handle(ctx, true)
	}
	if ctx.Response.StatusCode() != 200 {
		b.Fatal(string(ctx.Response.Body()))
	}
}

// promptBank answers every transaction immediately.
func promptBank(b *testing.B) *fakeGroup {
	bank := newBank(b)
	bank.submit = func(r *order.Request) bool {
		r.Done(order.Answer{Reply: outcome.Reply{Kind: outcome.Executed, Outcome: outcome.Outcome{ID: r.Item.ID, Committed: true, Result: []byte("1"), Revision: 9}}})
		return true
	}
	return bank
}

// From measures a whole request on an in-memory connection.
func BenchmarkRequest(b *testing.B) {
	_, ln := startServer(b, &fakeCluster{groups: map[string]*fakeGroup{"bank": promptBank(b)}})
	conn, err := ln.Dial()
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	request := fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		transactionsPath, len(transferOfOne), transferOfOne)
	answers := bufio.NewReader(conn)
	var answer fasthttp.Response
	b.ReportAllocs()
	b.SetBytes(int64(len(request)))
	for b.Loop() {
		if _, err := conn.Write(request); err != nil {
			b.Fatal(err)
		}
		if err := answer.Read(answers); err != nil || answer.StatusCode() != 200 {
			b.Fatal(err, string(answer.Body()))
		}
	}
}
