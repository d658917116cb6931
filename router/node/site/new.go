package site

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/router/node/process"
	"lockstep/router/node/recovery"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// Keeper keeps this node in line with its cluster's sites, and executes the operators' orders.
type Keeper struct {
	Deps

	wake    chan struct{}
	storing sync.Mutex // held while failoverFile is written
	flushed uint64     // the catalog's revision that is on disk; only Run uses it

	era atomic.Uint64 // of fence.heard, because every request asks for it

	mu       sync.Mutex
	logs     *txlog.Host // nil before Start
	fence    fence
	file     stored    // as failoverFile has it
	promised time.Time // when file.Promise was made, or else the start
	stuck    error     // why the failover that this node coordinates doesn't get on
}

// New returns the node's Keeper.
func New(d Deps) (*Keeper, error) {
	k := &Keeper{Deps: d, wake: make(chan struct{}, 1), promised: time.Now()}
	err := d.Dir.ReadJSON(failoverFile, &k.file)
	k.hear(k.file.Failover)
	return k, err
}

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Dir      *datadir.Dir
	Peers    Peers
	Catalog  Catalog
	Replicas Replicas
	Monitor  Monitor
	Placer   Placer
	Admin    Admin
	Recovery Recovery
}

// Peers reaches the other nodes.
type Peers interface {
	Call(ctx context.Context, node uint64, service byte, request []byte) ([]byte, error)
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	Apply(ctx context.Context, sys catalog.Executor, doc map[string]any) error
	Current() *catalog.Catalog
	Reload() error
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	All() []*replica.Replica
	Logs() *txlog.Host
	System() *replica.Replica
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	AskSilent(cat *catalog.Catalog)
	AskStatus(id txlog.NodeID) (answered bool)
	CatalogHealth(cat *catalog.Catalog) api.CatalogStatus
	CatalogVoters() []uint64
	Entitlement() *monitor.Entitlement
	GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus
	PeerReport(id txlog.NodeID) (monitor.NodeReport, bool)
	Reachable(id txlog.NodeID) bool
	ReportOf(id txlog.NodeID) (monitor.NodeReport, bool)
	StandsBy(cat *catalog.Catalog, p catalog.Replica) bool
}

// Placer is implemented by placer.Placer.
type Placer interface {
	Cluster(cat *catalog.Catalog) *plan.Cluster
}

// Admin is implemented by admin.Admin.
type Admin interface {
	Change(ctx context.Context, decide func(cat *catalog.Catalog) (map[string]any, error)) (changed bool, err error)
}

// Recovery is implemented by recovery.Planner.
type Recovery interface {
	OrderRenewal(ctx context.Context, at txlog.NodeID, r *datadir.Renewal) error
	Survey(ctx context.Context, nodes []catalog.Node) (recovery.Survey, error)
}
