package supervisor

import (
	"context"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/order"
)

// tellSettings copies what execution needs of a group's settings from the catalog into
// the group's log, where it differs there: execution reads nothing that did not come
// through its own log (architecture.md, The catalog). What a leader with an older
// catalog orders is passed over by its version.
func (sup *Supervisor) tellSettings(c *replica.Replica) {
	has := c.State.Position()
	kept, ok := keyRetention(sup.Catalog.Current(), c)
	if !ok || has.KeyRetentionMillis == kept || !replica.Local[supervisor](c).telling.CompareAndSwap(false, true) {
		return
	}
	sup.Self.Go(func() {
		defer replica.Local[supervisor](c).telling.Store(false)
		ctx, cancel := context.WithTimeout(sup.Self.Ctx, timing.AssignWait)
		defer cancel()
		cat, version, ok := sup.Catalog.NewerThan(ctx, has.Settings)
		if !ok {
			return
		}
		if kept, ok = keyRetention(cat, c); !ok || has.KeyRetentionMillis == kept {
			return
		}
		_, err := c.Order(ctx, &order.Request{Settings: &entry.Settings{Version: version, KeyRetentionMillis: kept}})
		if err != nil && sup.Self.Ctx.Err() == nil {
			sup.Self.Log.Debug("the group's settings are not in its log yet; trying again", "group", c.Group, "reason", err)
		}
	})
}

// keyRetention is for how long a copy's group keeps keys, by the catalog; not ok where the
// catalog does not have the copy's group.
func keyRetention(cat *catalog.Catalog, c *replica.Replica) (millis int64, ok bool) {
	row, ok := cat.Group(c.Group)
	return row.Settings().KeyRetention.Milliseconds(), ok && row.Shard == c.Shard
}

// tellCallers copies who may do what in a group from the catalog into the group's log,
// where it differs there, as tellSettings does with settings. A group of a cluster that
// never wanted to know who asks is told nothing, so that earlier programs can read its log.
func (sup *Supervisor) tellCallers(c *replica.Replica) {
	cat, has := sup.Catalog.Current(), c.State.Position()
	if seen := (named{cat.Revision, has.AccessPrint}); replica.Local[supervisor](c).named.Load() == seen {
		return // it was looked at, and is the same
	}
	if raw := callersToTell(cat, c, &has); raw == nil {
		replica.Local[supervisor](c).named.Store(named{cat.Revision, has.AccessPrint})
		return
	}
	if !replica.Local[supervisor](c).naming.CompareAndSwap(false, true) {
		return
	}
	sup.Self.Go(func() {
		defer replica.Local[supervisor](c).naming.Store(false)
		ctx, cancel := context.WithTimeout(sup.Self.Ctx, timing.AssignWait)
		defer cancel()
		cat, version, ok := sup.Catalog.NewerThan(ctx, has.Access)
		if !ok {
			return
		}
		raw := callersToTell(cat, c, &has)
		if raw == nil {
			return
		}
		if len(raw) > access.MaxTableBytes {
			sup.Self.Log.Error("the callers and roles of a group are too many for its log: it goes on by those of before", "group", c.Group, "bytes", len(raw))
		}
		if _, err := c.Order(ctx, &order.Request{Access: &entry.Access{Version: version, Table: raw}}); err != nil && sup.Self.Ctx.Err() == nil {
			sup.Self.Log.Debug("who may do what in the group is not in its log yet; trying again", "group", c.Group, "reason", err)
		}
	})
}

// callersToTell is who may do what in a copy's group by the catalog; nil where its log has
// the same, or needs to know nothing.
func callersToTell(cat *catalog.Catalog, c *replica.Replica, has *engine.Position) []byte {
	row, ok := cat.Group(c.Group)
	d := cat.Directory()
	if !ok || row.Shard != c.Shard || has.Access == 0 && !d.On {
		return nil
	}
	table := d.Table(c.Group)
	if raw := table.Append(nil); engine.AccessPrint(raw) != has.AccessPrint {
		return raw
	}
	return nil
}

// named is a revision of the catalog whose callers are in the group's log, and by which
// print they are known there.
type named struct{ catalog, print uint64 }

// A group's change feed tells of rows from an entry on that an older program does not
// know. A new group has it before its first schema, so that the feed tells of everything.

// tellFeed orders it for a group from before the programs knew: some time after the last
// of them was started, for until then an upgrade can be taken back.
func (sup *Supervisor) tellFeed(c *replica.Replica) {
	if c.State.Position().Feed || sup.Monitor.FeedSupport(c.Group, int64(feedSettled.Seconds())) != monitor.Supported || !replica.Local[supervisor](c).feeding.CompareAndSwap(false, true) {
		return
	}
	sup.Self.Go(func() {
		defer replica.Local[supervisor](c).feeding.Store(false)
		ctx, cancel := context.WithTimeout(sup.Self.Ctx, timing.AssignWait)
		defer cancel()
		c.EnableFeed(ctx)
	})
}

// tellFormat has a group that this node leads follow the cluster's format.
func (sup *Supervisor) tellFormat(c *replica.Replica) {
	version := sup.Catalog.ClusterFormat()
	if c.State.Position().Format >= version || !replica.Local[supervisor](c).reforming.CompareAndSwap(false, true) {
		return
	}
	sup.Self.Go(func() {
		defer replica.Local[supervisor](c).reforming.Store(false)
		ctx, cancel := context.WithTimeout(sup.Self.Ctx, timing.AssignWait)
		defer cancel()
		if err := c.RaiseFormat(ctx, version); err != nil && sup.Self.Ctx.Err() == nil {
			sup.Self.Log.Debug("the group does not follow the cluster's format yet; trying again", "group", c.Group, "reason", err)
		}
	})
}

// tellBeginning is BeginGroup for a group that this node leads; false: there is nothing to tell.
func (sup *Supervisor) tellBeginning(c *replica.Replica) bool {
	if sup.Replicas.PendingBegin(c) == nil {
		return false
	}
	if replica.Local[supervisor](c).beginning.CompareAndSwap(false, true) {
		sup.Self.Go(func() {
			defer replica.Local[supervisor](c).beginning.Store(false)
			ctx, cancel := context.WithTimeout(sup.Self.Ctx, timing.AssignWait)
			defer cancel()
			if err := sup.Replicas.BeginGroup(ctx, c); err != nil && sup.Self.Ctx.Err() == nil {
				sup.Self.Log.Debug("a new group has not begun yet; trying again", "group", c.Group, "reason", err)
			}
		})
	}
	return true
}
