package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"lockstep/engine"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/upgrade"
)

// handDown gives a stopped replica's data to the standby that succeeds it on this node:
//
//   - Flag both. The old one is never opened again, and the heir serves nothing until it is verified.
//   - Copy the log, including the entries that may be committed without its knowledge.
//   - Rename the state's folder.
//
// Each step can be repeated after a crash, and the state has a complete log at all times. If the data is
// unfit, it stays for the caller to set aside, and the heir is sent the state. rc.unopened is held.
func (rc *Reconciler) handDown(ctx context.Context, old datadir.ReplicaID) error {
	group, heir, ok := rc.heirOf(old)
	if !ok {
		if old.Shard == catalog.SystemShardOf(&rc.Dir.Identity) {
			rc.Self.Log.Info("the catalog was sent again", "reason", "a node acts on its catalog at once, so old data can't be verified first")
		}
		return nil
	}
	applied, unfit := rc.checkReusable(ctx, group, old)
	if unfit == nil {
		// After a crash the node must know the heir, even if the catalog has no majority then.
		if err := cmp.Or(rc.Replicas.System().State.Flush(), rc.halted("hand down "+group)); err != nil {
			return err
		}
		if err := cmp.Or(rc.Dir.SetFlag(old, datadir.HandedDown), rc.Dir.SetFlag(heir, datadir.Unverified), rc.halted("copy the log of "+group)); err != nil {
			return err
		}
		unfit = rc.Replicas.Logs().Inherit(ctx, old.Shard, old.Replica, heir.Replica, applied)
	}
	if err := cmp.Or(ctx.Err(), rc.Self.Ctx.Err(), rc.halted("rename "+group)); err != nil {
		return err // progress is kept: a long log takes several rounds
	}
	if unfit != nil {
		rc.Self.Log.Warn("a standby can't reuse the data of its predecessor, and is sent the whole state", "group", group, "replica", heir.Replica, "reason", unfit)
		return rc.disinherit(old, heir)
	}
	if err := rc.Dir.Rename(old, heir); err != nil {
		return err
	}
	rc.Self.Log.Info("a standby reuses the data of its predecessor", "group", group, "replica", heir.Replica, "index", applied)
	return nil
}

// heirOf returns the replica that could start from the data of an old one. The catalog's replicas have none.
func (rc *Reconciler) heirOf(old datadir.ReplicaID) (group string, heir datadir.ReplicaID, ok bool) {
	cat := rc.Catalog.Current()
	group = cat.GroupOf(old.Shard) // empty for the catalog, and for a former shard
	p, mine := cat.Replica(group, rc.Self.ID)
	heir = datadir.ReplicaID{Shard: old.Shard, Replica: p.ID}
	if !mine || heir.Replica <= old.Replica || !rc.Dir.Has(old.Shard, old.Replica) || rc.Dir.Has(heir.Shard, heir.Replica) {
		return group, heir, false
	}
	if rc.Replicas.Logs().HasData(heir.Shard, heir.Replica) { // what has begun is finished, even after a promotion
		return group, heir, rc.Dir.Flagged(old, datadir.HandedDown)
	}
	return group, heir, p.Kind == catalog.KindStandby && !p.Leaving
}

// checkReusable returns the last index in a replica's state, or why that must not be reused.
func (rc *Reconciler) checkReusable(ctx context.Context, group string, old datadir.ReplicaID) (applied uint64, unfit error) {
	// An earlier version would serve the data unchecked, and take an interrupted handover for a loss.
	if err := upgrade.Check("reusing it needs", engine.FormatUpkeep, rc.Replicas.System().State.Position().Format); err != nil {
		return 0, err
	}
	dir := rc.placeDir(old)
	switch files, _ := os.ReadDir(dir); {
	case rc.Replicas.Diverged(old):
		return 0, errors.New("it differs from the other copies")
	case rc.ledger().ListsAside(old):
		return 0, errors.New("it may have what the cluster has lost")
	case rc.Dir.Flagged(old, datadir.Unverified):
		return 0, errors.New("it could not be verified")
	case len(files) == 0 || !rc.Replicas.Logs().HasData(old.Shard, old.Replica):
		return 0, errors.New("it has no state or no log")
	}
	part, err := rc.Replicas.OpenOffline(ctx, group, dir, nil)
	if err != nil {
		return 0, err
	}
	if f := part.Fault(); f != nil {
		unfit = fmt.Errorf("it has halted at entry %d: %s", f.Index, f.Reason)
	}
	return part.Position().Index, errors.Join(unfit, part.Close())
}

// disinherit undoes a handover that has begun, so that the heir starts empty. It is never tried again.
func (rc *Reconciler) disinherit(old, heir datadir.ReplicaID) error {
	if !rc.Dir.Flagged(heir, datadir.Unverified) {
		return nil
	}
	if err := rc.Dir.SetFlag(old, datadir.Unverified); err != nil {
		return err
	}
	if err := rc.Replicas.Logs().Disinherit(heir.Shard, heir.Replica); err != nil {
		return err
	}
	return errors.Join(rc.Dir.ClearFlag(heir, datadir.Unverified), rc.Dir.ClearFlag(old, datadir.HandedDown))
}

// resumeHandovers finishes those that a crash has interrupted. That needs no majority of the catalog, so a
// failover finds the data.
func (rc *Reconciler) resumeHandovers(ctx context.Context, found []datadir.ReplicaID) (err error) {
	for _, r := range found {
		if rc.Dir.Flagged(r, datadir.HandedDown) {
			rc.unopened.Lock()
			err = errors.Join(err, rc.handDown(ctx, r))
			rc.unopened.Unlock()
		}
	}
	return err
}

// awaitsHandover reports whether a replica must not start because its state may belong to its successor, or
// its predecessor's state may become its own. The catalog can be older or newer than wipeRemoved has seen.
func (rc *Reconciler) awaitsHandover(r datadir.ReplicaID) bool {
	if gone := rc.Dir.Flagged(r, datadir.HandedDown); gone || rc.Dir.Has(r.Shard, r.Replica) {
		return gone
	}
	found, err := rc.Dir.Replicas()
	return err != nil || slices.ContainsFunc(found, func(old datadir.ReplicaID) bool {
		return old.Shard == r.Shard && old.Replica < r.Replica && rc.Dir.Has(old.Shard, old.Replica) && !rc.Replicas.Diverged(old)
	})
}

func (rc *Reconciler) halted(step string) error {
	if rc.Self.Halted(step) {
		return errors.New("halted")
	}
	return nil
}
