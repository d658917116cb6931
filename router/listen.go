package router

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp/fasthttputil"

	"lockstep/router/api"
)

const (
	// maxHandshakes limits concurrent TLS handshakes. Beyond it, the oldest is dropped.
	maxHandshakes = 1024
	// plainAnswerTime limits the time to tell a plain HTTP client to use TLS.
	plainAnswerTime = time.Second
	// acceptPauseMin and acceptPauseMax bound the backoff after a failed Accept, usually caused by
	// a lack of file descriptors.
	acceptPauseMin = 5 * time.Millisecond
	acceptPauseMax = time.Second
)

// retryListener retries a failed Accept. Running out of file descriptors is temporary and must not stop
// the node.
type retryListener struct {
	net.Listener
	log *slog.Logger
}

func (l *retryListener) Accept() (net.Conn, error) {
	for wait := acceptPauseMin; ; wait = min(2*wait, acceptPauseMax) {
		conn, err := l.Listener.Accept()
		if err == nil || errors.Is(err, net.ErrClosed) || errors.Is(err, fasthttputil.ErrInmemoryListenerClosed) {
			return conn, err
		}
		l.log.Warn("accepting a client's connection failed", "error", err, "wait", wait)
		time.Sleep(wait) // the next Accept notices a closed listener
	}
}

// tlsListener returns connections that have completed their TLS handshake. Handshakes run concurrently,
// each with a timeout. If there are too many, the oldest is dropped. Real handshakes take
// milliseconds, so silent connections can't crowd them out.
type tlsListener struct {
	net.Listener
	settings func() *tls.Config
	limit    time.Duration
	log      *slog.Logger

	ready  chan net.Conn
	ctx    context.Context // ends when the listener closes
	cancel context.CancelFunc
	work   sync.WaitGroup

	mu       sync.Mutex
	pending  []net.Conn         // handshakes in progress, oldest first
	withCert map[*certConn]bool // connections with a client certificate
}

// certConn is a connection with a client certificate. It is closed if the certificate is revoked.
type certConn struct {
	*tls.Conn
	by *tlsListener
}

func (c *certConn) Close() error {
	c.by.mu.Lock()
	delete(c.by.withCert, c)
	c.by.mu.Unlock()
	return c.Conn.Close()
}

// track tracks conn if it has a client certificate.
func (g *tlsListener) track(conn *tls.Conn) net.Conn {
	if len(conn.ConnectionState().PeerCertificates) == 0 {
		return conn
	}
	c := &certConn{conn, g}
	g.mu.Lock()
	g.withCert[c] = true
	g.mu.Unlock()
	return c
}

// recheck closes connections whose certificate is no longer accepted.
func (g *tlsListener) recheck() {
	check := g.settings().VerifyConnection
	if check == nil {
		return
	}
	var over []*certConn
	g.mu.Lock()
	for c := range g.withCert {
		if check(c.ConnectionState()) != nil {
			over = append(over, c)
		}
	}
	g.mu.Unlock()
	for _, c := range over {
		setLinger(c, false)
		_ = c.NetConn().Close() // its reader notices and cleans up
	}
}

func newTLSListener(ln net.Listener, settings func() *tls.Config, limit time.Duration, log *slog.Logger) *tlsListener {
	g := &tlsListener{Listener: ln, settings: settings, limit: limit, log: log, ready: make(chan net.Conn), withCert: map[*certConn]bool{}}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	g.work.Go(g.accept)
	return g
}

// Accept returns the next connection that is ready.
func (g *tlsListener) Accept() (net.Conn, error) {
	select {
	case conn := <-g.ready:
		return conn, nil
	case <-g.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close ends the listener and all handshakes.
func (g *tlsListener) Close() error {
	g.cancel()
	err := g.Listener.Close()
	g.work.Wait()
	return err
}

func (g *tlsListener) accept() {
	defer g.cancel()
	for {
		conn, err := g.Listener.Accept()
		if err != nil {
			return // retryListener only fails once it is closed
		}
		g.begin(conn)
		g.work.Go(func() { g.handshake(conn) })
	}
}

func (g *tlsListener) begin(conn net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.pending) >= maxHandshakes {
		_ = g.pending[0].Close()
		g.pending = g.pending[1:]
	}
	g.pending = append(g.pending, conn)
}

func (g *tlsListener) end(conn net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.pending {
		if g.pending[i] == conn {
			g.pending = append(g.pending[:i], g.pending[i+1:]...)
			return
		}
	}
}

func (g *tlsListener) handshake(raw net.Conn) {
	ctx, cancel := context.WithTimeout(g.ctx, g.limit)
	defer cancel()
	conn := tls.Server(raw, g.settings())
	err := conn.HandshakeContext(ctx)
	g.end(raw)
	if err != nil {
		level := slog.LevelDebug
		if _, refused := errors.AsType[*tls.CertificateVerificationError](err); refused {
			level = slog.LevelWarn // TLS tells the client only a single word; loglimit holds back the repeats of each host
		}
		g.log.Log(g.ctx, level, "TLS handshake with a client failed", "remote", raw.RemoteAddr().String(), "error", err)
		answerPlain(raw, err)
		_ = raw.Close()
		return
	}
	kept := g.track(conn)
	if check := g.settings().VerifyConnection; check != nil && check(conn.ConnectionState()) != nil {
		_ = kept.Close() // revoked since its handshake began
		return
	}
	select {
	case g.ready <- kept:
	case <-g.ctx.Done():
		_ = kept.Close()
	}
}

// answerPlain tells a plain HTTP client to use HTTPS.
func answerPlain(raw net.Conn, err error) {
	var record tls.RecordHeaderError
	if !errors.As(err, &record) || record.Conn == nil || !speaksHTTP(string(record.RecordHeader[:])) {
		return
	}
	p := api.Problem{Code: "malformed", Detail: "this node only accepts HTTPS: write https:// before its address, and give the client the cluster's CA certificate (--cacert)"}
	body := p.AppendJSON(nil)
	_ = raw.SetDeadline(time.Now().Add(plainAnswerTime))
	fmt.Fprintf(raw, "HTTP/1.1 %d Bad Request\r\nContent-Type: %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s", p.Status(), typeProblem, len(body), body)
	// Read the request, or the kernel resets the connection before the client gets the response.
	_, _ = raw.Read(make([]byte, 4<<10))
}

func speaksHTTP(start string) bool {
	for _, method := range []string{"GET ", "HEAD ", "POST ", "PUT ", "DELETE ", "PATCH ", "OPTIONS "} {
		if strings.HasPrefix(start, method[:min(len(method), len(start))]) {
			return true
		}
	}
	return false
}

// redactingLogger logs fasthttp's messages about single connections. The text of its errors repeats received
// data in many forms, and that may be a token. So only addresses, numbers and the network's own errors are kept.
type redactingLogger struct{ log *slog.Logger }

func (q redactingLogger) Printf(format string, args ...any) {
	var kept []any
	for _, arg := range args {
		switch arg.(type) {
		case net.Addr, int, *net.OpError:
			kept = append(kept, arg)
		}
	}
	q.log.Debug("http", "detail", format, "with", fmt.Sprint(kept))
}
