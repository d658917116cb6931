package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/node/admin"
	"lockstep/router/node/backup"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/export"
	"lockstep/router/node/internal/erasure"
	"lockstep/router/node/internal/shipping"
	"lockstep/router/node/join"
	"lockstep/router/node/leadership"
	"lockstep/router/node/monitor"
	"lockstep/router/node/placer"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/recovery"
	"lockstep/router/node/remote"
	"lockstep/router/node/repair"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
	"lockstep/router/node/supervisor"
	"lockstep/router/node/traces"
	"lockstep/router/node/verify"
	adminroutes "lockstep/router/routes/admin"
	"lockstep/router/version"
	"lockstep/txlog/cert"
	"lockstep/txlog/peer"
)

// listen opens both ports, so that one in use is reported before the node joins a cluster.
func (n *Node) listen() (err error) {
	cfg := &n.self.Config
	at := cfg.HTTPListener()
	if n.http, err = cfg.Sockets.Listen(at.Addr); err != nil {
		return fmt.Errorf("listen for clients at http address %s: %w; choose another with %s, or stop what uses it", at.Addr, err, at.Flag())
	}
	at, advertise := cfg.RaftListener(), "" // by default the listener's address, which needs no DNS
	if cfg.RaftListen != "" {
		advertise = cfg.Raft
	}
	n.peers, err = peer.Open(peer.Config{
		Listen: at.Addr, Advertise: advertise, Self: uint64(n.self.ID), Cluster: n.dir.Cluster(), Sockets: cfg.Sockets,
		Resolve: n.catalog.AddressOf, Name: n.catalog.NameOf, Certificates: n.certificates.Nodes, Log: n.self.Log,
		Recall: n.check.Recall, Recalled: n.check.Recalled, Miscalled: n.check.Miscalled,
	})
	if err != nil {
		return fmt.Errorf("listen for nodes at raft address %s: %w; choose another with %s, or stop what uses it", at.Addr, err, at.Flag())
	}
	return nil
}

// enter waits until the node belongs to a cluster. If that takes long, clients learn why it doesn't serve.
func (n *Node) enter(ctx context.Context) error {
	if !n.dir.Identity.Member {
		lobby := join.NewLobby(n.http)
		n.http = lobby
		n.self.Go(func() { lobby.Run(n.self.Ctx, join.LobbyAfter, n.clientsTLS()) })
		defer lobby.Leave()
	}
	return n.joiner.Enter(ctx)
}

// clientsTLS returns the source of the present settings for clients, or nil without TLS.
func (n *Node) clientsTLS() func() *tls.Config {
	clients := n.certificates.Clients
	if clients == nil {
		return nil
	}
	return func() *tls.Config { return clients.Serve(n.self.Config.Security.ClientCertAuth) }
}

// servePeers offers the services of the parts to other nodes.
func (n *Node) servePeers() {
	n.peers.Handle(service.Order, n.replicas.ServeOrders)
	n.peers.Handle(service.Heartbeat, n.monitor.ServeHeartbeats)
	n.peers.Handle(service.Export, n.exporter.ServeExport)
	n.peers.Handle(service.Changes, n.exporter.ServeChanges)
	n.peers.Handle(service.Stage, n.backups.ServeStage)
	n.peers.Handle(service.SQL, n.serveRelay)
	n.peers.HandleCall(service.Status, n.monitor.AnswerStatus)
	n.peers.HandleCall(service.Announce, n.leadership.AnswerAnnounce)
	n.peers.HandleCall(service.HandOver, n.leadership.AnswerHandOver)
	n.peers.HandleCall(service.Digest, n.verifier.AnswerDigest)
	n.peers.HandleCall(service.Recover, n.recovery.AnswerRecover)
	n.peers.HandleCall(service.Site, n.sites.AnswerSite)
	n.peers.HandleCall(service.Questions, n.remote.Serve)
	n.peers.HandleCall(service.Across, n.across.Groups.Answer)
	n.peers.HandleCall(service.Forward, n.answerForward)
	n.peers.HandleCall(service.Runs, n.check.Answer, peer.AllowUnknownCluster)
	n.peers.HandleCall(service.Join, n.joiner.AnswerJoin, peer.AllowUnknownCluster)
}

func (n *Node) answerForward(_ context.Context, _ uint64, request []byte) ([]byte, error) {
	server := n.front.Load()
	if server == nil {
		return nil, api.ErrNoCopy // the node is starting
	}
	return server.ServeForwarded(request)
}

func (n *Node) serveRelay(_ uint64, conn *peer.Conn) {
	if server := n.front.Load(); server != nil {
		server.ServeRelay(conn)
	}
}

// Each of these combines the parts behind one of the router's interfaces.
type (
	clusterAPI struct {
		*catalog.Store
		*replica.Set
		*monitor.Monitor
		*export.Exporter
		*leadership.Leadership
		*verify.Verifier
		*admin.Admin
		*join.Joiner
		*backup.Manager
		*reconcile.Reconciler
		*recovery.Planner
		repairer *repair.Repairer
		shipping *shipping.Service
		erasures *erasure.Service
	}
	policiesAPI struct {
		*placer.Placer
		*supervisor.Supervisor
	}
	readersAPI struct {
		*placer.Placer
		*remote.Caller
	}
)

