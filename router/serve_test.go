package router

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttputil"

	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/order"
	"lockstep/txlog/testkit/wait"
)

// startServer serves in memory until the test ends.
func startServer(t testing.TB, cluster *fakeCluster, change ...func(*Config)) (*Server, *fasthttputil.InmemoryListener) {
	t.Helper()
	ln := fasthttputil.NewInmemoryListener()
	return serveOn(t, ln, cluster, change...), ln
}

// startLoopback serves on a real socket.
func startLoopback(t testing.TB, cluster *fakeCluster, change ...func(*Config)) (*Server, string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, ln, cluster, change...), ln.Addr().String()
}

func serveOn(t testing.TB, ln net.Listener, cluster *fakeCluster, change ...func(*Config)) *Server {
	t.Helper()
	cfg := configOf(cluster)
	for _, f := range change {
		f(&cfg)
	}
	s, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(ln) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
		defer cancel()
		stopped := make(chan error, 1)
		go func() {
			stopped <- s.Shutdown(ctx)
			_ = ln.Close() // Serve may not have begun yet
		}()
		if err := <-served; err != nil {
			t.Errorf("serve: %v", err)
		}
		// Shutdown waits for the same condition, but checks it only every 100 ms.
		wait.Until(t, "all connections have ended", func() (int32, bool) {
			open := s.http.GetOpenConnectionsCount()
			return open, open <= 0
		})
		cancel()
		if err := <-stopped; err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("shutdown: %v", err)
		}
	})
	return s
}

// inFakeTime runs a test in which waiting takes no time and durations are exact. The test can use
// startServer, but no sockets.
func inFakeTime(t *testing.T, test func(*testing.T)) {
	// The first response starts a goroutine that updates the date forever, so it must come earlier.
	new(fasthttp.ResponseHeader).Header()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Minute) }) // fasthttp's worker cleanup outlives its server
		test(t)
	})
}

// dial opens a connection that the test closes before the server stops.
func dial(t testing.TB, ln *fasthttputil.InmemoryListener) net.Conn {
	t.Helper()
	c, err := ln.Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// clientOf is an HTTP client of a server in memory.
func clientOf(t testing.TB, ln *fasthttputil.InmemoryListener) *http.Client {
	tr := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return ln.Dial() }}
	t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr, Timeout: wait.Patience}
}

// send sends a request and returns the response.
func send(t testing.TB, c *http.Client, method, path, body string, header ...string) (int, http.Header, string) {
	t.Helper()
	resp, text := sendTo(t, c, method, "http://lockstep"+path, strings.NewReader(body), header...)
	checkExposed(t, resp.Header)
	return resp.StatusCode, resp.Header, text
}

// sendTo sends a request to a URL, and returns the response and its whole body.
func sendTo(t testing.TB, c *http.Client, method, url string, body io.Reader, header ...string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequest(method, url, body)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(text)
}

// TestTranscripts compares raw requests and responses. The line "order ERROR" makes the orderer
// fail the next transactions with that error.
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata/http", func(t *testing.T, path string) {
		bank := newBank(t)
		bank.putSchema = scriptedPut(bank)
		cluster := &fakeCluster{groups: map[string]*fakeGroup{"bank": bank, "elsewhere": nil}}
		cluster.create = scriptedCreate()
		_, ln := startServer(t, cluster)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "http":
				return exchange(t, ln, d.Input)
			case "order":
				bank.mu.Lock()
				bank.submit = scriptedOrder(d.CmdArgs[0].Key)
				bank.mu.Unlock()
				return "ok"
			case "pending":
				bank.mu.Lock()
				bank.pending[entry.ParseID(d.CmdArgs[0].Key)] = true
				bank.mu.Unlock()
				return "ok"
			case "no-schema":
				bank.mu.Lock()
				bank.schema = nil
				bank.mu.Unlock()
				return "ok"
			case "unready":
				cluster.unready = nil
				for _, a := range d.CmdArgs {
					cluster.unready = append(cluster.unready, api.Unready{Code: a.Key, Group: a.Vals[0], Detail: "not yet"})
				}
				return "ok"
			}
			d.Fatalf(t, "unknown command %s", d.Cmd)
			return ""
		})
	})
}

