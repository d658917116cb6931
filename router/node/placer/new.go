package placer

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine/outcome"
	"lockstep/policy"
	"lockstep/policy/supervision"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/series"
	"lockstep/txlog"
)

// Placer stores placement policies and evaluates them with the status of the cluster.
type Placer struct {
	Deps

	policies policyCache
	readers  sync.Map // *groupReaders by group
	sharing  atomic.Pointer[sharingCache]
}

// New returns the node's Placer.
func New(d Deps) (*Placer, error) {
	pl := &Placer{Deps: d}
	return pl, pl.startPolicies()
}

// Collectors returns the metrics. Those of a group that no longer exists are dropped.
func (pl *Placer) Collectors(exists func(name string) bool) []prometheus.Collector {
	return []prometheus.Collector{
		series.Pruned(pl.policies.failures.MetricVec, "group", exists),
		newMisplacedMetrics(pl),
	}
}

// Deps has the other parts that this package uses.
type Deps struct {
	Self       *process.Process
	Catalog    Catalog
	Replicas   Replicas
	Monitor    Monitor
	Remote     Remote
	Membership Membership
	// Moves is set once the part above exists. Without it, an explanation knows of no automatic move.
	Moves Moves
	// TracesOf is set likewise. It asks a group which others have recently shared a transaction with it.
	TracesOf func(ctx context.Context, group string) []catalog.Trace
}

// Moves is implemented by the service that moves copies.
type Moves interface {
	// CopyInput returns the input that decides on a group's next copy, and what else its reader should know.
	CopyInput(q *policy.Question) (in *policy.Input, note string)
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	CatchUp(ctx context.Context) error
	ClusterFormat() uint32
	Current() *catalog.Catalog
	Execute(ctx context.Context, basis *catalog.Catalog, doc []byte) (outcome.Outcome, error)
	Refresh()
	TryCatchUp(ctx context.Context) bool
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	Get(name string) *replica.Replica
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	CachedReport(id txlog.NodeID) (monitor.NodeReport, bool)
	CatalogVoters() (voters []uint64)
	GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus
	LeaderOf(group string) (txlog.NodeID, bool)
	PeerReport(id txlog.NodeID) (monitor.NodeReport, bool)
	Reachable(id txlog.NodeID) bool
	ReportOf(id txlog.NodeID) (monitor.NodeReport, bool)
	ReportedRevision(id txlog.NodeID, group string) uint64
	States(group string) map[string]supervision.Status
	VotersOf(cat *catalog.Catalog, g catalog.Group) []uint64
}

// Remote is implemented by remote.Caller.
type Remote interface {
	AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
}

// Membership is implemented by membership.Membership.
type Membership interface {
	Votes(p catalog.Replica) bool
}
