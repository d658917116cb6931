package membership

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine/outcome"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// Membership makes the members of the groups that this node leads match the catalog.
type Membership struct {
	Deps

	busy atomic.Bool // see Busy

	mu            sync.Mutex
	led           map[string]*ledGroup // by group
	catalogRoster roster               // the members of the system group
}

// New returns the node's Membership.
func New(d Deps) *Membership { return &Membership{Deps: d, led: map[string]*ledGroup{}} }

// Deps has the other parts that this package uses.
type Deps struct {
	Self       *process.Process
	Catalog    Catalog
	Monitor    Monitor
	Leadership Leadership
	// SpreadLabel returns the label of nodes over which a group's policy spreads its votes.
	SpreadLabel func(catalog.Group) string
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	Apply(ctx context.Context, sys catalog.Executor, doc map[string]any) error
	CatchUp(ctx context.Context) error
	Current() *catalog.Catalog
	Execute(ctx context.Context, basis *catalog.Catalog, doc []byte) (outcome.Outcome, error)
	Refresh()
	ReplaceReplica(ctx context.Context, basis *catalog.Catalog, group string, at txlog.NodeID, old uint64) (uint64, error)
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	AskStatus(id txlog.NodeID) (answered bool)
	AwayFor(id txlog.NodeID) time.Duration
	Broadcast(ctx context.Context)
	PeerReport(id txlog.NodeID) (monitor.NodeReport, bool)
	Reachable(id txlog.NodeID) bool
	ReportOf(id txlog.NodeID) (monitor.NodeReport, bool)
	ReportedReplica(id txlog.NodeID, group string) uint64
	ReportedRevision(id txlog.NodeID, group string) uint64
}

// Leadership is implemented by leadership.Leadership.
type Leadership interface {
	HandOverGroup(ctx context.Context, c *replica.Replica) error
}
