package peer

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"lockstep/txlog/cert"
)

// Config configures a node's Network.
type Config struct {
	// Listen is the address of the listener, as host:port. Port 0 means any free one.
	Listen string
	// Advertise is the address that peers use to reach this node. Empty means the listener's
	// address. It must be set if Listen names no particular host.
	Advertise string
	// Self is this node's permanent id. It is never 0.
	Self uint64
	// Cluster is this node's cluster. It is zero if that isn't known yet (see SetCluster).
	Cluster ClusterID
	// Resolve returns the address of a node that wasn't learned. It must not block. Nil: there are
	// no other addresses.
	Resolve func(node uint64) (addr string, ok bool)
	// Certificates enables TLS: only nodes with a certificate of the same authority can connect.
	// Nil: connections aren't encrypted, and anyone who reaches the port is trusted.
	Certificates *cert.Source
	// Name returns a node's name, which its certificate must have. ok is false if the cluster
	// doesn't know the node, or not yet. It must not block. Nil: any node's certificate is
	// accepted.
	Name func(node uint64) (name string, ok bool)
	// Recall returns what this node remembers of another, or "". That node's Recalled gets it whenever it
	// dials this one. After an error from Recalled it sends nothing. Both may be nil.
	Recall   func(node uint64) string
	Recalled func(by uint64, memory string) error
	// Miscalled gets the address of a node of another cluster that expects one of its members here. It may be nil.
	Miscalled func(addr string)
	// Sockets listens and dials. Nil means TCP.
	Sockets Sockets
	// Log receives messages. Nil discards them.
	Log *slog.Logger
	// MaxFrameBytes limits the payload of a frame in both directions. 0 means the constant of the
	// same name.
	MaxFrameBytes int
	// HandshakeTimeout and WriteTimeout are described at the constants of the same names. 0 means
	// those.
	HandshakeTimeout time.Duration
	WriteTimeout     time.Duration
}

// Validate returns an error that names the first invalid field and the fix.
func (c *Config) Validate() error {
	if c.Self == 0 {
		return fmt.Errorf("peer: Self is 0: give the node its permanent id")
	}
	if _, _, err := net.SplitHostPort(c.Listen); err != nil {
		return fmt.Errorf("peer: Listen %q is not an address: write host:port, such as 127.0.0.1:7001: %w", c.Listen, err)
	}
	if c.Advertise != "" {
		if err := checkAddress(c.Advertise); err != nil {
			return fmt.Errorf("peer: Advertise: %w", err)
		}
	}
	return nil
}

