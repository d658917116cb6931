package txlogtest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/txlog"
	"lockstep/txlog/peer"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// Shard is the id of the group that a Cluster runs.
const Shard = 1

// Patience limits every wait of a Cluster.
const Patience = wait.Patience

// Calm is a profile for tests that don't depend on timing. A busy machine should not cause a change
// of leader.
func Calm() txlog.Profile {
	return txlog.Profile{Name: "calm", Tick: 5 * time.Millisecond, ElectionTicks: 60, HeartbeatTicks: 5}
}

// ClusterID is the cluster id of every Cluster.
func ClusterID() peer.ClusterID { return peer.ClusterID{'t', 'e', 's', 't', 1, 2, 3, 4, 5} }

// Options configure a Cluster.
type Options struct {
	// Host changes the configuration of a node's host.
	Host func(node int, c *txlog.Config)
	// Machine changes a node's state machine before it starts.
	Machine func(node int, m *Machine)
	// Profile is the timing of the cluster. The zero value means Calm.
	Profile txlog.Profile
	// Dir is the parent of the nodes' directories. Empty means a new temporary one. Existing nodes
	// continue.
	Dir string
	// Log receives messages. Nil discards them.
	Log *slog.Logger
}

// Cluster is a set of nodes in this process.
type Cluster struct {
	t     testing.TB
	dir   string
	opts  Options
	nodes []*node

	session  string // makes the ids of entries unique to this Cluster
	proposed int
}

type node struct {
	id      txlog.NodeID
	dir     string
	addr    string
	replica txlog.GroupConfig

	peers   *peer.Network
	host    *txlog.Host
	group   *txlog.Group
	machine *Machine
}

// Start starts n nodes. Each is a voter of the group.
func Start(t testing.TB, n int, opts Options) *Cluster {
	t.Helper()
	if opts.Profile == (txlog.Profile{}) {
		opts.Profile = Calm()
	}
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	if opts.Dir == "" {
		opts.Dir = t.TempDir()
	}
	c := &Cluster{t: t, dir: opts.Dir, opts: opts, session: rand.Text()[:8]}
	t.Cleanup(c.close)
	members := map[uint64]txlog.NodeID{}
	for i := range n {
		c.add(txlog.GroupConfig{Shard: Shard, Replica: uint64(i + 1), Members: members})
		members[uint64(i+1)] = c.nodes[i].id
	}
	for i := range n {
		c.listen(i)
	}
	for i := range n {
		c.run(i)
	}
	return c
}

func (c *Cluster) add(replica txlog.GroupConfig) int {
	c.t.Helper()
	i := len(c.nodes)
	addr, err := ports.TakeAddress()
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes = append(c.nodes, &node{
		id: nodeID(i), dir: filepath.Join(c.dir, fmt.Sprintf("node%d", i)),
		addr: addr, replica: replica,
	})
	return i
}

// listen opens a node's network and exchanges addresses with the other nodes.
func (c *Cluster) listen(i int) {
	c.t.Helper()
	n := c.nodes[i]
	peers, err := peer.Open(peer.Config{
		Listen: n.addr, Self: uint64(n.id), Cluster: ClusterID(), Log: c.opts.Log,
	})
	if err != nil {
		c.t.Fatalf("node %d: %v", i, err)
	}
	n.peers = peers
	for _, other := range c.nodes {
		if other.peers != nil && other != n {
			other.peers.Learn(uint64(n.id), n.addr)
		}
		if other != n {
			peers.Learn(uint64(other.id), other.addr)
		}
	}
}

// run opens a node's host and starts its replica.
func (c *Cluster) run(i int) {
	c.t.Helper()
	n := c.nodes[i]
	cfg := txlog.Config{
		Dir: filepath.Join(n.dir, "log"), NodeID: n.id, Peers: n.peers, Log: c.opts.Log, Profile: c.opts.Profile,
	}
	if c.opts.Host != nil {
		c.opts.Host(i, &cfg)
	}
	host, err := txlog.Open(cfg)
	if err != nil {
		c.t.Fatalf("node %d: %v", i, err)
	}
	n.host = host
	replica := n.replica
	if !replica.Witness {
		n.machine = NewMachine(filepath.Join(n.dir, "state"))
		if c.opts.Machine != nil {
			c.opts.Machine(i, n.machine)
		}
		replica.StateMachine = n.machine
	}
	n.group, err = host.StartGroup(replica)
	if err != nil {
		c.t.Fatalf("node %d: %v", i, err)
	}
}

// Join starts a new node whose replica joins the group without a vote. Before that, pass the result
// of Next to AddNonVoting.
func (c *Cluster) Join() int {
	c.t.Helper()
	replica, _ := c.Next()
	i := c.add(txlog.GroupConfig{Shard: Shard, Replica: replica, Join: true, NonVoting: true})
	c.listen(i)
	c.run(i)
	return i
}

// JoinWitness is like Join for a witness, after AddWitness.
func (c *Cluster) JoinWitness() int {
	c.t.Helper()
	replica, _ := c.Next()
	i := c.add(txlog.GroupConfig{Shard: Shard, Replica: replica, Join: true, Witness: true})
	c.listen(i)
	c.run(i)
	return i
}

