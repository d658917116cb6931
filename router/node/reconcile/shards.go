package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
)

// shardsFile has a shardList. A catalog that went back in time can't tell a node which data is whose: it
// doesn't know the groups and copies that were made in the part that it has lost.
const shardsFile = "shards.json"

// shardList names the groups of this node's replicas, and the data that it must not delete.
type shardList struct {
	// Era, Catalog and Revision are those of the catalog that the list was made from. Catalog is 1 + its
	// incarnation, or 0 if an earlier version wrote the list.
	Era      uint64            `json:"era"`
	Catalog  uint64            `json:"catalog,omitempty"`
	Revision uint64            `json:"revision,omitempty"`
	Groups   map[uint64]string `json:"groups"`
	// Data has the ids of the replicas that are not witnesses.
	Data map[uint64]uint64 `json:"data,omitempty"`
	// Lost may have more than the cluster. Spare has the shards that failovers left in the new site,
	// which have no more than the groups kept, unless they were outvoted (Doubts).
	Lost  []LostCopy `json:"lost,omitempty"`
	Spare []LostCopy `json:"spare,omitempty"`
	// Singles has a part of Lost, only in the file. Earlier versions would take these for whole shards.
	Singles []LostCopy `json:"singles,omitempty"`
	// Outvoted is this node's replica of the catalog, if the leader lacks what that has committed.
	Outvoted datadir.ReplicaID `json:"outvoted,omitzero"`
	Doubts   []doubt           `json:"doubts,omitempty"`
}

func (list *shardList) find(l LostCopy) int {
	return slices.IndexFunc(list.Lost, func(other LostCopy) bool { return other.ID() == l.ID() })
}

func (list *shardList) forget(l LostCopy) {
	list.Lost = slices.DeleteFunc(list.Lost, func(other LostCopy) bool { return other.ID() == l.ID() })
}

// asideOf returns those of a shard's set-aside replicas that belong to l. One that is listed singly belongs to no shard.
func (list *shardList) asideOf(l LostCopy, aside []datadir.ReplicaID) []datadir.ReplicaID {
	return slices.DeleteFunc(slices.Clone(aside), func(r datadir.ReplicaID) bool {
		i := list.find(LostCopy{Shard: r.Shard, Data: r.Replica, Single: true})
		return !l.covers(r) || l.Single != (i >= 0 && !list.Lost[i].isQuarantined())
	})
}

// isAfter reports whether the list was made from a later catalog, as it may be after a restart.
func (list *shardList) isAfter(cat *catalog.Catalog) bool {
	return cmp.Or(cmp.Compare(list.Era, cat.Sites.Era), cmp.Compare(cmp.Or(list.Catalog, cat.Incarnation+1), cat.Incarnation+1), cmp.Compare(list.Revision, cat.Revision)) > 0
}

// KeepCatalog records that the leader lacks what a replica of the catalog has committed. That replica is
// then set aside when it is replaced, and so are the copies that only it knew.
func (rc *Reconciler) KeepCatalog(r datadir.ReplicaID) error {
	if rc.shardList().Outvoted == r {
		return nil
	}
	return rc.changeShards(func(list *shardList) { list.Outvoted = r })
}

// hasLeftOutvoted reports whether the node has left such a replica, and the list doesn't reflect that yet.
func (rc *Reconciler) hasLeftOutvoted() bool {
	r, id := rc.shardList().Outvoted, &rc.Dir.Identity
	return r.Shard != 0 && r != datadir.ReplicaID{Shard: catalog.SystemShardOf(id), Replica: id.System}
}

// saveShards updates shardsFile. It must run before any replica is created or wiped (basis).
func (rc *Reconciler) saveShards(cat *catalog.Catalog) error {
	rc.saving.Lock()
	defer rc.saving.Unlock()
	old, outvoted := rc.shardList(), rc.hasLeftOutvoted()
	if _, known := cat.Node(rc.Self.ID); !known {
		return nil // it may still be empty
	}
	if old.isAfter(cat) && !outvoted { // a shard that the list forgets is wiped
		rc.listed.Store(cat.Breaks())
		return nil
	}
	next := old
	next.Era, next.Catalog, next.Revision, next.Groups, next.Data = cat.Sites.Era, cat.Incarnation+1, cat.Revision, map[uint64]string{}, map[uint64]uint64{}
	next.Lost, next.Spare = slices.Clone(old.Lost), slices.Clone(old.Spare)
	for _, g := range cat.Groups {
		if p, mine := cat.Replica(g.Name, rc.Self.ID); mine {
			if next.Groups[g.Shard] = g.Name; p.Kind != catalog.KindWitness {
				next.Data[g.Shard] = p.ID
			}
		}
	}
	if r := old.Outvoted; outvoted {
		if next.Outvoted = (datadir.ReplicaID{}); rc.Dir.Has(r.Shard, r.Replica) || exists(rc.asideDir(r)) { // or else the catalog was rebuilt from it
			next.Lost = append(next.Lost, LostCopy{Group: catalog.SystemGroup, Shard: r.Shard, Data: r.Replica, Single: true, Differed: true})
		}
	}
	wentBack := outvoted || next.Era > old.Era || old.Catalog != 0 && next.Catalog > old.Catalog || old.Groups == nil && rc.catalogRebuilt
	if wentBack {
		rc.swept.Store(0) // the same revision may come again
	}
	if err := rc.listLost(cat, &old, &next, wentBack); err != nil {
		return err
	}
	if wentBack || next.Catalog != old.Catalog || !maps.Equal(next.Groups, old.Groups) || !maps.Equal(next.Data, old.Data) || len(next.Lost) != len(old.Lost) {
		if err := rc.writeShards(next); err != nil {
			return err
		}
	}
	rc.listed.Store(cat.Breaks())
	return nil
}

