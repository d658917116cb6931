package reconcile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/system"
)

// wipeRemoved stops and wipes the replicas that no longer belong here. A replica's folder is removed
// last, so it marks unfinished work after a crash.
func (rc *Reconciler) wipeRemoved(ctx context.Context) error {
	cat, err := rc.basis()
	if err != nil || rc.swept.Load() == cat.Revision+1 {
		return err
	}
	found, err := rc.inPlace()
	if err != nil {
		return err
	}
	var going []uint64
	for _, r := range found {
		if !rc.keeps(cat, r) {
			going = append(going, r.Shard)
		}
	}
	rc.mu.Lock()
	rc.going = going
	rc.mu.Unlock()
	if err := rc.resumeHandovers(ctx, found); err != nil {
		rc.Self.Log.Info("a copy's data is not handed to its successor yet; retrying", "reason", err)
	}
	if len(going) > 0 {
		// After a restart the local catalog may be older than the replicas on disk.
		if err := rc.Catalog.CatchUp(ctx); err != nil {
			return err
		}
		if cat, err = rc.basis(); err != nil {
			return err
		}
	}
	if _, known := cat.Node(rc.Self.ID); !known {
		return nil // a catalog that does not list this node is no reason to wipe
	}
	for _, c := range rc.Replicas.All() {
		if c.Group != catalog.SystemGroup && !rc.keeps(cat, datadir.ReplicaID{Shard: c.Shard, Replica: c.Log.Replica()}) {
			if err := rc.retire(ctx, c); err != nil {
				rc.mu.Lock()
				rc.kept = append(rc.kept, c.Shard) // so that its successor waits
				rc.mu.Unlock()
				return err
			}
		}
	}
	var kept []uint64
	var errs []error
	for _, r := range found {
		_, err := rc.listDiverged(r)
		if err == nil && !rc.keeps(cat, r) {
			err = rc.wipe(ctx, r)
		}
		if err != nil {
			errs, kept = append(errs, err), append(kept, r.Shard)
		}
	}
	if err := rc.sweepAside(ctx); err != nil {
		errs = append(errs, err)
	}
	rc.mu.Lock()
	rc.kept, rc.going = kept, nil
	rc.mu.Unlock()
	if len(errs) == 0 {
		rc.swept.Store(cat.Revision + 1)
	}
	return errors.Join(errs...)
}

// sweepAside wipes the data of deleted groups from the aside folder. It catches up first.
func (rc *Reconciler) sweepAside(ctx context.Context) error {
	dir := filepath.Join(rc.Dir.Path, datadir.AsideDir)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look for data that was put aside: %w", err)
	}
	cat := rc.Catalog.Current()
	needed := func(e os.DirEntry) bool {
		return cat.KnowsShardOf(e.Name()) || rc.isLostFolder(e.Name()) || strings.HasPrefix(e.Name(), fmt.Sprint(catalog.SystemShardOf(&rc.Dir.Identity), "-"))
	}
	over := slices.DeleteFunc(entries, needed)
	if len(over) == 0 {
		return nil
	}
	if err := rc.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	if cat, err = rc.basis(); err != nil {
		return err
	}
	if _, known := cat.Node(rc.Self.ID); !known {
		return nil
	}
	for _, e := range over {
		if needed(e) {
			continue
		}
		if err := system.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
			return fmt.Errorf("wipe the set-aside data of a deleted group: %w", err)
		}
		rc.Self.Log.Info("wiped the set-aside data of a deleted group", "replica", e.Name())
	}
	return system.SyncDir(dir)
}

// keeps reports whether a replica's files stay: the catalog needs them here, or they are evidence
// of a divergence.
func (rc *Reconciler) keeps(cat *catalog.Catalog, r datadir.ReplicaID) bool {
	if rc.Replicas.IsSeed(cat, r) || rc.isQuarantined(r) && !rc.Dir.Has(r.Shard, r.Replica) && !rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
		return true
	}
	if id := &rc.Dir.Identity; catalog.IsSystem(r.Shard) {
		return r.Shard == catalog.SystemShardOf(id) && r.Replica == id.System
	}
	i := slices.IndexFunc(cat.Groups, func(g catalog.Group) bool { return g.Shard == r.Shard })
	if i < 0 { // evidence outlives a recovery, but its log doesn't
		return rc.Replicas.Diverged(r) && rc.keepsAside(r) && !rc.Replicas.Logs().HasData(r.Shard, r.Replica) && !rc.Dir.Has(r.Shard, r.Replica)
	}
	p, mine := cat.Replica(cat.Groups[i].Name, rc.Self.ID)
	// A replica that is away may still vote. It gets a new id only after its removal (package
	// lastcopy).
	return mine && (p.ID == r.Replica || rc.Replicas.Diverged(r))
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

