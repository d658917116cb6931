package reconcile

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
)

// round is one pass over the former copies. It remembers what its steps leave neither on disk nor in the ledger.
type round struct {
	// view is empty in a round that salvage asks for. Only the step CatchUp changes it.
	view     former.View
	caughtUp bool
	// catchUpErr keeps each further copy from waiting for a catalog without a majority.
	catchUpErr error

	// unwiped, aside and bareLogs are one listing of the disk, by shard. It is older than the step CatchUp and than each
	// reading of the ledger. So the catalog and the ledger know every replica in it.
	unwiped  map[uint64][]datadir.ReplicaID
	aside    map[uint64][]datadir.ReplicaID
	bareLogs map[uint64][]datadir.ReplicaID

	progress map[datadir.ReplicaID]former.Progress
}

// newRound lists the set-aside data, and begins a round over it and the given replicas.
func (rc *Reconciler) newRound(view former.View, unwiped []datadir.ReplicaID) (*round, error) {
	aside, err := rc.Dir.AllAside()
	if err != nil {
		return nil, err
	}
	ro := &round{view: view, aside: aside, unwiped: map[uint64][]datadir.ReplicaID{}, progress: map[datadir.ReplicaID]former.Progress{}}
	for _, r := range unwiped {
		ro.unwiped[r.Shard] = append(ro.unwiped[r.Shard], r)
	}
	return ro, nil
}

// unwipedOf adds the bare logs of a deleted or forgotten group. It asks the catalog each time, because the round may catch up.
func (ro *round) unwipedOf(shard uint64) []datadir.ReplicaID {
	if len(ro.bareLogs[shard]) > 0 && ro.view.Catalog.Lacks(shard) {
		return slices.Concat(ro.unwiped[shard], ro.bareLogs[shard])
	}
	return ro.unwiped[shard]
}

// unwiped returns the replicas that are neither wiped nor set aside. A lost one may have only its log left.
func (rc *Reconciler) unwiped() ([]datadir.ReplicaID, error) {
	found, err := rc.Dir.Replicas()
	if err != nil {
		return nil, err
	}
	for _, c := range rc.ledger().In(former.Lost) {
		needsLog := c.Of.Replica != 0 && !c.IsQuarantined()
		if needsLog && !slices.Contains(found, c.Of) && rc.hasOnlyItsLog(c.Of) {
			found = append(found, c.Of)
		}
	}
	return found, rc.Self.Ctx.Err() // a stopping node finds no logs
}

func (rc *Reconciler) hasOnlyItsLog(r datadir.ReplicaID) bool {
	return !exists(rc.asideDir(r)) && rc.Replicas.Logs().HasData(r.Shard, r.Replica)
}

// BareLogs returns the logs that have no state in its place or in aside, by shard. A recovery leaves one on its source.
func (rc *Reconciler) BareLogs() (map[uint64][]datadir.ReplicaID, error) {
	logs, err := rc.Replicas.Logs().AllLogs()
	if err != nil {
		return nil, err
	}
	bare := map[uint64][]datadir.ReplicaID{}
	for shard, replicas := range logs {
		for _, id := range replicas {
			r := datadir.ReplicaID{Shard: shard, Replica: id}
			if !exists(rc.placeDir(r)) && rc.hasOnlyItsLog(r) { // in this order, because the state may be moving aside
				bare[shard] = append(bare[shard], r)
			}
		}
	}
	return bare, rc.Self.Ctx.Err() // a stopping node finds no logs
}

// viewOf may be called only by Run, which alone changes the folder's identity.
func (rc *Reconciler) viewOf(cat *catalog.Catalog) former.View {
	return former.View{Catalog: cat, Self: rc.Self.ID, System: rc.systemReplica()}
}

func (rc *Reconciler) systemReplica() datadir.ReplicaID {
	id := &rc.Dir.Identity
	return datadir.ReplicaID{Shard: catalog.SystemShardOf(id), Replica: id.System}
}

// shardsOf returns the shards that may have a former copy. Most have none, and cost no look at the disk.
func (rc *Reconciler) shardsOf(ro *round) (shards []uint64) {
	isFormer := func(r datadir.ReplicaID) bool { return !ro.view.Assigns(r) || rc.Replicas.Diverged(r) }
	for shard, replicas := range ro.unwiped {
		if slices.ContainsFunc(replicas, isFormer) {
			shards = append(shards, shard)
		}
	}
	for shard := range ro.aside {
		shards = append(shards, shard)
	}
	for shard := range ro.bareLogs {
		if ro.view.Catalog.Lacks(shard) {
			shards = append(shards, shard)
		}
	}
	for _, c := range rc.ledger().In(former.Doubted, former.Spare) {
		shards = append(shards, c.Of.Shard)
	}
	slices.Sort(shards)
	return slices.Compact(shards)
}

