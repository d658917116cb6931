package node

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router"
	"lockstep/router/backups"
	"lockstep/router/clock"
	"lockstep/router/heartbeat"
	"lockstep/router/jobs"
	"lockstep/router/measure"
	"lockstep/router/order"
	"lockstep/router/spread"
	"lockstep/router/tasks"
	"lockstep/router/traces"
	"lockstep/router/version"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// Version is the program's version, as status and metrics show it.
var Version = version.String()

// Names within a data folder.
const (
	raftDir   = "raft"
	groupsDir = "groups"
)

// Services that nodes offer each other, beside the log's own ('R' and 'S').
const (
	serviceOrder   byte = 'O' // transactions for the primary
	serviceJoin    byte = 'J' // entering the cluster
	serviceStatus  byte = 'H' // what a node says of itself, when asked
	serviceDigest  byte = 'D' // digests at a checkpoint
	serviceRecover byte = 'V' // what is left of a group
	serviceForward byte = 'F' // requests for groups without a copy at the asker
	serviceTasks   byte = 'T' // who holds which task, and how it goes
	serviceExport  byte = 'X' // recordings of groups without a copy at the asker
	serviceChanges byte = 'C' // and their change feeds

	serviceHandOver byte = 'P' // another primary, by plan

	serviceAnnounce  byte = 'A' // why a group is handed over
	serviceHeartbeat byte = 'B' // what a node says of itself, unasked
)

// Node is a running node.
type Node struct {
	cfg     Config
	folder  *folder
	id      txlog.NodeID
	session uint64 // of this run; copies have their own
	env     *lang.Env
	cache   *store.Cache
	certs   certificates
	peers   *peer.Network
	host    *txlog.Host
	orders  *order.Switch
	server  *router.Server
	front   atomic.Pointer[router.Server] // the same, once it may be asked by peers
	http    net.Listener

	mu      sync.Mutex
	copies  map[string]*copyOf // by group, the system group included
	serving atomic.Int32       // how many they are
	system  *copyOf
	// Copies that differ from the majority: those on their way to be replaced, by
	// group, what is kept of former ones, and the replicas that must not be opened.
	rebuilds  map[string]*rebuild
	evidence  []*Evidence
	condemned map[string]bool
	formers   []uint64            // shards that groups had before they were rebuilt (formers.go)
	kept      []uint64            // shards of which a former replica is still on disk
	blocked   map[string][]string // as leader of the system group: why nodes can't drain, by their ids
	stopping  bool                // nothing is added to work any more by those that are no part of it

	witnesses map[string]*txlog.Group // by group
	unopened  sync.Mutex              // held while a state on disk is used that no log has open

	// Of the goroutine that reconciles: since when it does, and whether it has had all
	// of the catalog.
	begun    time.Time
	caughtUp bool
	anew     bool // the catalog was begun anew without this node: what it knew before is no ground to open anything

	guarding sync.Mutex
	guards   map[string]*guard // by group
	// catalogSeats are the members of the system group, as its leader has them.
	catalogSeats seats
	checks       checkMetrics
	timings      timings
	pacer        *partition.Pacer

	catalog   atomic.Pointer[catalog]
	reading   sync.Mutex // held while the catalog is read anew, so that it never goes back
	statuses  statuses
	jobs      *jobs.Runner
	backups   *backups.Store // nil: this node makes none
	traces    *traces.Sender // nil: it sends none
	readers   atomic.Pointer[map[string]*spread.Set]
	runner    *tasks.Runner
	policies  policies
	recheck   chan struct{} // has one where what this node holds may have changed
	rejudge   chan struct{} // has one where the supervisor should look at once
	pulse     pulse
	clock     *clock.Clock            // the time that the nodes agree on
	feeds     chan struct{}           // holds one for each reader of a change feed
	exports   chan struct{}           // holds one for each recording being written
	restores  chan struct{}           // holds one for each recording that a group is made from
	restoring map[uint64]bool         // by the shards that their states are kept under; guarded by mu
	swept     atomic.Uint64           // the catalog's revision, and one, by which former replicas were last wiped
	entitled  atomic.Pointer[told]    // the replica of the system group that the catalog has for this node
	renewing  atomic.Pointer[renewal] // set while the catalog is being begun anew from the copy of this node
	removedAt atomic.Int64            // when this node learnt that it was removed, Unix nanoseconds; 0: it was not
	informed  atomic.Bool             // it is known here who may do what
	guarded   atomic.Bool             // callers had to be known, when that was last known here
	busy      atomic.Bool             // as leader of the system group: there is more to do soon
	draining  atomic.Bool
	recovery  recovery
	recording chan struct{} // holds one for each action that is being recorded
	ready     chan struct{} // closed when the node is first ready
	failed    chan error    // the first fatal error
	failOnce  sync.Once

	work   sync.WaitGroup // background loops
	ctx    context.Context
	cancel context.CancelFunc
}

