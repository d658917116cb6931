package supervisor

import (
	"context"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/policy"
	"lockstep/policy/supervision"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/placement"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// Supervisor carries out the decisions of the policies in the groups that this node leads.
type Supervisor struct {
	Deps

	wake chan struct{} // wakes Run

	measuring atomic.Bool // the size of one group at a time
}

// New returns the node's Supervisor.
func New(d Deps) *Supervisor { return &Supervisor{Deps: d, wake: make(chan struct{}, 1)} }

// Deps has the other parts that this package uses.
type Deps struct {
	Self       *process.Process
	Dir        *datadir.Dir
	Catalog    Catalog
	Replicas   Replicas
	Monitor    Monitor
	Remote     Remote
	Leadership Leadership
	Placer     Placer
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	ClusterFormat() uint32
	Current() *catalog.Catalog
	NewerThan(ctx context.Context, has uint64) (cat *catalog.Catalog, version uint64, ok bool)
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	All() []*replica.Replica
	BeginGroup(ctx context.Context, c *replica.Replica) error
	PendingBegin(c *replica.Replica) *entry.Begin
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	FeedSupport(group string, seconds int64) monitor.Support
	ReportOf(id txlog.NodeID) (monitor.NodeReport, bool)
	Settled(group string) bool
	States(group string) map[string]supervision.Status
}

// Remote is implemented by remote.Caller.
type Remote interface {
	AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
}

// Leadership is implemented by leadership.Leadership.
type Leadership interface {
	MakePrimary(ctx context.Context, c *replica.Replica, to txlog.NodeID) (paused time.Duration, err error)
}

// Placer is implemented by placer.Placer.
type Placer interface {
	BackupToPlace(cat *catalog.Catalog, group string) placement.Task
	CountFailures(policy, group, task string, failures int)
	GroupInput(cat *catalog.Catalog, c *replica.Replica) *policy.Input
	HeldSlots(cat *catalog.Catalog, list []engine.Task) []placement.Held
	PolicySet() *policy.Set
	PushesToPlace(cat *catalog.Catalog, c *replica.Replica) []placement.Task
	TaskInput(group, task string) (policy.Input, error)
	TaskToPlace(cat *catalog.Catalog, t catalog.Task, in policy.Input, held []placement.Held) placement.Task
}
