package verify

import (
	"context"
	"fmt"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/order"
)

// retryEvery is how often a copy tries again that was built anew and fails at the same
// transaction as before.
const retryEvery = 10 * time.Second

// judgeFault gives this node's copy up where a majority has executed what it fails at. If
// its successor fails there too, it is the program, an older one than the others': then it
// waits for another, and tries now and then.
func (ver *Verifier) judgeFault(cat *catalog.Catalog, c *replica.Replica) {
	f := c.State.Fault()
	if f == nil {
		return
	}
	s := ver.Monitor.Stall(cat, c.Group, f)
	if 2*len(s.Beyond) <= s.All {
		return
	}
	if e := ver.Replicas.LastEvidence(c.Group); e == nil || e.Kind != partition.ByFault || e.Revision != f.Revision {
		c.State.GiveUp(s.Beyond)
		return
	}
	if now := time.Now(); now.Sub(replica.Local[faultRetry](c).last) >= retryEvery {
		replica.Local[faultRetry](c).last = now
		_ = c.State.Retry() // the copy has told what went wrong
	}
}

// Skip has an operator have a group's copies pass over the transaction at which they stand
// still. A majority must stand there: others have its outcome, and may have told it.
func (ver *Verifier) Skip(ctx context.Context, group string, revision uint64, reason string) (router.GroupStatus, error) {
	cat := ver.Catalog.Current()
	g, ok := cat.Group(group)
	c := ver.Replicas.Get(group)
	switch {
	case !ok:
		return router.GroupStatus{}, &router.Problem{Code: "unknown_group", Group: group, Detail: fmt.Sprintf("there is no group %q", group)}
	case c == nil:
		return router.GroupStatus{}, &router.Problem{Code: "starting", Group: group, Detail: "this node has no copy of the group: ask one that has"}
	}
	f := c.State.Fault()
	if f == nil {
		return router.GroupStatus{}, &router.Problem{Code: "invalid", Group: group, Detail: "the copy on this node does not stand still: there is nothing to pass over"}
	}
	if f.Revision != revision {
		return router.GroupStatus{}, &router.Problem{Code: "invalid", Group: group, Revision: f.Revision, Detail: fmt.Sprintf("the copy stands still before %s@%d, not %s@%d", group, f.Revision, group, revision)}
	}
	if s := ver.Monitor.Stall(cat, group, f); 2*len(s.Stalled) <= s.All {
		return router.GroupStatus{}, &router.Problem{Code: "invalid", Group: group,
			Detail: fmt.Sprintf("%d of %d copies are known to stand still there, which is no majority: others may have executed it; bring back the nodes that are away", len(s.Stalled), s.All)}
	}
	ver.Self.Log.Warn("an operator has a transaction passed over", "group", group, "revision", revision, "transaction", f.ID, "reason", reason)
	if _, err := c.Order(ctx, &order.Request{Skip: &entry.Skip{Index: f.Index, Item: f.Item, Reason: reason}}); err != nil {
		return router.GroupStatus{}, err
	}
	return ver.Monitor.GroupStatus(ver.Catalog.Current(), g), nil
}

// faultRetry is the time at which a replica last retried the transaction that it fails at.
type faultRetry struct{ last time.Time }
