package cluster

import (
	"fmt"
	"net"
	"strconv"
	"sync"

	"lockstep/bench/tamper"
	"lockstep/bench/wire"
)

const (
	// firstPort and lastPort limit the search for free ports. They are below the ports that systems
	// assign automatically, so a port stays free while its process is down.
	firstPort = 27400
	lastPort  = 32000
	// blockPorts is how many of them a process keeps for itself.
	blockPorts = 200
	// apartHTTP and apartRaft are the ports of nodes in network namespaces of their own, where all
	// ports are free.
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
		ports, err := FreePorts(2 * n)
		if err != nil {
			return nil, err
		}
		for i := range n {
			all = append(all, place{http: local(ports[i]), raft: local(ports[n+i])})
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

// portBlock is where this process looks for ports first. The port of a killed node looks free, so
// two runs at a time must not look in the same place. A process owns a block by listening on its first port.
var portBlock struct {
	sync.Mutex
	guard       net.Listener
	start, used int // start counts from firstPort
}

// FreePorts finds unused ports of the loopback interface.
func FreePorts(n int) ([]int, error) {
	const span = lastPort - firstPort
	b := &portBlock
	b.Lock()
	defer b.Unlock()
	for start := 0; b.guard == nil && start < span; start += blockPorts {
		b.guard, _ = net.Listen("tcp", local(firstPort+start)) // without a block, the search still works
		b.start = start
	}
	if b.used+n >= blockPorts {
		b.used = 0
	}
	first := b.start + 1 + b.used
	var ports []int
	for i := 0; i < span && len(ports) < n; i++ {
		port := firstPort + (first+i)%span
		b.used++
		l, err := net.Listen("tcp", local(port))
		if err != nil {
			continue
		}
		if err := l.Close(); err != nil {
			return nil, fmt.Errorf("releasing port %d: %w", port, err)
		}
		ports = append(ports, port)
	}
	if len(ports) < n {
		return nil, fmt.Errorf("of the ports %d to %d, only %d are free, but %d are needed: stop the programs that use them, or name a running cluster with --server", firstPort, lastPort, len(ports), n)
	}
	return ports, nil
}

func local(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// Syncs returns the control over the nodes' disk syncs; nil if they work normally.
func (c *Cluster) Syncs() *tamper.Syncs { return c.syncs }
