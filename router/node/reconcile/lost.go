package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/txlog/system"
)

// shardsFile has a shardList. After a failover, the catalog can't tell the old site which data is whose:
// it doesn't know the groups that were created there since.
const shardsFile = "shards.json"

// shardList names the groups of this node's replicas in a cluster with sites.
type shardList struct {
	// Era and Revision are those of the catalog that the list was made from.
	Era      uint64            `json:"era"`
	Revision uint64            `json:"revision,omitempty"`
	Groups   map[uint64]string `json:"groups"`
	// Data has the ids of the replicas that are not witnesses.
	Data map[uint64]uint64 `json:"data,omitempty"`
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
	// Data is the id that it had last, or 0 for a witness.
	Data uint64 `json:"data,omitempty"`
	// Dropped means that its deletion has begun.
	Dropped bool `json:"dropped,omitempty"`
	// Dir is the folder with the state of Replica. It is empty if there is nothing to keep, as for a
	// witness or a dropped copy.
	Dir     string `json:"-"`
	Replica uint64 `json:"-"`
	// Earlier is the shard's previous replica, if that is set aside too. It has more if this one never caught up.
	Earlier *LostCopy `json:"-"`
}

// saveShards updates shardsFile. It must run before any replica is created or wiped (basis).
func (rc *Reconciler) saveShards(cat *catalog.Catalog) error {
	rc.saving.Lock()
	defer rc.saving.Unlock()
	old := rc.shardList()
	if !cat.Sites.On() && old.Groups == nil {
		return nil
	}
	// After a restart the catalog may be older than the list, or still empty. A shard that the list forgets is wiped.
	self, known := cat.Node(rc.Self.ID)
	if !known || cat.Sites.Era < old.Era || cat.Sites.Era == old.Era && cat.Revision < old.Revision {
		return nil
	}
	next := shardList{Era: cat.Sites.Era, Revision: cat.Revision, Groups: map[uint64]string{}, Data: map[uint64]uint64{}, Lost: old.Lost, Spare: old.Spare}
	for _, g := range cat.Groups {
		if p, mine := cat.Replica(g.Name, rc.Self.ID); mine {
			if next.Groups[g.Shard] = g.Name; p.Kind != catalog.KindWitness {
				next.Data[g.Shard] = p.ID
			}
		}
	}
	if next.Era > old.Era {
		f := rc.Hooks.LastFailover()
		tookOver := f.Era == next.Era && f.Site == self.Site() && slices.Contains(f.Nodes, self.ID)
		for _, shard := range slices.Sorted(maps.Keys(old.Groups)) {
			left := LostCopy{Group: old.Groups[shard], Shard: shard, Era: next.Era, Data: old.Data[shard]}
			switch g, _ := cat.Group(left.Group); {
			case cat.GroupOf(shard) != "":
			case tookOver && g.Origin != nil && g.Origin.Shard == shard:
				next.Spare = append(slices.Clip(next.Spare), left)
			default:
				next.Lost = append(slices.Clip(next.Lost), left)
			}
		}
	} else if old.Groups != nil && maps.Equal(next.Groups, old.Groups) && maps.Equal(next.Data, old.Data) {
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

// inPlace returns the replicas that are neither wiped nor set aside. A lost one may have only its log left.
func (rc *Reconciler) inPlace() ([]datadir.ReplicaID, error) {
	found, err := rc.Dir.Replicas()
	for _, l := range rc.shardList().Lost {
		r := datadir.ReplicaID{Shard: l.Shard, Replica: l.Data}
		if l.Data == 0 || l.Dropped || slices.Contains(found, r) {
			continue
		}
		if _, missing := os.Stat(rc.asideDir(r)); missing != nil && rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
			found = append(found, r)
		}
	}
	return found, cmp.Or(err, rc.Self.Ctx.Err()) // a stopping node finds no logs
}

// isLostFolder reports whether the named replica belongs to a lost shard.
func (rc *Reconciler) isLostFolder(name string) bool {
	return slices.ContainsFunc(rc.shardList().Lost, func(l LostCopy) bool { return strings.HasPrefix(name, strconv.FormatUint(l.Shard, 10)+"-") })
}

// setLostAside moves the state of a lost copy aside without reading it, so that no fault in the state or
// the log holds up the node. It reports whether the replica is such a copy, and may have data.
func (rc *Reconciler) setLostAside(r datadir.ReplicaID) (isAside bool, err error) {
	if !rc.isLostFolder(datadir.ReplicaName(r.Shard, r.Replica)) {
		return false, nil
	}
	if rc.Self.Halted("set aside " + datadir.ReplicaName(r.Shard, r.Replica)) {
		return false, errors.New("halted")
	}
	if err := rc.Dir.SetAside(r); err != nil {
		return false, err
	}
	hasData := func(l LostCopy) bool { return l.Shard == r.Shard && l.Data == r.Replica }
	if slices.ContainsFunc(rc.shardList().Lost, hasData) && rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
		// Its state may be gone, and its log may still have every transaction.
		if err := os.MkdirAll(rc.asideDir(r), 0o750); err != nil {
			return false, err
		}
		return true, errors.Join(system.SyncDir(filepath.Dir(rc.asideDir(r))), system.SyncDir(rc.Dir.Path))
	}
	aside, err := rc.Dir.Aside(r.Shard)
	return slices.Contains(aside, r), err
}

