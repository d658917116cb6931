package verify

import (
	"context"
	"fmt"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/order"
	"lockstep/txlog/loglimit"
)

// retryEvery is how often a rebuilt replica retries the transaction that its predecessor failed at.
const retryEvery = 10 * time.Second

// handleFault gives up the local replica if a majority has executed the transaction that it fails
// at. If the rebuilt replica fails there too, this node runs an older version than the others. It
// then waits for an upgrade and retries periodically.
func (ver *Verifier) handleFault(cat *catalog.Catalog, c *replica.Replica) {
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
		_ = c.State.Retry() // the replica has logged the error
	}
}

// Skip lets an operator skip the transaction at which a group is stalled. A majority must be
// stalled there. Otherwise other replicas may have executed it and reported its outcome.
func (ver *Verifier) Skip(ctx context.Context, group string, revision uint64, reason string) (api.GroupStatus, error) {
	cat := ver.Catalog.Current()
	g, ok := cat.Group(group)
	c := ver.Replicas.Get(group)
	switch {
	case !ok:
		return api.GroupStatus{}, api.UnknownGroup(group)
	case c == nil:
		return api.GroupStatus{}, &api.Problem{Code: "starting", Group: group, Detail: "this node has no copy of the group: ask a node that has one"}
	}
	f := c.State.Fault()
	if f == nil {
		return api.GroupStatus{}, &api.Problem{Code: "invalid", Group: group, Detail: "the copy on this node is not stalled: there is nothing to skip"}
	}
	if f.Revision != revision {
		return api.GroupStatus{}, &api.Problem{Code: "invalid", Group: group, Revision: f.Revision, Detail: fmt.Sprintf("the copy is stalled before %s@%d, not %s@%d", group, f.Revision, group, revision)}
	}
	if s := ver.Monitor.Stall(cat, group, f); 2*len(s.Stalled) <= s.All {
		return api.GroupStatus{}, &api.Problem{Code: "invalid", Group: group,
			Detail: fmt.Sprintf("only %d of %d copies are known to be stalled there, which is not a majority: others may have executed the transaction; bring back the nodes that are away", len(s.Stalled), s.All)}
	}
	loglimit.Exempt(ver.Self.Log).Warn("an operator skips a transaction", "group", group, "revision", revision, "transaction", f.ID, "reason", reason)
	if _, err := c.Order(ctx, &order.Request{Command: &entry.Skip{Index: f.Index, Item: f.Item, Reason: reason}}); err != nil {
		return api.GroupStatus{}, err
	}
	return ver.Monitor.GroupStatus(ver.Catalog.Current(), g), nil
}

// faultRetry is the time at which a replica last retried the transaction that it fails at.
type faultRetry struct{ last time.Time }