// wipe removes a replica's log, evidence and data, in this order. A lost copy is only set aside, and
// keeps its log for CompleteLost.
func (rc *Reconciler) wipe(ctx context.Context, r datadir.ReplicaID) error {
	name := datadir.ReplicaName(r.Shard, r.Replica)
	if err := rc.Replicas.Logs().EnsureStopped(ctx, r.Shard, r.Replica); err != nil {
		return fmt.Errorf("stop the copy %s before wiping it: %w", name, err)
	}
	rc.unopened.Lock()
	defer rc.unopened.Unlock()
	if err := rc.handDown(ctx, r); err != nil {
		return fmt.Errorf("hand the data of the copy %s to its successor: %w", name, err)
	}
	if g, ok := rc.Catalog.Current().Continuing(r.Shard); ok {
		if err := rc.doubtStopped(ctx, g.Name, r); err != nil {
			return fmt.Errorf("find what the copy %s has committed: %w", name, err)
		}
	}
	if err := rc.quarantine(ctx, r); err != nil {
		return fmt.Errorf("keep the data of the copy %s aside: %w", name, err)
	}
	keepsLog, err := rc.setLostAside(r)
	if err != nil {
		return fmt.Errorf("keep the data of the copy %s aside: %w", name, err)
	}
	keepsAside := rc.keepsAside(r) || rc.isDoubted(r)
	if !keepsLog && rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
		if keepsAside {
			if err := rc.applyTailInPlace(ctx, r); ctx.Err() != nil {
				return ctx.Err() // progress is kept: a long tail takes several rounds
			} else if err != nil {
				rc.Self.Log.Warn("a set-aside copy lacks the end of its log", "replica", name, "error", err)
			}
		}
		if err := rc.removeLog(ctx, r); err != nil {
			return fmt.Errorf("wipe the copy %s: %w", name, err)
		}
	}
	if rc.Self.Halted("wipe " + name) {
		return errors.New("halted")
	}
	if keepsAside {
		if err := rc.Dir.SetAside(r); err != nil {
			return fmt.Errorf("keep the data of the copy %s aside: %w", name, err)
		}
	}
	if rc.keeps(rc.Catalog.Current(), r) || rc.isQuarantined(r) {
		return nil // only evidence is left
	}
	if err := rc.Dir.Wipe(r); err != nil {
		return fmt.Errorf("wipe the copy %s: %w", name, err)
	}
	rc.Replicas.ForgetEvidence(r)
	rc.Self.Log.Info("a copy was wiped", "shard", r.Shard, "replica", r.Replica)
	return nil
}

func (rc *Reconciler) removeLog(ctx context.Context, r datadir.ReplicaID) error {
	ctx, cancel := context.WithTimeout(ctx, timing.StopWait)
	defer cancel()
	return rc.Replicas.Logs().RemoveData(ctx, r.Shard, r.Replica)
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
	for _, d := range rc.shardList().Doubts { // last, because a sweep records its doubts before it ends
		shards = append(shards, d.Of.Shard)
	}
	return shards, revision
}

// keepsAside reports whether a replica's data is set aside instead of wiped: another replica here
// or a witness replaced it, or its group was rebuilt.
func (rc *Reconciler) keepsAside(r datadir.ReplicaID) bool {
	cat := rc.Catalog.Current()
	g, ok := cat.Continuing(r.Shard)
	if !ok {
		return false
	}
	if g.Shard != r.Shard {
		return true // it may have lost transactions, even if it was leaving
	}
	p, mine := cat.Replica(g.Name, rc.Self.ID)
	return mine && p.Kind != catalog.KindWitness && !p.Leaving
}
