package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"lockstep/engine/entry"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
	"lockstep/txlog/system"
)

const (
	// duplicateIDs is added to a state's last index to name its duplicate. No replica has such an id.
	duplicateIDs = 1_000_000_000_000
	// duplicateDir has a duplicate until it is complete.
	duplicateDir = "duplicate"
)

// doubt is a state that may have been outvoted. It stays in the folder aside until it is compared with its group.
type doubt struct {
	Of datadir.ReplicaID `json:"of"`
	// Committed leaves out the end of the log, which any healthy copy may have alone.
	Committed outvote.Timeline `json:"committed"`
}

func (rc *Reconciler) isDoubted(r datadir.ReplicaID) bool {
	return slices.ContainsFunc(rc.shardList().Doubts, func(d doubt) bool { return d.Of == r })
}

func (list *shardList) endDoubt(r datadir.ReplicaID) {
	list.Doubts = slices.DeleteFunc(slices.Clone(list.Doubts), func(d doubt) bool { return d.Of == r })
}

func (rc *Reconciler) addDoubt(d doubt) error {
	return rc.changeShards(func(list *shardList) {
		list.endDoubt(d.Of)
		list.Doubts = append(list.Doubts, d)
	})
}

// doubtStopped records what a replica that has left its group has committed, unless its data is kept anyway.
func (rc *Reconciler) doubtStopped(ctx context.Context, group string, r datadir.ReplicaID) error {
	name := datadir.ReplicaName(r.Shard, r.Replica)
	dir := filepath.Join(rc.Dir.Path, datadir.GroupsDir, name)
	if files, _ := os.ReadDir(dir); len(files) == 0 || rc.isDoubted(r) || rc.Replicas.Diverged(r) || rc.isLostFolder(name) {
		return nil
	}
	committed, err := rc.committedTimeline(ctx, r, dir)
	if ended := cmp.Or(ctx.Err(), rc.Self.Ctx.Err()); ended != nil {
		return ended // progress is kept: a long tail takes several rounds
	}
	if err != nil {
		return rc.keepDoubted(group, r, 0, err)
	}
	return rc.addDoubt(doubt{r, committed})
}

// committedTimeline first applies the committed entries of the log. After a crash the state lacks many.
func (rc *Reconciler) committedTimeline(ctx context.Context, r datadir.ReplicaID, dir string) (t outvote.Timeline, err error) {
	part, err := rc.Replicas.OpenOffline(ctx, datadir.ReplicaName(r.Shard, r.Replica), dir, nil)
	if err != nil {
		return t, err
	}
	defer func() { err = errors.Join(err, part.Close()) }()
	logs := rc.Replicas.Logs()
	if err = part.Flush(); err != nil || !logs.HasData(r.Shard, r.Replica) { // see applyUpTo
		return outvote.TimelineOf(part), err
	}
	committed, err := logs.LastCommitted(r.Shard, r.Replica)
	if err == nil {
		err = logs.ReadTail(ctx, r.Shard, r.Replica, part.Position().Index, func(e entry.Raw) error {
			if e.Index > committed.Index || len(e.Cmd) == 0 {
				return nil
			}
			return part.Apply([]entry.Raw{{Index: e.Index, Cmd: slices.Clone(e.Cmd)}})
		})
	}
	if errors.Is(err, txlog.ErrCompacted) { // a snapshot has replaced the log
		err = nil
	}
	err = cmp.Or(err, part.Flush())
	return outvote.TimelineOf(part), err
}

// KeepDuplicate sets a duplicate of a running replica's state aside, until that is compared with its group.
func (rc *Reconciler) KeepDuplicate(c *replica.Replica, own outvote.Timeline) error {
	rc.doubting.Lock()
	defer rc.doubting.Unlock()
	state, err := c.State.Freeze()
	if err != nil {
		return err
	}
	defer state.Close()
	r := datadir.ReplicaID{Shard: c.Shard, Replica: duplicateIDs + state.Position().Index}
	if exists(rc.asideDir(r)) {
		return nil // the snapshot was interrupted
	}
	partial := filepath.Join(rc.Dir.Path, duplicateDir)
	defer func() { _ = system.RemoveAll(partial) }() // or else the next start does
	if err := cmp.Or(rc.addDoubt(doubt{r, own}), os.MkdirAll(partial, 0o750), os.MkdirAll(filepath.Dir(rc.asideDir(r)), 0o750)); err != nil {
		return err
	}
	part, err := rc.Replicas.OpenOffline(rc.Self.Ctx, c.Group, partial, nil)
	if err != nil {
		return err
	}
	out, in := io.Pipe()
	var writing sync.WaitGroup
	writing.Go(func() { in.CloseWithError(state.Save(in, rc.Self.Ctx.Done())) })
	err = errors.Join(part.RecoverFromSnapshot(out, rc.Self.Ctx.Done()), out.Close(), part.Close())
	if writing.Wait(); err != nil {
		return err
	}
	return cmp.Or(system.Rename(partial, rc.asideDir(r)), system.SyncDir(filepath.Dir(rc.asideDir(r))), system.SyncDir(rc.Dir.Path))
}

