package simkit

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"lockstep/txlog/sleep"
)

const (
	// redialAfter is how soon TCP repeats a request to connect.
	redialAfter = time.Second
	// firstFreePort is the first port for listeners that ask for any.
	firstFreePort = 32768
)

var errCut = errors.New("the link is cut")

// Host has the sockets of one process on a machine. It implements peer.Sockets.
type Host struct {
	network *Network
	machine netip.Addr
	killed  bool
}

// Host returns the sockets for a new process on a machine.
func (n *Network) Host(machine netip.Addr) *Host { return &Host{network: n, machine: machine} }

// Address returns the address of a port on the host's machine.
func (h *Host) Address(port uint16) string { return netip.AddrPortFrom(h.machine, port).String() }

// Kill closes all sockets of the process, as the system does when it dies. It can open no new ones.
func (h *Host) Kill() {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	h.killed = true
	for _, l := range n.listeners {
		if l.host == h {
			l.close()
		}
	}
	for c := range n.conns {
		if c.host == h {
			c.close()
		}
	}
}

// Transport returns a transport for the HTTP clients of the process.
func (h *Host) Transport() *http.Transport {
	return &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return h.Dial(ctx, addr) }}
}

// Listen opens a port of the host's machine. Port 0 means any free one.
func (h *Host) Listen(addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, failure("listen", err)
	}
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if at.Port() == 0 {
		at = netip.AddrPortFrom(at.Addr(), firstFreePort)
		for n.listeners[at] != nil {
			at = netip.AddrPortFrom(at.Addr(), at.Port()+1)
		}
	}
	switch {
	case h.killed:
		return nil, failure("listen", net.ErrClosed)
	case at.Addr() != h.machine:
		return nil, failure("listen", syscall.EADDRNOTAVAIL)
	case n.listeners[at] != nil:
		return nil, failure("listen", syscall.EADDRINUSE)
	}
	l := &listener{host: h, at: at, changed: sync.NewCond(&n.mu)}
	n.listeners[at] = l
	return l, nil
}

// Dial connects to a port. It takes a round trip, and waits while the link is cut.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, failure("dial", err)
	}
	pause := h.roundTrip(to.Addr())
	for sleep.For(ctx, pause) {
		c, err := h.connect(to)
		if !errors.Is(err, errCut) {
			return c, err
		}
		pause = redialAfter
	}
	return nil, failure("dial", ctx.Err())
}

func (h *Host) roundTrip(to netip.Addr) time.Duration {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	return 2 * h.network.link(h.machine, to).delay
}

func (h *Host) connect(to netip.AddrPort) (net.Conn, error) {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	there := n.link(h.machine, to.Addr())
	back := n.link(to.Addr(), h.machine)
	l := n.listeners[to]
	switch {
	case h.killed:
		return nil, failure("dial", net.ErrClosed)
	case there.isCut() || back.isCut():
		return nil, errCut
	case l == nil:
		return nil, failure("dial", syscall.ECONNREFUSED)
	}
	dialled := newConn(h, netip.AddrPortFrom(h.machine, firstFreePort), back)
	accepted := newConn(l.host, to, there)
	dialled.other = accepted
	accepted.other = dialled
	l.waiting = append(l.waiting, accepted)
	l.changed.Broadcast()
	return dialled, nil
}

func failure(op string, cause error) error { return &net.OpError{Op: op, Net: "tcp", Err: cause} }

type listener struct {
	host    *Host
	at      netip.AddrPort
	changed *sync.Cond
	waiting []*conn // empty once the listener is closed
	closed  bool
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }

func (l *listener) Accept() (net.Conn, error) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	for len(l.waiting) == 0 {
		if l.closed {
			return nil, failure("accept", net.ErrClosed)
		}
		l.changed.Wait()
	}
	c := l.waiting[0]
	l.waiting = l.waiting[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	l.close()
	return nil
}

func (l *listener) close() {
	if l.closed {
		return
	}
	l.closed = true
	delete(l.host.network.listeners, l.at)
	for _, c := range l.waiting {
		c.close()
	}
	l.waiting = nil
	l.changed.Broadcast()
}
