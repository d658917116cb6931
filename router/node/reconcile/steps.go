package reconcile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"lockstep/engine/partition"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/system"
)

// advance takes the steps that former.Next asks for, until it has none left for the stage and the shard in f.
func (rc *Reconciler) advance(ctx context.Context, ro *round, f former.Facts) (failed error) {
	taken := map[string]bool{}
	for {
		ledger, err := rc.gather(ro, &f)
		if err != nil {
			return errors.Join(failed, err)
		}
		step, ok := former.Next(ledger, f)
		if !ok {
			return failed
		}
		if taken[step.String()] {
			err = errors.New("that had no effect: check whether another program changes the data folder")
		} else {
			err = rc.take(ctx, ro, &f, step)
		}
		taken[step.String()] = true
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", step, err))
			ro.progress[step.To] = former.Progress{Failed: true}
			continue
		}
		ro.progress[step.To] = ro.progress[step.To].After(step.Do)
	}
}

// take takes one step.
func (rc *Reconciler) take(ctx context.Context, ro *round, f *former.Facts, step former.Step) error {
	if point := haltPoint(rc.ledger(), *f, step); point != "" && rc.Self.Halted(point) {
		return errors.New("halted")
	}
	switch step.Do {
	case former.CatchUp:
		return rc.catchUp(ctx, ro)
	case former.AskPrimary:
		ctx, cancel := context.WithTimeout(ctx, timing.StatusWait) // the node has other work
		defer cancel()
		g, _ := f.Group()
		f.Primary = new(rc.Guard.TimelineOfPrimary(ctx, f.Catalog, g.Name, g.Shard))
		return nil
	case former.AskIfCurrent:
		g, _ := f.Group()
		f.Current = new(rc.IsCurrent(ctx, f.Catalog, g.Name))
		return nil
	case former.RecordEvidence:
		return rc.recordEvidence(step.To)
	case former.Record:
		return rc.keep(step.Copy, errNotShared)
	case former.Forget:
		return rc.changeLedger(func(l former.Ledger) former.Ledger { return l.Without(step.Copy) })
	case former.Stop:
		return rc.stop(ctx, step.To)
	case former.Complete:
		return rc.takeOverLog(ctx, step.To, rc.asideDir(step.To))
	}

	// The other steps use files that Replaced may be reading.
	rc.unopened.Lock()
	defer rc.unopened.Unlock()
	switch step.Do {
	case former.HandDown:
		return rc.handDown(ctx, step.To)
	case former.RecordDoubt:
		g, _ := f.Group()
		return rc.recordDoubt(ctx, g.Name, step.To)
	case former.ApplyUncommitted:
		g, _ := f.Group()
		return rc.applyUncommitted(ctx, g.Name, step.To)
	case former.Quarantine:
		return rc.quarantine(ctx, step.To)
	case former.SetAside:
		return rc.Dir.SetAside(step.To)
	case former.AdoptLog:
		return rc.adoptLog(step.To)
	}
	return rc.remove(ctx, step)
}

// remove is the only function that deletes the log or the state of a former copy. An erasure also deletes the log that a recovery has left on its source.
func (rc *Reconciler) remove(ctx context.Context, step former.Step) error {
	r := step.To
	switch step.Do {
	case former.RemoveLog:
		ctx, cancel := context.WithTimeout(ctx, timing.StopWait)
		defer cancel()
		if err := rc.Replicas.Logs().RemoveData(ctx, r.Shard, r.Replica); err != nil {
			return err
		}
		rc.Self.Log.Info("deleted the log of a former copy", "shard", r.Shard, "replica", r.Replica, "reason", step.Rule)
		return nil
	case former.RemovePlace:
		if err := rc.Dir.Wipe(r); err != nil {
			return err
		}
		rc.Replicas.ForgetEvidence(r)
		rc.Self.Log.Info("a copy was wiped", "shard", r.Shard, "replica", r.Replica, "reason", step.Rule)
		return nil
	case former.RemoveAside, former.RemoveQuarantined:
		dir := rc.asideDir(r)
		if step.Do == former.RemoveQuarantined {
			dir = rc.Dir.QuarantineDir(r)
		}
		if err := system.RemoveAll(dir); err != nil {
			return err
		}
		rc.Self.Log.Info("deleted the state of a former copy", "shard", r.Shard, "replica", r.Replica, "reason", step.Rule)
		return system.SyncDir(filepath.Dir(dir)) // before the ledger forgets it
	}
	return errors.New("this program has no such step")
}

