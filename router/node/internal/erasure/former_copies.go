package erasure

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"lockstep/router/node/datadir"
)

// This file deals with the states and logs that no running copy owns.

// checkStoppedCopies names the state of a copy that doesn't run. The node is about to start it, wipe it or set it aside.
func (k *cleaner) checkStoppedCopies(q question, running uint64) error {
	shards := k.shardsWithForks(q)
	folder, err := k.findState(func(r datadir.ReplicaID) bool {
		return slices.Contains(shards, r.Shard) && r != datadir.ReplicaID{Shard: q.Shard, Replica: running}
	})
	if folder != "" {
		return fmt.Errorf("the copy in %s doesn't run: lockstep status says why", folder)
	}
	return err
}

// checkDeletedGroups names a state or a bare log of a deleted group. The node removes those logs, which must come before the scrub.
func (k *cleaner) checkDeletedGroups(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	if err := k.Catalog.CatchUp(ctx); err != nil {
		return fmt.Errorf("catching up with the catalog: %w", err)
	}
	// The catalog is read after the disk, so that it has a group that was created just now.
	folder, err := k.findState(func(r datadir.ReplicaID) bool { return k.Catalog.Current().Lacks(r.Shard) })
	if folder != "" {
		return fmt.Errorf("the copy in %s belongs to no group, and isn't removed or set aside yet", folder)
	}
	if err != nil {
		return err
	}
	bare, err := k.Former.BareLogs()
	if err != nil {
		return err
	}
	for shard, logs := range bare {
		if k.Catalog.Current().Lacks(shard) {
			name := datadir.ReplicaName(shard, logs[0].Replica)
			return fmt.Errorf("raft/ has the log %s of a deleted or forgotten group: if it stays, see the node's log or restart it", name)
		}
	}
	return nil
}

// findState returns the folder of a wanted copy that has a state, or "".
func (k *cleaner) findState(isWanted func(datadir.ReplicaID) bool) (string, error) {
	onDisk, err := k.Dir.Replicas()
	if err != nil {
		return "", err
	}
	for _, r := range onDisk {
		if !isWanted(r) {
			continue
		}
		folder := filepath.Join(datadir.GroupsDir, datadir.ReplicaName(r.Shard, r.Replica))
		files, err := os.ReadDir(filepath.Join(k.Dir.Path, folder))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		if len(files) > 0 { // a witness has none
			return filepath.ToSlash(folder), nil
		}
	}
	return "", nil
}

// clearBareLogs deals with the group's logs that have no state, because neither a cut nor the status reaches them.
// A recovery leaves one on its source, and the rebuilt group has all of that. Any other may have commits that the group lacks.
func (k *cleaner) clearBareLogs(ctx context.Context, q question) error {
	cat := k.Catalog.Current()
	g, _ := cat.Group(q.Group)
	var source datadir.ReplicaID
	if g.Origin != nil && g.Origin.NodeID == k.Self.ID {
		source = datadir.ReplicaID{Shard: g.Origin.Shard, Replica: g.Origin.Replica}
	}
	bare, err := k.Former.BareLogs()
	if err != nil {
		return err
	}
	for _, shard := range k.shardsOf(q) {
		for _, r := range bare[shard] {
			name := datadir.ReplicaName(r.Shard, r.Replica)
			wasSource := r == source || cat.WasSource(r.Shard, r.Replica)
			switch {
			case k.Former.ListsLogOf(r):
				return fmt.Errorf("the log of the former copy %s isn't set aside yet: if it stays, see the node's log", name)
			case !wasSource || k.Replicas.IsSeed(cat, r):
				return fmt.Errorf("raft/ has the log of the former copy %s: if it stays, replace the node", name)
			}
			if err := k.Replicas.Logs().RemoveData(ctx, r.Shard, r.Replica); err != nil {
				return fmt.Errorf("removing the log from before the group's recovery: %w", err)
			}
			k.Self.Log.Info("deleted the log that a recovery has left", "group", q.Group, "shard", r.Shard, "replica", r.Replica)
		}
	}
	return nil
}

// asideLogs returns the set-aside copies that still have their logs.
func (k *cleaner) asideLogs(q question) (all []datadir.ReplicaID, err error) {
	for _, shard := range k.shardsWithForks(q) {
		aside, err := k.Dir.Aside(shard)
		if err != nil {
			return nil, err
		}
		for _, r := range aside {
			if k.Replicas.Logs().HasData(r.Shard, r.Replica) {
				all = append(all, r)
			}
		}
	}
	return all, nil
}
