package router

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/callers"
	"lockstep/txlog/testkit/wait"
)

// Clients that trickle endless headers are disconnected after HeadTimeout. Other clients are served
// meanwhile.
func TestTricklingHeadsHoldNobodyUp(t *testing.T) {
	const limit = 500 * time.Millisecond
	addr := bankServer(t, func(c *Config) { c.HeadTimeout = limit })
	var slow sync.WaitGroup
	for range 100 {
		conn := connect(t, addr)
		slow.Go(func() {
			tick := time.NewTicker(limit / 50)
			defer tick.Stop()
			began := time.Now()
			_, err := io.WriteString(conn, "GET /healthz HTTP/1.1\r\nHost: x\r\nX-Slow: ")
			for err == nil && time.Since(began) < wait.Patience/2 {
				<-tick.C
				_, err = io.WriteString(conn, "x")
			}
			if err == nil {
				t.Error("the server still waits for endless headers after a minute")
			}
		})
	}
	for range 20 {
		conn := connect(t, addr)
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", transactionsPath, len(transferOfOne), transferOfOne)
		if status, text := answerOn(t, conn); status != 200 {
			t.Fatalf("another client: %d %s", status, text)
		}
	}
	slow.Wait()
}

// An unused connection is closed silently, because a response would be mistaken for that to the
// next request. A client that has started a request gets a response.
func TestUnusedConnectionClosesSilently(t *testing.T) {
	addr := bankServer(t, func(c *Config) { c.HeadTimeout = 200 * time.Millisecond })
	for _, c := range []struct{ said, answer string }{
		{"", ""},
		{"GET /healthz HTTP/1.1\r\nHo", " 504 "},
		{"POST " + transactionsPath + " HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 20\r\n\r\n", " 100 "},
	} {
		conn := connect(t, addr)
		if _, err := io.WriteString(conn, c.said); err != nil {
			t.Fatal(err)
		}
		answer, err := io.ReadAll(conn)
		if err != nil || !strings.Contains(string(answer), c.answer) || c.answer == "" && len(answer) > 0 {
			t.Errorf("to %q: %q, %v", c.said, answer, err)
		}
	}
}

// Oversized headers are refused before they are complete.
func TestLargeHeadsAreNotTaken(t *testing.T) {
	addr := bankServer(t)
	for name, head := range map[string]string{
		"many lines":     "GET /healthz HTTP/1.1\r\nHost: x\r\n" + strings.Repeat("X-One: more\r\n", 100_000),
		"a long line":    "GET /healthz HTTP/1.1\r\nHost: x\r\nX-Long: " + strings.Repeat("x", 1<<20),
		"a long address": "GET /v1/groups/" + strings.Repeat("x", 1<<20),
	} {
		conn := connect(t, addr)
		sent, err := io.WriteString(conn, head) // the headers remain incomplete
		answer, _ := io.ReadAll(conn)
		if !bytes.Contains(answer, []byte(" 431 ")) && err == nil {
			t.Errorf("%s: the server read %d bytes and answered %.200q", name, sent, answer)
		}
	}
}

// Profiles and the log are only served at the loopback debug address (--debug), whatever the
// caller's role.
func TestNoDebuggingWhereClientsAreServed(t *testing.T) {
	ask := limitedCaller(t, newBank(t), callers.Limits{})
	for _, path := range []string{"/debug/pprof/", "/debug/pprof/heap", "/debug/pprof/cmdline", "/debug/vars", "/log", "/level", "/v1/debug"} {
		if rs, text := ask("GET", path, "", nil); rs.StatusCode != 404 {
			t.Errorf("%s: %d %.100s", path, rs.StatusCode, text)
		}
	}
}

// lockedBuffer is a log that is read while it is written.
type lockedBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// A misplaced token never appears in a response, a debug log or a metric.
func TestSecretsAreNotRepeated(t *testing.T) {
	var logs lockedBuffer
	secret, id, hash := callers.NewSecret()
	directory := callers.NewDirectory(true, []callers.Token{{ID: id, Name: "root", Hash: hash, Grants: []callers.Grant{{Role: "admin", Group: "*"}}}}, nil)
	_, addr := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, func(c *Config) {
		c.Callers, c.Log = fakeCallers{directory: directory}, slog.New(slog.NewTextHandler(&logs, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	unknown := secret[:len(secret)-4] + "0000"
	told := ""
	for _, one := range []struct{ method, path, header, value, body string }{
		{"GET", "/v1/status", "Authorization", "Basic " + secret, ""},
		{"GET", "/v1/status", "Authorization", secret, ""},
		{"GET", "/v1/status", "Authorization", "Bearer " + unknown, ""},
		{"GET", "/v1/status", "Authorization", "Bearer " + secret + " " + secret, ""},
		{"GET", "/v1/status?token=" + secret, "X-Token", secret, ""},
		{"GET", "/v1/status", "Lockstep-Caller", "root " + secret, ""},
		{"POST", transactionsPath, "Authorization", "Bearer " + secret, `{"procedure": "transfer", "params": {"from": "alice", "to": "bob", "amount": 1}, "token": "` + secret + `"}`},
		{"POST", transactionsPath, "Authorization", "Bearer " + secret, `{"token": "` + secret + `"`},
		{"PUT", "/v1/auth", "Authorization", "Bearer " + secret, `{"enabled": "` + secret + `"}`},
		{"POST", "/v1/auth/tokens", "Authorization", "Bearer " + secret, `{"name": 5, "token": "` + secret + `"}`},
		{"GET", "/metrics", "Authorization", "Bearer " + secret, ""},
	} {
		rs, text := sendTo(t, http.DefaultClient, one.method, "http://"+addr+one.path, strings.NewReader(one.body), one.header, one.value)
		told = fmt.Sprint(rs.StatusCode, rs.Header, text)
		for _, part := range []string{secret[len(secret)-40 : len(secret)-4], hash} {
			if strings.Contains(told, part) {
				t.Errorf("%s %s with %s: the answer has the secret: %s", one.method, one.path, one.header, told)
			}
		}
	}
	const head = "GET /v1/status HTTP/1.1\r\nHost: localhost\r\n"
	for _, text := range []string{
		head + "Authorization: Bearer " + secret, // cut short
		"Authorization: Bearer " + secret + "\r\n\r\n",
		head + "Authorization: Bearer " + secret + "\r\r\n\r\n", // from a file with Windows line ends
		head + "Authorization Bearer " + secret + "\r\n\r\n",
		head + "Content-Length: " + secret + "\r\n\r\n",
	} {
		conn := connect(t, addr)
		_, _ = io.WriteString(conn, text)
		_ = conn.(*net.TCPConn).CloseWrite()
		answer, err := io.ReadAll(conn)
		if err != nil && !errors.Is(err, io.EOF) {
			t.Log(err) // unread data may cause a reset
		}
		if bytes.Contains(answer, []byte(secret)) {
			t.Errorf("%.30q is answered with the secret: %s", text, answer)
		}
	}
	if text := logs.String(); strings.Contains(text, secret) || strings.Contains(text, hash) {
		t.Errorf("the log has the secret:\n%s", text)
	}
}
