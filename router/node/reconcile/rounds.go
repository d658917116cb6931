package reconcile

import (
	"context"
	"errors"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/timing"
)

// wipeRemoved stops the replicas that no longer belong here, and clears their places. It does that once for each catalog.
func (rc *Reconciler) wipeRemoved(ctx context.Context) error {
	cat, err := rc.basis()
	if err != nil || rc.isSwept(cat) {
		return err
	}
	found, err := rc.unwiped()
	if err != nil {
		return err
	}
	for _, c := range rc.Replicas.All() { // one whose folder has vanished must stop too
		if !slices.Contains(found, idOf(c)) {
			found = append(found, idOf(c))
		}
	}
	rc.diverged = slices.DeleteFunc(slices.Clone(found), func(r datadir.ReplicaID) bool { return !rc.Replicas.Diverged(r) })
	ro, err := rc.newRound(rc.viewOf(cat), found)
	if err != nil {
		return err
	}
	if ro.bareLogs, err = rc.BareLogs(); err != nil {
		return err
	}
	if err := rc.noteGoing(ro); err != nil {
		return err
	}
	if err := rc.resumeHandovers(ctx, found); err != nil {
		rc.Self.Log.Info("a copy's data is not handed to its successor yet; retrying", "reason", err)
	}

	failed := rc.runStage(ctx, ro, former.Stopping)
	if ro.catchUpErr != nil || !ro.view.KnowsNode() {
		return ro.catchUpErr
	}
	revision := ro.view.Catalog.Revision // Clearing may catch up when it is half done
	failed = errors.Join(failed, rc.runStage(ctx, ro, former.Clearing))
	rc.noteKept(ro)
	if failed == nil {
		rc.swept.Store(revision + 1)
	}
	return failed
}

// settleFormer asks the groups about the set-aside copies, and lists or deletes these.
func (rc *Reconciler) settleFormer(ctx context.Context) (failed error) {
	cat, err := rc.basis()
	if err != nil {
		return err
	}
	ro, err := rc.newRound(rc.viewOf(cat), rc.diverged)
	if err != nil {
		return err
	}
	if rc.doubting.TryLock() { // a duplicate that is being made has its doubt before its folder
		failed = rc.runStage(ctx, ro, former.Judging)
		rc.doubting.Unlock()
	}
	return errors.Join(failed, rc.runStage(ctx, ro, former.Pruning))
}

// runStage takes all shards through a stage. One that fails doesn't stop the rest.
func (rc *Reconciler) runStage(ctx context.Context, ro *round, stage former.Stage) (failed error) {
	for _, shard := range rc.shardsOf(ro) {
		failed = errors.Join(failed, rc.advance(ctx, ro, former.Facts{Stage: stage, Shard: shard}))
	}
	return failed
}

// noteGoing tells Leftovers which shards a round is about to clear.
func (rc *Reconciler) noteGoing(ro *round) error {
	var going []uint64
	for _, shard := range rc.shardsOf(ro) {
		f := former.Facts{Shard: shard}
		ledger, err := rc.gather(ro, &f)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(f.Replicas, func(r former.Replica) bool { return former.MustLeave(ledger, f, r) }) {
			going = append(going, shard)
		}
	}
	rc.mu.Lock()
	defer rc.mu.Unlock()
	rc.going = going
	return nil
}

// noteKept notes the shards that a round has failed to clear.
func (rc *Reconciler) noteKept(ro *round) {
	var kept []uint64
	for r, progress := range ro.progress {
		if progress.Failed {
			kept = append(kept, r.Shard)
		}
	}
	slices.Sort(kept)
	rc.mu.Lock()
	defer rc.mu.Unlock()
	rc.kept = kept
	rc.going = nil
}

// waitsForWipe reports whether a former replica of the shard is still on disk, not counting
// evidence. Its successor must wait.
func (rc *Reconciler) waitsForWipe(shard uint64) bool {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return slices.Contains(rc.kept, shard)
}

// Leftovers returns the shards with a former replica still on disk or in doubt, and the revision of the
// catalog for which all other former replicas are wiped.
func (rc *Reconciler) Leftovers() (shards []uint64, revision uint64) {
	rc.mu.Lock()
	shards, revision = slices.Concat(rc.kept, rc.going), max(rc.swept.Load(), 1)-1
	rc.mu.Unlock()
	for _, d := range rc.ledger().In(former.Doubted) { // last, because a sweep records its doubts before it ends
		shards = append(shards, d.Of.Shard)
	}
	return shards, revision
}

// IsCurrent reports whether this node's replica has all that its group has committed.
func (rc *Reconciler) IsCurrent(ctx context.Context, cat *catalog.Catalog, group string) bool {
	c := rc.Replicas.Get(group)
	if c == nil || !c.IsIn(cat) || !c.CaughtUp() || !c.HasPrimary() || c.Lag() > timing.ReadyLag {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timing.CatchUpWait)
	defer cancel()
	_, err := c.Log.ReadIndex(ctx)
	return err == nil
}
