package router

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

const (
	// lingerTime is how long a refused body is still read, so that the client
	// sees the refusal rather than a broken connection.
	lingerTime = 30 * time.Second
	// drainTime is how long the client may pause meanwhile.
	drainTime = 2 * time.Second
	// maxRefusing connections beyond the limits get an answer at once; others are just closed.
	maxRefusing = 1024
)

// connections counts the clients' connections. fasthttp has the same limits, but answers in plain
// text and then resets the connection.
type connections struct {
	mu       sync.Mutex
	total    int
	byHost   map[string]int
	served   sync.Map     // the open *lingeringConn that fasthttp has
	refusing atomic.Int64 // connections that are being refused
}

// add changes the counts by n, and returns those of all connections and of conn's host.
func (c *connections) add(conn net.Conn, n int) (total, ofHost int) {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total += n
	if c.byHost[host] += n; c.byHost[host] == 0 {
		delete(c.byHost, host)
	}
	return c.total, c.byHost[host]
}

// limitedListener refuses connections beyond the server's limits.
type limitedListener struct {
	net.Listener
	srv *Server
}

func (l limitedListener) Accept() (net.Conn, error) {
	for s := l.srv; ; {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		p := api.Problem{RetryAfter: laterAdvice}
		switch total, ofHost := s.conns.add(conn, 1); {
		case ofHost > s.cfg.MaxConnsPerIP:
			p.Code, p.Detail = "overloaded", fmt.Sprintf("your address already has %d connections to this node: reuse them, or ask another node", s.cfg.MaxConnsPerIP)
		case total > s.cfg.Concurrency:
			p.Code, p.Detail = "unavailable", fmt.Sprintf("this node already has %d connections: ask another node", s.cfg.Concurrency)
		default:
			return conn, nil
		}
		s.conns.add(conn, -1)
		s.metrics.refusals.WithLabelValues(p.Code).Inc()
		go s.turnAway(conn, &p)
	}
}

// turnAway answers a connection's first request with p and closes the connection.
func (s *Server) turnAway(conn net.Conn, p *api.Problem) {
	defer s.conns.refusing.Add(-1)
	defer conn.Close()
	if s.conns.refusing.Add(1) > maxRefusing {
		return
	}
	// Clients drop an answer that comes before their request.
	_ = conn.SetDeadline(time.Now().Add(s.cfg.HeadTimeout))
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		return
	}
	var answer fasthttp.Response
	answer.SetStatusCode(p.Status())
	answer.SetConnectionClose()
	answer.Header.SetContentTypeBytes(typeProblem)
	answer.Header.SetCanonical(headerCacheControl, noStore)
	setProblemHeaders(&answer.Header, p)
	answer.SetBody(p.Document())
	w := bufio.NewWriter(conn)
	setLinger(conn, answer.Write(w) == nil && w.Flush() == nil)
}

// connState is called by fasthttp.
func (s *Server) connState(conn net.Conn, state fasthttp.ConnState) {
	ended := state == fasthttp.StateClosed || state == fasthttp.StateHijacked
	if ended {
		s.conns.add(conn, -1)
	}
	c, ok := clientConn(conn)
	switch {
	case !ok:
		return
	case ended:
		s.conns.served.Delete(c)
		return
	case state == fasthttp.StateNew:
		s.conns.served.Store(c, nil)
	case state == fasthttp.StateIdle: // the whole request was read
		c.linger.Store(false)
	}
	c.busy.Store(state == fasthttp.StateActive)
	if s.ctx.Err() != nil { // closeWaiting may have passed it already
		c.closeUnlessBusy()
	}
}

// closeWaiting closes the connections that wait for a request. If fasthttp's shutdown runs out of time, it keeps
// serving those that are new or have just been answered. Their clients would then talk to a stopped node.
func (c *connections) closeWaiting() {
	for conn := range c.served.Range {
		conn.(*lingeringConn).closeUnlessBusy()
	}
}

func (c *lingeringConn) closeUnlessBusy() {
	if !c.busy.Load() {
		_ = c.Conn.Close() // its reader notices and cleans up
	}
}

