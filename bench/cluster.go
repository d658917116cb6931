package bench

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"lockstep/bench/tamper"
	"lockstep/bench/wire"
	"lockstep/router/client"
	"lockstep/txlog/cert"
)

// ClusterConfig selects the cluster that a run uses.
type ClusterConfig struct {
	// Servers are the addresses of a running cluster. If there are none, bench starts a cluster
	// itself. Most of the fields below apply only to a cluster that bench starts.
	Servers []string

	// Binary is the lockstep program; empty: the one that FindBinary finds.
	Binary string

	// Dir is the folder in which the cluster's folder is created; empty: the system's folder for
	// temporary files. The disk it is on determines the figures.
	Dir string

	// Nodes is the number of nodes; 0: three.
	Nodes int

	// Profile is the nodes' raft profile; empty: the program's default.
	Profile string

	// Apart runs each node in a network namespace of its own. The links between them can be cut,
	// slowed down or made lossy (Cluster.Wire).
	Apart bool

	// WireSeed determines the packets that the links lose.
	WireSeed uint64

	// exact makes the nodes log times with more precision than milliseconds.
	exact bool

	// small gives each node a small disk of its own, which can be filled.
	small bool

	// syncs makes it possible to delay the nodes' disk syncs or let them fail. clocks gives each
	// node a time of day of its own.
	syncs, clocks bool

	// Copies is the number of copies of the group, on the first nodes; 0: one on every node.
	Copies int

	// Settings are the settings that the group is created with; nil: the defaults.
	Settings map[string]any

	// Group is the group that the run uses. It is created if it doesn't exist. Empty: the caller
	// creates the groups it needs.
	Group string

	// Schema is the group's schema document, applied if the group has none.
	Schema string

	// TLS makes the nodes use certificates. Trust has the certificate files for a running cluster.
	TLS   bool
	Trust cert.Files

	// Auth makes the nodes require authentication. Token is this client's token for a running
	// cluster.
	Auth  bool
	Token string
}

// Cluster is the cluster that a run uses: either bench started it, or it was already running.
type Cluster struct {
	Group string

	mu      sync.Mutex // protects nodes and servers, which change as nodes are added and removed
	nodes   []*Node    // empty if bench didn't start the cluster
	servers []string

	made     int          // number of nodes started so far
	groups   client.Group // template for the groups that are created
	client   *client.Client
	dir      string
	binary   string
	profile  string
	exact    bool
	small    bool
	clocks   bool
	syncs    *tamper.Syncs // nil: syncs work normally
	launcher launcher
	wire     *wire.Net // nil: the nodes use the loopback interface

	http      http.Client
	tls       *tls.Config // nil: no encryption
	token     string      // empty: no authentication
	authority *cert.Authority
}

// Open starts a cluster, or connects to the running one, and creates the group. Close ends it.
func Open(ctx context.Context, cfg ClusterConfig) (*Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	c := &Cluster{Group: cfg.Group, servers: slices.Clone(cfg.Servers), token: cfg.Token}
	if len(cfg.Servers) > 0 {
		if err := c.secure(&cfg); err != nil {
			return nil, err
		}
	} else {
		if err := c.launch(cfg); err != nil {
			return nil, errors.Join(err, c.Close(false))
		}
	}
	if err := c.connect(ctx, cfg); err != nil {
		return nil, errors.Join(err, c.Close(false))
	}
	return c, nil
}

// launch starts the processes.
func (c *Cluster) launch(cfg ClusterConfig) (err error) {
	if c.binary = cfg.Binary; c.binary == "" {
		if c.binary, err = FindBinary(); err != nil {
			return err
		}
	}
	if c.dir, err = os.MkdirTemp(cfg.Dir, "lockstep-bench-"); err != nil {
		return fmt.Errorf("creating the cluster's folder: %w", err)
	}
	if err := c.secure(&cfg); err != nil {
		return err
	}
	places, err := c.places(cfg)
	if err != nil {
		return err
	}
	c.launcher = newLauncher()
	c.profile, c.exact, c.small, c.clocks = cfg.Profile, cfg.exact, cfg.small, cfg.clocks
	if cfg.syncs {
		if err := c.launcher.start(func() (err error) { c.syncs, err = tamper.Watch(); return err }); err != nil {
			return err
		}
	}
	if c.small {
		if err := c.launcher.start(ownMounts); err != nil {
			return err
		}
	}
	for i, p := range places {
		join := []string{"--join", places[0].raft}
		if i == 0 {
			join = []string{"--bootstrap"}
		}
		if _, err := c.add(p, "", join...); err != nil {
			return err
		}
	}
	return nil
}

