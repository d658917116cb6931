package catalog

import (
	"context"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/outcome"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/internal/advice"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// An Executor runs a transaction on the system group. An abort is an *api.Problem.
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

// View opens a snapshot of the catalog's tables. The caller closes it.
func (cs *Store) View() (*partition.View, error) { return cs.source.Load().State.View() }

// Reload reads the catalog again and passes new addresses to the network. After an error, Current
// is unchanged, and the caller must not start or stop anything based on it.
func (cs *Store) Reload() error { return cs.reload(nil) }

// reload ignores revisions only when a majority first confirms a source. The known catalog may then be
// from a history that the cluster has lost.
func (cs *Store) reload(confirmed *Source) error {
	cs.reading.Lock()
	defer cs.reading.Unlock()
	sys := cs.source.Load()
	// A new format takes no revision.
	at, known, anew := sys.State.Position(), cs.Current(), sys == confirmed && sys != cs.confirmed
	if !anew && (at.Revision < known.Revision || at.Revision == known.Revision && at.Format <= known.Format) {
		return nil // a reopened replica may have to catch up first
	}
	c, err := Read(sys.State)
	if c != nil { // even repairing an unreadable catalog needs these addresses
		before := cs.Current()
		for _, row := range c.Nodes {
			// Skip unchanged addresses. The node may have announced a newer one, and if that were
			// overwritten, the node could not be reached to record it.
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
			cs.Self.Log.Error("a task can't be read by this version: it keeps its holder, and this node does not run it", "task", t.Name, "reason", t.Unreadable)
		}
	}
	if c.Shard = sys.Shard; anew {
		cs.confirmed = sys
	}
	cs.catalog.Store(c)
	cs.Hooks.CatalogChanged(c)
	return nil
}

// Refresh is Reload for callers that can continue with the last readable catalog.
func (cs *Store) Refresh() {
	if err := cs.Reload(); err != nil {
		cs.Self.Log.Warn("continuing with the last readable catalog", "error", err)
	}
}

// CatchUp waits until Current includes every acknowledged change.
func (cs *Store) CatchUp(ctx context.Context) error {
	if cs.PendingRenewal() != nil {
		return cs.Unavailable()
	}
	asked := cs.source.Load()
	if asked == nil {
		return &api.Problem{Code: "starting", Detail: "this node has not opened its copy of the catalog yet: try again, or ask another node"}
	}
	if err := cs.awaitMajority(ctx); err != nil {
		return cs.Unavailable()
	}
	if err := cs.reload(asked); err != nil {
		return &api.Problem{Code: "unavailable", Detail: fmt.Sprintf("this node doesn't know which groups exist: %v; start it with the version that the others run, or ask another node", err)}
	}
	cs.reading.Lock()
	defer cs.reading.Unlock()
	cs.Hooks.CatalogConfirmed()
	return nil
}

// awaitMajority confirms the log's end with a majority. It waits only briefly if too few voters
// send heartbeats.
func (cs *Store) awaitMajority(ctx context.Context) error {
	for {
		soon, cancel := context.WithTimeout(ctx, timing.MajorityWait)
		_, err := cs.source.Load().Log.ReadIndex(soon)
		timedOut := soon.Err() != nil
		cancel()
		if err == nil || !timedOut || ctx.Err() != nil || cs.lacksMajority() {
			return err
		}
	}
}

func (cs *Store) lacksMajority() bool {
	return cs.Hooks.CatalogHealth(cs.Current()).Status == api.HealthNoQuorum
}

// TryCatchUp is CatchUp with a short timeout. It reports whether it succeeded.
func (cs *Store) TryCatchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.CatchUpWait)
	defer cancel()
	return cs.CatchUp(ctx) == nil
}

// WaitRevision waits briefly until Current has reached a revision that another node has read. So a
// client that defined a task there finds it here. Other nodes may ask before Attach.
func (cs *Store) WaitRevision(ctx context.Context, revision uint64) {
	if cs.Current().Revision >= revision || cs.source.Load() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.CatchUpWait)
	defer cancel()
	if cs.source.Load().State.WaitRevision(ctx, revision) == nil {
		cs.Refresh()
	}
}

// Unavailable returns the error for a request that needs a majority of the catalog and found none.
func (cs *Store) Unavailable() *api.Problem {
	if cs.PendingRenewal() != nil {
		return &api.Problem{Code: "starting", Detail: "the catalog is being rebuilt from the copy of one node"}
	}
	switch s := cs.Hooks.CatalogHealth(cs.Current()); {
	case s.Status == api.HealthNoQuorum:
		return &api.Problem{Code: "no_quorum", Detail: fmt.Sprintf("the cluster's catalog has no majority: %s; %s", s.Reason,
			Silence(s.Away, "lockstep group recover system --plan shows what else would be lost"))}
	case process.Closed(cs.source.Load().State.Closed()):
		return &api.Problem{Code: "starting", Detail: "this node's copy of the catalog is closed, because it is being replaced or the node stops: try again, or ask another node"}
	}
	return &api.Problem{Code: "starting", Detail: "this node doesn't know yet which groups exist: no majority of the cluster's catalog answers"}
}

// ClusterFormat returns the format that the cluster writes, which all groups follow. It is the
// format of the catalog's own log and state. So every node knows it, and a version that doesn't
// support it can't overlook it.
//
// A new cluster starts with the newest format. An older cluster keeps its format until an operator
// raises it, and can be downgraded until then.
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

// NameOf returns the name that a node's certificate must have.
func (cs *Store) NameOf(id uint64) (string, bool) {
	row, ok := cs.Current().Node(txlog.NodeID(id))
	return row.Name, ok
}

// IsDraining reports whether a node should hand over its groups and get no new ones.
func (cs *Store) IsDraining(id txlog.NodeID) bool {
	row, ok := cs.Current().Node(id)
	return ok && row.State != ""
}

// PendingRenewal returns the order to rebuild the catalog from this node's replica, or nil.
func (cs *Store) PendingRenewal() *datadir.Renewal { return cs.renewing.Load() }

// BeginRenewal accepts such an order, unless another one is in progress.
func (cs *Store) BeginRenewal(r *datadir.Renewal) { cs.renewing.CompareAndSwap(nil, r) }

// EndRenewal notes that the order was carried out.
func (cs *Store) EndRenewal() { cs.renewing.Store(nil) }

// Silence returns advice for unresponsive nodes. lost is the command that gives up their data.
func Silence(nodes []string, lost string) string { return advice.Silence(nodes, lost) }
