package workload

import (
	"context"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine/outcome"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/placer"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/push"
	"lockstep/router/tasks"
	"lockstep/txlog"
)

// Runner runs the tasks that this node holds and answers requests about tasks.
type Runner struct {
	Deps

	runner  *tasks.Runner // commands and webhooks
	jobs    *jobs.Runner  // backups and verifications
	recheck chan struct{} // wakes Run

	holders []subject.Holder

	pushes      pushWork
	deployments deploymentWork
	tokens      tokenWork
	mirrors     mirrorWork

	holding  atomic.Uint64      // the revision of the catalog that runner has been given
	lastHeld map[tasks.Key]bool // the tasks that it has been given; only Run uses it

	unassigning atomic.Bool // unassignDeleted is running
}

// New returns a runner without tasks. The caller closes it.
func New(d Deps) *Runner {
	wl := &Runner{Deps: d, recheck: make(chan struct{}, 1)}
	wl.mirrors = mirrorWork{wl: wl, running: map[string]heldMirror{}, verifying: map[string]*verification{}}
	wl.deployments.wl = wl
	wl.deployments.startPrograms()
	wl.startRunner()
	wl.startJobs()
	wl.pushes = pushWork{self: d.Self, replicas: d.Replicas, wake: wl.Wake}
	wl.pushes.runner = push.New(push.Config{Allow: *d.Self.Config.TaskAllowList(), Secrets: d.Self.Config.Secrets, Log: d.Self.Log})
	current := func() *catalog.Catalog { return wl.Catalog.Current() }
	wl.SetHolders(wl.Subjects().HeldBack(d.Self, current).Holders())
	return wl
}

// Subjects returns this package's rows for the node's list of services.
func (wl *Runner) Subjects() subject.List {
	return subject.List{wl.taskSubject(), wl.jobSubject(), wl.pushes.subject(), wl.deployments.subject(), wl.mirrors.subject()}
}

// SetHolders replaces the holders of Subjects with those of the node's whole list. Call it before the
// runner is used.
func (wl *Runner) SetHolders(all []subject.Holder) { wl.holders = all }

// Close kills all tasks at once. Stop ends them gracefully.
func (wl *Runner) Close() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	wl.stopHolders(ended)
	wl.deployments.store.Close()
}

// Collector returns the metrics of backups and verifications.
func (wl *Runner) Collector() prometheus.Collector { return newJobMetrics(wl) }

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Dir      *datadir.Dir
	Catalog  Catalog
	Replicas Replicas
	Monitor  Monitor
	Remote   Remote
	Verifier Verifier
	Placer   Placer
	Backup   Backup
	Keys     Keys
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	CatchUp(ctx context.Context) error
	Current() *catalog.Catalog
	Execute(ctx context.Context, basis *catalog.Catalog, doc []byte) (outcome.Outcome, error)
	RecordRun(ctx context.Context, r *jobs.Run) error
	Refresh()
	Runs(group, task string) ([]jobs.Run, error)
	WaitRevision(ctx context.Context, revision uint64)
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	All() []*replica.Replica
	Get(name string) *replica.Replica
	System() *replica.Replica
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	Broadcast(ctx context.Context)
	PrimaryOf(cat *catalog.Catalog, group string) string
}

// Remote is implemented by remote.Caller.
type Remote interface {
	AskGroup(ctx context.Context, group string, q remote.Question, into any) error
	AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
}

// Verifier is implemented by verify.Verifier.
type Verifier interface {
	Verify(ctx context.Context, group string) (api.VerifyReport, error)
}

// Placer is implemented by placer.Placer.
type Placer interface {
	PolicySet() *policy.Set
	ProspectOf(cat *catalog.Catalog, in policy.Input, version uint64) placer.Prospect
	TaskInput(group, task string) (policy.Input, error)
}

// Backup is implemented by backup.Manager.
type Backup interface {
	Configured() bool
	NotConfiguredError() error
	Run(ctx context.Context, run jobs.Run, progress func(string)) (any, error)
}
