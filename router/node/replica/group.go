package replica

import (
	"context"
	"errors"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/order"
	"lockstep/router/windows"
	"lockstep/txlog"
)

// The router serves a group from a Replica.
var (
	_ router.Group     = (*Replica)(nil)
	_ router.Watchable = (*Replica)(nil)
)

// The router looks for these at run time, and callers' rights and limits depend on them. So a changed
// signature must not compile.
var (
	_ router.SQLRights       = (*View)(nil)
	_ router.HistoryView     = (*View)(nil)
	_ router.HidingView      = (*View)(nil)
	_ router.RetentionCapper = (*schemaCatalog)(nil)
)

// Submit hands a transaction to the orderer.
func (c *Replica) Submit(r *order.Request) {
	c.hurry() // its sender is likely to read here next
	c.orderer.Load().Submit(r)
}

// SubmitAll hands it transactions that should share an entry.
func (c *Replica) SubmitAll(requests []*order.Request) {
	c.hurry()
	c.orderer.Load().SubmitAll(requests)
}

// Crowded reports whether a caller's transaction would be rejected because too many are waiting.
func (c *Replica) Crowded(caller string) bool { return c.orderer.Load().Crowded(caller) }

// Backlog estimates how long the transactions in progress will take.
func (c *Replica) Backlog() time.Duration { return c.orderer.Load().Backlog() }

// Given reports whether an id is known to have been issued. The orderer checks the ids of this
// session itself.
func (c *Replica) Given(id entry.ID) (bool, error) {
	if id.Session == c.session {
		return true, nil
	}
	v, err := c.State.View()
	if err != nil {
		return false, err
	}
	defer v.Close()
	return v.Given(id)
}

// Pending reports whether a transaction is being ordered.
func (c *Replica) Pending(id entry.ID) bool { return c.orderer.Load().Pending(id) }

// Applied returns the replica's log index and revision. If it is stalled and others may have
// continued, the index is the one before the failing transaction.
func (c *Replica) Applied() (index, revision uint64) {
	pos := c.State.Position()
	if f := c.State.Fault(); f != nil && !c.set.Hooks.AllStopAt(c.Group, f) {
		return f.Index - 1, pos.Revision
	}
	return pos.Index, pos.Revision
}

// ErrStalled says that the replica can't execute a transaction that others may have executed.
var ErrStalled = errors.New("the copy is stalled, and others may have continued")

// WaitIndex waits until the replica has applied an index.
func (c *Replica) WaitIndex(ctx context.Context, index uint64) error {
	if f := c.State.Fault(); f != nil && index >= f.Index && !c.set.Hooks.AllStopAt(c.Group, f) {
		return ErrStalled
	}
	return c.State.WaitIndex(ctx, index)
}

// WaitRevision waits for a revision.
func (c *Replica) WaitRevision(ctx context.Context, revision uint64) error {
	return c.State.WaitRevision(ctx, revision)
}

// Closed is closed when the replica is. The router then lets go of it.
func (c *Replica) Closed() <-chan struct{} { return c.State.Closed() }

// hurry tells the log that a reader waits for this replica.
func (c *Replica) hurry() {
	if process.Closed(c.Started) && c.Log != nil {
		c.Log.Hurry()
	}
}

// ReadIndex returns an index that includes every acknowledged transaction, confirmed by a majority.
func (c *Replica) ReadIndex(ctx context.Context) (uint64, error) {
	index, err := c.Log.ReadIndex(ctx)
	switch {
	case err == nil:
		// The log has already waited until that index was applied. It also counts entries that the
		// state never sees, so nobody could wait for those.
		return min(index, c.State.Position().Index), nil
	case errors.Is(err, txlog.ErrNoLeader), errors.Is(err, txlog.ErrNoQuorum):
		return 0, &api.Problem{Code: "no_quorum", Group: c.Group, Detail: "no majority of the group's copies answers; a read with consistency=local or session does not need one"}
	case errors.Is(err, txlog.ErrClosed):
		return 0, partition.ErrClosed // the router doesn't know the log's errors
	}
	return 0, err
}

