package router

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/txlog/cert"
)

// secureBank starts a TLS server and a client that trusts it.
func secureBank(t *testing.T, limit time.Duration) (addr string, c *http.Client) {
	a := newTrusted(t)
	own := a.signs(a.by.Node("n1", []string{"127.0.0.1"}, cert.Lasts))
	addr = bankServer(t, func(c *Config) {
		c.TLS = func() *tls.Config { return &tls.Config{Certificates: own} }
		c.HeadTimeout = limit
	})
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: a.roots}}
	t.Cleanup(transport.CloseIdleConnections)
	return addr, &http.Client{Transport: transport, Timeout: 10 * time.Second}
}

// A client without TLS learns what to do, and others are served.
func TestServesTLS(t *testing.T) {
	addr, c := secureBank(t, 0)
	for _, start := range []string{"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n", "POST " + transactionsPath + " HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}"} {
		conn := connect(t, addr)
		_, _ = io.WriteString(conn, start)
		if status, text := answerOn(t, conn); status != 400 || !strings.Contains(text, "write https://") {
			t.Errorf("%d %s", status, text)
		}
	}
	resp, err := c.Post("https://"+addr+transactionsPath, "application/json", strings.NewReader(transferOfOne))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != 200 {
		t.Errorf("%d %s %v", resp.StatusCode, text, err)
	}
}

// Silent connections don't block handshakes: they time out, and the oldest is dropped if there are
// too many.
func TestSilentConnectionsKeepNobodyFromTLS(t *testing.T) {
	addr, c := secureBank(t, time.Minute)
	first := connect(t, addr)
	for range maxHandshakes {
		connect(t, addr)
	}
	resp, err := c.Get("https://" + addr + "/healthz")
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if _, err := first.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the oldest: %v", err)
	}

	addr, _ = secureBank(t, 50*time.Millisecond)
	if _, err := connect(t, addr).Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("after the timeout: %v", err)
	}
}

// failing is a listener that sometimes runs out of file descriptors.
type failing struct {
	net.Listener
	fails int
}

func (l *failing) Accept() (net.Conn, error) {
	if l.fails--; l.fails >= 0 {
		return nil, errors.New("accept4: too many open files")
	}
	return l.Listener.Accept()
}

// Running out of file descriptors must not stop a node, because any client could cause that.
func TestAListenerOutlivesAFailedAccept(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	patient := &retryListener{&failing{ln, 3}, slog.New(slog.DiscardHandler)}
	connect(t, ln.Addr().String())
	conn, err := patient.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
	_ = ln.Close()
	if _, err := patient.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}
