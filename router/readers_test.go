package router

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/spread"
	"lockstep/txlog/testkit/wait"
)

const alicesRow = "/v1/groups/bank/tables/accounts/rows?key=alice"

// mesh is a set of nodes with a replica of the bank.
type mesh struct {
	mu    sync.Mutex
	nodes map[uint64]*Server
	banks map[uint64]*fakeGroup
	set   spread.Set
	hang  map[uint64]bool // nodes that never answer
	gone  map[uint64]bool // unreachable nodes
	asked map[uint64]int
	cut   atomic.Int64 // canceled requests
}

// newMesh has nodes 1 to n, named n1 and so on.
func newMesh(t *testing.T, n uint64) *mesh {
	m := &mesh{nodes: map[uint64]*Server{}, banks: map[uint64]*fakeGroup{}, hang: map[uint64]bool{}, gone: map[uint64]bool{}, asked: map[uint64]int{}}
	for id := uint64(1); id <= n; id++ {
		m.banks[id] = newBank(t)
		m.nodes[id], _ = startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": m.banks[id]}})
		m.set.Others = append(m.set.Others, spread.Copy{Node: id, Name: fmt.Sprintf("n%d", id), Revision: 3})
	}
	return m
}

func (m *mesh) Readers(string) *spread.Set {
	m.mu.Lock()
	defer m.mu.Unlock()
	set := m.set
	return &set
}

func (m *mesh) Read(ctx context.Context, node uint64, request []byte) ([]byte, error) {
	m.mu.Lock()
	m.asked[node]++
	hang, gone := m.hang[node], m.gone[node]
	m.mu.Unlock()
	switch {
	case gone:
		return nil, errors.New("connection refused")
	case hang:
		<-ctx.Done()
		m.cut.Add(1)
		return nil, ctx.Err()
	}
	return m.nodes[node].ServeForwarded(request)
}

func (m *mesh) put(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// without starts a node that has no replica of the bank.
func (m *mesh) without(t *testing.T) (*Server, *http.Client) {
	s, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, func(c *Config) { c.Readers, c.Forwarder = m, &wire{err: api.ErrNotForwarded} })
	return s, clientOf(t, ln)
}

// A node without a replica spreads reads over those that have one (patent, paragraph 41:
// request-level load balancing).
func TestReadsAreSpread(t *testing.T) {
	m := newMesh(t, 3)
	_, c := m.without(t)
	by := map[string]int{}
	for i := 0; i < 300 || i < 5000 && min(by["n1"], by["n2"], by["n3"]) < 20; i++ {
		status, h, body := send(t, c, "GET", alicesRow, "")
		if status != 200 || !strings.Contains(body, `"balance":100`) || h.Get("Lockstep-Revision") != "3" {
			t.Fatalf("%d %s", status, body)
		}
		by[h.Get("Lockstep-Served-By")]++
	}
	if len(by) != 3 || by["n1"] < 20 || by["n2"] < 20 || by["n3"] < 20 {
		t.Errorf("reads were served by %v", by)
	}
}

// Reads to a hanging replica are hedged. The replica is soon avoided, so few reads are sent twice.
func TestASlowReplicaIsHedged(t *testing.T) {
	m := newMesh(t, 3)
	_, c := m.without(t)
	for range 200 {
		send(t, c, "GET", alicesRow, "")
	}
	m.put(func() { m.hang[2] = true; clear(m.asked) })
	for range 400 {
		began := time.Now()
		status, h, body := send(t, c, "GET", alicesRow+"&timeout=60", "")
		if status != 200 || h.Get("Lockstep-Served-By") == "n2" {
			t.Fatalf("%d by %s: %s", status, h.Get("Lockstep-Served-By"), body)
		}
		if took := time.Since(began); took > 30*time.Second {
			t.Errorf("a read took %v, as if it had waited for the hanging replica", took)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.asked[2] > 30 {
		t.Errorf("the hanging replica got %d of 400 reads", m.asked[2])
	}
	if extra := m.asked[1] + m.asked[2] + m.asked[3] - 400; extra > 400/20+10 {
		t.Errorf("%d of 400 reads were sent twice", extra)
	}
	if m.cut.Load() == 0 {
		t.Error("no request to the hanging replica was canceled")
	}
}

// If a replica fails, the next is tried. If all fail, the refusal is retryable.
func TestNextReplicaIsTried(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		m := newMesh(t, 3)
		_, c := m.without(t)
		m.put(func() { m.gone[1] = true })
		m.banks[2].readIndex = func(context.Context) (uint64, error) { return 0, &api.Problem{Code: "no_quorum", Detail: "cut off"} }
		for range 20 {
			if status, h, body := send(t, c, "GET", alicesRow+"&timeout=3", ""); status != 200 || h.Get("Lockstep-Served-By") != "n3" {
				t.Fatalf("%d by %s: %s", status, h.Get("Lockstep-Served-By"), body)
			}
		}
		m.put(func() { m.gone[3] = true })
		status, h, body := send(t, c, "GET", alicesRow+"&timeout=0.5", "")
		if status != 503 || !strings.Contains(body, `"retryable":true`) || h.Get("Retry-After") == "" {
			t.Errorf("when no replica can serve: %d %s", status, body)
		}
		// An isolated replica serves reads that need no majority.
		if status, h, _ := send(t, c, "GET", alicesRow+"&consistency=local", ""); status != 200 || h.Get("Lockstep-Served-By") != "n2" {
			t.Errorf("a local read: %d by %s", status, h.Get("Lockstep-Served-By"))
		}
		// A final refusal isn't retried on other replicas.
		m.put(func() { m.gone = map[uint64]bool{}; clear(m.asked) })
		if status, _, body := send(t, c, "GET", "/v1/groups/bank/tables/accounts/rows?key=x&consistency=local", ""); status != 404 {
			t.Errorf("%d %s", status, body)
		}
		if n := m.asked[1] + m.asked[2] + m.asked[3]; n != 1 {
			t.Errorf("%d replicas were asked for a missing row", n)
		}
	})
}

