package bench

import (
	"context"
	"slices"
	"strings"
)

// Grow starts another node, which joins the cluster, and waits until it is ready. binary is its
// program; empty: the cluster's. Grow doesn't support nodes in network namespaces.
func (c *Cluster) Grow(ctx context.Context, binary string) (*Node, error) {
	ports, err := FreePorts(2)
	if err != nil {
		return nil, err
	}
	var members []string
	for _, n := range c.Nodes() {
		members = append(members, n.raft)
	}
	n, err := c.add(place{http: local(ports[0]), raft: local(ports[1])}, binary, "--join", strings.Join(members, ","))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	return n, c.WaitReady(ctx)
}

// Withdraw stops using a node that is about to be removed, and allows it to end by itself.
func (c *Cluster) Withdraw(n *Node) {
	c.mu.Lock()
	c.servers = slices.DeleteFunc(slices.Clone(c.servers), func(s string) bool { return s == n.HTTP })
	c.mu.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.wanted = false
}

// Retire stops a withdrawn node after the cluster has removed it, and forgets it.
func (c *Cluster) Retire(gone *Node) {
	gone.stop()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = slices.DeleteFunc(slices.Clone(c.nodes), func(n *Node) bool { return n == gone })
}

// SetBinary changes the program that nodes are started with from now on.
func (c *Cluster) SetBinary(path string) { c.binary = path }