// Start starts a node and returns when it serves: it may still have to catch up
// before it is ready. What ctx bounds is the start.
func Start(ctx context.Context, cfg Config) (*Node, error) {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.voterPatience == 0 {
		cfg.voterPatience = voterPatience
	}
	if cfg.aloneWait == 0 {
		cfg.aloneWait = aloneWait
	}
	if cfg.catalogSchema == nil {
		cfg.catalogSchema, cfg.catalogVersion = catalogSchema, catalogVersion
	}
	if cfg.wall == nil {
		cfg.wall = time.Now
	}
	if cfg.newestFormat == 0 {
		cfg.newestFormat = engine.NewestFormat
	}
	n := &Node{
		cfg: cfg, orders: order.NewSwitch(), copies: map[string]*copyOf{},
		exports: make(chan struct{}, maxExports), feeds: make(chan struct{}, maxFeeds), restores: make(chan struct{}, maxRestores), restoring: map[uint64]bool{}, recheck: make(chan struct{}, 1),
		ready: make(chan struct{}), failed: make(chan error, 1), session: newSession(),
		rebuilds: map[string]*rebuild{}, condemned: map[string]bool{}, guards: map[string]*guard{},
		checks: newCheckMetrics(), timings: newTimings(), pacer: partition.NewPacer(cfg.ScrubBytes),
	}
	n.rejudge, n.recording = make(chan struct{}, 1), make(chan struct{}, maxRecording)
	n.catalog.Store(&catalog{})
	n.clock = clock.New(cfg.wall)
	n.pulse.board, n.pulse.meter, n.pulse.started = heartbeat.NewBoard(cfg.Name, systemGroup), measure.New(cfg.Data, cfg.DiskReserve, cfg.disk), time.Now()
	n.ctx, n.cancel = context.WithCancel(context.Background())
	if err := n.start(ctx); err != nil {
		n.cancel()
		n.release()
		return nil, err
	}
	return n, nil
}

// newSession draws the number under which a copy's router gives ids while the copy is
// open, or by which a run of the node is known. No two ever share one.
func newSession() uint64 {
	for {
		var raw [8]byte
		_, _ = rand.Read(raw[:]) // never fails: crypto/rand ends the process instead
		if s := binary.BigEndian.Uint64(raw[:]); s != 0 {
			return s
		}
	}
}

func (n *Node) start(ctx context.Context) (err error) {
	if n.certs, err = n.cfg.Security.open(n.cfg.Name); err != nil {
		return err
	}
	if n.folder, err = openFolder(n.cfg.Data, n.cfg.Name); err != nil {
		return err
	}
	n.id = n.folder.nodeID()
	n.entitled.Store(follows(&n.folder.id))
	n.renewing.Store(n.folder.id.Renewal)
	if err := n.loadEvidence(); err != nil {
		return err
	}
	if err := n.loadFormers(); err != nil {
		return err
	}
	n.cfg.Log = n.cfg.Log.With("node", n.cfg.Name)
	if err := n.startCallers(); err != nil {
		return err
	}
	n.startRunner()
	if err := n.startJobs(); err != nil {
		return err
	}
	language := n.cfg.language
	if language == nil {
		language = lang.NewEnv
	}
	if n.env, err = language(); err != nil {
		return fmt.Errorf("make the language environment: %w", err)
	}
	if err := n.startPolicies(); err != nil {
		return err
	}
	// Memtables are counted in the cache: without room for them no block stays.
	n.cache = store.NewCache(n.cfg.CacheBytes + int64(n.cfg.MemTableBytes))
	// Clients' listener first: a port in use is told before anything is written.
	at := n.cfg.httpListener()
	if n.http, err = net.Listen("tcp", at.addr); err != nil {
		return fmt.Errorf("listen for clients at http address %s: %w; choose another with %s, or stop what uses it", at.addr, err, at.flag())
	}
	if err := n.openPeers(); err != nil {
		return err
	}
	if err := n.enter(ctx); err != nil {
		return err
	}
	if err := n.openLog(); err != nil {
		return err
	}
	if err := n.startSystem(); err != nil {
		return err
	}
	return n.serve()
}

