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

// checkDeletedGroups names the state of a deleted group. Its log goes before that state, and must go before the scrub.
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
	return err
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
	cat, logs := k.Catalog.Current(), k.Replicas.Logs()
	g, _ := cat.Group(q.Group)
	var source datadir.ReplicaID
	if g.Origin != nil && g.Origin.NodeID == k.Self.ID {
		source = datadir.ReplicaID{Shard: g.Origin.Shard, Replica: g.Origin.Replica}
	}
	for _, shard := range k.shardsOf(q) {
		replicas, err := logs.LogsOf(shard)
		if err != nil {
			return err
		}
		for _, id := range replicas {
			r := datadir.ReplicaID{Shard: shard, Replica: id}
			hasState, err := k.hasState(r)
			if err != nil {
				return err
			}
			wasSource := r == source || cat.WasSource(shard, id)
			switch {
			case hasState:
			case wasSource && !k.Replicas.IsSeed(cat, r) && !k.Ledger.ListsLogOf(r):
				if err := logs.RemoveData(ctx, shard, id); err != nil {
					return fmt.Errorf("removing the log from before the group's recovery: %w", err)
				}
				k.Self.Log.Info("deleted the log that a recovery has left", "group", q.Group, "shard", shard, "replica", id)
			default:
				return fmt.Errorf("raft/ has the log of the former copy %s: if it stays, replace the node", datadir.ReplicaName(shard, id))
			}
		}
	}
	return nil
}

// clearSourcesOfDeletedGroups removes the logs that recoveries have left, if their groups are gone. No erasure of those can follow.
func (k *cleaner) clearSourcesOfDeletedGroups(ctx context.Context) error {
	logs := k.Replicas.Logs()
	for _, r := range k.Catalog.Current().SourcesOfDeletedGroups() {
		hasState, err := k.hasState(r)
		if err != nil {
			return err
		}
		if hasState || k.Ledger.ListsLogOf(r) || !logs.HasData(r.Shard, r.Replica) {
			continue
		}
		if err := logs.RemoveData(ctx, r.Shard, r.Replica); err != nil {
			return fmt.Errorf("removing the log from before a deleted group's recovery: %w", err)
		}
		k.Self.Log.Info("deleted the log that a recovery has left", "shard", r.Shard, "replica", r.Replica)
	}
	return nil
}

// hasState looks into the folder aside last, because the node may be moving the state there.
func (k *cleaner) hasState(r datadir.ReplicaID) (bool, error) {
	if k.Dir.Has(r.Shard, r.Replica) {
		return true, nil
	}
	aside, err := k.Dir.Aside(r.Shard)
	return slices.Contains(aside, r), err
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
