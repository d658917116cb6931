package leadership

import (
	"context"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// Leadership records and moves the primaries of groups.
type Leadership struct {
	Deps
}

// New returns the node's Leadership.
func New(d Deps) *Leadership { return &Leadership{Deps: d} }

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Peers    Peers
	Catalog  Catalog
	Replicas Replicas
	Monitor  Monitor
}

// Peers reaches the other nodes.
type Peers interface {
	Call(ctx context.Context, node uint64, service byte, request []byte) ([]byte, error)
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	CatchUp(ctx context.Context) error
	Current() *catalog.Catalog
	Execute(ctx context.Context, basis *catalog.Catalog, doc []byte) (outcome.Outcome, error)
	IsDraining(id txlog.NodeID) bool
	Refresh()
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	All() []*replica.Replica
	Get(name string) *replica.Replica
	PendingBegin(c *replica.Replica) *entry.Begin
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	AskReport(ctx context.Context, id txlog.NodeID) (r monitor.NodeReport, ok bool)
	AskStatus(id txlog.NodeID) (answered bool)
	GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus
	LeaderOf(group string) (txlog.NodeID, bool)
	PeerReport(id txlog.NodeID) (monitor.NodeReport, bool)
	Reachable(id txlog.NodeID) bool
}
