package reconcile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/txlog/system"
)

// rebuildGroups prepares the groups that are rebuilt from a replica on this node:
//
//   - Stop the old replica.
//   - Apply the rest of its log and the entry that starts the incarnation, and flush.
//   - Create a log under the new shard that continues from there.
//   - Rename the state's folder.
//
// Each step can be repeated after a crash. Once the new folder exists, the replica starts like any
// other. A group that fails doesn't stop the rest.
func (rc *Reconciler) rebuildGroups(ctx context.Context) (failed error) {
	cat, err := rc.basis()
	if err != nil {
		return err
	}
	for _, g := range cat.Groups {
		if !rc.awaitsRebuild(cat, g) {
			continue
		}
		p, _ := cat.Replica(g.Name, rc.Self.ID)
		if c := rc.Replicas.Get(g.Name); c != nil {
			if c.Shard == g.Shard {
				continue
			}
			if err := rc.retire(ctx, c); err != nil {
				failed = errors.Join(failed, err)
				continue
			}
		}
		if err := rc.moveToShard(ctx, g, p.ID, func(engine.Position) *engine.Home { return new(catalog.HomeOf(cat, g)) }); err != nil {
			failed = errors.Join(failed, fmt.Errorf("rebuild group %s: %w", g.Name, err))
			continue
		}
		rc.Self.Log.Info("rebuilt a group from this node's copy", "group", g.Name, "incarnation", g.Incarnation)
	}
	return failed
}

// awaitsRebuild reports whether a group's first replica must still be made from data on this node. The new log
// begins only when the source is in place. If the log exists and neither folder does, the state was lost later.
func (rc *Reconciler) awaitsRebuild(cat *catalog.Catalog, g catalog.Group) bool {
	p, mine := cat.Replica(g.Name, rc.Self.ID)
	if !mine || g.Origin == nil || g.Origin.NodeID != rc.Self.ID || p.ID != p.FirstID || rc.Dir.Has(g.Shard, p.ID) {
		return false
	}
	return rc.Dir.Has(g.Origin.Shard, g.Origin.Replica) || !rc.Replicas.Logs().HasData(g.Shard, p.ID)
}

// homeFunc returns the values that a rebuilt state takes from the catalog, or nil if it needs none.
type homeFunc func(at engine.Position) *engine.Home

func (rc *Reconciler) moveToShard(ctx context.Context, g catalog.Group, replica uint64, home homeFunc) error {
	old := g.Origin
	rc.unopened.Lock()
	defer rc.unopened.Unlock()
	if err := rc.Replicas.Logs().EnsureStopped(ctx, old.Shard, old.Replica); err != nil {
		return err
	}
	if err := rc.placeSeed(old); err != nil {
		return err
	}
	if rc.Self.Halted("tail of " + g.Name) {
		return errors.New("halted")
	}
	_, term, err := rc.Replicas.Logs().LogEnd(old.Shard, old.Replica)
	if err != nil {
		return err
	}
	index, err := rc.finishState(ctx, g, home)
	if err != nil {
		return err
	}
	if rc.Self.Halted("begin " + g.Name) {
		return errors.New("halted")
	}
	if err := rc.Replicas.Logs().Begin(g.Shard, replica, index, max(term, 1)); err != nil {
		return err
	}
	if rc.Self.Halted("move " + g.Name) {
		return errors.New("halted")
	}
	return rc.Dir.Rename(datadir.ReplicaID{Shard: old.Shard, Replica: old.Replica}, datadir.ReplicaID{Shard: g.Shard, Replica: replica})
}