// scriptedOrder answers transactions with one of the orderer's errors.
func scriptedOrder(name string) func(*order.Request) bool {
	answers := map[string]error{
		"overloaded": order.ErrOverloaded, "no-primary": order.ErrNoPrimary, "unknown": order.ErrOutcomeUnknown,
		"deadline": order.ErrDeadline, "draining": order.ErrDraining, "too-large": order.ErrTooLarge,
		"disk-full": &api.Problem{Code: "disk_full", Detail: "the disk has 1 % left"}, "other": errors.New("something else"),
	}
	err, ok := answers[name]
	if !ok {
		return nil
	}
	return func(r *order.Request) bool {
		r.Done(order.Answer{Err: err})
		return true
	}
}

func scriptedPut(bank *fakeGroup) func(api.SchemaPut) (api.SchemaResult, error) {
	return func(put api.SchemaPut) (api.SchemaResult, error) {
		switch {
		case strings.Contains(string(put.Document), "wrong"):
			return api.SchemaResult{}, &api.Problem{Code: "invalid", Detail: "tables.wrong: no", Errors: api.PointTo("tables.wrong", "no")}
		case put.IfMatch != 0 && put.IfMatch != 1:
			return api.SchemaResult{}, &api.Problem{Code: "changed", Detail: "the schema is at version 1"}
		}
		return api.SchemaResult{Version: 1, Created: false, Changed: !put.DryRun}, nil
	}
}

func scriptedCreate() func(api.GroupSpec) (bool, error) {
	made := map[string]int{}
	return func(spec api.GroupSpec) (bool, error) {
		copies, there := made[spec.Name]
		if there && copies != spec.Copies {
			return false, &api.Problem{Code: "already_exists", Detail: "the group has another number of copies"}
		}
		made[spec.Name] = spec.Copies
		return !there, nil
	}
}

// exchange sends a raw request, adding its length, and returns the response.
func exchange(t *testing.T, ln *fasthttputil.InmemoryListener, input string) string {
	head, body, _ := strings.Cut(input, "\n\n")
	lines := strings.Split(head, "\n")
	if !strings.Contains(lines[0], "HTTP/") {
		lines[0] += " HTTP/1.1"
	}
	lines = append(lines, "Host: x", "X-Request-Id: r1", fmt.Sprintf("Content-Length: %d", len(body)))
	conn := dial(t, ln)
	defer func() { _ = conn.Close() }()
	if _, err := io.WriteString(conn, strings.Join(lines, "\r\n")+"\r\n\r\n"+body); err != nil {
		t.Fatal(err)
	}
	method, _, _ := strings.Cut(lines[0], " ")
	resp, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	checkExposed(t, resp.Header)
	var out strings.Builder
	fmt.Fprintln(&out, resp.StatusCode)
	var names []string
	for name := range resp.Header {
		if name != "Date" && name != "Server" && name != "Content-Length" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		fmt.Fprintf(&out, "%s: %s\n", name, strings.Join(resp.Header[name], ", "))
	}
	if shown := strings.TrimRight(string(text), "\n"); shown != "" {
		fmt.Fprintf(&out, "\n%s\n", shown)
	}
	return out.String()
}

// postOf is a request as the server hands it to the handler.
func postOf(path, body string) *fasthttp.RequestCtx {
	var req fasthttp.Request
	req.Header.SetMethod("POST")
	req.SetRequestURI(path)
	req.SetBodyString(body)
	ctx := &fasthttp.RequestCtx{}
	ctx.Init(&req, nil, nil)
	return ctx
}

// Every node serves /console/, with a Content-Security-Policy that forbids inline scripts and other
// origins.
func TestTheConsoleIsServed(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{})
	c := clientOf(t, ln)
	get := func(path, etag string) *http.Response {
		t.Helper()
		answer, _ := sendTo(t, c, http.MethodGet, "http://node"+path, nil, "If-None-Match", etag)
		return answer
	}
	page := get("/", "") // the client follows the redirect
	if page.StatusCode != http.StatusOK || page.Request.URL.Path != "/console/" || !strings.HasPrefix(page.Header.Get("Content-Type"), "text/html") {
		t.Fatalf("the node's address leads to %s: %s, %s", page.Request.URL, page.Status, page.Header.Get("Content-Type"))
	}
	if policy := page.Header.Get("Content-Security-Policy"); !strings.Contains(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
		t.Errorf("its policy is %q", policy)
	}
	if again := get("/console/", page.Header.Get("ETag")); again.StatusCode != http.StatusNotModified {
		t.Errorf("a cached file was sent again: %s", again.Status)
	}
	if none := get("/console/doc.go", ""); none.StatusCode != http.StatusNotFound {
		t.Errorf("an unknown file: %s", none.Status)
	}
}
