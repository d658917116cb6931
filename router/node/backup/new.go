package backup

import (
	"context"
	"sync"

	"lockstep/engine/outcome"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/export"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

const (
	// maxRestores limits a node's concurrent restores. Each uses the disk and a core, and has a
	// write buffer of restoreMemTable bytes.
	maxRestores     = 2
	restoreMemTable = 16 << 20
)

// Manager makes backups of groups, and groups from backups.
type Manager struct {
	Deps

	backups  *backups.Store // nil if this node makes no backups
	restores chan struct{}  // one element for each restore in progress

	mu        sync.Mutex
	restoring map[uint64]bool // the shards of those restores
}

// New returns the node's Manager.
func New(d Deps) (bk *Manager, err error) {
	bk = &Manager{Deps: d, restores: make(chan struct{}, maxRestores), restoring: map[uint64]bool{}}
	if cfg := &d.Self.Config; cfg.BackupDir != "" {
		place := cfg.Backups(d.Self.ID.String())
		place.MayStage = bk.mayStageBackup
		bk.backups, err = backups.New(place)
	}
	if err != nil {
		return bk, err
	}
	if err := bk.notePlace(); err != nil { // a full disk must not keep the node from starting
		d.Self.Log.Warn("if backup.dir changes before the next start, erasures won't list the present place", "reason", err)
	}
	return bk, nil
}

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Dir      *datadir.Dir
	Catalog  Catalog
	Replicas Replicas
	Monitor  Monitor
	Remote   Remote
	Exporter Exporter
	Admin    Admin
	Placer   Placer
	Peers    remote.Peers
	Cluster  Cluster // may be nil
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	CatchUp(ctx context.Context) error
	ClusterFormat() uint32
	Current() *catalog.Catalog
	Execute(ctx context.Context, basis *catalog.Catalog, doc []byte) (outcome.Outcome, error)
	Refresh()
	Runs(group, task string) ([]jobs.Run, error)
	View() (*partition.View, error)
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	BlockCache() *store.Cache
	Get(name string) *replica.Replica
	IsSeed(cat *catalog.Catalog, r datadir.ReplicaID) bool
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	AskSilent(cat *catalog.Catalog)
	GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus
	ReportOf(id txlog.NodeID) (monitor.NodeReport, bool)
}

// Cluster is implemented by monitor.Monitor.
type Cluster interface {
	Status() api.ClusterStatus
}

// Remote is implemented by remote.Caller.
type Remote interface {
	AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
}

// Exporter is implemented by export.Exporter.
type Exporter interface {
	Export(ctx context.Context, group string, o api.ExportOptions) (api.Recording, error)
	ExportLocal(ctx context.Context, c *replica.Replica, o api.ExportOptions) (*export.Recording, error)
	Reserve() (release func(), err error)
}

// Placer is implemented by placer.Placer.
type Placer interface {
	Escapes(cat *catalog.Catalog, from, to policy.Group) *policy.Ban
	PolicySet() *policy.Set
	MayStore(cat *catalog.Catalog, group string, labels map[string]string, node txlog.NodeID) error
}

// Admin is implemented by admin.Admin.
type Admin interface {
	ChooseNodes(cat *catalog.Catalog, spec api.GroupSpec, bytes int64) ([]catalog.Node, error)
	CheckOverruling(cat *catalog.Catalog, spec api.GroupSpec, nodes []catalog.Node) error
	KeepOverruled(ctx context.Context, group string, nodes ...catalog.Node) error
}
