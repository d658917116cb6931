package reconcile

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
)

var errNotShared = errors.New("the group has gone on with another history, or that can no longer be told")

// recordDoubt records what a replica that has left its group has committed. One that can't be read is kept.
// So is one that meets a verdict against it.
func (rc *Reconciler) recordDoubt(ctx context.Context, group string, r datadir.ReplicaID) error {
	committed, err := rc.committedTimeline(ctx, r)
	differs := errors.Is(err, partition.ErrDiverged) // a later round wouldn't meet the verdict again
	if ended := cmp.Or(ctx.Err(), rc.Self.Ctx.Err()); ended != nil && !differs {
		return ended // progress is kept: a long tail takes several rounds
	}
	if err != nil {
		return rc.keep(former.Unconfirmed(group, r, 0), err)
	}
	return rc.record(former.Doubt(r, committed))
}

// committedTimeline first applies the committed entries of the log. After a crash the state lacks many.
func (rc *Reconciler) committedTimeline(ctx context.Context, r datadir.ReplicaID) (t outvote.Timeline, err error) {
	part, err := rc.Replicas.OpenOffline(ctx, nameOf(r), rc.placeDir(r), nil)
	if err != nil {
		return t, err
	}
	defer func() { err = errors.Join(err, part.Close()) }()
	logs := rc.Replicas.Logs()
	err = part.Flush() // see applyUpTo
	if err != nil || !logs.HasData(r.Shard, r.Replica) {
		return outvote.TimelineOf(part), err
	}
	committed, err := logs.LastCommitted(r.Shard, r.Replica)
	if err == nil {
		err = logs.ReadTail(ctx, r.Shard, r.Replica, part.Position().Index, func(e entry.Raw) error {
			if e.Index > committed.Index {
				return nil
			}
			return part.ApplyStored(e)
		})
	}
	if errors.Is(err, txlog.ErrCompacted) { // a snapshot has replaced the log
		err = nil
	}
	err = cmp.Or(err, part.Flush())
	return outvote.TimelineOf(part), err
}

// keep lists a copy that its group has not confirmed, and tells the operator.
func (rc *Reconciler) keep(c former.Copy, why error) error {
	loglimit.Exempt(rc.Self.Log).Warn("a former copy may have what its group lacks, and is set aside: lockstep group salvage lists it",
		"group", c.Group, "id", c.ID(), "reason", why)
	if c.Group == catalog.SystemGroup {
		return rc.changeLedger(func(l former.Ledger) former.Ledger { return l.WithOutvotedCatalog(c.Of) })
	}
	return rc.record(c)
}

// KeepCatalog records that the leader lacks what a replica of the catalog has committed. That replica is
// then set aside when it is replaced, and so are the copies that only it knew.
func (rc *Reconciler) KeepCatalog(r datadir.ReplicaID) error {
	if rc.ledger().OutvotedCatalog == r {
		return nil
	}
	return rc.changeLedger(func(l former.Ledger) former.Ledger { return l.WithOutvotedCatalog(r) })
}

// KeepsCatalog reports whether KeepCatalog was called for a replica, also before a restart.
func (rc *Reconciler) KeepsCatalog(r datadir.ReplicaID) bool { return rc.ledger().OutvotedCatalog == r }

// findOutvotedCatalog compares the former states of the catalog with the present one. That comes before the node
// acts on it, because the groups that only they knew would seem deleted.
func (rc *Reconciler) findOutvotedCatalog() (found bool, err error) {
	if err := rc.doubtFormerCatalogs(); err != nil {
		return false, err
	}
	doubts := rc.ledger().In(former.Doubted)
	i := slices.IndexFunc(doubts, rc.isOutvotedCatalog)
	if i < 0 {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(rc.Self.Ctx, timing.CatalogWait)
	defer cancel()
	if err := rc.Catalog.CatchUp(ctx); err != nil {
		return false, err
	}
	return true, rc.keep(former.Unconfirmed(catalog.SystemGroup, doubts[i].Of, 0), errNotShared)
}

func (rc *Reconciler) isOutvotedCatalog(doubt former.Copy) bool {
	if doubt.Of.Shard != rc.systemReplica().Shard {
		return false
	}
	present := outvote.TimelineOf(rc.Replicas.System().State)
	return doubt.Committed.Judge(present) == outvote.Keep
}

// doubtFormerCatalogs records the predecessors of this node's replica of the catalog.
func (rc *Reconciler) doubtFormerCatalogs() error {
	found, err := rc.Dir.Replicas()
	if err != nil {
		return err
	}
	present := rc.systemReplica()
	for _, r := range found {
		if r.Shard != present.Shard || r.Replica >= present.Replica {
			continue
		}
		ledger := rc.ledger()
		recorded := r == ledger.OutvotedCatalog || ledger.Doubts(r) || ledger.ListsAside(r)
		if recorded || folderAt(rc.placeDir(r)) != former.Filled {
			continue
		}
		if err := rc.recordDoubt(rc.Self.Ctx, catalog.SystemGroup, r); err != nil {
			return err
		}
	}
	return nil
}
