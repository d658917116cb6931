package replica

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/order"
	"lockstep/router/windows"
	"lockstep/txlog"
)

// A copy is what the router serves a group from.
var _ router.Group = (*Replica)(nil)

// Submit hands a transaction to the orderer.
func (c *Replica) Submit(r *order.Request) { c.orderer.Load().Submit(r) }

// Crowded tells whether a caller's transaction would be refused for others that wait.
func (c *Replica) Crowded(caller string) bool { return c.orderer.Load().Crowded(caller) }

// Backlog is how long what is under way here takes at the present rate.
func (c *Replica) Backlog() time.Duration { return c.orderer.Load().Backlog() }

// Given tells whether a router's id is known to have been given. This router's
// own orderer knows by itself which it made.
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

// Pending tells whether a transaction is being ordered.
func (c *Replica) Pending(id entry.ID) bool { return c.orderer.Load().Pending(id) }

// Applied is the log index and the revision of the copy. Where it stands still and others
// may have gone on, that is before the transaction that it stands at.
func (c *Replica) Applied() (index, revision uint64) {
	pos := c.State.Position()
	if f := c.State.Fault(); f != nil && !c.together(f) {
		return f.Index - 1, pos.Revision
	}
	return pos.Index, pos.Revision
}

var ErrStalled = errors.New("the copy stands still, and others may have gone on")

// WaitIndex and WaitRevision wait for the copy to get there.
func (c *Replica) WaitIndex(ctx context.Context, index uint64) error {
	if f := c.State.Fault(); f != nil && index >= f.Index && !c.together(f) {
		return ErrStalled
	}
	return c.State.WaitIndex(ctx, index)
}

// WaitRevision waits for a revision.
func (c *Replica) WaitRevision(ctx context.Context, revision uint64) error {
	return c.State.WaitRevision(ctx, revision)
}

// ReadIndex is one confirmed round.
func (c *Replica) ReadIndex(ctx context.Context) (uint64, error) {
	index, err := c.Log.ReadIndex(ctx)
	switch {
	case err == nil:
		// The log has waited for its own state machine to apply that far; what
		// it counts beyond the copy's own entries can't be waited for here.
		return min(index, c.State.Position().Index), nil
	case errors.Is(err, txlog.ErrNoLeader), errors.Is(err, txlog.ErrNoQuorum):
		return 0, &router.Problem{Code: "no_quorum", Group: c.Group, Detail: "no majority of the group's copies answers; a read with consistency=local or session does not need one"}
	}
	return 0, err
}

// CatchUp brings the copy to all that was acknowledged before the call.
func (c *Replica) CatchUp(ctx context.Context) error {
	index, err := c.ReadIndex(ctx)
	if err != nil {
		return err
	}
	return c.WaitIndex(ctx, index)
}

// Watch has f called when the leader changes.
func (c *Replica) Watch(f func()) { c.Log.Watch(func(txlog.LeaderEvent) { f() }) }

// Lag is how many revisions the copy is behind the primary as last heard.
func (c *Replica) Lag() uint64 {
	leader, _, ok := c.Log.Leader()
	if !ok || leader == c.self {
		return 0
	}
	at := c.heardRevision(leader, c.Group)
	if own := c.State.Position().Revision; at > own {
		return at - own
	}
	return 0
}

// KeyWindowSeconds is how long clients' keys are certainly kept.
func (c *Replica) KeyWindowSeconds() int64 { return c.State.Position().KeyWindowMillis / 1000 }

// View opens a snapshot.
func (c *Replica) View(who access.Who) (router.View, error) {
	v, err := c.State.View()
	if err != nil {
		return nil, err
	}
	shown := &View{View: v, queryBudget: c.queryBudget, Who: who, group: c.Group, Directory: c.directory(), Now: c.now}
	if shown.Directory.On {
		shown.Rules = c.judge(v.Compiled())
	}
	return shown, nil
}

// Catalog is the copy's present schema.
func (c *Replica) Catalog() router.Catalog {
	compiled := c.State.Compiled()
	if compiled == nil {
		return nil
	}
	return c.catalogs.of(compiled)
}

// schemaCatalog is one version of a schema.
type schemaCatalog struct{ compiled *program.Compiled }

func (s *schemaCatalog) Version() uint64 { return s.compiled.Version }

func (s *schemaCatalog) Document() []byte { return s.compiled.Doc.Canonical() }

func (s *schemaCatalog) AppendDerived(dst []byte) []byte {
	return s.compiled.AppendDerived(dst)
}

func (s *schemaCatalog) ParseTransaction(raw []byte) (program.Typed, *program.Refusal) {
	return program.ParseTransaction(raw, s.compiled)
}

// catalogs keeps the present schema's catalog, so that asking makes none.
type catalogs struct {
	mu   sync.RWMutex
	last *schemaCatalog
}

func (k *catalogs) of(c *program.Compiled) *schemaCatalog {
	k.mu.RLock()
	last := k.last
	k.mu.RUnlock()
	if last != nil && last.compiled == c {
		return last
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.last = &schemaCatalog{c}
	return k.last
}

// timetable keeps a group's update windows, read once for each revision of the
// catalog.
type timetable struct {
	node  *Set
	group string
	last  atomic.Pointer[windowsAt]
}

// windowsAt is what one revision of the catalog has.
type windowsAt struct {
	catalog *catalog.Catalog
	windows *windows.Windows
}

// Windows are the times at which the group refuses updates or heavy queries.
func (c *Replica) Windows() *windows.Windows { return c.times.present() }

func (t *timetable) present() *windows.Windows {
	cat := t.node.Catalog.Current()
	at := t.last.Load()
	if at != nil && at.catalog == cat {
		return at.windows
	}
	w, err := t.node.Catalog.Windows(t.group)
	if err != nil { // the catalog's copy is being closed
		if at != nil {
			return at.windows
		}
		return nil
	}
	t.last.Store(&windowsAt{catalog: cat, windows: w})
	return w
}
