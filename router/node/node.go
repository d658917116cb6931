package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/certs"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/selfcheck"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
	"lockstep/router/node/traces"
	"lockstep/txlog/peer"
)

const (
	// lastTracesWait limits the time for flushing traces at shutdown.
	lastTracesWait = 2 * time.Second
	// voterPatience is how long a voter of the system group may be silent before it is replaced. It
	// should outlast a restart, but end before the next failure.
	voterPatience = time.Minute
)

// Config is a node's configuration.
type Config = config.Config

// Defaults returns the configuration of a node in production, without its name and folder.
func Defaults() Config { return config.Defaults() }

// Node is a running node.
type Node struct {
	parts
	subjects *subject.List // never changes once the parts run; a pointer keeps Node comparable

	self         *process.Process
	certificates certs.Certificates
	check        *selfcheck.Checker
	dir          *datadir.Dir
	peers        *peer.Network
	http         net.Listener
	traces       *traces.Sender // nil if the node sends none
	server       *router.Server
	front        atomic.Pointer[router.Server] // the same server, once other nodes may use it
}

// Start starts a node and returns when it serves. It may have to catch up before it is ready.
// The context limits only the start.
func Start(ctx context.Context, cfg Config) (*Node, error) {
	return startWith(ctx, cfg, (*Node).listSubjects)
}

func startWith(ctx context.Context, cfg Config, subjects func(*Node) subject.List) (*Node, error) {
	if err := Validate(&cfg); err != nil {
		return nil, err
	}
	if cfg.Sockets == nil {
		cfg.Sockets = peer.TCP{}
	}
	o := &cfg.Overrides
	o.VoterPatience = cmp.Or(o.VoterPatience, voterPatience)
	o.NewestFormat = cmp.Or(o.NewestFormat, engine.NewestFormat)
	if o.CatalogSchema == nil {
		o.CatalogSchema, o.CatalogVersion = catalog.Schema, catalog.SchemaVersion
	}
	n := &Node{}
	if err := n.start(ctx, cfg, subjects); err != nil {
		n.release()
		if n.check != nil {
			err = n.check.Explain(err)
		}
		return nil, err
	}
	return n, nil
}

func (n *Node) start(ctx context.Context, cfg Config, subjects func(*Node) subject.List) (err error) {
	if n.certificates, err = certs.Open(&cfg.Security, cfg.Name, cfg.Data); err != nil {
		return err // not final: another service may deliver or renew the files
	}
	n.check = selfcheck.New(cfg, n.certificates.Nodes, Final)
	if n.dir, err = n.check.OpenFolder(); err != nil {
		return err
	}
	if n.self, err = process.New(cfg, n.dir.NodeID()); err != nil {
		return err
	}
	if err := n.self.Meter.OpenSpare(filepath.Join(n.dir.Path, datadir.SpareFile)); err != nil {
		return err
	}
	n.self.Explain, n.check.Self = n.check.Explain, n.self
	// The catalog comes before the other parts, because the network looks up nodes in it.
	n.catalog = catalog.NewStore(catalog.Deps{Self: n.self, Hooks: hooks{n}})
	n.catalog.BeginRenewal(n.dir.Identity.Renewal)
	n.check.Catalog = n.catalog
	if err := n.listen(); err != nil {
		return err
	}
	if err := n.wire(); err != nil {
		return err
	}
	rows := subjects(n)
	if err := rows.Check(); err != nil {
		return err
	}
	n.subjects = new(rows.HeldBack(n.self, n.catalog.Current))
	n.workload.SetHolders(n.subjects.Holders())
	n.check.Peers, n.check.Replicas, n.check.Monitor = n.peers, n.replicas, n.monitor
	n.servePeers()
	if err := n.check.BeforeJoining(ctx); err != nil {
		return err
	}
	if err := n.enter(ctx); err != nil {
		return err
	}
	if err := n.check.OpenLogs(ctx); err != nil {
		return err
	}
	n.sites.Start()
	if err := n.reconciler.StartSystem(); err != nil {
		return err
	}
	if err := n.check.RecoverGroups(ctx); err != nil {
		return err
	}
	if err := n.newRouter(); err != nil {
		return err
	}
	return n.run()
}

