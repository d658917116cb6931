package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"
)

// accept accepts connections until the listener is closed. After any other error it waits and
// continues.
func (n *Network) accept() {
	wait := acceptBackoffMin
	for {
		raw, err := n.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			n.cfg.Log.Warn("accepting a peer's connection failed", "error", err, "wait", wait)
			select {
			case <-n.ctx.Done():
				return
			case <-time.After(wait):
			}
			wait = min(2*wait, acceptBackoffMax)
			continue
		}
		wait = acceptBackoffMin
		if !n.admit(raw) {
			_ = raw.Close()
			continue
		}
		n.workers.Go(func() { n.serve(raw) })
	}
}

// admit registers an accepted connection, unless there are too many.
func (n *Network) admit(raw net.Conn) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed || n.acceptedBy >= MaxConnections {
		return false
	}
	if len(n.pending) >= MaxHandshakes {
		// Close any one. A valid handshake takes milliseconds, so it is almost certainly a silent
		// connection.
		for other := range n.pending {
			_ = other.Close()
			delete(n.pending, other)
			break
		}
	}
	n.acceptedBy++
	n.pending[raw] = struct{}{}
	return true
}

// serve handles an accepted connection from the handshake to its end.
func (n *Network) serve(raw net.Conn) {
	defer func() {
		n.mu.Lock()
		n.acceptedBy--
		delete(n.pending, raw)
		n.mu.Unlock()
		_ = raw.Close()
	}()
	tune(raw)
	_ = raw.SetDeadline(time.Now().Add(n.cfg.HandshakeTimeout))
	conn, who, err := n.receive(raw)
	if err != nil {
		n.logFailedHandshake(raw, err)
		return
	}
	h, err := readHello(conn)
	if err != nil {
		if errors.Is(err, ErrSecure) || errors.Is(err, ErrIncompatible) && !errors.Is(err, io.EOF) {
			n.dismiss(conn, refusedVersion, err.Error())
		}
		n.logFailedHandshake(raw, err)
		return
	}
	handler, status, reason := n.judge(&h)
	if doubt := n.vouch(who, h.From); doubt != "" {
		status, reason = refusedCertificate, doubt
	}
	if n.exchanged(status, h.Cluster) {
		n.Learn(h.From, h.Address)
	}
	if status == refusedNode && !h.Cluster.IsZero() && h.Cluster != n.Cluster() && n.cfg.Miscalled != nil {
		n.cfg.Miscalled(h.Address)
	}
	if status == accepted && n.cfg.Recall != nil {
		reason = n.cfg.Recall(h.From)
	}
	if err := n.answer(conn, status, reason); err != nil || status != accepted {
		n.cfg.Log.Log(n.ctx, refusalLevel(status), "connection refused", "peer", nodeText(h.From),
			"remote", raw.RemoteAddr().String(), "service", string(rune(h.Service)), "reason", reason)
		return
	}
	_ = raw.SetDeadline(time.Time{})
	c := newConn(n, conn, h.Service)
	c.node, c.cluster, c.whose, c.address = h.From, h.Cluster, who, h.Address
	n.mu.Lock()
	delete(n.pending, raw)
	delete(n.displaced, h.From)
	n.mu.Unlock()
	if !n.keep(c) {
		return
	}
	defer c.Close()
	if !h.Cluster.IsZero() {
		n.Learn(h.From, h.Address)
	}
	handler(h.From, c)
}

// logFailedHandshake logs that a connection ended before a valid Hello.
func (n *Network) logFailedHandshake(raw net.Conn, err error) {
	remote := raw.RemoteAddr().String()
	if mistrusts(err) {
		n.complain("a node that dialled this one was refused", remote, err)
		return
	}
	n.cfg.Log.Debug("handshake failed", "remote", remote, "error", err)
}

// judge decides on a Hello: it returns the handler, or why the connection is refused.
func (n *Network) judge(h *hello) (Handler, refusal, string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.services[h.Service]
	open := s != nil && s.open
	switch {
	case h.To != 0 && h.To != n.cfg.Self:
		return nil, refusedNode, fmt.Sprintf("this is node %s, not %s", nodeText(n.cfg.Self), nodeText(h.To))
	case h.From == n.cfg.Self && h.Instance != n.instance:
		return nil, refusedDuplicate, fmt.Sprintf("node %s is this one: was its data folder copied?", nodeText(h.From))
	case !n.cluster.IsZero() && !h.Cluster.IsZero() && n.cluster != h.Cluster:
		return nil, refusedCluster, fmt.Sprintf("this node belongs to cluster %s, not to %s", n.cluster, h.Cluster)
	case s == nil:
		return nil, refusedService, fmt.Sprintf("service %d is not offered here", h.Service)
	case !open && n.cluster.IsZero():
		return nil, refusedCluster, "this node belongs to no cluster yet"
	case !open && h.Cluster.IsZero():
		return nil, refusedCluster, fmt.Sprintf("this node belongs to cluster %s: join it first", n.cluster)
	}
	return s.handle, accepted, ""
}

