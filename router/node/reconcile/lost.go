package reconcile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/timing"
	"lockstep/txlog/system"
)

// shardsFile has a shardList. After a failover, the catalog can't tell the old site which data is whose:
// it doesn't know the groups that were created there since.
const shardsFile = "shards.json"

// shardList names the groups of this node's replicas in a cluster with sites.
type shardList struct {
	Era    uint64            `json:"era"`
	Groups map[uint64]string `json:"groups"`
	// Lost has the shards that failovers left in the old site. Spare has those that they left in the new
	// one, which have no more than the groups kept.
	Lost  []LostCopy `json:"lost,omitempty"`
	Spare []LostCopy `json:"spare,omitempty"`
}

// LostCopy is a replica that a failover has replaced. It may have transactions that the cluster lacks.
type LostCopy struct {
	Group string `json:"group"`
	Shard uint64 `json:"shard"`
	// Era is that of the failover.
	Era uint64 `json:"era"`
	// Incomplete says why the end of its log was not applied.
	Incomplete string `json:"incomplete,omitempty"`
	// Dir is the folder with its state. It is empty if there is none, as for a witness.
	Dir string `json:"-"`
}

// saveShards updates shardsFile. It must run before any replica is created or wiped.
func (rc *Reconciler) saveShards(cat *catalog.Catalog) error {
	rc.saving.Lock()
	defer rc.saving.Unlock()
	old := rc.shardList()
	if !cat.Sites.On() && old.Groups == nil || cat.Sites.Era < old.Era {
		return nil
	}
	next := shardList{Era: cat.Sites.Era, Groups: map[uint64]string{}, Lost: old.Lost, Spare: old.Spare}
	for _, g := range cat.Groups {
		if _, mine := cat.Replica(g.Name, rc.Self.ID); mine {
			next.Groups[g.Shard] = g.Name
		}
	}
	if next.Era > old.Era {
		self, _ := cat.Node(rc.Self.ID)
		f := rc.Hooks.LastFailover()
		tookOver := f.Era == next.Era && f.Site == self.Site() && slices.Contains(f.Nodes, self.ID)
		for _, shard := range slices.Sorted(maps.Keys(old.Groups)) {
			left := LostCopy{Group: old.Groups[shard], Shard: shard, Era: next.Era}
			switch g, _ := cat.Group(left.Group); {
			case cat.GroupOf(shard) != "":
			case tookOver && g.Origin != nil && g.Origin.Shard == shard:
				next.Spare = append(slices.Clip(next.Spare), left)
			default:
				next.Lost = append(slices.Clip(next.Lost), left)
			}
		}
	} else if old.Groups != nil && maps.Equal(next.Groups, old.Groups) {
		return nil
	}
	return rc.writeShards(next)
}

func (rc *Reconciler) shardList() shardList {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return rc.shards
}

// writeShards replaces the list. The caller holds rc.saving.
func (rc *Reconciler) writeShards(list shardList) error {
	if err := rc.Dir.WriteJSON(filepath.Join(rc.Dir.Path, shardsFile), list, true); err != nil {
		return fmt.Errorf("record the groups of this node's copies: %w", err)
	}
	rc.mu.Lock()
	defer rc.mu.Unlock()
	rc.shards = list
	return nil
}

// isLostFolder reports whether the named replica belongs to a lost shard.
func (rc *Reconciler) isLostFolder(name string) bool {
	return slices.ContainsFunc(rc.shardList().Lost, func(l LostCopy) bool { return strings.HasPrefix(name, strconv.FormatUint(l.Shard, 10)+"-") })
}

// markIncomplete records that a shard's data lacks the end of its log, if the shard is lost.
func (rc *Reconciler) markIncomplete(shard uint64, why error) error {
	rc.saving.Lock()
	defer rc.saving.Unlock()
	list := rc.shardList()
	i := slices.IndexFunc(list.Lost, func(l LostCopy) bool { return l.Shard == shard })
	if i < 0 {
		return nil
	}
	list.Lost = slices.Clone(list.Lost)
	list.Lost[i].Incomplete = why.Error()
	return rc.writeShards(list)
}

// LostCopies returns the data that this node has set aside as a member of a site that was given up.
// It returns nothing until that is complete for all failovers up to an era.
func (rc *Reconciler) LostCopies(era uint64) (found []LostCopy, complete bool, err error) {
	if list := rc.shardList(); list.Era < era && len(list.Groups) > 0 {
		return nil, false, nil
	}
	inPlace, err := rc.Dir.Replicas()
	if err != nil {
		return nil, false, err
	}
	for _, l := range rc.shardList().Lost { // read again: a copy is marked incomplete before it moves
		if slices.ContainsFunc(inPlace, func(r datadir.ReplicaID) bool { return r.Shard == l.Shard }) {
			return nil, false, nil
		}
		aside, err := rc.Dir.Aside(l.Shard)
		if err != nil {
			return nil, false, err
		}
		for _, r := range aside {
			l.Dir = rc.asideDir(r)
		}
		found = append(found, l)
	}
	return found, true, nil
}

// DropLost deletes the data of a lost shard, and then forgets it.
func (rc *Reconciler) DropLost(shard uint64) error {
	if err := rc.wipeAside(shard); err != nil {
		return fmt.Errorf("delete set-aside data: %w", err)
	}
	rc.saving.Lock()
	defer rc.saving.Unlock()
	list := rc.shardList()
	list.Lost = slices.DeleteFunc(slices.Clone(list.Lost), func(l LostCopy) bool { return l.Shard == shard })
	return rc.writeShards(list)
}

func (rc *Reconciler) asideDir(r datadir.ReplicaID) string {
	return filepath.Join(rc.Dir.Path, datadir.AsideDir, datadir.ReplicaName(r.Shard, r.Replica))
}

// wipeAside deletes what is set aside of a shard.
func (rc *Reconciler) wipeAside(shard uint64) error {
	rc.unopened.Lock()
	defer rc.unopened.Unlock()
	aside, err := rc.Dir.Aside(shard)
	for _, r := range aside {
		err = errors.Join(err, system.RemoveAll(rc.asideDir(r)))
	}
	return err
}

// dropSpares deletes set-aside data that a new replica has caught up with: that of a demoted voter,
// and what the new site had before a failover. Otherwise each change would double the size on disk.
func (rc *Reconciler) dropSpares(ctx context.Context) error {
	cat := rc.Catalog.Current()
	for _, g := range cat.Groups {
		if p, _ := cat.Replica(g.Name, rc.Self.ID); p.Kind != catalog.KindStandby {
			continue
		}
		aside, err := rc.Dir.Aside(g.Shard)
		if err != nil {
			return err
		}
		if aside != nil && rc.IsCurrent(ctx, cat, g.Name) {
			if err := rc.wipeAside(g.Shard); err != nil {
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
		if _, mine := cat.Replica(l.Group, rc.Self.ID); mine && !rc.IsCurrent(ctx, cat, l.Group) {
			left = append(left, l)
		} else if err := rc.wipeAside(l.Shard); err != nil {
			return err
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