// gather brings the facts about a shard up to date, and returns the ledger that belongs to them.
func (rc *Reconciler) gather(ro *round, f *former.Facts) (former.Ledger, error) {
	ledger := rc.ledger() // before the disk, so that data which salvage is deleting never seems unlisted
	ids := slices.Concat(ro.unwipedOf(f.Shard), ro.aside[f.Shard])
	for _, c := range ledger.Copies {
		if c.Of.Shard == f.Shard {
			ids = append(ids, c.Of)
		}
	}
	slices.SortFunc(ids, func(a, b datadir.ReplicaID) int { return cmp.Compare(a.Replica, b.Replica) })
	f.Replicas = nil
	for _, id := range slices.Compact(ids) {
		f.Replicas = append(f.Replicas, rc.lookAt(ro, id))
	}
	f.View = ro.view
	f.CaughtUp = ro.caughtUp
	if f.Stage == former.Pruning {
		f.Cleared = rc.isSwept(f.Catalog)
		f.Successor = rc.successorIn(f.Catalog, f.Shard)
		if _, isSpare := ledger.SpareOf(f.Shard); isSpare {
			g, _ := f.Group()
			f.SecondCopy = former.HasSecondCopy(f.Catalog, g, rc.Peers)
		}
	}
	return ledger, rc.Self.Ctx.Err() // a stopping node finds no logs
}

func (rc *Reconciler) lookAt(ro *round, id datadir.ReplicaID) former.Replica {
	return former.Replica{
		ID:          id,
		Place:       folderAt(rc.placeDir(id)),
		Aside:       exists(rc.asideDir(id)),
		Quarantined: exists(rc.Dir.QuarantineDir(id)),
		HasLog:      rc.Replicas.Logs().HasData(id.Shard, id.Replica), // after the folders, because salvage deletes the log first
		Unwiped:     slices.Contains(ro.unwipedOf(id.Shard), id),
		Diverged:    rc.Replicas.Diverged(id),
		LogTaken:    rc.hasTakenItsLog(id),
		Seed:        ro.view.Catalog != nil && rc.Replicas.IsSeed(ro.view.Catalog, id),
		Progress:    ro.progress[id],
	}
}

// hasTakenItsLog reports whether a replica's state has got all of its log. An outvoted state is quarantined only after that.
// An operator may have discarded the state since.
func (rc *Reconciler) hasTakenItsLog(r datadir.ReplicaID) bool {
	if !rc.Replicas.Diverged(r) {
		return false
	}
	e, err := rc.evidenceAgainst(r)
	if err != nil || !e.Outvoted {
		return false // in doubt, the log stays
	}
	return e.Data != "" || folderAt(rc.Dir.QuarantineDir(r)) == former.Filled // a crash may come before Data is written
}

// successorIn returns the replica of a shard that runs here and has got entries, or 0.
func (rc *Reconciler) successorIn(cat *catalog.Catalog, shard uint64) uint64 {
	c := rc.Replicas.Get(cat.GroupOf(shard))
	if c == nil || c.Shard != shard || c.State.Position().Index == 0 {
		return 0
	}
	return c.Log.Replica()
}

// isSwept reports whether all replicas that a catalog doesn't need have left their places.
func (rc *Reconciler) isSwept(cat *catalog.Catalog) bool { return rc.swept.Load() == cat.Revision+1 }

func folderAt(path string) former.Folder {
	files, err := os.ReadDir(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return former.Missing
	case err == nil && len(files) == 0:
		return former.Empty
	}
	return former.Filled
}

func (rc *Reconciler) placeDir(r datadir.ReplicaID) string {
	return filepath.Join(rc.Dir.Path, datadir.GroupsDir, nameOf(r))
}

func nameOf(r datadir.ReplicaID) string { return datadir.ReplicaName(r.Shard, r.Replica) }

func (rc *Reconciler) asideDir(r datadir.ReplicaID) string {
	return filepath.Join(rc.Dir.Path, datadir.AsideDir, nameOf(r))
}

// exists takes a folder that can't be read for one that has data.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, os.ErrNotExist)
}
