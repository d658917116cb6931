package supervisor

import (
	"context"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/order"
)

// feedSettled is how long all replicas must support row changes in the feed before an older
// group enables them. Until then the upgrade can be rolled back.
const feedSettled = time.Hour

// propagateBegin orders the group's Begin entry, and reports whether one was pending.
func (sup *Supervisor) propagateBegin(c *replica.Replica) bool {
	if sup.Replicas.PendingBegin(c) == nil {
		return false
	}
	sup.startJob(&replica.Local[groupState](c).beginning, timing.AssignWait, func(ctx context.Context) {
		if err := sup.Replicas.BeginGroup(ctx, c); err != nil && sup.Self.Ctx.Err() == nil {
			sup.Self.Log.Debug("a new group has not started yet; retrying", "group", c.Group, "reason", err)
		}
	})
	return true
}

// propagateSettings copies the settings that execution needs from the catalog to the group's log,
// if they differ. To be deterministic, execution reads only its own log. The entry has a version,
// so one from a leader with a stale catalog is ignored.
func (sup *Supervisor) propagateSettings(c *replica.Replica) {
	has := c.State.Position()
	if changedSettings(sup.Catalog.Current(), c, has) == nil {
		return
	}
	sup.startJob(&replica.Local[groupState](c).writingSettings, timing.AssignWait, func(ctx context.Context) {
		cat, version, ok := sup.Catalog.NewerThan(ctx, has.Settings)
		if !ok {
			return
		}
		changed := changedSettings(cat, c, has)
		if changed == nil {
			return
		}
		changed.Version = version
		_, err := c.Order(ctx, &order.Request{Command: changed})
		if err != nil && sup.Self.Ctx.Err() == nil {
			sup.Self.Log.Debug("the group's settings are not in its log yet; retrying", "group", c.Group, "reason", err)
		}
	})
}

// changedSettings returns the catalog's settings for a group's log, without a version. It returns nil if the log
// has them, or if the catalog lacks the group.
func changedSettings(cat *catalog.Catalog, c *replica.Replica, has engine.Position) *entry.Settings {
	row, ok := cat.Group(c.Group)
	if !ok || row.Shard != c.Shard {
		return nil
	}
	all := row.Settings()
	retentionMillis, forgetsIDs := all.KeyRetention.Milliseconds(), all.ForgetsIDs() && has.Format >= engine.FormatSafety
	if retentionMillis == has.KeyRetentionMillis && forgetsIDs == has.ForgetsIDs {
		return nil
	}
	return &entry.Settings{KeyRetentionMillis: retentionMillis, ForgetsIDs: forgetsIDs}
}

// propagateAccess copies the access table from the catalog to the group's log, if it differs. It
// writes nothing while there was never anybody to restrict, so that older versions can still read the log.
func (sup *Supervisor) propagateAccess(c *replica.Replica) {
	cat, has := sup.Catalog.Current(), c.State.Position()
	if seen := (accessVersion{cat.Revision, has.AccessPrint, cat.Format}); replica.Local[groupState](c).accessVersion.Load() == seen {
		return // unchanged since the last comparison
	}
	if raw := changedAccessTable(cat, c, &has); raw == nil {
		replica.Local[groupState](c).accessVersion.Store(accessVersion{cat.Revision, has.AccessPrint, cat.Format})
		return
	}
	sup.startJob(&replica.Local[groupState](c).writingAccess, timing.AssignWait, func(ctx context.Context) {
		cat, version, ok := sup.Catalog.NewerThan(ctx, has.Access)
		if !ok {
			return
		}
		raw := changedAccessTable(cat, c, &has)
		if raw == nil {
			return
		}
		if len(raw) > access.MaxTableBytes {
			sup.Self.Log.Error("the group has too many callers and roles for its log; the previous ones stay in effect", "group", c.Group, "bytes", len(raw))
		}
		if _, err := c.Order(ctx, &order.Request{Command: &entry.Access{Version: version, Table: raw}}); err != nil && sup.Self.Ctx.Err() == nil {
			sup.Self.Log.Debug("the group's access table is not in its log yet; retrying", "group", c.Group, "reason", err)
		} else if has.Format < cat.Format && c.State.Position().Access > has.Access {
			sup.Reassess() // propagateFormat may be waiting
		}
	})
}

// changedAccessTable returns the group's access table from the catalog, or nil if the log needs no
// update.
func changedAccessTable(cat *catalog.Catalog, c *replica.Replica, has *engine.Position) []byte {
	row, ok := cat.Group(c.Group)
	d := cat.Directory()
	if !ok || row.Shard != c.Shard || has.Access == 0 && !d.NeedsTables() {
		return nil
	}
	table := d.Table(c.Group)
	if raw := table.Append(nil); engine.AccessPrint(raw) != has.AccessPrint {
		return raw
	}
	return nil
}

// accessVersion pairs a catalog revision with the fingerprint of the access table in a group's log.
type accessVersion struct {
	catalog, print uint64
	format         uint32 // of the catalog; it changes without a revision
}

// propagateFeed enables row changes in the feed of a group that an older version created. Older
// versions can't read that entry, so it waits for feedSettled. A new group gets the entry before
// its first schema, so its feed is complete.
func (sup *Supervisor) propagateFeed(c *replica.Replica) {
	if c.State.Position().Feed || sup.Monitor.FeedSupport(c.Group, int64(feedSettled.Seconds())) != monitor.Supported {
		return
	}
	sup.startJob(&replica.Local[groupState](c).enablingFeed, timing.AssignWait, c.EnableFeed)
}

// propagateFormat raises the group's format to the cluster's.
func (sup *Supervisor) propagateFormat(c *replica.Replica) {
	version, has := sup.Catalog.ClusterFormat(), c.State.Position()
	if has.Format >= version {
		return
	}
	if has.Format < engine.FormatUpkeep && version >= engine.FormatUpkeep && has.Access > 0 {
		// The log must have the functions of roles before it demands them. A table that is too large never arrives.
		cat := sup.Catalog.Current()
		if raw := changedAccessTable(cat, c, &has); cat.Format < version || raw != nil && len(raw) <= access.MaxTableBytes {
			return
		}
	}
	sup.startJob(&replica.Local[groupState](c).raisingFormat, timing.AssignWait, func(ctx context.Context) {
		if err := c.RaiseFormat(ctx, version); err != nil && sup.Self.Ctx.Err() == nil {
			sup.Self.Log.Debug("the group does not use the cluster's format yet; retrying", "group", c.Group, "reason", err)
		}
	})
}

// startJob runs job in the background with a timeout, unless the previous job with this flag is
// still running. A slow group then neither delays the others nor piles up goroutines.
func (sup *Supervisor) startJob(running *atomic.Bool, timeout time.Duration, job func(context.Context)) {
	if !running.CompareAndSwap(false, true) {
		return
	}
	sup.Self.Go(func() {
		defer running.Store(false)
		ctx, cancel := context.WithTimeout(sup.Self.Ctx, timeout)
		defer cancel()
		job(ctx)
	})
}