// DeleteGroup deletes a group unless a transaction across groups still needs it, or the backup lacks its last writes.
func (c *clusterAPI) DeleteGroup(ctx context.Context, group string, wait bool, consent api.LossConsent) (api.Removal, error) {
	remove := func(ctx context.Context, g catalog.Group) (api.Removal, error) {
		return c.Admin.DeleteGroup(ctx, g, c.erasures.TracesOf(ctx, group), wait)
	}
	return c.shipping.DeleteAfterBackup(ctx, shipping.Deletion{Group: group, Consent: consent, Check: c.repairer.MayDelete, Remove: remove})
}

// newRouter puts the HTTP interface in front of the parts.
func (n *Node) newRouter() error {
	own := &n.self.Config
	profile, err := own.RaftProfile()
	if err != nil {
		return err
	}
	cfg := router.Defaults()
	cluster := &clusterAPI{
		n.catalog, n.replicas, n.monitor, n.exporter, n.leadership, n.verifier,
		n.admin, n.joiner, n.backups, n.reconciler, n.recovery, n.repairer, n.shipping, n.erasures,
	}
	cfg.Cluster = cluster
	cfg.Routes = slices.Concat(adminroutes.Routes(adminroutes.Services{
		Groups: cluster, Settings: n.admin, Partitions: cluster, Copies: n.verifier, Recovery: n.recovery, Repairs: n.repairer, Backups: n.backups,
		Tasks: n.workload, Policies: &policiesAPI{n.placer, n.supervisor}, Nodes: cluster, Sites: n.sites, Tokens: n.joiner, Formats: cluster,
		Rights: n.authority, Actions: n.authority, Salvage: n.salvager, Now: n.self.Clock.Now,
	}), n.subjects.Routes(n.catalog.Current))
	cfg.Forwarder, cfg.Readers = n.remote, &readersAPI{n.placer, n.remote}
	cfg.Across, cfg.Covers = n.repairer, n.across.Groups
	cfg.WhyNotShare = n.placer.WhyNotShare
	cfg.Callers, cfg.Audit, cfg.EpochEnded = n.authority, n.authority, n.replicas.EpochEnded
	cfg.PrimaryAddress, cfg.TicketKey = n.monitor.PrimaryAddress, n.authority.TicketKey
	cfg.Relays, cfg.Applied, cfg.SQLMaxRows = n.remote, n.replicas.Revisions, own.SQLMaxRows
	cfg.ParseBytes = int(min(own.Memory/8, math.MaxInt32)) // the caches take up to half
	cfg.TextTypes = func() bool { return n.catalog.ClusterFormat() >= engine.FormatUpkeep }
	cfg.ExactNumbers = func() bool { return n.catalog.ClusterFormat() >= engine.FormatGuards }
	cfg.PortablePrints = func() bool { return n.catalog.ClusterFormat() >= engine.FormatSafety }
	cfg.Fenced, cfg.Era = n.sites.GroupFenced, n.sites.Era
	cfg.Shard = func(group string) uint64 {
		g, _ := n.catalog.Current().Group(group)
		return g.Shard
	}
	cfg.Log, cfg.Now = n.self.Log, n.self.Clock.Now
	cfg.Tick, cfg.Election = profile.Tick, time.Duration(2*profile.ElectionTicks)*profile.Tick
	host, _, _ := net.SplitHostPort(own.HTTP) // Validate has checked it
	cfg.Origins, cfg.Names = own.CORSOrigins, []string{host}
	cfg.Loopback = !config.Exposed(own.HTTPListener().Addr)
	if n.traces, err = traces.Open(n.self.Ctx, traces.Config{Node: own.Name, Version: version.String(), Endpoint: own.Traces, Log: n.self.Log}); err != nil {
		n.self.Log.Warn("the settings for traces are wrong; the node starts anyway", "tracing", n.traces != nil, "error", err)
	}
	if n.traces != nil {
		cfg.Tracer = n.traces.Tracer()
	}
	cfg.TLS, cfg.CertificateMark = n.clientsTLS(), cert.Mark
	if cfg.Registry, err = n.metrics(); err != nil {
		return err
	}
	if n.server, err = router.New(cfg); err != nil {
		return fmt.Errorf("make the router: %w", err)
	}
	return nil
}

func (n *Node) serveClients() {
	if err := n.server.Serve(n.http); err != nil && n.self.Ctx.Err() == nil {
		n.self.Fatal(fmt.Errorf("serve clients at %s: %w", n.self.Config.HTTP, err))
	}
}

// metrics returns a registry with the metrics of all parts. The router adds its own.
func (n *Node) metrics() (*prometheus.Registry, error) {
	url, _ := n.self.Config.TaskServer()
	if !strings.Contains(url, "://") {
		url = "http://" + url
	}
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "lockstep_node_info", Help: "1, for the node that answers at this url.",
		ConstLabels: prometheus.Labels{"node": n.Name(), "version": version.String(), "url": url},
	})
	info.Set(1)
	isNode := func(name string) bool {
		_, ok := n.catalog.Current().NodeNamed(name)
		return ok
	}
	isGroup := func(name string) bool {
		_, ok := n.catalog.Current().Group(name)
		return ok || name == catalog.SystemGroup || n.replicas.Get(name) != nil
	}
	collectors := slices.Concat(
		[]prometheus.Collector{info}, n.monitor.Collectors(isNode),
		n.replicas.Collectors(isGroup), n.verifier.Collectors(isGroup), n.placer.Collectors(isGroup),
	)
	for _, s := range *n.subjects {
		collectors = append(collectors, s.Collectors...)
	}
	registry := prometheus.NewRegistry()
	for _, c := range collectors {
		if err := registry.Register(c); err != nil {
			return nil, fmt.Errorf("register metrics: %w", err)
		}
	}
	return registry, nil
}
