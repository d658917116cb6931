package peer

import (
	"cmp"
	"errors"
	"time"
)

// Suggest offers an address from a source that may be out of date, such as another node or a stored
// list. It is used only if there is no connection with that node. A node gives its address only when
// it connects, so nothing would correct a wrong one while its connections last.
func (n *Network) Suggest(node uint64, addr string) {
	if !n.isPeerAddress(node, addr) {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.node == node {
			return
		}
	}
	n.addresses[node] = addr
}

// exchanged reports whether a Hello was refused because it was for another node of the same cluster.
// Then the nodes have exchanged their addresses, as containers do that start in another order.
func (n *Network) exchanged(status refusal, other ClusterID) bool {
	return status == refusedNode && !other.IsZero() && other == n.Cluster()
}

// displacement says that another node has answered at a node's address, usually its replacement.
// Every service of every peer would otherwise keep dialling it, until it has left all groups.
type displacement struct {
	addr  string
	until time.Time
	err   error
}

func (n *Network) displace(node uint64, addr string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.displaced == nil {
		n.displaced = map[uint64]displacement{}
	}
	pause := displacedPause
	if errors.Is(err, ErrStranger) {
		pause = strangerPause
	}
	n.displaced[node] = displacement{addr, time.Now().Add(pause), err}
}

// stillDisplaced returns the recent refusal at an address. A node that dials this one ends it at once.
func (n *Network) stillDisplaced(node uint64, addr string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if d := n.displaced[node]; d.addr == addr && time.Now().Before(d.until) {
		return d.err
	}
	return nil
}

// dialled notes how dialling a node has ended.
func (n *Network) dialled(node uint64, addr string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case errors.Is(err, ErrStranger) || mistrusts(err):
		n.refusals[node] = err
	case err == nil || errors.Is(err, ErrWrongNode):
		delete(n.refusals, node)
	}
	if err == nil || n.addresses[node] != addr {
		return
	}
	// A clone may have announced this address and ended. The original stays connected, so it won't announce its own again.
	other := ""
	for c := range n.conns {
		if c.node == node && c.address == addr {
			return
		}
		if c.node == node && !c.cluster.IsZero() && n.isPeerAddress(node, c.address) {
			other = c.address
		}
	}
	n.addresses[node] = cmp.Or(other, addr)
}

// Refusal returns why a node can't be dialled, if that is a certificate or an ErrStranger. It lasts until
// the node answers again, because the process that was refused may have ended.
func (n *Network) Refusal(node uint64) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.refusals[node]
}