// If the only reader hangs, another replica answers once the reader is marked unavailable, or after
// a timeout.
func TestTheOnlyReaderHangs(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		m := newMesh(t, 3)
		only := spread.Set{Others: m.set.Others[1:2]}
		all := m.set
		m.put(func() { m.set, m.hang[2] = only, true })
		forwarder := &wire{to: m.nodes[3]}
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, func(c *Config) { c.Readers, c.Forwarder = m, forwarder })
		c := clientOf(t, ln)
		// A row gets a tenth of its timeout.
		began := time.Now()
		if status, _, body := send(t, c, "GET", alicesRow+"&timeout=60", ""); status != 200 || time.Since(began) != 6*time.Second {
			t.Errorf("a row, while the reader counts as available: %d after %v: %s", status, time.Since(began), body)
		}
		// A query gets half its timeout, unless its node becomes unavailable.
		answered := make(chan string, 1)
		go func() {
			status, h, body := send(t, c, "POST", "/v1/groups/bank/query?timeout=60", `{"steps": [{"let": {"x": "1"}}], "return": "x"}`)
			answered <- fmt.Sprintf("%d by %s: %s", status, h.Get("Lockstep-Served-By"), body)
		}()
		wait.Until(t, "the reader is asked for the query", func() (int, bool) { m.mu.Lock(); defer m.mu.Unlock(); return m.asked[2], m.asked[2] == 2 })
		m.put(func() { m.set.Others = []spread.Copy{all.Others[0], all.Others[2]} })
		began = time.Now()
		text := wait.For(t, "the answer to a query whose reader is unavailable", answered)
		if took := time.Since(began); took > 2*readersInterval {
			t.Errorf("the query was answered %v after its reader became unavailable", took)
		}
		if !strings.HasPrefix(text, "200 by n1") && !strings.HasPrefix(text, "200 by n3") {
			t.Errorf("a query, while the reader is unavailable: %s", text)
		}
	})
}

// silentCopy takes a forwarded request and never answers.
type silentCopy struct{}

func (silentCopy) Forward(ctx context.Context, _ string, _ func() ([]byte, error)) ([]byte, bool, error) {
	<-ctx.Done()
	return nil, true, ctx.Err()
}

// The replica may be working on the query, so the answer must not say that none could be reached.
func TestAReplicaAnswersTooLate(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		m := newMesh(t, 1)
		m.put(func() { m.hang[1] = true })
		for name, change := range map[string]func(*Config){
			"reader":    func(c *Config) { c.Readers, c.Forwarder = m, silentCopy{} },
			"forwarded": func(c *Config) { c.Forwarder = silentCopy{} },
		} {
			_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, change)
			status, _, body := send(t, clientOf(t, ln), "POST", "/v1/groups/bank/query?timeout=2", `{"steps": [{"let": {"x": "1"}}], "return": "x"}`)
			if status != 504 || !strings.Contains(body, `"code":"deadline_exceeded"`) {
				t.Errorf("%s: %d %s", name, status, body)
			}
		}
	})
}