// lingeringListener returns its connections as lingeringConn.
type lingeringListener struct{ net.Listener }

func (l lingeringListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if _, secure := conn.(*tls.Conn); secure || err != nil { // a wrapper would hide the certificate
		return conn, err
	}
	return &lingeringConn{Conn: conn}, nil
}

// lingeringConn can discard what its client still sends before it closes. Closing with unread data
// resets the connection, and the client loses the answer. It can also join writes.
type lingeringConn struct {
	net.Conn
	linger atomic.Bool
	busy   atomic.Bool // from the first byte of a request to the end of its answer

	mu      sync.Mutex // TLS may write on other goroutines
	joined  *buffer    // if set, it gets the writes
	delayed []byte     // it leaves with the next write
}

// clientConn returns the connection below TLS.
func clientConn(conn net.Conn) (*lingeringConn, bool) {
	if secure, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = secure.NetConn()
	}
	c, ok := conn.(*lingeringConn)
	return c, ok
}

func (c *lingeringConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delayed := c.delayed
	switch c.delayed = nil; {
	case c.joined != nil:
		c.joined.b = append(append(c.joined.b, delayed...), p...)
		return len(p), nil
	case len(delayed) > 0:
		n, err := c.Conn.Write(append(delayed, p...))
		return max(n-len(delayed), 0), err
	}
	return c.Conn.Write(p)
}

// writeChunk writes a part of a streamed answer to w, which leads to conn. fasthttp would make three
// system calls of it, and each wakes the client.
func (s *Server) writeChunk(conn net.Conn, w io.Writer, chunk []byte) error {
	return s.writeJoined(conn, w, chunk, false)
}

// writeJoined is writeChunk. last promises that the end of the chunks follows at once, so both share a write.
func (s *Server) writeJoined(conn net.Conn, w io.Writer, chunk []byte, last bool) error {
	if err := conn.SetWriteDeadline(time.Now().Add(s.cfg.WriteTimeout)); err != nil {
		return err
	}
	c, ok := clientConn(conn)
	if !ok || len(chunk) > maxJoinedBytes {
		_, err := w.Write(chunk)
		return err
	}
	all := s.getBuffer()
	c.mu.Lock()
	c.joined = all
	c.mu.Unlock()
	_, err := w.Write(chunk)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.joined = nil; err == nil && last {
		const endBytes = 64
		c.delayed = append(make([]byte, 0, len(all.b)+endBytes), all.b...)
	} else if err == nil && len(all.b) > 0 {
		_, err = c.Conn.Write(all.b)
	}
	s.putBuffer(all) // not after a panic: the connection would still write to it
	return err
}

// maxJoinedBytes is the largest chunk that is copied to save system calls.
const maxJoinedBytes = 48 << 10

func (c *lingeringConn) Close() error {
	if c.linger.Swap(false) {
		if tcp, ok := c.Conn.(*net.TCPConn); ok {
			_ = tcp.CloseWrite()
		}
		for end := time.Now().Add(lingerTime); ; {
			_ = c.SetReadDeadline(earlier(end, time.Now().Add(drainTime)))
			if n, _ := io.Copy(io.Discard, c.Conn); n == 0 {
				break
			}
		}
	}
	return c.Conn.Close()
}

// setLinger says whether conn's client may still be sending when conn is closed.
func setLinger(conn net.Conn, on bool) {
	if c, ok := clientConn(conn); ok {
		c.linger.Store(on)
	}
}

// onHangUp calls gone when the client closes conn, or at the latest in stop. It discards what the
// client sends, and stop reports that: conn can't serve another request then.
func onHangUp(conn net.Conn, gone func()) (stop func() (discarded bool)) {
	_ = conn.SetReadDeadline(time.Time{})
	var reading sync.WaitGroup
	var n int64
	reading.Go(func() {
		// io.Discard would keep a buffer of 8 KiB for each of thousands of waiting clients.
		n, _ = io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{conn}, make([]byte, 256))
		gone()
	})
	return func() bool {
		_ = conn.SetReadDeadline(time.Unix(1, 0))
		reading.Wait()
		return n > 0
	}
}