// run starts the node's background work and its HTTP server.
func (n *Node) run() error {
	if n.certificates.Clients != nil {
		n.self.Go(n.certs.Run)
	}
	if err := n.monitor.Start(); err != nil {
		return err
	}
	n.catalog.Refresh()
	n.monitor.WatchNodes(n.catalog.Current())
	n.front.Store(n.server)
	n.self.Go(n.serveClients)
	n.self.Go(n.sites.Run)
	n.self.Go(n.reconciler.Run)
	n.self.Go(n.reconciler.LeadCatalog)
	n.self.Go(n.leadGroups)
	n.self.Go(n.replicas.FlushLoop)
	n.self.Go(n.monitor.PollPeers)
	n.self.Go(func() { n.joiner.RejoinWhenForgotten(n.monitor.ForgottenBy()) })
	n.self.Go(n.verifier.WatchReplicas)
	n.self.Go(n.placer.ReadersLoop)
	n.self.Go(n.supervisor.Run)
	n.self.Go(n.supervisor.HistoryLoop)
	for _, s := range *n.subjects {
		if s.Run != nil {
			n.self.Go(s.Run)
		}
	}
	if len(n.self.Config.Join) > 0 {
		n.self.Go(func() { n.joiner.FindPeers(n.Ready()) })
	}
	return nil
}

// leadGroups starts the work that is due in the groups that this node leads. Both parts share
// the ticker, so that an idle node wakes up less often.
func (n *Node) leadGroups() {
	tick := time.NewTicker(timing.Poll)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-n.self.Ctx.Done():
			return
		}
		for _, r := range n.replicas.All() {
			n.membership.Retire(r)
			r.PreventReplay()
			r.LogProgress(time.Now())
			if r.Group != catalog.SystemGroup && r.Log.IsLeader() {
				n.verifier.CheckIfDue(r)
				n.membership.Reconcile(r)
			}
		}
	}
}

// Stop ends the node's tasks, hands over its groups, answers the requests in progress and
// flushes its state, as far as the context allows.
func (n *Node) Stop(ctx context.Context) error {
	n.self.Draining.Store(true)
	closeAt := time.Now().Add(n.self.Config.ShutdownDelay)
	n.workload.Stop(ctx)
	n.leadership.HandOverAll(ctx)
	if left := time.Until(closeAt); left > 0 {
		process.Sleep(ctx, left)
		n.leadership.HandOverAll(ctx) // it may have won an election meanwhile
	}
	var errs []error
	if err := n.server.Shutdown(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		errs = append(errs, fmt.Errorf("stop serving clients: %w", err))
	}
	errs = append(errs, n.replicas.Drain(ctx))
	n.self.Cancel()
	_ = n.http.Close() // a stop right after the start may come before Serve began
	n.self.Wait()
	errs = append(errs, n.replicas.Flush())
	n.check.Finish(ctx)
	n.release()
	return errors.Join(errs...)
}

// release closes everything that start has opened, from the top down.
func (n *Node) release() {
	if n.self != nil {
		n.self.Cancel()
	}
	if n.workload != nil {
		n.workload.Close()
	}
	if n.monitor != nil {
		n.monitor.Close()
	}
	if n.traces != nil {
		ctx, cancel := context.WithTimeout(context.Background(), lastTracesWait)
		_ = n.traces.Close(ctx) // the sender logs what it can't send
		cancel()
	}
	if n.replicas != nil {
		n.replicas.CloseLogs()
	}
	if n.peers != nil {
		n.peers.Close()
	}
	if n.http != nil {
		_ = n.http.Close()
	}
	if n.replicas != nil {
		n.replicas.Close()
	}
	if n.dir != nil {
		_ = n.dir.Close()
	}
}

// Ready is closed when the node is first ready for traffic.
func (n *Node) Ready() <-chan struct{} { return n.reconciler.Ready() }

// Failed delivers the error after which the node can't continue. The process should print it
// and exit. Acknowledged transactions are safe.
func (n *Node) Failed() <-chan error { return n.self.Failed() }

// ReloadCertificates reads the certificate files now. After an error the old ones stay in use.
func (n *Node) ReloadCertificates() (replaced bool, err error) { return n.certs.ReloadCertificates() }

// HTTPAddr returns the address at which the node listens for clients.
func (n *Node) HTTPAddr() string { return n.http.Addr().String() }

// Name returns the node's name.
func (n *Node) Name() string { return n.self.Config.Name }
