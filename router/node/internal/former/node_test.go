package former

import (
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/outvote"
)

// This file plays the packages reconcile, replica and salvage for a world.

// work runs a round with the catalog that the node has, and one with the latest. It crashes after limit steps.
func (w *world) work(limit int) (steps int) {
	w.stepsLeft = limit
	w.round()
	w.local = w.latest
	w.round()
	w.salvage()
	return limit - w.stepsLeft
}

// survives counts a step, unless the node has crashed.
func (w *world) survives() bool {
	if w.stepsLeft == 0 {
		return false
	}
	w.stepsLeft--
	return true
}

func (w *world) view() View {
	return View{Catalog: &w.local, Self: self, System: datadir.ReplicaID{Shard: catalog.SystemShard, Replica: 1}}
}

func (w *world) follow() {
	n := News{View: w.view(), TookOver: w.tookOver, Aside: map[uint64][]datadir.ReplicaID{}}
	for _, d := range w.disk {
		if d.Place != Missing {
			n.InPlace = append(n.InPlace, d.ID)
		}
		if d.Aside {
			n.Aside[d.ID.Shard] = append(n.Aside[d.ID.Shard], d.ID)
		}
	}
	next, change := w.ledger.Follow(n)
	if change != Unchanged && w.survives() {
		w.ledger = next
	}
}

func (w *world) round() {
	w.follow()
	for i := range w.disk {
		d := &w.disk[i]
		d.Progress = Progress{}
		isReplaced := d.Diverged && d.ID.Shard == w.assigned().Shard
		if isReplaced && d.Place == Filled && w.survives() {
			d.change(Quarantine)
		}
	}
	caughtUp := false
	for _, stage := range []Stage{Stopping, Clearing, Judging, Pruning} {
		if stage == Judging {
			w.startMissing()
		}
		for shard := uint64(7); shard <= 7+uint64(len(w.kept)); shard++ {
			f := Facts{Stage: stage, Shard: shard, View: w.view(), CaughtUp: caughtUp, Cleared: true}
			if w.runsIn(shard) {
				f.Successor = w.assigned().Replica
			}
			w.advance(&f)
			caughtUp = f.CaughtUp
		}
	}
}

func (w *world) runsIn(shard uint64) bool {
	r := w.assigned()
	return r.Shard == shard && w.view().Assigns(r) && w.filesOf(r) != nil
}

func (w *world) startMissing() {
	r := w.assigned()
	if w.view().Assigns(r) && w.filesOf(r) == nil && w.survives() {
		w.disk = append(w.disk, files{Replica: Replica{ID: r, Place: Filled, HasLog: true, Unwiped: true}, committed: w.group})
	}
}

// offered returns the listed copies that have left their places.
func (w *world) offered() []Copy {
	return w.ledger.filter(func(c Copy) bool {
		moves := func(d files) bool {
			bareLog := d.HasLog && !d.Aside && !c.IsQuarantined()
			return c.Covers(d.ID) && (d.Place != Missing || bareLog)
		}
		return c.IsListed() && !slices.ContainsFunc(w.disk, moves)
	})
}

func (w *world) salvage() {
	for _, c := range w.offered() {
		if c.State == Lost && w.review(c).AllowsDrop() && w.survives() {
			w.ledger = w.ledger.WithDropping(c.ID())
			w.checkReviewed(c)
		}
		w.advance(&Facts{Stage: Discarding, Shard: c.Of.Shard, Discard: c.ID()})
	}
}

// checkReviewed checks the invariant at the moment of the decision, because exception 6 covers what comes later.
func (w *world) checkReviewed(c Copy) {
	for _, d := range w.disk {
		if w.belongsTo(c, d) {
			w.checkRemoval(Facts{}, d.remove(RemoveAside, Dropped), d.onDisk())
		}
	}
	w.discarded = append(slices.Clip(w.discarded), c.ID())
}

func (w *world) belongsTo(c Copy, d files) bool {
	if c.IsQuarantined() {
		return d.Quarantined && c.Of == d.ID
	}
	return d.Aside && w.ledger.Owns(c, d.ID)
}

func (w *world) review(c Copy) Review {
	r := Review{NoData: true, Needless: true, Copied: true, SameHistory: true}
	for _, d := range w.disk {
		if !w.belongsTo(c, d) {
			continue
		}
		if d.Aside {
			w.advance(&Facts{Stage: Completing, Shard: d.ID.Shard, Incomplete: d.ID})
		}
		_, continued := w.latest.Continuing(d.ID.Shard)
		state := Contents{Whole: true, Last: d.committed.Revision, Continued: continued, Kept: w.kept[d.ID.Shard]}
		r.NoData = false
		r.Needless = r.Needless && c.IsNeedless(state)
		r.SameHistory = r.SameHistory && d.committed.Shares(w.group.Timeline) == state.Last
	}
	return r
}

func (w *world) advance(f *Facts) {
	for range 100 {
		f.Replicas = f.Replicas[:0]
		for _, d := range w.disk {
			if d.ID.Shard == f.Shard {
				f.Replicas = append(f.Replicas, d.Replica)
			}
		}
		step, ok := Next(w.ledger, *f)
		if !ok || !w.survives() {
			return
		}
		w.take(f, step)
	}
	w.fail("stage %d never ends", f.Stage)
}

func (w *world) take(f *Facts, step Step) {
	d := w.filesOf(step.To)
	switch step.Do {
	case CatchUp:
		w.local = w.latest
		w.follow()
		f.CaughtUp = true
	case AskPrimary:
		f.Primary = &outvote.Timeline{}
		if g, _ := f.Group(); w.latest.GroupOf(g.Shard) != "" {
			f.Primary = &w.group.Timeline
		}
	case AskIfCurrent:
		g, _ := f.Group()
		f.Current = new(w.runsIn(g.Shard))
	case RecordDoubt:
		d.change(Complete)
		w.ledger = w.ledger.With(Doubt(d.ID, d.committed.Timeline))
	case RecordEvidence:
		w.ledger = w.ledger.WithDiverged(&datadir.Evidence{Group: "bank", Shard: d.ID.Shard, Replica: d.ID.Replica, Outvoted: true})
	case Record:
		w.ledger = w.ledger.With(step.Copy)
	case Forget:
		w.ledger = w.ledger.Without(step.Copy)
	default:
		before := d.onDisk()
		d.change(step.Do)
		w.checkRemoval(*f, step, before&^d.onDisk())
	}
}

func (d *files) change(do Action) {
	switch do {
	case Complete:
		d.state = d.onDisk()
	case Quarantine:
		d.state = d.onDisk()
		d.Place, d.Quarantined, d.LogTaken = Missing, true, true
	case SetAside, AdoptLog:
		d.Place, d.Aside = Missing, true
	case RemoveLog:
		d.HasLog = false
	case RemovePlace:
		d.Place, d.Quarantined, d.Unwiped = Missing, false, false
	case RemoveAside:
		d.Aside = false
	case RemoveQuarantined:
		d.Quarantined = false
	}
	d.Progress = d.After(do)
}