// CompleteLost applies the rest of a lost copy's log to its state, and then deletes the log. After any
// error the log stays, because it may have acknowledged transactions that exist nowhere else. The caller
// has the only access to the copy's folder.
func (rc *Reconciler) CompleteLost(ctx context.Context, l LostCopy) error {
	if slices.ContainsFunc(rc.shardList().Lost, func(now LostCopy) bool { return now.Shard == l.Shard && now.Dropped }) {
		return errors.New("it is partly deleted: discard it again")
	}
	r := datadir.ReplicaID{Shard: l.Shard, Replica: l.Replica}
	if !rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
		return rc.Self.Ctx.Err() // a stopping node finds no logs
	}
	if err := rc.applyTail(ctx, r, l.Dir); err != nil {
		return err
	}
	return rc.removeLog(ctx, r)
}

// LostCopies returns the data that this node has set aside as a member of a site that was given up.
// It returns nothing until that is complete for all failovers up to an era.
func (rc *Reconciler) LostCopies(era uint64) (found []LostCopy, complete bool, err error) {
	list := rc.shardList()
	if list.Era < era && len(list.Groups) > 0 {
		return nil, false, nil
	}
	inPlace, err := rc.inPlace()
	if err != nil {
		return nil, false, err
	}
	for _, l := range list.Lost {
		if slices.ContainsFunc(inPlace, func(r datadir.ReplicaID) bool { return r.Shard == l.Shard }) {
			return nil, false, nil
		}
		aside, err := rc.Dir.Aside(l.Shard)
		if err != nil {
			return nil, false, err
		}
		for i := 0; i < len(aside) && !l.Dropped; i++ {
			if l.Dir != "" {
				l.Earlier = new(l)
			}
			l.Dir, l.Replica = rc.asideDir(aside[i]), aside[i].Replica
		}
		found = append(found, l)
	}
	return found, true, nil
}

// DropLost deletes the log and the state of a lost shard, and then forgets it. It records its intent
// first, so that what a crash leaves is never taken for a complete copy.
func (rc *Reconciler) DropLost(ctx context.Context, shard uint64) error {
	aside, err := rc.Dir.Aside(shard)
	if err != nil {
		return fmt.Errorf("delete set-aside data: %w", err)
	}
	rc.saving.Lock()
	list := rc.shardList()
	if i := slices.IndexFunc(list.Lost, func(l LostCopy) bool { return l.Shard == shard }); i >= 0 {
		list.Lost = slices.Clone(list.Lost)
		list.Lost[i].Dropped = true
		err = rc.writeShards(list)
	}
	rc.saving.Unlock()
	if err != nil {
		return err
	}
	for _, r := range aside { // the log goes first, because only the folder names it
		if rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
			err = rc.removeLog(ctx, r)
		}
		if err := cmp.Or(err, rc.Self.Ctx.Err()); err != nil { // a stopping node finds no logs
			return fmt.Errorf("delete the log of set-aside data: %w", err)
		}
	}
	if rc.Self.Halted("discard " + strconv.FormatUint(shard, 10)) {
		return errors.New("halted")
	}
	if err := rc.wipeAside(aside); err != nil {
		return fmt.Errorf("delete set-aside data: %w", err)
	}
	rc.saving.Lock()
	defer rc.saving.Unlock()
	list = rc.shardList()
	list.Lost = slices.DeleteFunc(slices.Clone(list.Lost), func(l LostCopy) bool { return l.Shard == shard })
	return rc.writeShards(list)
}

func (rc *Reconciler) asideDir(r datadir.ReplicaID) string {
	return filepath.Join(rc.Dir.Path, datadir.AsideDir, datadir.ReplicaName(r.Shard, r.Replica))
}
