package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/router/internal/calls"
	"lockstep/router/internal/turns"
	"lockstep/router/node/catalog"
	"lockstep/router/order"
	"lockstep/txlog"
)

// retireWait is the time for requests that have found a retiring replica to reach its orderer, and for
// its reads to end.
const retireWait = 250 * time.Millisecond

// Replica is this node's replica of one group: its state, its log and its orderer.
type Replica struct {
	Group   string
	Shard   uint64
	State   *partition.Partition
	Log     *txlog.Group // nil until started, and if that failed
	Env     *lang.Env
	Opened  time.Time
	Started chan struct{} // closed when Start returns
	// Committed is the last committed entry that its log had before a leader could add any.
	Committed txlog.EntryID

	set       *Set
	calls     *calls.Table
	conflicts turns.Recent
	session   uint64 // part of the transaction ids that this replica issues
	orderer   atomic.Pointer[order.Orderer]
	transfer  transfer
	began     atomic.Int64 // the start of the last Apply, in Unix nanoseconds
	caughtUp  atomic.Bool
	retiring  atomic.Int64 // see SetRetiring; in Unix nanoseconds, or 0
	disksFull atomic.Bool
	needsDisk atomic.Bool // see SetNeedsDisk
	locals    sync.Map    // see Local

	preventsReplay atomic.Bool // see PreventReplay
	unverified     atomic.Bool // see Unverified
	followed       atomic.Bool // it has known a primary
	progress       progress

	// Caches.
	schema  atomic.Pointer[schemaCatalog]
	rules   atomic.Pointer[Rules]
	windows atomic.Pointer[windowsAt]
	counted atomic.Pointer[rowCount]
}

// applied passes replies to waiting requests. Before the orderer exists, all entries come from
// earlier sessions and nobody waits.
func (c *Replica) applied(done []engine.Applied) {
	o := c.orderer.Load()
	if o == nil {
		return
	}
	for i := range done {
		o.Applied(done[i].Sequence, done[i].Replies)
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
func (c *Replica) CaughtUp() bool { return c.caughtUp.Load() }

// SetRetiring makes other nodes answer for a replica that is about to be removed, or ends that.
func (c *Replica) SetRetiring(is bool) {
	if is {
		c.retiring.CompareAndSwap(0, time.Now().UnixNano())
	} else {
		c.retiring.Store(0)
	}
}

// Retiring reports whether the replica gets no new requests. done means that it has answered the others.
func (c *Replica) Retiring() (is, done bool) {
	since := c.retiring.Load()
	if since == 0 {
		return false, false
	}
	return true, time.Since(time.Unix(0, since)) > retireWait && c.Orderer().Stats().UnderWay == 0
}

// SetDisksFull stops or resumes writes because of full disks, and returns the previous state.
func (c *Replica) SetDisksFull(full bool) (was bool) { return c.disksFull.Swap(full) }

// SetNeedsDisk says whether the group has no majority without this node. Its writes then stop as soon as this
// disk is low. SetDisksFull comes up to two seconds later, in which an upload can fill a small disk.
func (c *Replica) SetNeedsDisk(needs bool) { c.needsDisk.Store(needs) }

// checkWritable returns why the group accepts no updates now, or nil.
func (c *Replica) checkWritable() error {
	switch {
	case c.State.Judged().Held != nil:
		return order.ErrDiverged
	case c.State.Fault() != nil:
		return order.ErrHeld
	case c.disksFull.Load(), c.needsDisk.Load() && c.set.Self.Meter.Low():
		return order.ErrDiskFull
	}
	return nil
}

// HasQuota reports whether the group's size is limited.
func (c *Replica) HasQuota() bool { return c.State.Position().Quota.Limit > 0 }

// HasPrimary reports whether a primary is known.
func (c *Replica) HasPrimary() bool {
	_, _, ok := c.Log.Leader()
	return ok
}

// ClusterPaused reports whether the cluster was restored, and must do nothing by itself yet.
func (c *Replica) ClusterPaused() bool { return c.set.Catalog.Current().Restore.Pauses() }

// IsIn reports whether the replica belongs to the catalog's current group of its name. A recreated
// or recovered group has another shard.
func (c *Replica) IsIn(cat *catalog.Catalog) bool {
	row, ok := cat.Group(c.Group)
	return ok && row.Shard == c.Shard
}