// A session stays on one healthy replica, whichever node it uses.
func TestSessionStaysOnItsReplica(t *testing.T) {
	m := newMesh(t, 4)
	// Prevent hedging, even on a slow machine.
	patient := func(s *Server) {
		for range 100 {
			s.hedge.Note(time.Minute)
		}
	}
	one, first := m.without(t)
	two, second := m.without(t)
	patient(one)
	patient(two)
	// A node with its own replica makes the same choice.
	own := m.set
	own.Own, own.Others = own.Others[3], own.Others[:3]
	three, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": m.banks[4]}}, func(c *Config) { c.Readers = withOwn{m, &own} })
	patient(three)
	third := clientOf(t, ln)
	used := map[string]bool{}
	for i := range 20 {
		session, by := fmt.Sprintf("session-%d", i), ""
		for _, c := range []*http.Client{first, second, third} {
			for _, level := range []string{"&consistency=session&min_revision=3", "&consistency=local"} {
				status, h, body := send(t, c, "GET", alicesRow+level, "", "Lockstep-Session", session)
				if status != 200 {
					t.Fatalf("%d %s", status, body)
				}
				at := h.Get("Lockstep-Served-By")
				if at == "" {
					at = "n4" // the local replica
				}
				if by == "" {
					by = at
				}
				if at != by {
					t.Fatalf("%s was served by %s and by %s", session, by, at)
				}
			}
		}
		used[by] = true
	}
	if len(used) < 3 {
		t.Errorf("20 sessions were served by %v", used)
	}
	// Without the header, the connection identifies the session.
	_, h, _ := send(t, first, "GET", alicesRow+"&consistency=session&min_revision=3", "")
	by := h.Get("Lockstep-Served-By")
	for range 10 {
		if _, h, _ := send(t, first, "GET", alicesRow+"&consistency=session&min_revision=3", ""); h.Get("Lockstep-Served-By") != by {
			t.Errorf("one connection was served by %s and by %s", by, h.Get("Lockstep-Served-By"))
		}
	}
}

type withOwn struct {
	*mesh
	set *spread.Set
}

func (w withOwn) Readers(string) *spread.Set { return w.set }

// A node prefers its own replica. It soon uses another if its own is isolated, and immediately if
// the policy excludes its own.
func TestLocalReplicaFirst(t *testing.T) {
	m := newMesh(t, 2)
	set := spread.Set{Own: spread.Copy{Node: 9, Name: "n9", Revision: 3}, Others: m.set.Others}
	bank := newBank(t)
	s, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.Readers = withOwn{m, &set} })
	c := clientOf(t, ln)
	usually := func(took time.Duration) {
		for range 2000 {
			s.hedge.Note(took)
		}
	}
	usually(time.Minute) // on a busy machine a read may be late, and is then rightly sent elsewhere
	for range 100 {
		if _, h, body := send(t, c, "GET", alicesRow, ""); h.Get("Lockstep-Served-By") != "" {
			t.Fatalf("a read that the local replica can serve was served by %s: %s", h.Get("Lockstep-Served-By"), body)
		}
	}
	usually(0)
	bank.advance(func() {
		bank.readIndex = func(ctx context.Context) (uint64, error) { <-ctx.Done(); return 0, ctx.Err() }
	})
	began := time.Now()
	status, h, body := send(t, c, "GET", alicesRow+"&timeout=20", "")
	if status != 200 || h.Get("Lockstep-Served-By") == "" || time.Since(began) > localPatience {
		t.Errorf("cut off: %d by %q after %v: %s", status, h.Get("Lockstep-Served-By"), time.Since(began), body)
	}
	if _, h, _ := send(t, c, "GET", alicesRow+"&consistency=local", ""); h.Get("Lockstep-Served-By") != "" {
		t.Error("a local read must not need another node")
	}
	set.Own = spread.Copy{}
	if status, h, _ := send(t, c, "GET", alicesRow+"&consistency=bounded&max_lag_ms=1000", ""); status != 200 || h.Get("Lockstep-Served-By") == "" {
		t.Errorf("no reader: %d by %q", status, h.Get("Lockstep-Served-By"))
	}
	if s.spread.Node(9).Open() != 0 {
		t.Error("finished reads still count as open")
	}
}

// BenchmarkLocalRow reads a local row with and without other replicas. There should be no
// measurable difference.
func BenchmarkLocalRow(b *testing.B) {
	for _, others := range []int{0, 2} {
		b.Run(fmt.Sprintf("others=%d", others), func(b *testing.B) {
			cfg := configOf(&fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(b)}})
			if others > 0 {
				set := &spread.Set{Own: spread.Copy{Node: 9}, Others: make([]spread.Copy, others)}
				cfg.Readers = withOwn{nil, set}
			}
			s, err := New(cfg)
			if err != nil {
				b.Fatal(err)
			}
			var req fasthttp.Request
			req.SetRequestURI(alicesRow + "&consistency=local")
			b.ReportAllocs()
			for b.Loop() {
				var ctx fasthttp.RequestCtx
				ctx.Init(&req, nil, nil)
				s.handle(&ctx, false)
				if ctx.Response.StatusCode() != 200 {
					b.Fatal(string(ctx.Response.Body()))
				}
			}
		})
	}
}
