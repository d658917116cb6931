package reconcile

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// Reconciler makes the replicas on this node match the catalog.
type Reconciler struct {
	Deps

	opened   chan struct{}
	ready    chan struct{} // closed when the node is first ready
	swept    atomic.Uint64 // 1 + the catalog's revision for which all former replicas are wiped
	listed   atomic.Uint64 // Breaks of the latest catalog that the ledger has followed
	unopened turn          // held while a state on disk is used without a running log
	doubting turn          // held while a state is duplicated, or doubts are settled

	saving sync.Mutex                    // held while the ledger is changed
	stored atomic.Pointer[former.Ledger] // the ledger; it changes only after its file has

	mu      sync.Mutex
	formers []uint64 // shards that groups had before they were rebuilt
	kept    []uint64 // shards with a former replica still on disk
	going   []uint64 // shards with a replica that a sweep is about to wipe; only for reports

	// Only Run uses these, and StartSystem before it.
	opening        sync.Once           // closes opened
	begun          time.Time           // when it began to wait for the catalog
	recorded       *catalog.Catalog    // see basis
	diverged       []datadir.ReplicaID // those that the last sweep found; their logs go later
	caughtUp       bool                // it has caught up, or given up waiting
	catalogRebuilt bool                // the catalog was rebuilt without this node, so its old one must not be used
}

// New returns the node's Reconciler.
func New(d Deps) (*Reconciler, error) {
	rc := &Reconciler{Deps: d, opened: make(chan struct{}), ready: make(chan struct{}), unopened: newTurn(), doubting: newTurn()}
	var ledger former.Ledger
	err := errors.Join(
		d.Dir.ReadJSON(formersFile, &rc.formers),
		d.Dir.ReadJSON(ledgerFile, &ledger),
	)
	rc.stored.Store(&ledger)
	rc.catalogRebuilt = ledger.HasLeftOutvoted(rc.systemReplica())
	return rc, err
}

// Deps has the other parts that this package uses.
type Deps struct {
	Self       *process.Process
	Dir        *datadir.Dir
	Catalog    Catalog
	Replicas   Replicas
	Monitor    Monitor
	Leadership Leadership
	Membership Membership
	Verifier   Verifier
	Admin      Admin
	Joiner     Joiner
	Backup     Backup
	Placer     Placer
	Hooks      Hooks
	Peers      former.Peers
	Guard      interface {
		TimelineOfPrimary(ctx context.Context, cat *catalog.Catalog, group string, shard uint64) outvote.Timeline
	}
}

// Hooks are calls into package site.
type Hooks interface {
	CompleteFailover(ctx context.Context, sys *replica.Replica, r *datadir.Renewal) error
	Fenced() (why string)
	LastFailover() datadir.Failover
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	CatchUp(ctx context.Context) error
	Current() *catalog.Catalog
	EndRenewal()
	IsDraining(id txlog.NodeID) bool
	PendingRenewal() *datadir.Renewal
	Refresh()
	Reload() error
	Unavailable() *api.Problem
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	Add(c *replica.Replica, replicaID uint64) bool
	All() []*replica.Replica
	ApplyTail(ctx context.Context, part *partition.Partition, r datadir.ReplicaID) error
	ClearReplaced(ctx context.Context)
	Diverged(r datadir.ReplicaID) bool
	ForgetEvidence(r datadir.ReplicaID)
	Get(name string) *replica.Replica
	IsSeed(cat *catalog.Catalog, r datadir.ReplicaID) bool
	Logs() *txlog.Host
	MustNotOpen(group string, shard, replica uint64) bool
	OpenOffline(ctx context.Context, group, dir string, diverged func(partition.Finding)) (*partition.Partition, error)
	Rebuilding(group string) *datadir.Evidence
	Remove(c *replica.Replica)
	ReplaceDiverged(ctx context.Context) error
	SetSystem(c *replica.Replica)
	SetWitnesses(running map[string]*txlog.Group)
	Start(name string, cfg txlog.GroupConfig) (*replica.Replica, error)
	System() *replica.Replica
	WitnessRuns(p catalog.Replica) bool
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	AskAll(cat *catalog.Catalog, whom func(txlog.NodeID) bool)
	AwaitClocks()
	Entitlement() *monitor.Entitlement
	EntitlementOf(peer txlog.NodeID) monitor.Entitlement
	NoteEntitlement(t monitor.Entitlement)
	ResetEntitlement()
	Reachable(id txlog.NodeID) bool
	RemovedError() error
	RemovedSince() int64
}

// Leadership is implemented by leadership.Leadership.
type Leadership interface {
	HandOverIfDraining(ctx context.Context)
}

// Membership is implemented by membership.Membership.
type Membership interface {
	Busy() bool
	Forget(group string)
	ReconcileVoters(ctx context.Context, sys *replica.Replica) error
}

// Verifier is implemented by verify.Verifier.
type Verifier interface {
	Forget(group string)
}

// Admin is implemented by admin.Admin.
type Admin interface {
	ReconcileNodes(ctx context.Context, sys *replica.Replica) error
	ReconcileSites(ctx context.Context, sys *replica.Replica) error
}

// Joiner is implemented by join.Joiner.
type Joiner interface {
	DecideToken(ctx context.Context, sys *replica.Replica) error
	UpdateSelf(ctx context.Context, sys *replica.Replica) error
}

// Backup is implemented by backup.Manager.
type Backup interface {
	SweepRestores(ctx context.Context) error
}

// Placer is implemented by placer.Placer.
type Placer interface {
	MayStore(cat *catalog.Catalog, group string, labels map[string]string, node txlog.NodeID) error
}