// add starts a new node.
func (c *Cluster) add(p place, binary string, join ...string) (*Node, error) {
	c.made++
	n := &Node{Name: "n" + strconv.Itoa(c.made), HTTP: c.scheme(p.http), raft: p.raft, binary: binary, within: p.within, clocked: c.clocks}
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
	if p.within != nil {
		n.args = append(n.args, "--insecure") // its network namespace can't be reached from outside
	}
	if err := os.Mkdir(n.dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating the folder of %s: %w", n.Name, err)
	}
	if c.small {
		if err := c.launcher.start(func() error { return mountDisk(n.dir, diskBytes) }); err != nil {
			return nil, err
		}
	}
	c.mu.Lock()
	c.nodes, c.servers = append(slices.Clip(c.nodes), n), append(slices.Clip(c.servers), n.HTTP)
	c.mu.Unlock()
	return n, n.start(c.launcher, cmp.Or(n.binary, c.binary))
}

// connect creates the group and its schema, and waits until all nodes are ready.
func (c *Cluster) connect(ctx context.Context, cfg ClusterConfig) (err error) {
	own := len(c.nodes) > 0
	config := client.Config{Servers: c.servers, UserAgent: "lockstep-bench"}
	if own {
		config.DialPatience = -1
	}
	if c.client, err = c.newClient(config); err != nil {
		return err
	}
	if own {
		if err := c.allJoined(ctx); err != nil {
			return err
		}
		if cfg.Auth {
			if err := c.requireCallers(ctx, config); err != nil {
				return err
			}
		}
		for _, n := range c.nodes[:cfg.copies()] {
			c.groups.Nodes = append(c.groups.Nodes, n.Name)
		}
	} else {
		if c.groups.Copies, err = c.copies(ctx); err != nil {
			return err
		}
	}
	c.groups.Settings = cfg.Settings
	if c.Group == "" {
		return nil
	}
	_, err = c.ensureGroup(ctx, c.Group, cfg.Schema)
	return err
}

// ensureGroup creates a group if it doesn't exist, applies the schema if it has none, and waits
// until all nodes are ready for it.
func (c *Cluster) ensureGroup(ctx context.Context, name, schema string) (made bool, err error) {
	_, err = c.client.Group(ctx, name)
	switch {
	case client.HasCode(err, "unknown_group"):
		group := c.groups
		group.Name, made = name, true
		if _, err := c.client.CreateGroup(ctx, group); err != nil {
			return false, fmt.Errorf("creating the group %s: %w", name, err)
		}
	case err != nil:
		return false, fmt.Errorf("reading the group %s: %w", name, err)
	}
	if err := c.applySchema(ctx, name, schema); err != nil {
		return made, err
	}
	return made, c.waitReady(ctx, name)
}

// copies returns the number of copies for a group that bench creates on a running cluster.
func (c *Cluster) copies(ctx context.Context) (int, error) {
	s, err := c.client.Status(ctx)
	if err != nil {
		return 0, fmt.Errorf("reading the cluster's status: %w", err)
	}
	return max(1, min(clusterNodes, len(s.Nodes))), nil
}

// applySchema applies a schema to the group if it has none. An existing schema belongs to the user,
// so it isn't changed.
func (c *Cluster) applySchema(ctx context.Context, group, schema string) error {
	_, err := c.client.Schema(ctx, group)
	if err == nil {
		return nil
	}
	if !client.HasCode(err, "not_found") {
		return fmt.Errorf("reading the schema of group %s: %w", group, err)
	}
	if _, err := c.client.PutSchema(ctx, group, []byte(schema), client.SchemaOptions{}); err != nil {
		return fmt.Errorf("applying the schema of group %s: %w", group, err)
	}
	return nil
}

// allJoined waits until the first node knows all others, because a group can only be created on
// nodes that the cluster knows.
func (c *Cluster) allJoined(ctx context.Context) error {
	first, err := c.newClient(client.Config{Servers: c.servers[:1], DialPatience: -1})
	if err != nil {
		return err
	}
	defer first.Close()
	return poll(ctx, "all nodes have joined", func(ctx context.Context) error {
		if err := c.Fault(); err != nil {
			return err
		}
		s, err := first.Status(ctx)
		if err == nil && len(s.Nodes) < len(c.nodes) {
			err = fmt.Errorf("%d of %d have joined", len(s.Nodes), len(c.nodes))
		}
		return err
	})
}

