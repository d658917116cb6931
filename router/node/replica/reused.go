package replica

import (
	"context"

	"lockstep/router/node/datadir"
)

// Unverified reports whether the replica has started from its predecessor's data, and has not matched the
// group's digests yet. It follows the log, but doesn't count as caught up. So it serves nothing and gets no vote.
func (c *Replica) Unverified() bool { return c.unverified.Load() }

// Continues reports whether the replica's predecessor served in its group until it was removed, since this
// node started. Its data then deserves the trust that it had a moment ago.
func (c *Replica) Continues() bool {
	c.set.mu.Lock()
	defer c.set.mu.Unlock()
	return c.set.served[c.Shard]
}

// Verified lets such a replica serve.
func (c *Replica) Verified() error {
	if err := c.set.Dir.ClearFlag(datadir.ReplicaID{Shard: c.Shard, Replica: c.Log.Replica()}, datadir.Unverified); err != nil {
		return err
	}
	c.unverified.Store(false)
	c.caughtUp.Store(true)
	return nil
}

// StartAnew gives up an unverified replica. Its successor is sent the state.
func (c *Replica) StartAnew(ctx context.Context) error {
	cat := c.set.Catalog.Current()
	if !c.IsIn(cat) {
		return nil // after a failover or a recovery, its id may name another replica
	}
	_, err := c.set.Catalog.ReplaceReplica(ctx, cat, c.Group, c.set.Self.ID, c.Log.Replica())
	return err
}
