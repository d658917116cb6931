package router

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/order"
)

// wire forwards requests from one server to another.
type wire struct {
	to    *Server
	calls atomic.Int64
	err   error
	after bool // the error comes after the other node has done its work
	again bool // an earlier node got the request and didn't answer
	seen  []byte
	mu    sync.Mutex // for seen, while a batch forwards its lines

	meanwhile func() // called before the request is encoded
}

func (w *wire) Forward(_ context.Context, _ string, encode func() ([]byte, error)) ([]byte, bool, error) {
	w.calls.Add(1)
	if w.meanwhile != nil {
		w.meanwhile()
	}
	request, err := encode()
	if err != nil {
		return nil, false, fmt.Errorf("%w: %w", api.ErrNotForwarded, err)
	}
	w.mu.Lock()
	w.seen = bytes.Clone(request)
	w.mu.Unlock()
	if w.err != nil && !w.after {
		return nil, w.again, w.err
	}
	answer, err := w.to.ServeForwarded(request)
	if w.err != nil {
		return nil, w.again, w.err
	}
	if errors.Is(err, api.ErrNoCopy) {
		err = fmt.Errorf("%w: %w", api.ErrNotForwarded, err) // there is no third node
	}
	return answer, w.again, err
}

// twoNodes starts one node without a replica of the bank and one with a replica.
func twoNodes(t *testing.T) (*http.Client, *wire, *fakeGroup) {
	t.Helper()
	bank := newBank(t)
	there, _ := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	w := &wire{to: there}
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, func(c *Config) { c.Forwarder = w })
	return clientOf(t, ln), w, bank
}

// Any node accepts any request, and forwards it if necessary.
func TestNodeWithoutReplicaForwards(t *testing.T) {
	c, w, _ := twoNodes(t)
	status, h, body := send(t, c, "POST", transactionsPath+"?timeout=5", transferOfOne, "Idempotency-Key", `"k 1"`, "X-Request-Id", "r7", "traceparent", "00-aa-bb-01")
	if status != 200 || !strings.Contains(body, `{"id":"k 1","group":"bank","revision":4`) {
		t.Fatalf("%d %s", status, body)
	}
	if h.Get("Lockstep-Revision") != "4" || h.Get("Lockstep-Key-Window") == "" || h.Get("X-Request-Id") != "r7" {
		t.Errorf("headers %v", h)
	}
	if req, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(w.seen))); err != nil || req.Header.Get("Traceparent") != "00-aa-bb-01" ||
		req.Header.Get("X-Request-Id") != "r7" || req.URL.RawQuery != "" || req.Header.Get("Request-Timeout") == "" {
		t.Errorf("%s %v", w.seen, err)
	}
	for path, want := range map[string]string{
		"/v1/groups/bank/tables/accounts/rows?key=alice": `"balance":100`,
		"/v1/groups/bank/tables/accounts/rows?key=x":     `"not_found"`,
		"/v1/groups/bank/schema":                         `"procedures"`,
		"/v1/groups/bank/transactions/k%201":             `"committed"`,
	} {
		if _, _, body := send(t, c, "GET", path, ""); !strings.Contains(body, want) {
			t.Errorf("%s: %s", path, body)
		}
	}
}

// A request must not loop between two nodes that each think the other has the replica.
func TestForwardedIsNeverForwardedAgain(t *testing.T) {
	w := &wire{}
	there, _ := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, func(c *Config) { c.Forwarder = w })
	w.to = there
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, func(c *Config) { c.Forwarder = w })
	for _, kind := range []string{"application/json", "application/x-ndjson"} {
		_, _, body := send(t, clientOf(t, ln), "POST", transactionsPath, transferOfOne, "Content-Type", kind)
		if !strings.Contains(body, `"code":"no_primary"`) {
			t.Errorf("%s: %s", kind, body)
		}
	}
	if n := w.calls.Load(); n != 2 {
		t.Errorf("%d requests were forwarded, want 2", n)
	}
}

// If a forwarded request's response is lost, the client gets an unknown outcome and the id to retry
// with.
func TestLostAnswerOfAnotherNode(t *testing.T) {
	for _, kind := range []string{"application/json", "application/x-ndjson"} {
		t.Run(kind, func(t *testing.T) {
			c, w, bank := twoNodes(t)
			w.err, w.after = errors.New("connection reset"), true
			_, _, body := send(t, c, "POST", transactionsPath, transferOfOne, "Content-Type", kind)
			if !strings.Contains(body, `"code":"outcome_unknown"`) {
				t.Fatal(body)
			}
			_, rest, _ := strings.Cut(body, `"id":"`)
			id, _, _ := strings.Cut(rest, `"`)
			w.err = nil
			_, _, again := send(t, c, "POST", transactionsPath, transferOfOne, "Idempotency-Key", id)
			if !strings.Contains(again, `"revision":4,`) || bank.revision != 4 {
				t.Errorf("%s; the group is at %d", again, bank.revision)
			}
			w.err, w.after = fmt.Errorf("dial: %w", api.ErrNotForwarded), false
			_, _, body = send(t, c, "POST", transactionsPath, transferOfOne, "Content-Type", kind)
			if !strings.Contains(body, `"code":"no_primary"`) || !strings.Contains(body, `"not_applied"`) {
				t.Error(body)
			}
		})
	}
}