// haltPoint names the moment before a step, for tests that crash a node there. Most steps have no name.
func haltPoint(l former.Ledger, f former.Facts, step former.Step) string {
	switch {
	case f.Stage == former.Discarding && step.Do != former.RemoveLog:
		return "discard " + f.Discard
	case f.Stage == former.Completing && step.Do == former.RemoveLog:
		return "remove the log of " + nameOf(step.To)
	case step.Do == former.RemoveLog && step.Rule == former.NoState:
		return "remove the bare log " + nameOf(step.To)
	case step.Do == former.AdoptLog, step.Do == former.SetAside && l.ListsAside(step.To):
		return "set aside " + nameOf(step.To)
	case step.Do == former.SetAside, step.Do == former.RemovePlace:
		return "wipe " + nameOf(step.To)
	}
	return ""
}

// catchUp gives a round the leader's catalog. It tries only once in a round.
func (rc *Reconciler) catchUp(ctx context.Context, ro *round) error {
	if ro.catchUpErr == nil {
		ro.catchUpErr = rc.Catalog.CatchUp(ctx)
	}
	if ro.catchUpErr != nil {
		return ro.catchUpErr
	}
	cat, err := rc.basis()
	if err != nil {
		ro.catchUpErr = err
		return err
	}
	ro.view = rc.viewOf(cat)
	ro.caughtUp = true
	return nil
}

func (rc *Reconciler) applyUncommitted(ctx context.Context, group string, r datadir.ReplicaID) error {
	err := rc.takeOverLog(ctx, r, rc.placeDir(r))
	if errors.Is(err, partition.ErrDiverged) { // first, because a later round wouldn't meet the verdict again
		return rc.keep(former.Unconfirmed(group, r, 0), err) // so it keeps its log, and is no source for a recovery
	}
	if ctx.Err() != nil {
		return ctx.Err() // progress is kept: a long tail takes several rounds
	}
	if err != nil {
		rc.Self.Log.Warn("a set-aside copy lacks the end of its log", "replica", nameOf(r), "error", err)
	}
	return nil
}

func (rc *Reconciler) adoptLog(r datadir.ReplicaID) error {
	if err := os.MkdirAll(rc.asideDir(r), 0o750); err != nil {
		return err
	}
	return rc.syncAside()
}

func (rc *Reconciler) syncAside() error {
	return errors.Join(system.SyncDir(filepath.Join(rc.Dir.Path, datadir.AsideDir)), system.SyncDir(rc.Dir.Path))
}

func (rc *Reconciler) recordEvidence(r datadir.ReplicaID) error {
	e, err := rc.evidenceAgainst(r)
	if err != nil {
		return err
	}
	return rc.changeLedger(func(l former.Ledger) former.Ledger { return l.WithDiverged(e) })
}

// quarantine takes a diverged replica's data out of its place, as package replica does when it replaces the replica.
func (rc *Reconciler) quarantine(ctx context.Context, r datadir.ReplicaID) error {
	e, err := rc.evidenceAgainst(r)
	if err != nil {
		return err
	}
	if e.Outvoted && rc.Replicas.Logs().HasData(r.Shard, r.Replica) { // the rest of its log may exist nowhere else
		err := rc.applyTail(ctx, r, rc.placeDir(r))
		if err != nil && !errors.Is(err, txlog.ErrCompacted) { // then a snapshot has replaced the log
			return err
		}
	}
	if err := rc.Self.Ctx.Err(); err != nil {
		return err // a stopping node finds no logs
	}
	return rc.Dir.Quarantine(e)
}

func (rc *Reconciler) evidenceAgainst(r datadir.ReplicaID) (*datadir.Evidence, error) {
	all, err := rc.Dir.Evidence()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(e *datadir.Evidence) bool { return e.Shard == r.Shard && e.Replica == r.Replica })
	if i < 0 {
		return nil, errors.New("its evidence is not written yet")
	}
	return all[i], nil
}
