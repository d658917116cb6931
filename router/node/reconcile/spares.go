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
// new site had before a failover, and all but the last of a voter's predecessors. Otherwise each change would
// add a copy on disk.
func (rc *Reconciler) dropSpares(ctx context.Context) error {
	cat := rc.Catalog.Current()
	aside, err := rc.Dir.AllAside()
	if err != nil {
		return err
	}
	for _, g := range cat.Groups {
		spares := slices.DeleteFunc(aside[g.Shard], func(r datadir.ReplicaID) bool {
			return rc.isLostFolder(datadir.ReplicaName(r.Shard, r.Replica)) || rc.isDoubted(r)
		})
		if p, _ := cat.Replica(g.Name, rc.Self.ID); p.Kind != catalog.KindStandby && len(spares) > 0 {
			spares = spares[:len(spares)-1]
		}
		if len(spares) > 0 && rc.IsCurrent(ctx, cat, g.Name) {
			if err := rc.wipeAside(spares); err != nil {
				return err
			}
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
		doubted := slices.ContainsFunc(list.Doubts, func(d doubt) bool { return d.Of.Shard == l.Shard })
		_, mine := cat.Replica(l.Group, rc.Self.ID)
		data := list.asideOf(l, aside[l.Shard])
		switch g, lives := cat.Continuing(l.Shard); {
		case doubted || mine && !rc.IsCurrent(ctx, cat, l.Group):
			left = append(left, l)
		case lives && len(data) > 0 && !g.Follows(l.Shard): // a later recovery may have kept less
			list.Lost = append(slices.Clip(list.Lost), l)
		default:
			if err := rc.wipeAside(data); err != nil {
				return err
			}
		}
	}
	if len(left) == len(list.Spare) {
		return nil
	}
	list.Spare = left
	return rc.writeShards(list)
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