// A lost response to an administrative request also means an unknown outcome.
func TestLostAnswerToAnOperator(t *testing.T) {
	c, w, _ := twoNodes(t)
	w.err, w.after = errors.New("connection reset"), true
	for path, body := range map[string]string{"/v1/groups/bank/skip": `{"revision": 7}`, "/v1/groups/bank/trust": `{"node": "n1"}`} {
		if _, _, text := send(t, c, "POST", path, body); !strings.Contains(text, `"code":"outcome_unknown"`) {
			t.Errorf("%s: %s", path, text)
		}
	}
}

// If one node got a transaction and didn't answer, another node's refusal leaves the outcome
// unknown. A recorded outcome is valid from any node.
func TestRefusalAfterALostAnswer(t *testing.T) {
	for _, kind := range []string{"application/json", "application/x-ndjson"} {
		c, w, bank := twoNodes(t)
		w.again = true
		if _, _, body := send(t, c, "POST", transactionsPath, transferOfOne, "Content-Type", kind); !strings.Contains(body, `"revision":4,`) {
			t.Errorf("%s: committed: %s", kind, body)
		}
		poor := strings.Replace(transferOfOne, `"amount":1`, `"amount":1000`, 1)
		if _, _, body := send(t, c, "POST", transactionsPath, poor, "Content-Type", kind); !strings.Contains(body, `"insufficient_funds"`) {
			t.Errorf("%s: aborted: %s", kind, body)
		}
		bank.submit = func(r *order.Request) bool { r.Done(order.Answer{Err: order.ErrDiskFull}); return true }
		_, _, body := send(t, c, "POST", transactionsPath, transferOfOne, "Content-Type", kind)
		if !strings.Contains(body, `"code":"outcome_unknown"`) || !strings.Contains(body, `"id":"`) || strings.Contains(body, "not_applied") {
			t.Errorf("%s: refused: %s", kind, body)
		}
		w.again = false
		if _, _, body := send(t, c, "POST", transactionsPath, transferOfOne, "Content-Type", kind); !strings.Contains(body, `"code":"disk_full"`) {
			t.Errorf("%s: refused on the first attempt: %s", kind, body)
		}
	}
}

// A stream is forwarded in batches, and the responses keep their order.
func TestStreamIsForwardedInPieces(t *testing.T) {
	c, w, _ := twoNodes(t)
	var body strings.Builder
	const lines = 3*forwardLines + 7
	for i := range lines {
		fmt.Fprintf(&body, `{"id":"%d",%s`+"\n", i, transferOfOne[1:])
	}
	_, _, text := send(t, c, "POST", transactionsPath, body.String(), "Content-Type", "application/x-ndjson")
	answers := strings.Split(strings.TrimSpace(text), "\n")
	for i, a := range answers {
		if !strings.HasPrefix(a, fmt.Sprintf(`{"id":"%d",`, i)) {
			t.Fatalf("answer %d: %s", i, a)
		}
	}
	if len(answers) != lines || w.calls.Load() < 4 {
		t.Errorf("%d answers in %d pieces", len(answers), w.calls.Load())
	}
	bad := transferOfOne + "\n{bad\n" + transferOfOne
	_, _, text = send(t, c, "POST", transactionsPath+"?ordered=true", bad, "Content-Type", "application/x-ndjson")
	if strings.Count(text, "\n") != 2 || !strings.Contains(text, "malformed") {
		t.Errorf("an ordered stream: %s", text)
	}
}

// A read that can't be served in time tries another replica, then fails with 503 behind.
func TestReadTriesAnotherReplica(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		fresh := newBank(t)
		fresh.revision = 50
		there, _ := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": fresh}})
		w := &wire{to: there}
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, func(c *Config) { c.Forwarder = w })
		c := clientOf(t, ln)
		path := "/v1/groups/bank/tables/accounts/rows?key=alice&consistency=session&timeout=0.2&min_revision="
		if status, h, body := send(t, c, "GET", path+"50", ""); status != 200 || h.Get("Lockstep-Revision") != "50" {
			t.Errorf("%d %s", status, body)
		}
		begun := time.Now()
		if status, _, body := send(t, c, "GET", path+"51", ""); status != 503 || !strings.Contains(body, `"behind"`) {
			t.Errorf("%d %s", status, body)
		}
		if took := time.Since(begun); took > 200*time.Millisecond {
			t.Errorf("it took %v", took)
		}
	})
}