// placeSeed moves the data that a group is rebuilt from into the groups folder, if it comes from a restore
// or was set aside. rc.unopened is held.
func (rc *Reconciler) placeSeed(o *catalog.Origin) error {
	if rc.Dir.Has(o.Shard, o.Replica) {
		return nil
	}
	name, from, to := datadir.ReplicaName(o.Shard, o.Replica), filepath.Join(rc.Dir.Path, datadir.AsideDir), filepath.Join(rc.Dir.Path, datadir.GroupsDir)
	if _, err := os.Stat(filepath.Join(rc.Dir.Path, datadir.RestoresDir, name)); !errors.Is(err, os.ErrNotExist) {
		from = filepath.Join(rc.Dir.Path, datadir.RestoresDir)
	}
	err := system.Rename(filepath.Join(from, name), filepath.Join(to, name))
	if errors.Is(err, os.ErrNotExist) {
		return missingSource(filepath.Join(to, name))
	}
	if err != nil {
		return fmt.Errorf("move its source into place: %w", err)
	}
	return errors.Join(system.SyncDir(to), system.SyncDir(from))
}

func missingSource(dir string) error {
	return fmt.Errorf("%s lacks its data (%w): stop the node and put that folder back; "+
		"or save the folder aside/ of each node, and then delete the group and restore a backup", dir, os.ErrNotExist)
}

// finishState applies the rest of the old log and the entry that starts the incarnation. It
// returns the last applied index.
func (rc *Reconciler) finishState(ctx context.Context, g catalog.Group, home homeFunc) (index uint64, err error) {
	old := g.Origin
	var differs atomic.Bool
	dir := filepath.Join(rc.Dir.Path, datadir.GroupsDir, datadir.ReplicaName(old.Shard, old.Replica))
	part, err := rc.Replicas.OpenOffline(ctx, g.Name, dir, func(partition.Finding) { differs.Store(true) })
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, part.Close()) }()
	at := part.Position()
	if at.Index == 0 && !rc.Replicas.Logs().HasData(old.Shard, old.Replica) {
		return 0, missingSource(dir)
	}
	if at.Incarnation < g.Incarnation {
		err := rc.Replicas.ApplyTail(ctx, part, datadir.ReplicaID{Shard: old.Shard, Replica: old.Replica})
		if differs.Load() || errors.Is(err, partition.ErrDiverged) {
			// The state isn't flushed, so that the next round meets the verdict again.
			return 0, fmt.Errorf("the source copy of group %s: %w", g.Name, partition.ErrDiverged)
		}
		if err != nil {
			// Keep the progress: a long tail takes several rounds.
			return 0, errors.Join(err, part.Flush())
		}
		last, _, err := rc.Replicas.Logs().LogEnd(old.Shard, old.Replica)
		if err != nil {
			return 0, err
		}
		begin := entry.Incarnation{TimeMillis: rc.Self.Clock.Now().UnixMilli(), Number: g.Incarnation}
		next := max(last, part.Position().Index) + 1
		if err := part.Apply([]entry.Raw{{Index: next, Cmd: entry.Encode(&begin)}}); err != nil {
			return 0, err
		}
	}
	if h := home(part.Position()); h != nil {
		if err := part.MoveTo(*h); err != nil {
			return 0, err
		}
	}
	return part.Position().Index, part.Flush()
}

// formersFile lists the shards that groups had before they were rebuilt. The catalog has them too,
// but after a restart it may be behind, and without a majority it stays behind.
const formersFile = "formers.json"

// saveFormers adds the catalog's former shards to formersFile.
func (rc *Reconciler) saveFormers(cat *catalog.Catalog) error {
	rc.mu.Lock()
	all := slices.Clone(rc.formers)
	rc.mu.Unlock()
	before := len(all)
	for _, g := range cat.Groups {
		if g.Origin == nil {
			continue
		}
		for _, shard := range append([]uint64{g.Origin.Shard}, g.Origin.Formers...) {
			if !slices.Contains(all, shard) {
				all = append(all, shard)
			}
		}
	}
	if len(all) == before {
		return nil
	}
	if err := rc.Dir.WriteJSON(filepath.Join(rc.Dir.Path, formersFile), all, true); err != nil {
		return fmt.Errorf("record the rebuilt groups: %w", err)
	}
	rc.mu.Lock()
	rc.formers = all
	rc.mu.Unlock()
	return nil
}

// isFormer reports whether the shard's group was rebuilt. Such a shard is never opened again, even
// if the local catalog lists it.
func (rc *Reconciler) isFormer(shard uint64) bool {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return slices.Contains(rc.formers, shard)
}
