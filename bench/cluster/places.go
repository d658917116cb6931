package cluster

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	"lockstep/bench/tamper"
	"lockstep/bench/wire"
	"lockstep/txlog/testkit/ports"
)

// The ports of nodes in network namespaces of their own, where all ports are free.
const (
	apartHTTP = 7400
	apartRaft = 7500
)

// place is where a node that bench starts runs.
type place struct {
	http, raft string                   // addresses
	within     func(func() error) error // starts the process there; nil: start it normally
}

// nodes returns the number of nodes to start.
func (cfg *Config) nodes() int {
	if cfg.Nodes == 0 {
		return DefaultNodes
	}
	return cfg.Nodes
}

// copies returns the number of copies of the group.
func (cfg *Config) copies() int {
	if cfg.Copies == 0 {
		return cfg.nodes()
	}
	return min(cfg.Copies, cfg.nodes())
}

// places finds a place for each node: ports of the loopback interface, or a network namespace each.
func (c *Cluster) places(cfg Config) (all []place, err error) {
	n := cfg.nodes()
	if !cfg.Apart {
		free, err := FreePorts(2 * n)
		if err != nil {
			return nil, err
		}
		for i := range n {
			all = append(all, place{http: ports.Address(free[i]), raft: ports.Address(free[n+i])})
		}
		return all, nil
	}
	if c.wire, err = wire.Open(n, cfg.WireSeed); err != nil {
		return nil, err
	}
	for i := 1; i <= n; i++ {
		address := c.wire.Address(i)
		all = append(all, place{
			http:   net.JoinHostPort(address, strconv.Itoa(apartHTTP)),
			raft:   net.JoinHostPort(address, strconv.Itoa(apartRaft)),
			within: func(start func() error) error { return c.wire.Within(i, start) },
		})
	}
	return all, nil
}

// Wire returns the network between the nodes, nil if they have no network namespaces of their own.
// Its hosts are the nodes in the order of Nodes, numbered from 1. This process is outside.
func (c *Cluster) Wire() *wire.Net { return c.wire }

// Host returns a node's number on the wire.
func (c *Cluster) Host(name string) (int, error) {
	for i, n := range c.nodes {
		if n.Name == name && c.wire != nil {
			return i + 1, nil
		}
	}
	return 0, fmt.Errorf("no node %s is in a network namespace of this cluster", name)
}

// FreePorts finds unused ports of the loopback interface. No other run takes them, even while a
// killed node leaves its port free.
func FreePorts(n int) ([]int, error) {
	var found []int
	for len(found) < n {
		port, err := ports.Take()
		if err != nil {
			return nil, fmt.Errorf("%w (--server uses a running cluster)", err)
		}
		if slices.Contains(found, port) {
			return nil, fmt.Errorf("only %d ports are free, but %d are needed: use fewer nodes, or name a running cluster with --server", len(found), n)
		}
		found = append(found, port)
	}
	return found, nil
}

// Syncs returns the control over the nodes' disk syncs; nil if they work normally.
func (c *Cluster) Syncs() *tamper.Syncs { return c.syncs }
