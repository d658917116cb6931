package reconcile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// sweepAside wipes what was kept aside of groups that were deleted, by what the
// cluster's catalog says now.
func (rc *Reconciler) sweepAside(ctx context.Context) error {
	dir := filepath.Join(rc.Dir.Path, datadir.AsideDir)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look for data that was put aside: %w", err)
	}
	over := slices.DeleteFunc(entries, func(e os.DirEntry) bool { return rc.Catalog.Current().KnowsShardOf(e.Name()) })
	if len(over) == 0 {
		return nil
	}
	if err := rc.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	cat := rc.Catalog.Current()
	if _, known := cat.Node(rc.Self.ID); !known {
		return nil
	}
	for _, e := range over {
		if cat.KnowsShardOf(e.Name()) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
			return fmt.Errorf("wipe what was put aside of a group that was deleted: %w", err)
		}
		rc.Self.Log.Info("data that was put aside was wiped: its group was deleted", "replica", e.Name())
	}
	return datadir.SyncDir(dir)
}

// dropOld ends this node's part in groups that it has no copy of any more, and wipes
// what is on disk of it. Each step is found missing and taken after a crash: the
// folder of a copy goes last, and names what is to be wiped.
func (rc *Reconciler) dropOld(ctx context.Context) error {
	cat := rc.Catalog.Current()
	if rc.swept.Load() == cat.Revision+1 {
		return nil
	}
	found, err := rc.Dir.Replicas()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(found, func(r datadir.ReplicaID) bool { return !rc.keeps(cat, r) }) {
		// After a start the catalog's copy may be behind what this node has acted on
		// before: only what the cluster's catalog says now ends a copy.
		if err := rc.Catalog.CatchUp(ctx); err != nil {
			return err
		}
		cat = rc.Catalog.Current()
	}
	if _, known := cat.Node(rc.Self.ID); !known {
		return nil // it says nothing of this node yet, or any more: no ground to wipe anything
	}
	for _, c := range rc.Replicas.All() {
		if c.Group != catalog.SystemGroup && !rc.keeps(cat, datadir.ReplicaID{Shard: c.Shard, Replica: c.Log.Replica()}) {
			if err := rc.retire(ctx, c); err != nil {
				return err
			}
		}
	}
	var kept []uint64
	var errs []error
	for _, r := range found {
		if rc.keeps(cat, r) {
			continue
		}
		if err := rc.wipe(ctx, r); err != nil {
			errs, kept = append(errs, err), append(kept, r.Shard)
		}
	}
	if err := rc.sweepAside(ctx); err != nil {
		errs = append(errs, err)
	}
	rc.mu.Lock()
	rc.kept = kept
	rc.mu.Unlock()
	if len(errs) == 0 {
		rc.swept.Store(cat.Revision + 1)
	}
	return errors.Join(errs...)
}

// keeps tells whether what is on disk of a replica stays: the catalog has it here, or
// it is evidence against a replica that was replaced here.
func (rc *Reconciler) keeps(cat *catalog.Catalog, r datadir.ReplicaID) bool {
	if rc.Replicas.IsSeed(cat, r) {
		return true
	}
	if id := &rc.Dir.Identity; catalog.IsSystem(r.Shard) {
		return r.Shard == catalog.SystemShardOf(id) && r.Replica == id.System
	}
	i := slices.IndexFunc(cat.Groups, func(g catalog.Group) bool { return g.Shard == r.Shard })
	if i < 0 {
		return false
	}
	p, mine := cat.Replica(cat.Groups[i].Name, rc.Self.ID)
	// One that is away may still have its vote: when it is out, the catalog gives it
	// another replica (package lastcopy).
	return mine && (p.ID == r.Replica || rc.Replicas.Diverged(r))
}