// keepDoubted lists a state as lost. It has the same revisions as its group up to shared.
func (rc *Reconciler) keepDoubted(group string, r datadir.ReplicaID, shared uint64, why error) error {
	loglimit.Exempt(rc.Self.Log).Warn("a former copy may have what its group lacks, and is set aside: lockstep group salvage lists it", "group", group, "id", datadir.ReplicaName(r.Shard, r.Replica), "reason", why)
	return rc.changeShards(func(list *shardList) {
		if list.endDoubt(r); group == catalog.SystemGroup {
			list.Outvoted = r
		} else {
			list.Lost = append(list.Lost, LostCopy{Group: group, Shard: r.Shard, Data: r.Replica, Single: true, Differed: true, Aside: true, Equal: shared})
		}
	})
}

var errNotShared = errors.New("the group has gone on with another history, or that can no longer be told")

// findOutvotedCatalog compares the former states of the catalog with the present one. That comes before the node
// acts on it, because the groups that only they knew would seem deleted.
func (rc *Reconciler) findOutvotedCatalog() (found bool, err error) {
	inPlace, err := rc.Dir.Replicas()
	if err != nil {
		return false, err
	}
	id := &rc.Dir.Identity
	for _, r := range inPlace {
		if r.Shard == catalog.SystemShardOf(id) && r.Replica < id.System && r != rc.shardList().Outvoted {
			if err := rc.doubtStopped(rc.Self.Ctx, catalog.SystemGroup, r); err != nil {
				return false, err
			}
		}
	}
	for _, d := range rc.shardList().Doubts {
		if d.Of.Shard == catalog.SystemShardOf(id) && d.Committed.Judge(outvote.TimelineOf(rc.Replicas.System().State)) == outvote.Keep {
			ctx, cancel := context.WithTimeout(rc.Self.Ctx, timing.CatalogWait)
			defer cancel()
			if err := rc.Catalog.CatchUp(ctx); err != nil {
				return false, err
			}
			return true, rc.keepDoubted(catalog.SystemGroup, d.Of, 0, errNotShared)
		}
	}
	return false, nil
}

// settleDoubts asks the primaries about the doubted states, and lists or releases these.
func (rc *Reconciler) settleDoubts(ctx context.Context) (failed error) {
	if len(rc.shardList().Doubts) == 0 || !rc.doubting.TryLock() {
		return nil
	}
	defer rc.doubting.Unlock()
	cat, err := rc.basis()
	if err != nil {
		return err
	}
	for _, d := range rc.shardList().Doubts {
		if err := rc.settle(ctx, cat, d); err != nil {
			failed = errors.Join(failed, fmt.Errorf("compare a former copy with its group: %w", err))
		}
	}
	return failed
}

func (rc *Reconciler) settle(ctx context.Context, cat *catalog.Catalog, d doubt) error {
	r, g := d.Of, catalog.Group{Name: catalog.SystemGroup, Shard: d.Of.Shard}
	if r.Shard != catalog.SystemShardOf(&rc.Dir.Identity) {
		g, _ = cat.Continuing(r.Shard)
	}
	switch {
	case rc.Dir.Has(r.Shard, r.Replica):
		return nil // it is not set aside yet
	case !exists(rc.asideDir(r)) || rc.isLostFolder(datadir.ReplicaName(r.Shard, r.Replica)):
		// The group was deleted, or the data is listed anyway.
	case g.Name == "":
		return nil
	default:
		ctx, cancel := context.WithTimeout(ctx, timing.StatusWait) // the node has other work
		defer cancel()
		primary := rc.Guard.TimelineOfPrimary(ctx, cat, g.Name, g.Shard)
		verdict, shared := d.Committed.Judge(primary), d.Committed.Shares(primary)
		if g.Shard != r.Shard { // a timeline doesn't show where a rebuild has cut a reign short
			kept, known := rc.keptOf(cat, g, d)
			if shared = min(shared, kept); verdict == outvote.Spare && d.Committed.Revision > kept {
				if verdict = outvote.Keep; !known {
					verdict = outvote.Undecided
				}
			}
		}
		if verdict == outvote.Keep && g.Name != catalog.SystemGroup {
			return rc.keepDoubted(g.Name, r, shared, errNotShared)
		}
		if verdict != outvote.Spare {
			return nil
		}
		if g.Shard == r.Shard && (r.Replica >= duplicateIDs || !rc.keepsAside(r)) { // dropSpares has the rest
			if err := rc.wipeAside([]datadir.ReplicaID{r}); err != nil {
				return err
			}
		}
	}
	return rc.changeShards(func(list *shardList) { list.endDoubt(r) })
}

// keptOf returns the revision up to which a rebuilt group has a state of a former shard. The plan has a lower
// bound, and a member of a failover is often beyond it. known is false until the source has told the rest.
func (rc *Reconciler) keptOf(cat *catalog.Catalog, g catalog.Group, d doubt) (kept uint64, known bool) {
	kept, _ = cat.KeptAtLeast(g, d.Of.Shard)
	wasMember := func(l LostCopy) bool { return l.Shard == d.Of.Shard && l.Data == d.Of.Replica }
	if !g.Follows(d.Of.Shard) || !slices.ContainsFunc(rc.shardList().Spare, wasMember) {
		return kept, true
	}
	most, known := cat.KeptAtMost[d.Of.Shard]
	return max(kept, most), known
}
