package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/order"
	"lockstep/txlog"
)

// Replica is this node's copy of a group with all that makes it work.
type Replica struct {
	locals sync.Map // see Local
	// ReportedRevision returns the revision that another node last reported for a group.
	heardRevision func(txlog.NodeID, string) uint64

	Group    string
	Shard    uint64
	State    *partition.Partition
	Log      *txlog.Group // nil until started, and where that failed
	Opened   time.Time
	Started  chan struct{} // closed when Start is over
	orderer  atomic.Pointer[order.Orderer]
	catalogs catalogs
	counted  atomic.Pointer[rowCount]
	transfer transfer
	began    atomic.Int64 // when the last entries began to be executed, Unix nanoseconds
	self     txlog.NodeID
	session  uint64 // of the copy's router, as long as it is open

	// fed: it has been brought up to date once. Until then others answer for it.
	fed atomic.Bool

	// crowded: a disk that a copy of the group is on is nearly full.
	crowded atomic.Bool
	// together tells whether all copies of the group stand still at a fault.
	together func(*engine.Fault) bool

	queryBudget int
	times       *timetable
	// directory is who may do what in the cluster, as the node has read it.
	directory func() *callers.Directory
	// now is the cluster's agreed time.
	now    func() time.Time
	judges judges
	Env    *lang.Env
	// speaks tells why the group can't go on in a version of the language, if so.
	speaks func(version uint32) error
	// FeedSupport tells whether every copy's program knows a feed that tells of rows.
	knowFeed func(ctx context.Context) bool
	// begin has a new group begin after those that had its name.
	begin func(ctx context.Context) error
	// clusterFormat is the format that the cluster writes.
	clusterFormat func() uint32
}

// applied hands verdicts to those who wait. Before the orderer is made nobody
// can: what is applied then was proposed by former sessions.
func (c *Replica) applied(done []engine.Applied) {
	o := c.orderer.Load()
	if o == nil {
		return
	}
	for i := range done {
		o.Applied(done[i].Sequence, done[i].Verdicts)
	}
}

// Local returns the replica's value of type T, which starts as the zero value. Other packages
// use it for state that must end with the replica. An unexported T keeps that state private.
func Local[T any](c *Replica) *T {
	key := (*T)(nil)
	v, ok := c.locals.Load(key)
	if !ok {
		v, _ = c.locals.LoadOrStore(key, new(T))
	}
	return v.(*T)
}

// Orderer returns the replica's orderer. It is nil while the replica starts.
func (c *Replica) Orderer() *order.Orderer { return c.orderer.Load() }

// CaughtUp reports whether the replica has been up to date once. Until then, others answer for it.
func (c *Replica) CaughtUp() bool { return c.fed.Load() }

// SetDisksFull stops or resumes writes because of full disks, and returns the previous state.
func (c *Replica) SetDisksFull(full bool) (was bool) { return c.crowded.Swap(full) }

// shut tells why the group takes no changes at present.
func (c *Replica) shut() error {
	switch {
	case c.State.Judged().Held != nil:
		return order.ErrDiverged
	case c.State.Fault() != nil:
		return order.ErrHeld
	case c.crowded.Load():
		return order.ErrDiskFull
	}
	return nil
}

// HasPrimary tells whether a primary has been heard of.
func (c *Replica) HasPrimary() bool {
	_, _, ok := c.Log.Leader()
	return ok
}

// IsIn tells whether the catalog's group of this name is the one that this is a copy
// of: one that was deleted and made again, or recovered, has another shard.
func (c *Replica) IsIn(cat *catalog.Catalog) bool {
	row, ok := cat.Group(c.Group)
	return ok && row.Shard == c.Shard
}