// CatchUp waits until the replica has every transaction acknowledged before the call.
func (c *Replica) CatchUp(ctx context.Context) error {
	index, err := c.ReadIndex(ctx)
	if err != nil {
		return err
	}
	return c.WaitIndex(ctx, index)
}

// Watch calls f whenever the leader changes.
func (c *Replica) Watch(f func()) { c.Log.Watch(func(txlog.LeaderEvent) { f() }) }

// Lag returns how many revisions the replica is behind the primary's last report.
func (c *Replica) Lag() uint64 {
	leader, _, ok := c.Log.Leader()
	if !ok || leader == c.set.Self.ID {
		return 0
	}
	at := c.set.Hooks.ReportedRevision(leader, c.Group)
	if own := c.State.Position().Revision; at > own {
		return at - own
	}
	return 0
}

// KeyWindowSeconds returns how long clients' keys are kept at least.
func (c *Replica) KeyWindowSeconds() int64 { return c.State.Position().KeyWindowMillis / 1000 }

// View opens a snapshot.
func (c *Replica) View(who access.Who) (router.View, error) {
	v, err := c.State.View()
	if err != nil {
		return nil, err
	}
	return c.viewFor(who, v), nil
}

// WatchReads begins a watch for the next view.
func (c *Replica) WatchReads() router.ReadWatch { return c.State.Watch() }

func (c *Replica) viewFor(who access.Who, v *partition.View) *View {
	shown := &View{View: v, queryBudget: c.set.Self.Config.QueryBudget, Who: who, group: c.Group, Directory: c.set.Hooks.Directory(), clock: c.set.Self.Clock, calls: c.calls}
	shown.formerHolder = c.epochEnded(who)
	if shown.Directory.Restricts(who) {
		shown.Rules = c.rulesFor(v.Compiled())
	}
	return shown
}

// Catalog returns the current schema, or nil.
func (c *Replica) Catalog() router.Catalog {
	compiled := c.State.Compiled()
	if compiled == nil {
		return nil
	}
	last := c.schema.Load()
	if last == nil || last.compiled != compiled {
		last = &schemaCatalog{compiled, c}
		c.schema.Store(last)
	}
	return last
}

// schemaCatalog is one version of a schema.
type schemaCatalog struct {
	compiled *program.Compiled
	replica  *Replica
}

func (s *schemaCatalog) Version() uint64 { return s.compiled.Version }

func (s *schemaCatalog) Compiled() *program.Compiled { return s.compiled }

func (s *schemaCatalog) Document() []byte { return s.compiled.Doc.Canonical() }

func (s *schemaCatalog) AppendDerived(dst []byte) []byte {
	return s.compiled.AppendDerived(dst)
}

func (s *schemaCatalog) ParseTransaction(raw []byte) (program.Typed, *program.Refusal) {
	typed, refusal := program.ParseTransaction(raw, s.compiled)
	if program.IsImport(typed.Source) {
		refusal = s.replica.checkBatches("imports")
	} else if program.IsOver(typed.Source) {
		refusal = s.replica.checkBatches("runs over a table")
	}
	return typed, refusal
}

// windowsAt caches a group's update windows for one revision of the catalog.
type windowsAt struct {
	catalog *catalog.Catalog
	windows *windows.Windows
}

// Windows returns the times at which the group rejects updates or heavy queries.
func (c *Replica) Windows() *windows.Windows {
	cat := c.set.Catalog.Current()
	at := c.windows.Load()
	if at != nil && at.catalog == cat {
		return at.windows
	}
	w, err := c.set.Catalog.Windows(c.Group)
	if err != nil { // the catalog's replica is closing
		if at != nil {
			return at.windows
		}
		return nil
	}
	c.windows.Store(&windowsAt{catalog: cat, windows: w})
	return w
}
