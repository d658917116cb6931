package reconcile

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// stop ends all use of a replica's files.
func (rc *Reconciler) stop(ctx context.Context, r datadir.ReplicaID) error {
	for _, c := range rc.Replicas.All() {
		if c.Group == catalog.SystemGroup || idOf(c) != r {
			continue
		}
		if err := rc.retire(ctx, c); err != nil {
			return err
		}
	}
	return rc.Replicas.Logs().EnsureStopped(ctx, r.Shard, r.Replica)
}

func idOf(c *replica.Replica) datadir.ReplicaID {
	return datadir.ReplicaID{Shard: c.Shard, Replica: c.Log.Replica()}
}

// retire stops a replica that has left its group, or whose group is gone. Waiting requests are
// answered, or forwarded under their ids.
func (rc *Reconciler) retire(ctx context.Context, c *replica.Replica) error {
	rc.Replicas.Remove(c)
	rc.Verifier.Forget(c.Group)
	rc.Membership.Forget(c.Group)
	g, exists := rc.Catalog.Current().Group(c.Group)
	rc.endRequests(ctx, c, timing.StopWait, exists && g.Shard != c.Shard)
	if rc.Self.Halted("stop " + c.Group) {
		return errors.New("halted")
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StopWait)
	defer cancel()
	if err := rc.Replicas.Logs().StopGroup(ctx, c.Shard); err != nil && !errors.Is(err, txlog.ErrNoGroup) {
		return fmt.Errorf("stop a removed copy: %w", err)
	}
	rc.Self.Log.Info("a copy has left", "group", c.Group, "replica", c.Log.Replica())
	return nil
}

// endRequests answers the requests that wait at a replica which is about to stop. They get the given
// time to finish, unless the group was rebuilt. Its old log then has no primary, and in a failover the
// waits of all groups would add up.
func (rc *Reconciler) endRequests(ctx context.Context, c *replica.Replica, patience time.Duration, rebuilt bool) {
	if rebuilt {
		patience = 0
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := c.Orderer().Close(ctx); err != nil && !rebuilt {
		rc.Self.Log.Info("some requests were not answered before the copy was stopped", "group", c.Group, "reason", err)
	}
}