// listLost adds to next what the node had or has on disk, and a recovery or a failover has given up.
func (rc *Reconciler) listLost(cat *catalog.Catalog, old, next *shardList, wentBack bool) error {
	aside, err := rc.Dir.AllAside()
	if err != nil {
		return err
	}
	inPlace, err := rc.Dir.Replicas()
	if err != nil {
		return err
	}
	shards := slices.AppendSeq(slices.Collect(maps.Keys(old.Groups)), maps.Keys(aside))
	for _, r := range inPlace {
		if (next.Groups[r.Shard] == "" || wentBack) && rc.Dir.Has(r.Shard, r.Replica) {
			shards = append(shards, r.Shard)
		}
	}
	slices.Sort(shards)
	system := catalog.SystemShardOf(&rc.Dir.Identity)
	for _, shard := range slices.Compact(shards) {
		l := LostCopy{Group: cmp.Or(old.Groups[shard], fmt.Sprint("shard-", shard)), Shard: shard, Data: old.Data[shard]}
		if next.Era > old.Era {
			l.Era = next.Era
		}
		if next.Groups[shard] != "" || cat.GroupOf(shard) != "" { // the group lives, but the catalog may have forgotten this copy
			if l.Single = true; wentBack && l.Data != 0 && l.Data != next.Data[shard] && next.find(l) < 0 {
				next.Lost = append(next.Lost, l)
			}
			continue
		}
		i := slices.IndexFunc(cat.Groups, func(g catalog.Group) bool { return g.Origin != nil && slices.Contains(g.Origin.Formers, shard) })
		switch g, _ := cat.Group(l.Group); {
		case next.find(l) >= 0 || slices.ContainsFunc(next.Spare, func(s LostCopy) bool { return s.Shard == shard }):
			continue
		case catalog.IsSystem(shard):
			if l.Group = catalog.SystemGroup; shard == system || cat.Shard != system {
				continue
			}
		case l.Era > 0 && g.Origin != nil && g.Origin.Shard == shard && rc.tookOver(cat):
			next.Spare = append(next.Spare, l)
			continue
		case i >= 0:
			if l.Group = cat.Groups[i].Name; cat.Groups[i].Origin.NodeID == rc.Self.ID && cat.Groups[i].Origin.Replica == l.Data && cat.Groups[i].Origin.Shard == shard {
				l.Data = 0 // the group has all of that log
			}
		case !wentBack:
			continue // an operator has deleted the group
		}
		if len(aside[shard]) > 0 && old.Groups[shard] == "" && len(next.asideOf(l, aside[shard])) == 0 {
			continue // it is listed singly
		}
		next.Lost = append(next.Lost, l)
	}
	return nil
}

// tookOver reports whether the catalog's failover chose among this node's copies too.
func (rc *Reconciler) tookOver(cat *catalog.Catalog) bool {
	self, _ := cat.Node(rc.Self.ID)
	f := rc.Hooks.LastFailover()
	return f.Era == cat.Sites.Era && f.Site == self.Site() && slices.Contains(f.Nodes, self.ID)
}

func (rc *Reconciler) shardList() shardList {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return rc.shards
}

func (rc *Reconciler) changeShards(change func(*shardList)) error {
	rc.saving.Lock()
	defer rc.saving.Unlock()
	list := rc.shardList()
	list.Lost = slices.Clone(list.Lost)
	change(&list)
	return rc.writeShards(list)
}

// writeShards replaces the list. The caller holds rc.saving.
func (rc *Reconciler) writeShards(list shardList) error {
	file := list
	file.Lost = slices.DeleteFunc(slices.Clone(list.Lost), func(l LostCopy) bool { return l.Single })
	file.Singles = slices.DeleteFunc(slices.Clone(list.Lost), func(l LostCopy) bool { return !l.Single })
	if err := rc.Dir.WriteJSON(filepath.Join(rc.Dir.Path, shardsFile), file, true); err != nil {
		return fmt.Errorf("record the groups of this node's copies: %w", err)
	}
	rc.mu.Lock()
	defer rc.mu.Unlock()
	rc.shards = list
	return nil
}
