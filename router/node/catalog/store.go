package catalog

import (
	"context"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/outcome"
	"lockstep/engine/partition"
	"lockstep/router"
	"lockstep/router/node/datadir"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// An Executor runs a transaction on the system group. An abort is a *router.Problem.
type Executor interface {
	Execute(ctx context.Context, doc []byte) (outcome.Outcome, error)
}

// Source is the replica of the system group that a Store reads and writes.
type Source struct {
	Executor
	Shard uint64
	State *partition.Partition
	Log   *txlog.Group
}

// Attach makes the store use another replica of the system group.
func (cs *Store) Attach(s *Source) { cs.source.Store(s) }

// Current returns the catalog as this node last read it. It may be outdated; see CatchUp.
func (cs *Store) Current() *Catalog { return cs.catalog.Load() }

// Execute runs a transaction on the catalog and waits until this node has applied it.
func (cs *Store) Execute(ctx context.Context, doc []byte) (outcome.Outcome, error) {
	return cs.source.Load().Execute(ctx, doc)
}

// View opens a snapshot of the catalog's tables. The caller closes it.
func (cs *Store) View() (*partition.View, error) { return cs.source.Load().State.View() }

// PendingRenewal returns the order to rebuild the catalog from this node's replica, or nil.
func (cs *Store) PendingRenewal() *datadir.Renewal { return cs.renewing.Load() }

// BeginRenewal accepts such an order, unless another one is in progress.
func (cs *Store) BeginRenewal(r *datadir.Renewal) { cs.renewing.CompareAndSwap(nil, r) }

// EndRenewal notes that the order was carried out.
func (cs *Store) EndRenewal() { cs.renewing.Store(nil) }

// Unavailable is what a request is told that needs the catalog's majority, and found none.
func (cs *Store) Unavailable() *router.Problem {
	if cs.PendingRenewal() != nil {
		return &router.Problem{Code: "starting", Detail: "the catalog is being begun anew from the copy of one node"}
	}
	s := cs.Hooks.CatalogHealth(cs.Current())
	if s.Status != router.HealthNoQuorum {
		return &router.Problem{Code: "starting", Detail: "this node can't tell yet which groups there are: no majority of the cluster's catalog answers"}
	}
	return &router.Problem{Code: "no_quorum", Detail: fmt.Sprintf("the cluster's catalog has no majority: %s; %s", s.Reason,
		router.Silence(s.Away, "lockstep group recover system --plan shows what else is lost then"))}
}

// CatchUp waits until the catalog read here has all that was acknowledged.
func (cs *Store) CatchUp(ctx context.Context) error {
	if cs.PendingRenewal() != nil {
		return cs.Unavailable()
	}
	soon, cancel := context.WithTimeout(ctx, timing.MajorityWait)
	_, err := cs.source.Load().Log.ReadIndex(soon)
	cancel()
	if err != nil && ctx.Err() == nil && cs.Hooks.CatalogHealth(cs.Current()).Status != router.HealthNoQuorum {
		_, err = cs.source.Load().Log.ReadIndex(ctx)
	}
	if err != nil {
		return cs.Unavailable()
	}
	if err := cs.Reload(); err != nil {
		return &router.Problem{Code: "unavailable", Detail: fmt.Sprintf("this node can't tell which groups there are: %v; start it with the program that the others run, or ask another node", err)}
	}
	cs.reading.Lock()
	defer cs.reading.Unlock()
	cs.Hooks.CatalogConfirmed()
	return nil
}

// IsDraining tells whether a node is to give up what it leads, and be given no more.
func (cs *Store) IsDraining(id txlog.NodeID) bool {
	row, ok := cs.Current().Node(id)
	return ok && row.State != ""
}

// The cluster's format is that of the catalog's own log and state: whoever has a copy of
// the catalog knows it, and a program that doesn't know the format can't miss it. Groups
// follow. A new cluster begins with the newest format; one that was begun by an earlier
// program keeps its format until an operator raises it, so that the earlier program can
// take over again until then.

// ClusterFormat is the format that the cluster writes.
func (cs *Store) ClusterFormat() uint32 {
	if sys := cs.source.Load(); sys != nil {
		return max(engine.FirstFormat, sys.State.Position().Format)
	}
	return engine.FirstFormat
}

// AddressOf finds a node's address in the catalog.
func (cs *Store) AddressOf(id uint64) (string, bool) {
	row, ok := cs.Current().Node(txlog.NodeID(id))
	return row.Raft, ok
}

// TryCatchUp brings the catalog read here to what was acknowledged before the
// call, false where that takes too long.
func (cs *Store) TryCatchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.CatchUpWait)
	defer cancel()
	return cs.CatchUp(ctx) == nil
}

// Refresh reads the catalog anew where what follows can go by the last one that could
// be read.
func (cs *Store) Refresh() {
	if err := cs.Reload(); err != nil {
		cs.Self.Log.Warn("the last catalog that could be read goes on", "error", err)
	}
}

// Reload reads the catalog anew and lets the network know where nodes are. Where it
// can't be read it stays as it was read last, which a caller that ends or begins
// something must not go by.
func (cs *Store) Reload() error {
	cs.reading.Lock()
	defer cs.reading.Unlock()
	sys := cs.source.Load()
	if sys.State.Position().Revision <= cs.Current().Revision {
		return nil // a copy that was opened anew may have to catch up first
	}
	c, err := Read(sys.State)
	if c != nil { // those nodes are needed even to mend what can't be read
		before := cs.Current()
		for _, row := range c.Nodes {
			// What stood there before is no news: the node may have said of itself since that
			// it is elsewhere, and can't be reached to have it noted if that is forgotten.
			if was, known := before.Node(row.ID); row.ID != cs.Self.ID && (!known || was.Raft != row.Raft) {
				cs.Hooks.NodeMoved(row.ID, row.Raft)
			}
		}
	}
	if err != nil {
		return err
	}
	for _, t := range c.Tasks {
		if before, ok := cs.Current().Task(t.Name); t.Unreadable != nil && (!ok || before.Version != t.Version) {
			cs.Self.Log.Error("a task can't be read by this program: it stays with whom it is, and this node does not run it", "task", t.Name, "reason", t.Unreadable)
		}
	}
	c.Shard = sys.Shard
	cs.catalog.Store(c)
	cs.Hooks.CatalogChanged(c)
	return nil
}

// NameOf is what the certificate of a node has to name.
func (cs *Store) NameOf(id uint64) (string, bool) {
	row, ok := cs.Current().Node(txlog.NodeID(id))
	return row.Name, ok
}

// WaitRevision has this node know the catalog as another one does, unless that takes long:
// whoever has defined a task there is to hear of that one.
func (cs *Store) WaitRevision(ctx context.Context, revision uint64) {
	if cs.Current().Revision >= revision {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.CatchUpWait)
	defer cancel()
	if cs.source.Load().State.WaitRevision(ctx, revision) == nil {
		cs.Refresh()
	}
}
