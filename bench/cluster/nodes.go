package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"lockstep/bench/await"
	"lockstep/txlog/testkit/ports"
)

// Node returns the node of the given name, if bench started it.
func (c *Cluster) Node(name string) (*Node, error) {
	for _, n := range c.Nodes() {
		if n.Name == name {
			return n, nil
		}
	}
	return nil, fmt.Errorf("no process of this cluster is node %s", name)
}

// Nodes returns the nodes that bench started.
func (c *Cluster) Nodes() []*Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes
}

// Kill ends nodes like kill -9 and waits until their processes are gone. It returns how many of
// them were running.
func (c *Cluster) Kill(nodes ...*Node) (killed int) {
	var gone []<-chan struct{}
	for _, n := range nodes {
		run, sent := n.signal(syscall.SIGKILL, true)
		if run != nil {
			gone = append(gone, run.Done)
		}
		if sent {
			killed++
		}
	}
	for _, done := range gone {
		<-done
	}
	return killed
}

// Start restarts a killed node. It does not wait until the node is ready.
func (c *Cluster) Start(n *Node) error {
	if n.PID() != 0 {
		return nil
	}
	return n.start(c.launcher, cmp.Or(n.binary, c.binary))
}

// Revive makes sure that a node runs that may have ended by itself.
func (c *Cluster) Revive(ctx context.Context, n *Node) error {
	one, err := c.ClientOf(n.HTTP)
	if err != nil {
		return err
	}
	defer one.Close()
	ctx, cancel := context.WithTimeout(ctx, StartTime)
	defer cancel()
	err = await.Until(ctx, n.Name+" is back", func(ctx context.Context) error {
		if err := c.Start(n); err != nil { // it may stop at any moment
			return err
		}
		n.MayEnd(true)
		return one.Ready(ctx, n.HTTP)
	})
	n.MayEnd(false)
	return err
}

// Fault returns an error for the first node that ended by itself, with the end of its log.
func (c *Cluster) Fault() error { return firstFault(c.Nodes()) }

func firstFault(nodes []*Node) error {
	for _, n := range nodes {
		if err := n.fault(); err != nil {
			return err
		}
	}
	return nil
}

// watchEvery is the interval of checking that all processes run.
const watchEvery = 100 * time.Millisecond

// Watch returns an error when a node ends by itself, and nil when the context ends.
func (c *Cluster) Watch(ctx context.Context) error {
	for await.Sleep(ctx, watchEvery) {
		if err := c.Fault(); err != nil {
			return err
		}
	}
	return nil
}

// add starts a new node.
func (c *Cluster) add(p place, binary string, join ...string) (*Node, error) {
	c.made++
	n := &Node{Name: "n" + strconv.Itoa(c.made), HTTP: c.scheme(p.http), raft: p.raft, binary: binary, within: p.within, clocked: c.clocks, memory: c.memory, shipping: c.shipping}
	n.ticks = c.ticks
	n.dir, n.log = filepath.Join(c.dir, n.Name), filepath.Join(c.dir, n.Name+".log")
	n.args = append([]string{"serve", "--name", n.Name, "--data", n.dir, "--http", p.http, "--raft", p.raft}, join...)
	shown, err := c.certify(n.Name, p.http)
	if err != nil {
		return nil, err
	}
	n.args = append(n.args, shown...)
	if c.profile != "" {
		n.args = append(n.args, "--raft-profile", c.profile)
	}
	if c.exact {
		n.args = append(n.args, "--log-format", "json")
	}
	if c.deployed {
		n.args = append(n.args, "--tasks-deployed")
	}
	if p.within != nil {
		n.args = append(n.args, "--insecure") // its network namespace can't be reached from outside
	}
	if err := os.Mkdir(n.dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating the folder of %s: %w", n.Name, err)
	}
	if c.small {
		if err := c.launcher.Do(func() error { return mountDisk(n.dir, diskBytes) }); err != nil {
			return nil, err
		}
	}
	c.mu.Lock()
	c.nodes, c.servers = append(slices.Clip(c.nodes), n), append(slices.Clip(c.servers), n.HTTP)
	c.mu.Unlock()
	return n, n.start(c.launcher, cmp.Or(n.binary, c.binary))
}

// Grow starts another node, which joins the cluster, and waits until it is ready. binary is its
// program; empty: the cluster's. Grow doesn't support nodes in network namespaces.
func (c *Cluster) Grow(ctx context.Context, binary string) (*Node, error) {
	free, err := FreePorts(2)
	if err != nil {
		return nil, err
	}
	var members []string
	for _, n := range c.Nodes() {
		members = append(members, n.raft)
	}
	n, err := c.add(place{http: ports.Address(free[0]), raft: ports.Address(free[1])}, binary, "--join", strings.Join(members, ","))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, StartTime)
	defer cancel()
	return n, c.WaitReady(ctx)
}

// Rejoin starts a node with an empty folder. how are additional flags.
func (c *Cluster) Rejoin(n *Node, how ...string) error {
	if err := c.launcher.Do(n.emptyFolder); err != nil {
		return fmt.Errorf("emptying the folder of %s: %w", n.Name, err)
	}
	var others []string
	for _, other := range c.Nodes() {
		if other != n {
			others = append(others, other.raft)
		}
	}
	own := n.args
	defer func() { n.args = own }()
	at := slices.IndexFunc(own, func(a string) bool { return a == "--bootstrap" || a == "--join" })
	n.args = append(append(slices.Clone(own[:at]), how...), "--join", strings.Join(others, ","))
	rest := own[at+1:]
	if own[at] == "--join" {
		rest = rest[1:]
	}
	n.args = append(n.args, rest...)
	return c.Start(n)
}

// emptyFolder keeps the folder itself, which may be a small disk.
func (n *Node) emptyFolder() error {
	all, err := os.ReadDir(n.dir)
	for _, one := range all {
		err = errors.Join(err, os.RemoveAll(filepath.Join(n.dir, one.Name())))
	}
	return err
}

// CopyFolder copies a stopped node's folder, like a snapshot of its disk. putBack works once.
func (c *Cluster) CopyFolder(n *Node) (putBack func() error, err error) {
	kept := n.dir + ".old"
	putBack = func() error {
		return c.launcher.Do(func() error {
			return errors.Join(n.emptyFolder(), os.CopyFS(n.dir, os.DirFS(kept)), os.RemoveAll(kept))
		})
	}
	return putBack, c.launcher.Do(func() error { return os.CopyFS(kept, os.DirFS(n.dir)) })
}

// Withdraw stops using a node that is about to be removed, and allows it to end by itself.
func (c *Cluster) Withdraw(n *Node) {
	c.mu.Lock()
	c.servers = slices.DeleteFunc(slices.Clone(c.servers), func(s string) bool { return s == n.HTTP })
	c.mu.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.want(false)
}

// Retire stops a withdrawn node after the cluster has removed it, and forgets it.
func (c *Cluster) Retire(gone *Node) {
	gone.Stop()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = slices.DeleteFunc(slices.Clone(c.nodes), func(n *Node) bool { return n == gone })
}

// Binary returns the program that nodes are started with.
func (c *Cluster) Binary() string { return c.binary }

// SetBinary changes the program that nodes are started with from now on.
func (c *Cluster) SetBinary(path string) { c.binary = path }