// Next returns the replica and node that Join will start.
func (c *Cluster) Next() (replica uint64, node txlog.NodeID) {
	return uint64(len(c.nodes) + 1), nodeID(len(c.nodes))
}

// Stop shuts a node down.
func (c *Cluster) Stop(i int) {
	n := c.nodes[i]
	if n.host != nil {
		n.host.Close()
	}
	if n.peers != nil {
		n.peers.Close()
	}
	n.host, n.group, n.peers = nil, nil, nil
}

// Crash disconnects a node without notice, like a killed process, and then ends it.
func (c *Cluster) Crash(i int) {
	n := c.nodes[i]
	n.peers.Close()
	n.host.Close()
	n.host, n.group, n.peers = nil, nil, nil
}

// Restart starts a stopped node again.
func (c *Cluster) Restart(i int) {
	c.t.Helper()
	c.listen(i)
	c.run(i)
}

func (c *Cluster) close() {
	for i := range c.nodes {
		c.Stop(i)
	}
}

// ID returns a node's permanent id.
func (c *Cluster) ID(i int) txlog.NodeID { return c.nodes[i].id }

// Group returns a node's replica; nil while the node is stopped.
func (c *Cluster) Group(i int) *txlog.Group { return c.nodes[i].group }

// Host returns a node's host; nil while the node is stopped.
func (c *Cluster) Host(i int) *txlog.Host { return c.nodes[i].host }

// Peers returns a node's network; nil while the node is stopped.
func (c *Cluster) Peers(i int) *peer.Network { return c.nodes[i].peers }

// Machine returns a node's state machine, the last one if the node is stopped; nil for a witness.
func (c *Cluster) Machine(i int) *Machine { return c.nodes[i].machine }

// Dir returns a node's directory.
func (c *Cluster) Dir(i int) string { return c.nodes[i].dir }

// Leader waits until a running node is the leader and returns it.
func (c *Cluster) Leader() int {
	c.t.Helper()
	leader := -1
	c.Eventually("a leader", func() bool {
		for i, n := range c.nodes {
			if n.group != nil && n.group.IsLeader() {
				leader = i
				return true
			}
		}
		return false
	})
	return leader
}

// Propose proposes an entry on the current leader until it is committed, and returns the number of
// attempts. The entry gets an id, so that machines recognize repetitions.
func (c *Cluster) Propose(text string) int {
	c.t.Helper()
	c.proposed++
	cmd := fmt.Appendf(nil, "%s-%d|%s", c.session, c.proposed, text)
	limit := time.After(Patience)
	for attempts := 1; ; attempts++ {
		result := make(chan txlog.Result, 1)
		err := c.nodes[c.Leader()].group.Propose(cmd, func(r txlog.Result) { result <- r })
		if err == nil {
			select {
			case r := <-result:
				if r == txlog.Committed {
					return attempts
				}
			case <-limit:
				c.t.Fatalf("%.20q was not committed in %s", cmd, Patience)
			}
		} else if !errors.Is(err, txlog.ErrNotLeader) && !errors.Is(err, txlog.ErrBusy) && !errors.Is(err, txlog.ErrNotReady) {
			c.t.Fatalf("proposing: %v", err)
		}
		select {
		case <-limit:
			c.t.Fatalf("%.20q was not committed in %s and %d attempts", cmd, Patience, attempts)
		case <-time.After(time.Millisecond):
		}
	}
}

// Same waits until all running nodes with data have applied the same entries, at least n.
func (c *Cluster) Same(n int) {
	c.t.Helper()
	c.Eventually(fmt.Sprintf("all nodes to have the same %d entries", n), func() bool {
		first := -1
		for i, nd := range c.nodes {
			if nd.host == nil || nd.replica.Witness {
				continue
			}
			if nd.machine.Len() < n || (first >= 0 && nd.machine.Digest() != c.nodes[first].machine.Digest()) {
				return false
			}
			first = i
		}
		return true
	})
}

// Eventually waits until ok returns true.
func (c *Cluster) Eventually(what string, ok func() bool) {
	c.t.Helper()
	wait.Until(c.t, what, func() (string, bool) { holds := ok(); return c.String(), holds })
}

// String describes the state of the nodes, for tests that time out.
func (c *Cluster) String() string {
	var all strings.Builder
	for i, n := range c.nodes {
		switch {
		case n.group == nil:
			fmt.Fprintf(&all, "node %d: stopped\n", i)
			continue
		case n.machine != nil:
			fmt.Fprintf(&all, "node %d: %d entries, ", i, n.machine.Len())
		default:
			fmt.Fprintf(&all, "node %d: a witness, ", i)
		}
		leader, term, _ := n.group.Leader()
		fmt.Fprintf(&all, "leads %v; it has heard of leader %x, term %d\n", n.group.IsLeader(), uint64(leader), term)
	}
	return all.String()
}

// Context returns a context that ends after Patience.
func (c *Cluster) Context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	c.t.Cleanup(cancel)
	return ctx
}

// nodeID returns ids that use all bits.
func nodeID(i int) txlog.NodeID { return 0xa000_0000_0000_0001 + txlog.NodeID(i) }