// retire stops a copy that has left its group, or whose group is gone. Requests that
// wait for it are answered, or sent on under their ids.
func (rc *Reconciler) retire(ctx context.Context, c *replica.Replica) error {
	rc.Replicas.Remove(c)
	rc.Verifier.Forget(c.Group)
	rc.Membership.Forget(c.Group)
	ctx, cancel := context.WithTimeout(ctx, timing.StopWait)
	defer cancel()
	if err := c.Orderer().Close(ctx); err != nil {
		rc.Self.Log.Info("some requests were not answered before the copy was removed", "group", c.Group, "reason", err)
	}
	if rc.Self.Halted("stop " + c.Group) {
		return errors.New("halted")
	}
	if err := rc.Replicas.Logs().StopGroup(ctx, c.Shard); err != nil && !errors.Is(err, txlog.ErrNoGroup) {
		return fmt.Errorf("stop a copy that is removed: %w", err)
	}
	rc.Self.Log.Info("a copy has left", "group", c.Group, "replica", c.Log.Replica())
	return nil
}

// wipe removes a replica's log, what is known of it, and its data, in this order.
func (rc *Reconciler) wipe(ctx context.Context, r datadir.ReplicaID) error {
	name := datadir.ReplicaName(r.Shard, r.Replica)
	if g, ok := rc.Replicas.Logs().Group(r.Shard); ok && g.Replica() == r.Replica {
		if err := rc.Replicas.Logs().StopGroup(ctx, r.Shard); err != nil {
			return fmt.Errorf("stop the copy %s, which is to be wiped: %w", name, err)
		}
	}
	rc.unopened.Lock()
	defer rc.unopened.Unlock()
	if rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
		if rc.comesBack(r) {
			if err := rc.complete(ctx, r); ctx.Err() != nil {
				return err // what was applied stays applied: a long tail takes several rounds
			} else if err != nil {
				rc.Self.Log.Warn("what is put aside of a copy lacks the end of its log", "replica", name, "error", err)
			}
		}
		ctx, cancel := context.WithTimeout(ctx, timing.StopWait)
		defer cancel()
		if err := rc.Replicas.Logs().RemoveData(ctx, r.Shard, r.Replica); err != nil {
			return fmt.Errorf("wipe the copy %s: %w", name, err)
		}
	}
	if rc.Self.Halted("wipe " + name) {
		return errors.New("halted")
	}
	if rc.comesBack(r) {
		if err := rc.Dir.SetAside(r); err != nil {
			return fmt.Errorf("keep the data of the copy %s aside: %w", name, err)
		}
	}
	if err := rc.Dir.Wipe(r); err != nil {
		return fmt.Errorf("wipe the copy %s: %w", name, err)
	}
	rc.Replicas.ForgetEvidence(r)
	rc.Self.Log.Info("a copy was wiped", "shard", r.Shard, "replica", r.Replica)
	return nil
}

// waitsForWipe tells whether something is still on disk of a former replica of a
// shard, not counting evidence: its successor is opened afterwards.
func (rc *Reconciler) waitsForWipe(shard uint64) bool {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return slices.Contains(rc.kept, shard)
}

// Leftovers returns the shards with a former replica still on disk, and the revision of the
// catalog for which all other former replicas are wiped.
func (rc *Reconciler) Leftovers() (shards []uint64, revision uint64) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return slices.Clone(rc.kept), max(rc.swept.Load(), 1) - 1
}

// comesBack tells whether a replica of this node was replaced by another one here, has
// a witness in its place, or is of a group that was begun anew: its data is kept aside.
func (rc *Reconciler) comesBack(r datadir.ReplicaID) bool {
	cat := rc.Catalog.Current()
	i := slices.IndexFunc(cat.Groups, func(g catalog.Group) bool {
		return g.Shard == r.Shard || g.Origin != nil && slices.Contains(g.Origin.Formers, r.Shard)
	})
	if i < 0 {
		return false
	}
	if cat.Groups[i].Shard != r.Shard {
		return true // what it had may be missed, also where the copy was to leave
	}
	p, mine := cat.Replica(cat.Groups[i].Name, rc.Self.ID)
	return mine && p.Kind == catalog.KindData && !p.Leaving
}