func (n *Node) openPeers() (err error) {
	at, advertise := n.cfg.raftListener(), "" // by default the listener's address, which needs no DNS
	if n.cfg.RaftListen != "" {
		advertise = n.cfg.Raft
	}
	n.peers, err = peer.Open(peer.Config{
		Listen: at.addr, Advertise: advertise, Self: uint64(n.id), Cluster: n.folder.cluster(), Resolve: n.resolve, Log: n.cfg.Log,
		Certificates: n.certs.nodes, Name: n.nameOf,
	})
	if err != nil {
		return fmt.Errorf("listen for nodes at raft address %s: %w; choose another with %s, or stop what uses it", at.addr, err, at.flag())
	}
	n.peers.Handle(serviceOrder, func(from uint64, c *peer.Conn) {
		if err := n.orders.Serve(from, c); err != nil {
			n.cfg.Log.Debug("a router's connection ended", "peer", txlog.NodeID(from).String(), "reason", err)
		}
	})
	n.peers.Handle(serviceExport, n.serveExport)
	n.peers.Handle(serviceChanges, n.serveChanges)
	n.peers.HandleCall(serviceAnnounce, n.answerAnnounce)
	n.peers.Handle(serviceHeartbeat, n.serveHeartbeats)
	n.peers.HandleCall(serviceStatus, n.answerStatus)
	n.peers.HandleCall(serviceDigest, n.answerDigest)
	n.peers.HandleCall(serviceRecover, n.answerRecover)
	n.peers.HandleCall(serviceForward, n.answerForward)
	n.peers.HandleCall(serviceHandOver, n.answerHandOver)
	n.peers.HandleCall(serviceTasks, n.answerTasks)
	n.peers.HandleCall(serviceJoin, n.answerJoin, peer.AllowUnknownCluster)
	return nil
}

// resolve finds a node's address in the catalog.
func (n *Node) resolve(id uint64) (string, bool) {
	row, ok := n.catalog.Load().node(txlog.NodeID(id))
	return row.raft, ok
}

func (n *Node) openLog() error {
	profile, err := n.cfg.raftProfile()
	if err == nil {
		err = n.folder.checkLogs()
	}
	if err != nil {
		return err
	}
	n.host, err = txlog.Open(txlog.Config{
		Dir: filepath.Join(n.folder.dir, raftDir), NodeID: n.id, Peers: n.peers,
		Profile: profile, Log: n.cfg.Log, OnFatal: n.logFailed, SnapshotEntries: n.cfg.snapshotEntries,
		Wrote: func(took time.Duration) { n.timings.write.Observe(took.Seconds()) },
	})
	if err != nil {
		return fmt.Errorf("open the logs: %w", err)
	}
	return n.folder.noteLogs()
}

// serve begins to take clients' requests and to look after the node.
func (n *Node) serve() (err error) {
	profile, err := n.cfg.raftProfile()
	if err != nil {
		return err
	}
	cfg := router.Defaults()
	cfg.Cluster, cfg.Forwarder, cfg.Tasks, cfg.Log, cfg.Tick = n, n, n, n.cfg.Log, profile.Tick
	cfg.Readers = n
	cfg.Settings = n
	cfg.Callers, cfg.Audit, cfg.Backups = n, n, n
	cfg.Policies, cfg.Now = n, n.clock.Now
	host, _, _ := net.SplitHostPort(n.cfg.HTTP) // Validate has seen to it
	cfg.Origins, cfg.Names = n.cfg.CORSOrigins, []string{host}
	if n.traces, err = traces.Open(n.ctx, traces.Config{Node: n.cfg.Name, Version: Version, Endpoint: n.cfg.Traces, Log: n.cfg.Log}); err != nil {
		n.cfg.Log.Warn("the settings for traces are wrong; the node starts anyway", "tracing", n.traces != nil, "error", err)
	}
	if n.traces != nil {
		cfg.Tracer = n.traces.Tracer()
	}
	if n.certs.clients != nil {
		cfg.TLS = func() *tls.Config { return n.certs.clients.Serve(n.cfg.Security.ClientCertAuth) }
	}
	cfg.Election = time.Duration(2*profile.ElectionTicks) * profile.Tick
	if cfg.Registry, err = n.registry(); err != nil {
		return err
	}
	if n.server, err = router.New(cfg); err != nil {
		return fmt.Errorf("make the router: %w", err)
	}
	if n.certs.clients != nil {
		n.work.Go(n.certLoop)
	}
	if err := n.startHeartbeats(); err != nil {
		return err
	}
	n.refresh()
	n.watchNodes(n.catalog.Load())
	n.front.Store(n.server)
	n.work.Go(func() {
		if err := n.server.Serve(n.http); err != nil && n.ctx.Err() == nil {
			n.fatal(fmt.Errorf("serve clients at %s: %w", n.cfg.HTTP, err))
		}
	})
	n.work.Go(n.reconcileLoop)
	n.work.Go(n.readersLoop)
	n.work.Go(n.watchCopies)
	n.work.Go(n.tendLoop)
	n.work.Go(n.flushLoop)
	n.work.Go(n.guardLoop)
	n.work.Go(n.superviseLoop)
	n.work.Go(n.inquire)
	if len(n.cfg.Join) > 0 {
		n.work.Go(n.seek)
	}
	n.work.Go(n.taskLoop)
	n.work.Go(n.historyLoop)
	return nil
}

