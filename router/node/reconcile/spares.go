package reconcile

import (
	"context"
	"errors"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/timing"
	"lockstep/txlog/system"
)

// wipeAside deletes replicas that are set aside.
func (rc *Reconciler) wipeAside(replicas []datadir.ReplicaID) (err error) {
	rc.unopened.Lock()
	defer rc.unopened.Unlock()
	for _, r := range replicas {
		err = errors.Join(err, system.RemoveAll(rc.asideDir(r)))
	}
	return err
}

// dropSpares deletes set-aside data that a new replica has caught up with: that of a demoted voter, what the
// new site had before a failover, and all but the best of any other shard's. Otherwise each change would
// add a copy on disk.
func (rc *Reconciler) dropSpares(ctx context.Context) error {
	cat := rc.Catalog.Current()
	aside, err := rc.Dir.AllAside()
	if err != nil {
		return err
	}
	for _, g := range cat.Groups {
		if err := rc.dropPredecessors(ctx, cat, g, aside); err != nil {
			return err
		}
	}
	if swept := rc.swept.Load(); swept != cat.Revision+1 {
		return nil // a spare may not be aside yet
	}
	rc.saving.Lock()
	defer rc.saving.Unlock()
	list := rc.shardList()
	var left []LostCopy
	for _, l := range list.Spare {
		if _, mine := cat.Replica(l.Group, rc.Self.ID); mine && !rc.IsCurrent(ctx, cat, l.Group) {
			left = append(left, l)
		} else if err := rc.wipeAside(aside[l.Shard]); err != nil {
			return err
		}
	}
	if len(left) == len(list.Spare) {
		return nil
	}
	list.Spare = left
	return rc.writeShards(list)
}

func (rc *Reconciler) dropPredecessors(ctx context.Context, cat *catalog.Catalog, g catalog.Group, aside map[uint64][]datadir.ReplicaID) error {
	shards := []uint64{g.Shard}
	if g.Origin != nil {
		shards = append(shards, g.Origin.Formers...)
	}
	p, _ := cat.Replica(g.Name, rc.Self.ID)
	for _, shard := range shards {
		spares, keepsOne := aside[shard], shard != g.Shard || p.Kind != catalog.KindStandby
		if len(spares) == 0 || keepsOne && (len(spares) == 1 || slices.Contains(rc.unreadable, shard)) {
			continue
		}
		if rc.isLostFolder(datadir.ReplicaName(shard, 0)) || !rc.IsCurrent(ctx, cat, g.Name) {
			continue
		}
		if keepsOne {
			best, err := rc.bestAside(g.Name, spares)
			if err != nil {
				rc.unreadable = append(rc.unreadable, shard)
				rc.Self.Log.Warn("set-aside data can't be read, so all of its group's stays", "group", g.Name, "folder", rc.asideDir(best), "error", err)
				continue
			}
			spares = slices.DeleteFunc(slices.Clone(spares), func(r datadir.ReplicaID) bool { return r == best })
		}
		if err := rc.wipeAside(spares); err != nil {
			return err
		}
	}
	return nil
}

// bestAside returns the most advanced of a shard's replicas that are set aside. The latest may never have caught
// up. If one can't be read, it may have anything, so it is returned with its error.
func (rc *Reconciler) bestAside(group string, aside []datadir.ReplicaID) (best datadir.ReplicaID, err error) {
	if len(aside) == 1 {
		return aside[0], nil
	}
	rc.unopened.Lock()
	defer rc.unopened.Unlock()
	var most uint64
	for _, r := range aside {
		c, err := rc.inspect(group, rc.asideDir(r), r)
		if err != nil {
			return r, err
		}
		if c.End() >= most {
			best, most = r, c.End()
		}
	}
	return best, nil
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
