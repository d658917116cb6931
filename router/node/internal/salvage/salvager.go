package salvage

import (
	"context"
	"io"
	"sync"

	"lockstep/engine/outcome"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/remote"
	"lockstep/router/node/repair"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// Salvager follows this node's set-aside data, and takes the operators' requests for that of all nodes.
type Salvager struct {
	Self       *process.Process
	Catalog    Catalog
	Replicas   Replicas
	Monitor    Monitor
	Remote     Remote
	Backup     Backup
	Reconciler Reconciler
	Guard      Guard
	Repairer   Repairer // nil in the deprecated site.Salvager
	Ledger     Ledger   // likewise

	mu sync.Mutex
	// held has the latest copy of each id. Only Run adds to it, and only drop takes from it.
	held []*heldCopy
	// held is complete for the failovers up to era, and for the recoveries up to breaks (catalog.Breaks).
	// A question about later ones is refused, so that an empty list never means "not looked yet".
	era    uint64
	breaks uint64
	// forking is the latest fork. A node makes one at a time.
	forking *forkJob
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	CatchUp(ctx context.Context) error
	Current() *catalog.Catalog
	Execute(ctx context.Context, basis *catalog.Catalog, doc []byte) (outcome.Outcome, error)
	WaitRevision(ctx context.Context, revision uint64)
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	Get(name string) *replica.Replica
	OpenOffline(ctx context.Context, group, dir string, diverged func(partition.Finding)) (*partition.Partition, error)
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	AskSilent(cat *catalog.Catalog)
	PeerReport(id txlog.NodeID) (monitor.NodeReport, bool)
	Reachable(id txlog.NodeID) bool
}

// Remote is implemented by remote.Caller.
type Remote interface {
	AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
}

// Backup is implemented by backup.Manager.
type Backup interface {
	Restore(ctx context.Context, spec api.RestoreSpec, recording io.Reader) (api.Restored, error)
}

// Reconciler is implemented by reconcile.Reconciler.
type Reconciler interface {
	CompleteLost(ctx context.Context, l reconcile.LostCopy) error
	DropCopy(ctx context.Context, l reconcile.LostCopy) error
	DropLost(ctx context.Context, shard uint64) error
	IsCurrent(ctx context.Context, cat *catalog.Catalog, group string) bool
	LostCopies(era uint64) (found []reconcile.LostCopy, complete bool, err error)
}

// Ledger is implemented by reconcile.Reconciler.
type Ledger interface {
	RecordParting(id string, equal uint64) error
}

// Guard is implemented by outvote.Guard.
type Guard interface {
	TimelineOfPrimary(ctx context.Context, cat *catalog.Catalog, group string, shard uint64) outvote.Timeline
}

// Repairer is implemented by repair.Repairer.
type Repairer interface {
	SearchOutvoted(ctx context.Context, group string, lost repair.Outvoted) (late bool, err error)
}

// isReachable reports whether a node is this one, or was heard recently.
func (s *Salvager) isReachable(id txlog.NodeID) bool {
	return id == s.Self.ID || s.Monitor.Reachable(id)
}
