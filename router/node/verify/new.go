package verify

import (
	"context"
	"sync"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

// Verifier compares the replicas of groups and watches those on this node.
type Verifier struct {
	Deps

	checks checkMetrics

	mu        sync.Mutex
	schedules map[string]*schedule // by group
}

// New returns the node's Verifier.
func New(d Deps) *Verifier {
	return &Verifier{Deps: d, checks: newCheckMetrics(), schedules: map[string]*schedule{}}
}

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
	Current() *catalog.Catalog
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	All() []*replica.Replica
	Get(name string) *replica.Replica
	LastEvidence(group string) *datadir.Evidence
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus
	LowDisks(cat *catalog.Catalog, group string) (names []string, few bool)
	Stall(cat *catalog.Catalog, group string, f *engine.Fault) (s monitor.Stall)
}
