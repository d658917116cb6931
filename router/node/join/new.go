package join

import (
	"context"
	"sync/atomic"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// Joiner makes this node a member of a cluster and admits other nodes.
type Joiner struct {
	Deps
	refusedLabels atomic.Pointer[map[string]string] // see labelsSubject
}

// New returns the node's Joiner.
func New(d Deps) *Joiner { return &Joiner{Deps: d} }

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Dir      *datadir.Dir
	Peers    Peers
	Catalog  Catalog
	Replicas Replicas
	Monitor  Monitor
	Admin    Admin
	Placer   Placer
	Audit    Audit
	// Strangers may be nil.
	Strangers Strangers
}

// Strangers judges nodes of other clusters.
type Strangers interface {
	// MayBeEmptyMember reports whether the node at an address may be a member that has begun again with an
	// empty folder. It then says nothing against this node's folder.
	MayBeEmptyMember(addr string) bool
}

// Peers reaches the other nodes.
type Peers interface {
	Call(ctx context.Context, node uint64, service byte, request []byte) ([]byte, error)
	CallAddr(ctx context.Context, addr string, service byte, request []byte) (response []byte, node uint64, err error)
	Cluster() peer.ClusterID
	Learn(node uint64, addr string)
	Suggest(node uint64, addr string)
	SetCluster(id peer.ClusterID) error
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	Apply(ctx context.Context, sys catalog.Executor, doc map[string]any) error
	CatchUp(ctx context.Context) error
	ClusterFormat() uint32
	Current() *catalog.Catalog
	NameOf(id uint64) (string, bool)
	PendingRenewal() *datadir.Renewal
	Refresh()
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	System() *replica.Replica
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	AskStatus(id txlog.NodeID) (answered bool)
	NoteEntitlement(t monitor.Entitlement)
	Outdated(peer txlog.NodeID, r *monitor.NodeReport) bool
	Reachable(id txlog.NodeID) bool
	RemovedError() error
	SuggestAddresses(where map[string]string)
}

// Admin is implemented by admin.Admin.
type Admin interface {
	Change(ctx context.Context, decide func(cat *catalog.Catalog) (doc map[string]any, err error)) (changed bool, err error)
}

// Placer is implemented by placer.Placer.
type Placer interface {
	LabelsAtRestart(cat *catalog.Catalog, row catalog.Node, configured map[string]string) (labels map[string]string, kept []string)
}

// Audit is implemented by auth.Authority.
type Audit interface {
	End(a api.Action)
}
