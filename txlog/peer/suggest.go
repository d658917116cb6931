package peer

import "time"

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
	n.displaced[node] = displacement{addr, time.Now().Add(displacedPause), err}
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
