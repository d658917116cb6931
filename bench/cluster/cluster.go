package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/tamper"
	"lockstep/bench/wire"
	"lockstep/router/client"
	"lockstep/txlog/cert"
	"lockstep/txlog/child"
)

const (
	// DefaultNodes is the smallest cluster that survives the loss of a node.
	DefaultNodes = 3
	// StartTime limits starting a cluster, restarting nodes and waiting until all are ready. This
	// takes seconds, but more on a busy machine.
	StartTime = 2 * time.Minute
)

// Config selects the cluster that a run uses.
type Config struct {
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

	// Sites are the values of the nodes' label site. Each gets an equal share of the nodes, in order.
	Sites []string

	// WireSeed determines the packets that the links lose.
	WireSeed uint64

	// ExactLogs makes the nodes log times with more precision than milliseconds.
	ExactLogs bool

	// Deployed lets the nodes run deployed programs.
	Deployed bool

	// Ships makes the nodes back up the whole cluster continuously, to Cluster.Backups. Releases without
	// such backups ignore it. BackupSettings are variables with BackupPrefix, for a bucket or encryption.
	Ships          bool
	BackupSettings []string
	// Memory is the setting of each node, in bytes. 0 means NodeMemory.
	Memory int64

	// SmallDisks gives each node a small disk of its own, which can be filled.
	SmallDisks bool

	// FaultySyncs makes it possible to delay the nodes' disk syncs or let them fail.
	FaultySyncs bool

	// OwnClocks gives each node a time of day of its own.
	OwnClocks bool

	// FastTicks lets a group be erased without a wait of hours.
	FastTicks FastTicks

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
	memory   int64 // of each node
	exact    bool
	deployed bool
	small    bool
	clocks   bool
	ticks    FastTicks
	syncs    *tamper.Syncs // nil: syncs work normally
	launcher child.Launcher
	wire     *wire.Net // nil: the nodes use the loopback interface

	backups        string
	backupSettings []string // variables for commands
	shipping       []string // and for nodes

	http      http.Client
	tls       *tls.Config // nil: no encryption
	token     string      // empty: no authentication
	authority *cert.Authority
}

// Open starts a cluster, or connects to the running one, and creates the group. Close ends it.
func Open(ctx context.Context, cfg Config) (*Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, StartTime)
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
func (c *Cluster) launch(cfg Config) (err error) {
	if c.binary = cfg.Binary; c.binary == "" {
		if c.binary, err = FindBinary(); err != nil {
			return err
		}
	}
	if c.dir, err = os.MkdirTemp(cfg.Dir, "lockstep-bench-"); err != nil {
		return fmt.Errorf("creating the cluster's folder: %w", err)
	}
	if err := errors.Join(c.secure(&cfg), c.placeBackups(&cfg)); err != nil {
		return err
	}
	places, err := c.places(cfg)
	if err != nil {
		return err
	}
	c.launcher = child.NewLauncher()
	c.profile, c.exact, c.small, c.clocks = cfg.Profile, cfg.ExactLogs, cfg.SmallDisks, cfg.OwnClocks
	c.deployed, c.memory = cfg.Deployed, cmp.Or(cfg.Memory, NodeMemory(len(places)))
	c.ticks = cfg.FastTicks
	if cfg.FaultySyncs {
		if err := c.launcher.Do(func() (err error) { c.syncs, err = tamper.Watch(); return err }); err != nil {
			return err
		}
	}
	if c.small {
		if err := c.launcher.Do(ownMounts); err != nil {
			return err
		}
	}
	for i, p := range places {
		join := []string{"--join", places[0].raft}
		if i == 0 {
			join = []string{"--bootstrap"}
		}
		if len(cfg.Sites) > 0 {
			join = append(join, "--labels", "site="+cfg.Sites[i*len(cfg.Sites)/len(places)])
		}
		if _, err := c.add(p, "", join...); err != nil {
			return err
		}
	}
	return nil
}

// connect creates the group and its schema, and waits until all nodes are ready.
func (c *Cluster) connect(ctx context.Context, cfg Config) (err error) {
	own := len(c.nodes) > 0
	config := client.Config{Servers: c.servers, UserAgent: userAgent}
	if own {
		config.DialPatience = -1
	}
	if c.client, err = c.NewClient(config); err != nil {
		return err
	}
	if own && c.wire != nil {
		if err := c.openToAll(ctx); err != nil {
			return err
		}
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
	_, err = c.EnsureGroup(ctx, c.Group, cfg.Schema)
	return err
}

// allJoined waits until the first node knows all others, because a group can only be created on
// nodes that the cluster knows.
func (c *Cluster) allJoined(ctx context.Context) error {
	// A cluster that is about to be restored would refuse the original's token.
	first, err := client.New(client.Config{Servers: c.servers[:1], TLS: c.tls, DialPatience: -1})
	if err != nil {
		return err
	}
	defer first.Close()
	return await.Until(ctx, "all nodes have joined", func(ctx context.Context) error {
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

// Close stops the processes that bench started, and removes their folder unless keep is set.
func (c *Cluster) Close(keep bool) error {
	if c.client != nil {
		c.client.Close()
		c.http.CloseIdleConnections()
	}
	var stops sync.WaitGroup
	for _, n := range c.nodes {
		stops.Go(n.Stop)
	}
	stops.Wait()
	if c.launcher != nil {
		c.launcher.Close()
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

// With opens a cluster, calls run and closes the cluster.
func With[R any](ctx context.Context, cfg Config, progress func(string), run func(context.Context, *Cluster) (*R, error)) (*R, error) {
	progress("starting the cluster")
	c, err := Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	result, err := run(ctx, c)
	return result, c.Finish(err)
}

// Finish closes a cluster. After a failure it keeps the cluster's folder and adds its path to the
// error. An interruption is not a failure.
func (c *Cluster) Finish(err error) error {
	keep := err != nil && !errors.Is(err, context.Canceled) && c.dir != ""
	if closed := c.Close(keep); closed != nil {
		if err == nil {
			return closed
		}
		return fmt.Errorf("%w; and %w", err, closed)
	}
	if keep {
		return fmt.Errorf("%w\nThe nodes' data and logs are kept in %s", err, c.dir)
	}
	return err
}
