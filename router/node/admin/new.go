package admin

import (
	"context"
	"sync"

	"lockstep/engine/outcome"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// Admin checks the changes that operators ask for and writes them to the catalog.
type Admin struct {
	Deps

	mu      sync.Mutex
	blocked map[string][]string // see BlockedDrains
}

// New returns the node's Admin.
func New(d Deps) *Admin { return &Admin{Deps: d} }

// Deps has the other parts that this package uses.
type Deps struct {
	Self       *process.Process
	Catalog    Catalog
	Replicas   Replicas
	Monitor    Monitor
	Placer     Placer
	Supervisor Supervisor
	// Moves chooses the nodes for a removal. If it is nil, a removal chooses as a drain does.
	Moves Moves
}

// Moves is implemented by the service that moves copies.
type Moves interface {
	// Destination returns the node to which a removal moves a group's copy, or else why the copy has to wait.
	Destination(cat *catalog.Catalog, group, from string) (to, reason string)
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	Apply(ctx context.Context, sys catalog.Executor, doc map[string]any) error
	CatchUp(ctx context.Context) error
	ClusterFormat() uint32
	Current() *catalog.Catalog
	Execute(ctx context.Context, basis *catalog.Catalog, doc []byte) (outcome.Outcome, error)
	Refresh()
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	Get(name string) *replica.Replica
	System() *replica.Replica
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	AskSilent(cat *catalog.Catalog)
	AskStatus(id txlog.NodeID) (answered bool)
	CatalogVoters() (voters []uint64)
	Format() api.FormatStatus
	GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus
	LastReports() map[txlog.NodeID]monitor.LastReport
	NodeDetail(name string) api.NodeDetail
	ReportOf(id txlog.NodeID) (monitor.NodeReport, bool)
	ReportedVoters(cat *catalog.Catalog, g catalog.Group) []uint64
	StandsBy(cat *catalog.Catalog, p catalog.Replica) bool
}

// Placer is implemented by placer.Placer.
type Placer interface {
	Cluster(cat *catalog.Catalog) *plan.Cluster
	Admitted(cat *catalog.Catalog, was catalog.Node) []string
	MisplacedOn(cat *catalog.Catalog, node string) []string
	NearMiss(cat *catalog.Catalog, g policy.Group, stored map[string]string) string
}

// Supervisor is implemented by supervisor.Supervisor.
type Supervisor interface {
	Reassess()
}
