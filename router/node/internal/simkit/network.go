package simkit

import (
	"net/netip"
	"sync"
	"time"

	"lockstep/txlog/peer"
)

const (
	// DefaultDelay is the time that bytes need in one direction, as in a data centre.
	DefaultDelay = 250 * time.Microsecond
	// GiveUpAfter is how long a connection outlives a cut. Nodes set this limit on their real sockets.
	GiveUpAfter = peer.UnackedTimeout
)

// Network connects machines, which are known by their addresses. Like TCP, it delivers bytes in order or not at all.
type Network struct {
	// mu guards all fields of the network, and of its hosts, listeners and connections. Nobody waits while holding it.
	mu        sync.Mutex
	last      netip.Addr // the newest machine
	links     map[[2]netip.Addr]*link
	listeners map[netip.AddrPort]*listener
	conns     map[*conn]struct{} // the ends that are not closed
}

// link is one direction between two machines.
type link struct {
	delay time.Duration
	cutAt time.Time // zero while the link works
}

func (l *link) isCut() bool { return !l.cutAt.IsZero() }

// NewNetwork returns a network without machines.
func NewNetwork() *Network {
	return &Network{
		last:      netip.MustParseAddr("127.1.0.0"), // a real dial by mistake doesn't leave this computer
		links:     map[[2]netip.Addr]*link{},
		listeners: map[netip.AddrPort]*listener{},
		conns:     map[*conn]struct{}{},
	}
}

// NewMachine returns an unused address.
func (n *Network) NewMachine() netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last = n.last.Next()
	return n.last
}

// SetDelay sets the time that bytes need between two machines, in each direction.
func (n *Network) SetDelay(a, b netip.Addr, delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.link(a, b).delay = delay
	n.link(b, a).delay = delay
}

// Cut holds back all bytes between two machines.
func (n *Network) Cut(a, b netip.Addr) {
	n.CutOneWay(a, b)
	n.CutOneWay(b, a)
}

// CutOneWay holds back the bytes that one machine sends to another. Neither can dial the other.
func (n *Network) CutOneWay(from, to netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.link(from, to); !l.isCut() {
		l.cutAt = time.Now()
	}
	n.wakeReaders()
}

// Heal ends all cuts. Connections that haven't given up deliver what was held back.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.links {
		n.heal(l)
	}
}

// HealOneWay ends one cut.
func (n *Network) HealOneWay(from, to netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heal(n.link(from, to))
}

func (n *Network) heal(l *link) {
	if !l.isCut() {
		return
	}
	for c := range n.conns {
		c.giveUpIfDue()
	}
	l.cutAt = time.Time{}
	n.wakeReaders()
}

// Close closes all listeners and connections.
func (n *Network) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.listeners {
		l.close()
	}
	for c := range n.conns {
		c.close()
	}
}

func (n *Network) link(from, to netip.Addr) *link {
	key := [2]netip.Addr{from, to}
	if n.links[key] == nil {
		n.links[key] = &link{delay: DefaultDelay}
	}
	return n.links[key]
}

func (n *Network) wakeReaders() {
	for c := range n.conns {
		c.changed.Broadcast()
	}
}