// The short wait for the local replica doesn't shorten the wait for a majority.
func TestAReadWaitsForAMajorityAsLongAsAWrite(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		const patience = localPatience + 200*time.Millisecond
		cluster := &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}
		_, ln := startServer(t, cluster, func(c *Config) { c.Cluster, c.Forwarder, c.ReadPatience = leaderless{cluster}, &wire{}, patience })
		began := time.Now()
		_, _, body := send(t, clientOf(t, ln), "GET", "/v1/groups/bank/tables/accounts/rows?key=alice&timeout=10", "")
		if took := time.Since(began); took != patience || !strings.Contains(body, `"code":"no_quorum"`) {
			t.Errorf("after %v: %s", took, body)
		}
	})
}

// A purge can't be undone, so a client must not be told that it had no effect.
func TestLostAnswerToAPurge(t *testing.T) {
	c, w, _ := twoNodes(t)
	w.err = errors.New("connection reset")
	if _, _, text := send(t, c, "POST", "/v1/groups/bank/schema/purge?name=t", ""); !strings.Contains(text, `"code":"outcome_unknown"`) {
		t.Error(text)
	}
}

// A 404 would say that the hold or the upload is gone. Clients have a fallback for tables.
func TestNewRoutesOnAnEarlierVersion(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, sqlPeer{}.configure)
	for request, want := range map[string]int{
		"GET holds": 501, "GET uploads": 501, "DELETE uploads/a": 501, "GET transactions/a/owners/b": 501, "GET tables/accounts/sequences": 501,
		"POST schema/purge?name=a": 501, "POST schedules/a/run": 501, "GET topics/a/consumers/b/dead": 501, "POST topics/a/consumers/b/discard": 501,
		"POST holds/a/abort": 501, "GET rights": 501, "GET tables": 404,
	} {
		verb, path, _ := strings.Cut(request, " ")
		if status, _, body := send(t, clientOf(t, ln), verb, "/v1/groups/bank/"+path, ""); status != want || want == 501 && !strings.Contains(body, "upgrade them") {
			t.Errorf("%s: %d %s", request, status, body)
		}
	}
}

// A request stays in the era in which it began, whichever of the two nodes hears of a failover first.
func TestForwardedRequestsDoNotCrossAFailover(t *testing.T) {
	var here, there atomic.Uint64
	bank := newBank(t)
	other, _ := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.Era = there.Load })
	var forwarding atomic.Uint64 // the era that this node hears of while it forwards
	w := &wire{to: other, meanwhile: func() { here.Store(max(here.Load(), forwarding.Load())) }}
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, func(c *Config) { c.Forwarder, c.Era = w, here.Load })
	c := clientOf(t, ln)
	for _, tc := range []struct {
		here, forwarding, there uint64
		want                    string
	}{{0, 0, 1, "has failed over"}, {1, 0, 0, `"code":"no_primary"`}, {1, 0, 2, "has failed over"}, {0, 1, 0, `"status":503`}} {
		forwarding.Store(tc.forwarding)
		there.Store(tc.there)
		_, before := bank.Applied()
		for _, rq := range [][3]string{
			{"POST", transactionsPath, "application/json"}, {"POST", transactionsPath, "application/x-ndjson"},
			{"PUT", "/v1/groups/bank/files/a/b?timeout=0.2", "text/plain"},
		} {
			here.Store(tc.here)
			_, _, body := send(t, c, rq[0], rq[1], transferOfOne, "Content-Type", rq[2], headerEra, fmt.Sprint(tc.there))
			if _, after := bank.Applied(); after != before || !strings.Contains(body, tc.want) || !strings.Contains(body, "not_applied") {
				t.Errorf("%+v, %s: %s", tc, rq, body)
			}
		}
	}

	// A stream ends at the failover, although both nodes know of it by the next line.
	here.Store(2)
	there.Store(2)
	lines, feed := io.Pipe()
	defer feed.Close()
	go fmt.Fprintln(feed, transferOfOne)
	rs, err := c.Post("http://lockstep"+transactionsPath+"?ordered=true", "application/x-ndjson", lines)
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	answers := bufio.NewReader(rs.Body)
	if first, err := answers.ReadString('\n'); !strings.Contains(first, `"committed"`) {
		t.Fatalf("in the same era: %s, %v", first, err)
	}
	here.Store(3)
	there.Store(3)
	fmt.Fprintln(feed, transferOfOne)
	if last, err := answers.ReadString('\n'); !strings.Contains(last, "has failed over") || !strings.Contains(last, "line 2 and all later lines were not executed") {
		t.Errorf("after the failover: %s, %v", last, err)
	}
}

func TestAReplicaThatAFailoverClosesIsNotSaidToStop(t *testing.T) {
	var era atomic.Uint64
	bank := newBank(t)
	bank.submit = func(r *order.Request) bool {
		era.Store(1)
		return scriptedOrder("draining")(r)
	}
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.Era = era.Load })
	if _, _, body := send(t, clientOf(t, ln), "POST", transactionsPath, transferOfOne); !strings.Contains(body, "has failed over") || strings.Contains(body, "stopping") {
		t.Error(body)
	}
}
