package client_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
)

// networks has the *memoryNetwork of each test that runs in fake time.
var networks sync.Map

// inFakeTime runs a test in which waiting takes no time and durations are exact. Sockets would stop
// the fake clock, so newServer and newClient connect in memory.
func inFakeTime(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		networks.Store(t, &memoryNetwork{listeners: map[string]*memoryListener{}})
		t.Cleanup(func() { networks.Delete(t) })
		test(t)
	})
}

// newServer serves until the test ends.
func newServer(t *testing.T, handler http.HandlerFunc) *httptest.Server {
	var s *httptest.Server
	if n, fake := networks.Load(t); fake {
		s = &httptest.Server{Listener: n.(*memoryNetwork).listen(), Config: &http.Server{Handler: handler}}
		s.Start()
	} else {
		s = httptest.NewServer(handler)
	}
	t.Cleanup(s.Close)
	return s
}

type memoryNetwork struct {
	mu        sync.Mutex
	listeners map[string]*memoryListener // by address
}

func (n *memoryNetwork) listen() net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &memoryListener{address: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1 + len(n.listeners)}, conns: make(chan net.Conn)}
	l.open, l.stop = context.WithCancel(context.Background())
	n.listeners[l.address.String()] = l
	return l
}

func (n *memoryNetwork) dial(_ context.Context, network, address string) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[address]
	n.mu.Unlock()
	if l != nil {
		ours, theirs := net.Pipe()
		select {
		case l.conns <- theirs:
			return ours, nil
		case <-l.open.Done():
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
}

type memoryListener struct {
	address net.Addr
	conns   chan net.Conn
	open    context.Context
	stop    context.CancelFunc
}

func (l *memoryListener) Addr() net.Addr { return l.address }
func (l *memoryListener) Close() error   { l.stop(); return nil }

func (l *memoryListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}
