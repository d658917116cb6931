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
)

// patient is a listener that goes on whatever becomes of a single connection: running
// out of file descriptors passes, and must not end the node.
type patient struct {
	net.Listener
	log *slog.Logger
}

func (l *patient) Accept() (net.Conn, error) {
	for wait := acceptPauseMin; ; wait = min(2*wait, acceptPauseMax) {
		conn, err := l.Listener.Accept()
		if err == nil || strings.Contains(err.Error(), net.ErrClosed.Error()) { // a listener in memory says it in words alone
			return conn, err
		}
		l.log.Warn("accepting a client's connection failed", "error", err, "wait", wait)
		time.Sleep(wait) // the listener's end is noticed after it
	}
}

// greeter is a listener of connections that have their TLS handshake behind them.
// Handshakes run side by side, each with a time limit. When there are too many, the
// oldest is given up: an honest one takes milliseconds, so that silent connections
// take nobody's place.
type greeter struct {
	net.Listener
	settings func() *tls.Config
	limit    time.Duration
	log      *slog.Logger

	ready  chan net.Conn
	ctx    context.Context // ends when the listener closes
	cancel context.CancelFunc
	work   sync.WaitGroup

	mu      sync.Mutex
	pending []net.Conn          // handshakes under way, the oldest first
	certain map[*certified]bool // connections of clients that have shown a certificate
}

// certified is the connection of a client that has shown a certificate: it ends when that is
// revoked.
type certified struct {
	*tls.Conn
	by *greeter
}

func (c *certified) Close() error {
	c.by.mu.Lock()
	delete(c.by.certain, c)
	c.by.mu.Unlock()
	return c.Conn.Close()
}

// keep notes a connection whose client has shown a certificate.
func (g *greeter) keep(conn *tls.Conn) net.Conn {
	if len(conn.ConnectionState().PeerCertificates) == 0 {
		return conn
	}
	c := &certified{conn, g}
	g.mu.Lock()
	g.certain[c] = true
	g.mu.Unlock()
	return c
}

// recheck ends connections that would not be taken any more.
func (g *greeter) recheck() {
	check := g.settings().VerifyConnection
	if check == nil {
		return
	}
	var over []*certified
	g.mu.Lock()
	for c := range g.certain {
		if check(c.ConnectionState()) != nil {
			over = append(over, c)
		}
	}
	g.mu.Unlock()
	for _, c := range over {
		setLinger(c, false)
		_ = c.NetConn().Close() // whoever reads from it sees the end, and closes the rest
	}
}

func newGreeter(ln net.Listener, settings func() *tls.Config, limit time.Duration, log *slog.Logger) *greeter {
	g := &greeter{Listener: ln, settings: settings, limit: limit, log: log, ready: make(chan net.Conn), certain: map[*certified]bool{}}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	g.work.Go(g.accept)
	return g
}

// Accept gives the next connection that is ready.
func (g *greeter) Accept() (net.Conn, error) {
	select {
	case conn := <-g.ready:
		return conn, nil
	case <-g.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close ends the listener and all handshakes.
func (g *greeter) Close() error {
	g.cancel()
	err := g.Listener.Close()
	g.work.Wait()
	return err
}

func (g *greeter) accept() {
	defer g.cancel()
	for {
		conn, err := g.Listener.Accept()
		if err != nil {
			return // patient: it is closed
		}
		g.begin(conn)
		g.work.Go(func() { g.greet(conn) })
	}
}

func (g *greeter) begin(conn net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.pending) >= maxGreetings {
		_ = g.pending[0].Close()
		g.pending = g.pending[1:]
	}
	g.pending = append(g.pending, conn)
}

func (g *greeter) end(conn net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.pending {
		if g.pending[i] == conn {
			g.pending = append(g.pending[:i], g.pending[i+1:]...)
			return
		}
	}
}

func (g *greeter) greet(raw net.Conn) {
	ctx, cancel := context.WithTimeout(g.ctx, g.limit)
	defer cancel()
	conn := tls.Server(raw, g.settings())
	err := conn.HandshakeContext(ctx)
	g.end(raw)
	if err != nil {
		g.log.Debug("TLS handshake with a client failed", "remote", raw.RemoteAddr().String(), "error", err)
		answerPlain(raw, err)
		_ = raw.Close()
		return
	}
	kept := g.keep(conn)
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

// answerPlain tells a client that speaks HTTP in the clear what to do instead.
func answerPlain(raw net.Conn, err error) {
	var record tls.RecordHeaderError
	if !errors.As(err, &record) || record.Conn == nil || !speaksHTTP(string(record.RecordHeader[:])) {
		return
	}
	p := Problem{Code: "malformed", Detail: "this node speaks HTTPS alone: write https:// before its address, and give the client the cluster's authority (--cacert)"}
	body := p.appendJSON(nil)
	_ = raw.SetDeadline(time.Now().Add(plainAnswerTime))
	fmt.Fprintf(raw, "HTTP/1.1 %d Bad Request\r\nContent-Type: %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s", p.rule().status, typeProblem, len(body), body)
	// What it has sent is taken, else the system breaks the connection before the answer
	// is read.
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
