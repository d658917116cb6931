package node

import (
	"context"
	"time"

	"lockstep/router/node/catalog"
)

// Retired reports whether a group's replica gets no requests any more, and has answered all.
func (n *Node) Retired(group string) bool {
	_, done := n.replicas.Get(group).Retiring()
	return done
}

// PolicyLag returns how far another node's replica is behind, as policies see it on this node.
func (n *Node) PolicyLag(group, node string) time.Duration {
	for _, c := range n.placer.GroupInput(n.catalog.Current(), n.replicas.Get(group)).Candidates {
		if c.Node.Name == node {
			return c.Partition.LagTime
		}
	}
	return 0
}

// RaiseCounter raises a counter of the catalog.
func (n *Node) RaiseCounter(ctx context.Context, name string, to uint64) error {
	return n.catalog.Apply(ctx, n.replicas.System(), catalog.Call("raise_counter", map[string]any{"name": name, "to": to}))
}

// Catalog returns the catalog as this node has read it.
func (n *Node) Catalog() *catalog.Catalog { return n.catalog.Current() }
