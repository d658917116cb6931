package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
	"lockstep/router/order"
	"lockstep/router/windows"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// Set has the replicas and witnesses that run on this node.
type Set struct {
	Deps

	host     *txlog.Host // nil until OpenLogs
	orders   *order.Switch
	cache    *store.Cache
	pacer    *partition.Pacer
	timings  timings
	serving  atomic.Int32 // len(replicas), readable without mu
	rowShare atomic.Int64 // bytes of rows that each replica may cache

	mu        sync.Mutex
	replicas  map[string]*Replica // by group, including the system group
	system    *Replica
	witnesses map[string]*txlog.Group // by group
	served    map[uint64]bool         // by shard; see Replica.Continues
	// These are about replicas that differ from the majority.
	rebuilds map[string]*rebuild // being replaced, by group
	evidence []*datadir.Evidence // already replaced
	diverged map[string]bool     // never to be opened again, by datadir.ReplicaName
}

// NewSet returns an empty set. The caller closes it.
func NewSet(d Deps) (*Set, error) {
	cfg := &d.Self.Config
	rs := &Set{
		Deps: d, orders: order.NewSwitch(), pacer: partition.NewPacer(cfg.ScrubBytes), timings: newTimings(),
		replicas: map[string]*Replica{}, served: map[uint64]bool{}, rebuilds: map[string]*rebuild{}, diverged: map[string]bool{},
	}
	if err := rs.loadEvidence(); err != nil {
		return nil, err
	}
	rs.shareRows(nil)
	// Memtables count against the cache. Without room for them, it would keep no blocks.
	rs.cache = store.NewCache(cfg.CacheBytes + int64(cfg.MemTableBytes))
	return rs, nil
}

// ServeOrders receives transactions that another node sends to the primaries here.
func (rs *Set) ServeOrders(from uint64, c *peer.Conn) {
	if err := rs.orders.Serve(from, c); err != nil {
		rs.Self.Log.Debug("a router's connection ended", "peer", txlog.NodeID(from).String(), "reason", err)
	}
}

// Drain answers the requests in progress and accepts no new ones. It waits only briefly for their
// outcomes: a group may have no majority, and the node's own work may have hours for an entry.
func (rs *Set) Drain(ctx context.Context) error {
	briefly, cancel := context.WithTimeout(ctx, timing.StopWait)
	defer cancel()
	replicas := rs.All()
	for _, c := range replicas {
		c.Orderer().Drain()
	}
	var errs []error
	for _, c := range replicas {
		err := c.Orderer().Close(briefly)
		if err != nil && ctx.Err() != nil {
			errs = append(errs, fmt.Errorf("drain group %s: %w", c.Group, err))
		}
	}
	return errors.Join(errs...)
}

// Flush writes the state of every replica to disk, so that the next start replays nothing.
func (rs *Set) Flush() error {
	var errs []error
	for _, c := range rs.All() {
		if !c.mayFlush() {
			continue
		}
		// A replica that has left its group closes by itself.
		if err := c.State.Flush(); err != nil && !process.Closed(c.State.Closed()) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// CloseLogs stops all replicas and witnesses.
func (rs *Set) CloseLogs() {
	if rs.host != nil {
		rs.host.Close()
	}
}

// Close frees the cache. Call it last, because requests of other nodes may open a stored state.
func (rs *Set) Close() { rs.cache.Close() }

// Deps has the other parts that this package uses.
type Deps struct {
	Self    *process.Process
	Dir     *datadir.Dir
	Peers   *peer.Network
	Catalog Catalog
	Hooks   Hooks
	// Guard may be nil.
	Guard interface {
		// MayReplace reports whether another replica's state may take the place of this one's.
		MayReplace(c *Replica) bool
	}
	// Changes may be nil.
	Changes interface {
		// ReportedChange returns the schema change that another node's replica has last reported, or nil.
		ReportedChange(id txlog.NodeID, group string) *api.SchemaChange
	}
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	Attach(s *catalog.Source)
	ClusterFormat() uint32
	Current() *catalog.Catalog
	ReplaceReplica(ctx context.Context, basis *catalog.Catalog, group string, at txlog.NodeID, old uint64) (uint64, error)
	Windows(group string) (*windows.Windows, error)
}

// Hooks are the calls into parts above this one. The node connects them.
type Hooks interface {
	AllStopAt(group string, f *engine.Fault) bool
	AwaitFeedSupport(ctx context.Context, group string) bool
	CheckLanguage(group string, version uint32) error
	Directory() *callers.Directory
	FirstEntry(c *Replica, term uint64) *order.Request
	PolicyEdits(group string) []api.RoleBreach
	Reachable(id txlog.NodeID) bool
	ReplicaOpened(c *Replica)
	ReportedRemoved(c *Replica) bool
	ReportedRevision(id txlog.NodeID, group string) uint64
	Spent(token string, cost uint64, atMillis int64)
}