// errFinal matches errors that more waiting can't cure.
var errFinal = errors.New("waiting won't help")

// poll calls look until it returns nil or an error that matches ErrFinal, or until ctx ends. The
// goal completes the phrase "waiting until".
func poll(ctx context.Context, goal string, look func(context.Context) error) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	last := errors.New("there was no time")
	for {
		one, cancel := context.WithTimeout(ctx, probeTime)
		err := look(one)
		cancel()
		if err == nil || errors.Is(err, errFinal) {
			return err
		}
		if ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting until %s: %w: %w", goal, context.Cause(ctx), last)
		case <-tick.C:
		}
	}
}

// probe is a query that needs the group's primary but no table.
const probe = `{"steps": [{"let": {"x": "1"}}], "return": "x"}`

// WaitReady waits until every node reports that it is ready and answers a linearizable read. A
// write through any node then commits.
func (c *Cluster) WaitReady(ctx context.Context) error { return c.waitReady(ctx, c.Group) }

func (c *Cluster) waitReady(ctx context.Context, group string) error {
	for _, server := range c.Servers() {
		one, err := c.clientOf(server)
		if err != nil {
			return err
		}
		err = poll(ctx, server+" is ready", func(ctx context.Context) error {
			if err := c.Fault(); err != nil {
				return err
			}
			if err := one.Ready(ctx, server); err != nil {
				return err
			}
			_, err := one.Query(ctx, group, []byte(probe), client.ReadOptions{})
			return err
		})
		one.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// Own reports whether bench started the processes, and so may kill them.
func (c *Cluster) Own() bool { return len(c.nodes) > 0 }

// Servers returns the nodes' addresses.
func (c *Cluster) Servers() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.servers
}

// Dir returns the folder of a cluster that bench started.
func (c *Cluster) Dir() string { return c.dir }

// Client returns the client for requests that are not measured.
func (c *Cluster) Client() *client.Client { return c.client }

// Primary returns the name of the group's primary. It asks all nodes in turn until one knows it.
func (c *Cluster) Primary(ctx context.Context) (name string, err error) {
	err = poll(ctx, "the group has a primary", func(ctx context.Context) error {
		s, err := c.client.Status(ctx)
		if err != nil {
			return err
		}
		for _, g := range s.Groups {
			if g.Name == c.Group && g.Primary != "" {
				name = g.Primary
				return nil
			}
		}
		return fmt.Errorf("no node knows a primary of %s", c.Group)
	})
	return name, err
}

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
		done, sent := n.signal(syscall.SIGKILL, true)
		if done != nil {
			gone = append(gone, done)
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

// Fault returns an error for the first node that ended by itself, with the end of its log.
func (c *Cluster) Fault() error {
	for _, n := range c.Nodes() {
		if err := n.fault(); err != nil {
			return err
		}
	}
	return nil
}

// Watch returns an error when a node ends by itself, and nil when the context ends.
func (c *Cluster) Watch(ctx context.Context) error {
	for rest(ctx, watchEvery) {
		if err := c.Fault(); err != nil {
			return err
		}
	}
	return nil
}

// Close stops the processes that bench started, and removes their folder unless keep is set.
func (c *Cluster) Close(keep bool) error {
	if c.client != nil {
		c.client.Close()
		c.http.CloseIdleConnections()
	}
	stopped := make(chan struct{}, len(c.nodes))
	for _, n := range c.nodes {
		go func() {
			n.stop()
			stopped <- struct{}{}
		}()
	}
	for range c.nodes {
		<-stopped
	}
	if c.launcher != nil {
		close(c.launcher)
		c.launcher = nil
	}
	var err error
	if c.syncs != nil {
		err = c.syncs.Close()
	}
	if c.wire != nil {
		err = errors.Join(err, c.wire.Close())
	}
	if c.dir == "" || keep {
		return err
	}
	if failed := os.RemoveAll(c.dir); failed != nil {
		err = errors.Join(err, fmt.Errorf("removing the cluster's folder: %w", failed))
	}
	return err
}