func (n *Network) answer(raw net.Conn, status refusal, reason string) error {
	w := welcome{Status: status, Cluster: n.Cluster(), Node: n.cfg.Self, Reason: reason}
	_, err := raw.Write(w.append(nil))
	return err
}

// Dial connects to a service of a node.
func (n *Network) Dial(ctx context.Context, node uint64, service byte) (*Conn, error) {
	addr, ok := n.Address(node)
	if !ok {
		return nil, fmt.Errorf("dialling node %s: %w", nodeText(node), ErrUnknownNode)
	}
	if err := n.stillDisplaced(node, addr); err != nil {
		return nil, err
	}
	c, err := n.dial(ctx, node, addr, service)
	if errors.Is(err, ErrWrongNode) {
		n.displace(node, addr, err)
	}
	n.dialled(node, addr, err)
	return c, err
}

// DialAddr connects to a service of the node at an address. Conn.Node and Conn.Cluster return which
// node it is. The node's address isn't learned.
func (n *Network) DialAddr(ctx context.Context, addr string, service byte) (*Conn, error) {
	return n.dial(ctx, 0, addr, service)
}

func (n *Network) dial(ctx context.Context, node uint64, addr string, service byte) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.HandshakeTimeout)
	defer cancel()
	stop := context.AfterFunc(n.ctx, cancel)
	defer stop()
	raw, err := n.cfg.Sockets.Dial(ctx, addr)
	if err != nil {
		return nil, n.dialError(node, addr, err)
	}
	// If the context ends during the handshake, the connection is closed.
	unwatch := context.AfterFunc(ctx, func() { _ = raw.Close() })
	c, err := n.introduce(ctx, raw, node, addr, service)
	if !unwatch() && err == nil {
		err = ctx.Err()
	}
	if err == nil && !n.keep(c) {
		err = ErrClosed
	}
	if err != nil {
		_ = raw.Close()
		if ctx.Err() != nil && !errors.Is(err, ErrClosed) {
			err = context.Cause(ctx)
		}
		if mistrusts(err) {
			n.complain("there is no talking to a node", addr, err)
		}
		return nil, n.dialError(node, addr, err)
	}
	return c, nil
}

func (n *Network) dialError(node uint64, addr string, err error) error {
	if n.ctx.Err() != nil {
		err = ErrClosed
	}
	if node == 0 { // any node
		return fmt.Errorf("dialling %s (is this the raft address of a running node?): %w", addr, err)
	}
	return fmt.Errorf("dialling node %s at %s: %w", nodeText(node), addr, err)
}

// introduce sends a Hello and checks the answer.
func (n *Network) introduce(ctx context.Context, raw net.Conn, node uint64, addr string, service byte) (*Conn, error) {
	tune(raw)
	conn, who, err := n.approach(ctx, raw)
	if err != nil {
		return nil, err
	}
	h := hello{
		Service: service, Cluster: n.Cluster(), From: n.cfg.Self, To: node,
		Instance: n.instance, Address: n.advertise,
	}
	if _, err := conn.Write(h.append(nil)); err != nil {
		return nil, n.explainLate(err)
	}
	w, err := readWelcome(conn)
	if err != nil {
		return nil, n.explainLate(fmt.Errorf("reading the answer to the handshake: %w", err))
	}
	if w.Status == refusedCluster && (w.Cluster.IsZero() || w.Cluster == n.Cluster()) { // it may have joined since then
		return nil, ErrNoCluster
	}
	if n.exchanged(w.Status, w.Cluster) && n.vouch(who, w.Node) == "" {
		n.Suggest(w.Node, addr)
	}
	if w.Status == refusedNode && w.Cluster != n.Cluster() {
		return nil, fmt.Errorf("%w: %s", ErrStranger, w.Reason)
	}
	if err := w.Status.err(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, w.Reason)
	}
	if node != 0 && w.Node != node {
		return nil, fmt.Errorf("%w: it is %s", ErrWrongNode, nodeText(w.Node))
	}
	if doubt := n.vouch(who, w.Node); doubt != "" {
		return nil, fmt.Errorf("%w: %s", ErrUntrusted, doubt)
	}
	if w.Reason != "" && n.cfg.Recalled != nil {
		if err := n.cfg.Recalled(w.Node, w.Reason); err != nil {
			return nil, err
		}
	}
	c := newConn(n, conn, service)
	c.node, c.cluster, c.whose, c.dialled = w.Node, w.Cluster, who, true
	return c, nil
}

func nodeText(node uint64) string { return fmt.Sprintf("%016x", node) }

// refusalLevel returns the log level of a refusal. A starting node refuses its peers for a moment,
// which is normal.
func refusalLevel(status refusal) slog.Level {
	switch status {
	case accepted, refusedService, refusedCluster:
		return slog.LevelDebug
	}
	return slog.LevelWarn
}
