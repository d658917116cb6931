package router

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"lockstep/txlog/testkit/wait"
)

func bankServer(t *testing.T, change ...func(*Config)) string {
	t.Helper()
	_, addr := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, change...)
	return addr
}

func connect(t *testing.T, addr string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(wait.Patience))
	return conn
}

// answerOn reads one answer and its body.
func answerOn(t *testing.T, conn net.Conn) (int, string) {
	t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// A client that is still sending a 5 MB body gets 413, not a broken connection.
func TestLargeBodies(t *testing.T) {
	addr := bankServer(t)
	large := `{"x":"` + strings.Repeat("x", 5<<20) + `"}`
	for _, framing := range []string{"length", "chunked", "expect"} {
		for _, path := range []string{transactionsPath, "/v1/groups/bank/query"} {
			conn := connect(t, addr)
			switch framing {
			case "length":
				fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", path, len(large), large)
			case "expect":
				fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: %d\r\n\r\n", path, len(large))
				head := make([]byte, len("HTTP/1.1 100 Continue\r\n\r\n"))
				if _, err := io.ReadFull(conn, head); err != nil || !strings.Contains(string(head), "100") {
					t.Fatalf("%q %v", head, err)
				}
				_, _ = io.WriteString(conn, large)
			default:
				fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", path, len(large), large)
			}
			if status, body := answerOn(t, conn); status != 413 || !strings.Contains(body, `"code":"too_large"`) {
				t.Errorf("%s %s: %d %s", framing, path, status, body)
			}
		}
	}
}

// With Expect: 100-continue, a request is refused before its body is sent.
func TestExpectContinue(t *testing.T) {
	addr := bankServer(t)
	for head, want := range map[string]string{
		"POST /v1/groups/taken/restore":                "already_exists",
		"POST /v1/groups/new/restore?copies=none":      "malformed",
		"POST /v1/nothing":                             "not_found",
		"POST /v1/groups/bank/transactions?nothing=no": "malformed",
	} {
		conn := connect(t, addr)
		fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 5000000000\r\n\r\n", head)
		if status, body := answerOn(t, conn); status/100 != 4 || !strings.Contains(body, `"code":"`+want+`"`) {
			t.Errorf("%s: %d %s", head, status, body)
		}
	}
	conn := connect(t, addr)
	fmt.Fprint(conn, "POST /v1/groups/new/restore HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n")
	head := make([]byte, len("HTTP/1.1 100 Continue\r\n\r\n"))
	if _, err := io.ReadFull(conn, head); err != nil || !strings.Contains(string(head), "100") {
		t.Fatalf("%q %v", head, err)
	}
	fmt.Fprint(conn, "data")
	if status, body := answerOn(t, conn); status != 201 || !strings.Contains(body, `"recording":"data"`) {
		t.Errorf("%d %s", status, body)
	}
}

// The deadline for writing one answer must not apply to the next.
func TestAConnectionThatHasRestedGetsEarlyAnswers(t *testing.T) {
	t.Parallel()
	const timeout = 2 * time.Second
	addr := bankServer(t, func(c *Config) { c.WriteTimeout = timeout })
	requests := map[int]string{
		100: "POST /v1/groups/new/restore HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n",
		400: "no HTTP\r\n\r\n",
	}
	conns := map[int]net.Conn{}
	for status := range requests {
		conns[status] = connect(t, addr)
		fmt.Fprint(conns[status], "GET /v1/nothing HTTP/1.1\r\nHost: x\r\n\r\n")
		answerOn(t, conns[status])
	}
	<-time.After(timeout) // the deadline itself is the event
	for status, conn := range conns {
		fmt.Fprint(conn, requests[status])
		if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(line, fmt.Sprint("HTTP/1.1 ", status)) {
			t.Errorf("want %d, got %q, %v", status, line, err)
		}
	}
}

// A body within the limit is accepted with any framing.
func TestBodiesInPieces(t *testing.T) {
	addr := bankServer(t)
	body := transferOfOne + strings.Repeat(" ", 100_000)
	conn := connect(t, addr)
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n", transactionsPath)
	for i := 0; i < len(body); i += 1000 {
		piece := body[i:min(i+1000, len(body))]
		fmt.Fprintf(conn, "%x\r\n%s\r\n", len(piece), piece)
	}
	fmt.Fprint(conn, "0\r\n\r\n")
	if status, text := answerOn(t, conn); status != 200 {
		t.Errorf("chunked: %d %s", status, text)
	}
	// The connection can be reused.
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", transactionsPath, len(body), body)
	if status, text := answerOn(t, conn); status != 200 {
		t.Errorf("with its length: %d %s", status, text)
	}
}

// Excessive nesting is refused.
func TestDeepNesting(t *testing.T) {
	addr := bankServer(t)
	conn := connect(t, addr)
	body := `{"procedure":"transfer","params":` + strings.Repeat(`[`, 500_000) + strings.Repeat(`]`, 500_000) + `}`
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", transactionsPath, len(body), body)
	if status, text := answerOn(t, conn); status != 400 || !strings.Contains(text, "malformed") {
		t.Errorf("%d %s", status, text)
	}
}

// A slow sender is disconnected after ReadTimeout, or at its own deadline if that is sooner.
// fasthttp has no timeouts by default.
func TestClientsThatAreSlow(t *testing.T) {
	addr := bankServer(t, func(c *Config) { c.ReadTimeout = 100 * time.Millisecond })
	for name, sent := range map[string]string{
		"head":  "POST /v1/groups/bank/trans",
		"body":  "POST " + transactionsPath + " HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{\"pro\r\n",
		"large": "POST " + transactionsPath + "?timeout=0.05 HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n" + strings.Repeat(" ", 9000),
	} {
		t.Run(name, func(t *testing.T) {
			conn := connect(t, addr)
			_, _ = io.WriteString(conn, sent)
			text, err := io.ReadAll(conn)
			if err != nil {
				t.Fatalf("the server did not disconnect: %v", err)
			}
			if !strings.Contains(string(text), `"code":"deadline_exceeded"`) {
				t.Errorf("%s", text)
			}
		})
	}
}

// A client that vanishes in the middle of its body did not send a transaction.
func TestClientVanishesInBody(t *testing.T) {
	bank := newBank(t)
	s, addr := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	conn := connect(t, addr)
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n%s", transactionsPath, transferOfOne)
	_ = conn.(*net.TCPConn).CloseWrite()
	_, _ = io.ReadAll(conn)
	s.untilIdle(t)
	if bank.submitted != 0 {
		t.Error("a truncated body was executed")
	}
}

// Invalid HTTP and oversized headers get a problem, and the connection is closed.
func TestBrokenRequests(t *testing.T) {
	addr := bankServer(t)
	for sent, want := range map[string]string{
		"\x16\x03\x01\x02\x00\x01\x00\r\n\r\n":                                                   "use TLS only if",
		"GET /healthz HTTP/1.1\r\nHost: x\r\nX: " + strings.Repeat("x", 20_000) + "\r\n\r\n":     `"code":"header_too_large"`,
		"POST " + transactionsPath + " HTTP/1.1\r\nHost: x\r\nContent-Length: many\r\n\r\n":      `"code":"malformed"`,
		"GET /healthz HTTP/1.1\r\nHost: x\r\nContent-Type: a/b\r\nContent-Type: c/d\r\n\r\n":     "Content-Type and Content-Length only once",
		"GET /healthz HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer t\n\r\n\r\n":                  "no line break in a token",
		"GET /healthz HTTP/1.1\r\n\r\n":                                                          "one Host header",
		"GET http://u:p@x/healthz HTTP/1.1\r\nHost: x\r\n\r\n":                                   "no user or password",
		"POST " + transactionsPath + " HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n\r\n": `"code":"malformed"`,
	} {
		conn := connect(t, addr)
		_, _ = io.WriteString(conn, sent)
		// Unread data may cause a reset after the response.
		if text, _ := io.ReadAll(conn); !strings.Contains(string(text), want) {
			t.Errorf("%.60q: %s", sent, text)
		}
	}
}

// Metrics cover every route and count responses.
func TestMetrics(t *testing.T) {
	bank := newBank(t)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	c := clientOf(t, ln)
	send(t, c, "POST", transactionsPath, transferOfOne)
	send(t, c, "POST", transactionsPath, "{bad")
	send(t, c, "POST", transactionsPath, transferOfOne+"\n"+transferOfOne, "Content-Type", "application/x-ndjson")
	send(t, c, "GET", "/v1/groups/bank/tables/accounts/rows?key=alice", "")
	_, h, text := send(t, c, "GET", "/metrics", "")
	if !strings.HasPrefix(h.Get("Content-Type"), "text/plain") {
		t.Errorf("content type %s", h.Get("Content-Type"))
	}
	// A round that is late gets a second one.
	if _, count, _ := strings.Cut(text, "\nlockstep_read_index_rounds_total "); count == "" || count[0] == '0' {
		t.Errorf("no read-index round was counted in\n%s", text)
	}
	for _, want := range []string{
		`lockstep_http_requests_total{route="transactions",status="2xx"} 2`,
		`lockstep_http_requests_total{route="transactions",status="4xx"} 1`,
		`lockstep_http_problems_total{code="malformed"} 1`,
		`lockstep_http_stream_lines_total 2`,
		`lockstep_group_has_primary{group="bank"} 1`,
		`lockstep_group_revision{group="bank",node="n1"} 6`,
		fmt.Sprint("go_sched_gomaxprocs_threads ", runtime.GOMAXPROCS(0)),
	} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("%s is not in\n%s", want, text)
		}
	}
	// Process metrics exist on Linux, macOS and Windows.
	for _, want := range []string{"process_cpu_seconds_total", "process_resident_memory_bytes", "go_goroutines"} {
		if !strings.Contains(text, "\n"+want+" ") {
			t.Errorf("%s is not in\n%s", want, text)
		}
	}
}