func (c *Config) defaults() {
	if c.Sockets == nil {
		c.Sockets = TCP{}
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.MaxFrameBytes <= 0 {
		c.MaxFrameBytes = MaxFrameBytes
	}
	if c.HandshakeTimeout <= 0 {
		c.HandshakeTimeout = HandshakeTimeout
	}
	if c.WriteTimeout <= 0 {
		c.WriteTimeout = WriteTimeout
	}
}

// Handler handles an accepted connection. The Network closes the connection when it returns.
// Reading fails when the peer or this Network is closed; the handler must then return soon.
type Handler func(from uint64, c *Conn)

// Option changes how a service is offered.
type Option func(*service)

// AllowUnknownCluster also offers a service if one of the nodes belongs to no cluster yet. Joining
// a cluster needs that. Nodes of different clusters are still refused.
func AllowUnknownCluster(s *service) { s.open = true }

type service struct {
	handle Handler
	open   bool
}

// Network is a node's connection to all other nodes.
type Network struct {
	cfg      Config
	listener net.Listener
	instance uint64
	ctx      context.Context
	cancel   context.CancelFunc
	workers  sync.WaitGroup

	mu         sync.Mutex
	cluster    ClusterID
	advertise  string
	services   map[byte]*service
	addresses  map[uint64]string
	displaced  map[uint64]displacement
	refusals   map[uint64]error
	conns      map[*Conn]struct{}
	pending    map[net.Conn]struct{} // handshakes in progress
	callers    map[callKey]*caller
	acceptedBy int // number of accepted connections, including handshakes
	closed     bool
}

// Open starts to listen. Services may be registered before or after. Until then, peers that ask for
// one are refused.
func Open(cfg Config) (*Network, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.defaults()
	listener, err := cfg.Sockets.Listen(cfg.Listen)
	if err != nil {
		return nil, fmt.Errorf("peer: listening on %s: %w", cfg.Listen, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	n := &Network{
		cfg: cfg, listener: listener, instance: randomID(), ctx: ctx, cancel: cancel,
		cluster: cfg.Cluster, advertise: cfg.Advertise,
		services: map[byte]*service{}, addresses: map[uint64]string{}, conns: map[*Conn]struct{}{},
		pending: map[net.Conn]struct{}{}, callers: map[callKey]*caller{}, refusals: map[uint64]error{},
	}
	if n.advertise == "" {
		n.advertise = listener.Addr().String()
	}
	if err := checkAddress(n.advertise); err != nil {
		_ = listener.Close()
		cancel()
		return nil, fmt.Errorf("peer: Listen %q names no host that peers could reach: set Advertise: %w", cfg.Listen, err)
	}
	n.addresses[cfg.Self] = n.advertise
	n.workers.Go(n.accept)
	return n, nil
}

// Close ends all connections and waits until every handler has returned. It may be called more than
// once.
func (n *Network) Close() {
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		n.workers.Wait()
		return
	}
	n.closed = true
	conns := make([]*Conn, 0, len(n.conns))
	for c := range n.conns {
		conns = append(conns, c)
	}
	for raw := range n.pending {
		_ = raw.Close()
	}
	n.mu.Unlock()
	n.cancel()
	_ = n.listener.Close()
	for _, c := range conns {
		_ = c.Close()
	}
	n.workers.Wait()
}

// Addr returns the address that this node listens on.
func (n *Network) Addr() string { return n.listener.Addr().String() }

// Self returns this node's id.
func (n *Network) Self() uint64 { return n.cfg.Self }

// Cluster returns this node's cluster, zero while it isn't known.
func (n *Network) Cluster() ClusterID {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cluster
}

// SetCluster sets the cluster once it is known. It fails if the node already belongs to another
// one.
func (n *Network) SetCluster(id ClusterID) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.cluster.IsZero() && n.cluster != id {
		return fmt.Errorf("peer: this node belongs to cluster %s already, not to %s", n.cluster, id)
	}
	n.cluster = id
	return nil
}

// Learn sets the address that a node has given for itself, or where it has answered. If the address
// has changed, connections that this node dialled to the old one are closed.
func (n *Network) Learn(node uint64, addr string) {
	if !n.isPeerAddress(node, addr) {
		return
	}
	n.mu.Lock()
	old := n.addresses[node]
	n.addresses[node] = addr
	var stale []*Conn
	if old != "" && old != addr {
		for c := range n.conns {
			if c.dialled && c.node == node {
				stale = append(stale, c)
			}
		}
	}
	n.mu.Unlock()
	for _, c := range stale {
		_ = c.Close()
	}
}

func (n *Network) isPeerAddress(node uint64, addr string) bool {
	return node != 0 && node != n.cfg.Self && checkAddress(addr) == nil
}

// Forget removes a node's address.
func (n *Network) Forget(node uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if node != n.cfg.Self {
		delete(n.addresses, node)
		delete(n.displaced, node)
		delete(n.refusals, node)
	}
}

// Address returns the known address of a node.
func (n *Network) Address(node uint64) (string, bool) {
	n.mu.Lock()
	addr, ok := n.addresses[node]
	n.mu.Unlock()
	if !ok && n.cfg.Resolve != nil {
		return n.cfg.Resolve(node)
	}
	return addr, ok
}

// Nodes returns all nodes with a known address in ascending order, including this one.
func (n *Network) Nodes() []uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	nodes := make([]uint64, 0, len(n.addresses))
	for node := range n.addresses {
		nodes = append(nodes, node)
	}
	slices.Sort(nodes)
	return nodes
}

// Handle offers a service. If the service exists, its handler is replaced. Existing connections
// keep the old one.
func (n *Network) Handle(id byte, handle Handler, options ...Option) {
	s := &service{handle: handle}
	for _, o := range options {
		o(s)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.services[id] = s
}

// Unhandle removes a service and closes its accepted connections.
func (n *Network) Unhandle(id byte) {
	n.mu.Lock()
	delete(n.services, id)
	var gone []*Conn
	for c := range n.conns {
		if !c.dialled && c.service == id {
			gone = append(gone, c)
		}
	}
	n.mu.Unlock()
	for _, c := range gone {
		_ = c.Close()
	}
}

// keep registers a connection, so that Close ends it. It returns false if the network is already
// closed.
func (n *Network) keep(c *Conn) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return false
	}
	if n.revoked(c) { // its certificate was revoked during the handshake
		return false
	}
	n.conns[c] = struct{}{}
	return true
}

func (n *Network) revoked(c *Conn) bool {
	s, ok := c.raw.(*secured)
	return ok && n.cfg.Certificates.Check(s.ConnectionState()) != nil
}

// Recheck closes connections of nodes whose certificates were revoked. It is called when the
// revocation list has changed.
func (n *Network) Recheck() {
	var over []*Conn
	n.mu.Lock()
	for c := range n.conns {
		if n.revoked(c) {
			over = append(over, c)
		}
	}
	n.mu.Unlock()
	for _, c := range over {
		n.cfg.Log.Warn("closed a connection because the other node's certificate was revoked", "peer", nodeText(c.node), "of", c.whose.String())
		_ = c.Close()
	}
}

func (n *Network) forget(c *Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.conns, c)
}

// checkAddress checks that peers can dial an address.
func checkAddress(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	switch {
	case err != nil:
		return fmt.Errorf("%q is not host:port: %w", addr, err)
	case len(addr) > MaxAddressBytes:
		return fmt.Errorf("address of %d bytes, the limit is %d", len(addr), MaxAddressBytes)
	case host == "" || net.ParseIP(host).IsUnspecified():
		return fmt.Errorf("%q names no host", addr)
	case port == "" || port == "0":
		return fmt.Errorf("%q names no port", addr)
	}
	return nil
}

func randomID() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // crypto/rand never fails
	return binary.BigEndian.Uint64(b[:])
}