// fatal notes the first error after which the node must stop.
func (n *Node) fatal(err error) {
	if errors.Is(err, store.ErrCorrupt) {
		err = fmt.Errorf("%w. %s", err, txlog.ReplaceNode)
	}
	n.failOnce.Do(func() {
		n.cfg.Log.Error("the node stops", "error", err)
		n.failed <- err
	})
}

// logFailed is fatal for errors of the log. Its library panics after them: before that, the process
// has time to end by itself, with the reason as its last line and the exit code that is due.
func (n *Node) logFailed(err error) {
	n.fatal(err)
	select {
	case <-time.After(lastWords):
	case <-n.ctx.Done():
	}
}

// Failed yields the error after which the node can't go on; the process should
// say so and end. What was acknowledged is safe.
func (n *Node) Failed() <-chan error { return n.failed }

// Ready is closed when the node is first ready for traffic.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// HTTPAddr is where clients are served.
func (n *Node) HTTPAddr() string { return n.http.Addr().String() }

// Name is the node's name.
func (n *Node) Name() string { return n.cfg.Name }

// Stop leaves in good order: groups are handed over, what is under way
// finishes, and all is flushed, as far as ctx allows.
func (n *Node) Stop(ctx context.Context) error {
	n.draining.Store(true)
	closeAt := time.Now().Add(n.cfg.ShutdownDelay)
	n.stopTasks(ctx)
	n.handOver(ctx)
	if left := time.Until(closeAt); left > 0 {
		pause(ctx, left)
		n.handOver(ctx) // it may have won an election meanwhile
	}
	var errs []error
	// Clients first: what they have under way still gets its outcome.
	if err := n.server.Shutdown(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		errs = append(errs, fmt.Errorf("stop serving clients: %w", err))
	}
	for _, c := range n.allCopies() {
		if err := c.orderer.Load().Close(ctx); err != nil {
			errs = append(errs, fmt.Errorf("drain group %s: %w", c.name, err))
		}
	}
	n.cancel()
	_ = n.http.Close() // a stop right after the start may come before Serve began
	n.mu.Lock()
	n.stopping = true
	n.mu.Unlock()
	n.work.Wait()
	for _, c := range n.allCopies() {
		if err := c.part.Flush(); err != nil && !over(c.part.Closed()) { // a copy that has left its group closes by itself
			errs = append(errs, err)
		}
	}
	n.release()
	return errors.Join(errs...)
}

// release closes what was opened, from the top down.
func (n *Node) release() {
	if n.jobs != nil {
		n.jobs.Stop()
	}
	if n.runner != nil {
		over, cancel := context.WithCancel(context.Background())
		cancel()
		n.runner.Stop(over)
	}
	if beats := n.pulse.beats.Load(); beats != nil {
		beats.Close()
	}
	if n.traces != nil {
		ctx, cancel := context.WithTimeout(context.Background(), lastTracesWait)
		_ = n.traces.Close(ctx) // what can't be sent now is lost, and the log has said so
		cancel()
	}
	if n.host != nil {
		n.host.Close()
	}
	if n.peers != nil {
		n.peers.Close()
	}
	if n.http != nil {
		_ = n.http.Close()
	}
	if n.cache != nil {
		n.cache.Close()
	}
	if n.folder != nil {
		_ = n.folder.close()
	}
}

func (n *Node) allCopies() []*copyOf {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := make([]*copyOf, 0, len(n.copies))
	for _, c := range n.copies {
		out = append(out, c)
	}
	return out
}

func (n *Node) copy(name string) *copyOf {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.copies[name]
}
