package salvage

import (
	"context"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/timing"
)

// examine adds fresh to the set-aside data, and deletes what has nothing that the cluster lacks.
// It must be repeated unless it is complete.
func (s *Salvager) examine(ctx context.Context, cat *catalog.Catalog, fresh []*heldCopy) (complete bool) {
	complete = true
	var staying []*heldCopy
	for _, latest := range slices.Concat(fresh, s.holds()) {
		if !s.compareCatalogs(ctx, latest) {
			complete = false
		}
		result := s.dropIfSpare(ctx, cat, latest)
		if result == undecided {
			complete = false
		}
		if result != deleted && !s.searchParts(cat, latest) {
			complete = false
		}
		// Fresh data is held only now, so that the status never shows what is deleted at once.
		if result != deleted && slices.Contains(fresh, latest) {
			staying = append(staying, latest)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = append(s.held, staying...)
	return complete
}

// fate is what dropIfSpare has done with the copies of one id.
type fate int

const (
	undecided fate = iota // they stay, and must be examined again
	offered               // they stay for an operator, because one may have more than the cluster
	deleted
)

// dropIfSpare deletes the copies of one id if the cluster has all that they have, and has it twice.
func (s *Salvager) dropIfSpare(ctx context.Context, cat *catalog.Catalog, latest *heldCopy) fate {
	review := s.review(ctx, cat, latest)
	if !review.AllowsDrop() {
		if review.Needless {
			return undecided
		}
		return offered
	}
	if err := s.drop(ctx, latest, nil); err != nil {
		s.Self.Log.Info("set-aside data that the cluster has too is not deleted yet; retrying", "group", latest.Group, "reason", err)
		return undecided
	}
	return deleted
}

// review gathers what package former needs to decide about the copies of one id. It stops at the first reason to keep them.
func (s *Salvager) review(ctx context.Context, cat *catalog.Catalog, latest *heldCopy) (r former.Review) {
	if !latest.hasData() {
		return former.Review{NoData: true}
	}
	// This is decided anew each time, because a later recovery may keep less.
	for _, h := range latest.all {
		h.followRecovery(cat)
		h.spare.Store(h.isSpare(cat))
	}
	r.Needless = len(latest.needed()) == 0
	r.Copied = r.Needless && s.isCopied(ctx, cat, latest.Group)
	r.SameHistory = r.Copied && s.sharesHistory(ctx, cat, latest)
	return r
}

// needed returns the copies with h's id that aren't spares.
func (h *heldCopy) needed() []*heldCopy {
	return slices.DeleteFunc(slices.Clone(h.all), func(c *heldCopy) bool { return c.spare.Load() })
}

// isSpare reports whether the cluster has all that a copy has.
func (h *heldCopy) isSpare(cat *catalog.Catalog) bool {
	if _, isBounded := h.bound.get(); h.Redundant && isBounded {
		return false // it is not just one sample too many
	}
	found := h.found.Load()
	kept, known := h.kept(cat)
	return h.Entry().IsNeedless(former.Contents{Whole: found.isWhole(), Last: found.last, Continued: known, Kept: kept})
}

// kept returns a revision up to which the cluster has a copy's history. known is false if it has none of it.
func (h *heldCopy) kept(cat *catalog.Catalog) (revision uint64, known bool) {
	revision, known = h.keptByRecord(cat)
	if most, isBounded := h.bound.get(); isBounded {
		revision = min(revision, most)
	}
	return revision, known
}

// partsAtUnknownPlace reports whether a comparison has overruled the record, and has left no revision that is known to be kept.
func (h *heldCopy) partsAtUnknownPlace() bool {
	most, isBounded := h.bound.get()
	compared := h.compared.Load()
	return isBounded && most == 0 || compared != nil && compared.isUnknown
}

// keptByRecord is kept without a look at the timelines.
func (h *heldCopy) keptByRecord(cat *catalog.Catalog) (revision uint64, known bool) {
	if c := h.compared.Load(); c != nil {
		return c.surelyKept(), c.continued || h.Single
	}
	g, _ := cat.Group(h.Group)
	planned, isRebuilt := cat.KeptAtLeast(g, h.Shard)
	switch {
	case !h.Single:
		return planned, isRebuilt
	case isRebuilt:
		return min(h.Equal, planned), true
	}
	return h.Equal, true
}

// isCopied reports whether a rebuilt group would survive the loss of its source: this node's replica is
// current, or another one if this node gets none.
func (s *Salvager) isCopied(ctx context.Context, cat *catalog.Catalog, group string) bool {
	if group == catalog.SystemGroup {
		return s.Catalog.CatchUp(ctx) == nil
	}
	g, _ := cat.Group(group)
	own, isMember := cat.Replica(g.Name, s.Self.ID)
	if isMember && own.Kind != catalog.KindWitness {
		return s.Reconciler.IsCurrent(ctx, cat, g.Name)
	}
	if g.Origin == nil {
		return true // it wasn't rebuilt, so it has no source
	}
	return former.HasSecondCopy(cat, g, s.Monitor)
}

// sharesHistory reports whether the group's timeline shows that copies which seem to be spares have its transactions,
// and not others under the same revisions. If it doesn't, they are no spares any more.
func (s *Salvager) sharesHistory(ctx context.Context, cat *catalog.Catalog, latest *heldCopy) bool {
	var group outvote.Timeline // it is fetched when the first copy needs it
	shares := true
	for _, h := range latest.all {
		own := h.timeline.Load()
		_, groupLives := cat.Continuing(h.Shard)
		if own == nil || own.Revision == 0 || h.Redundant && !groupLives {
			continue
		}
		if group.Reigns == nil {
			group = s.timelineOf(ctx, cat, h.Group)
		}
		if group.Reigns == nil {
			return false
		}
		if h.Redundant && !own.Contradicts(group) {
			continue
		}
		shared := own.Shares(group)
		if shared < own.Revision {
			h.bound.lower(shared)
			h.spare.Store(false)
			shares = false
		}
	}
	return shares
}

// lowerKept asks the group where its history parts from a copy's. That is before the plan's revision if the source was a
// replaced copy, which had executed entries that were never committed.
func (s *Salvager) lowerKept(ctx context.Context, h *heldCopy) {
	if h.Group == catalog.SystemGroup {
		return // its comparison tells
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StatusWait) // the list is needed most when the group is down
	defer cancel()
	cat := s.Catalog.Current()
	if h.Single {
		s.askToConfirm(ctx, cat, h)
		return
	}
	if _, isContinued := h.kept(cat); isContinued {
		h.partFrom(s.timelineOf(ctx, cat, h.Group), cat)
	}
}

func (h *heldCopy) partFrom(group outvote.Timeline, cat *catalog.Catalog) {
	own := h.timeline.Load()
	if own == nil {
		return
	}
	shared := own.Shares(group)
	if kept, _ := h.kept(cat); timelinesTell(*own, group) && shared < min(kept, own.Revision) {
		h.bound.lower(shared)
	}
}

// timelineOf returns a group's present timeline. That has no reigns if no copy answers.
func (s *Salvager) timelineOf(ctx context.Context, cat *catalog.Catalog, group string) outvote.Timeline {
	if c := s.Replicas.Get(group); c != nil {
		if own := outvote.TimelineOf(c.State); own.Reigns != nil {
			return own
		}
	}
	g, _ := cat.Group(group)
	return s.Guard.TimelineOfPrimary(ctx, cat, g.Name, g.Shard)
}

// drop deletes all copies with h's id, unless through is set and one that isn't a spare has a later revision.
func (s *Salvager) drop(ctx context.Context, h *heldCopy, through *uint64) error {
	return s.use(ctx, h, func() error {
		var last uint64
		for _, c := range h.needed() {
			last = max(last, c.found.Load().last)
		}
		if through != nil && last > *through {
			return notConfirmed(s.Self.Config.Name+" has just read", h.Group, last, *through)
		}
		if err := s.removeData(ctx, h); err != nil {
			return err
		}
		s.Self.Log.Info("deleted set-aside data", "group", h.Group, "id", h.ID(), "revision", max(last, h.found.Load().last))
		s.mu.Lock()
		defer s.mu.Unlock()
		s.held = slices.DeleteFunc(s.held, func(other *heldCopy) bool { return other.ID() == h.ID() })
		return nil
	})
}

func (s *Salvager) removeData(ctx context.Context, h *heldCopy) error {
	if h.Single {
		return s.Reconciler.DropCopy(ctx, h.LostCopy)
	}
	return s.Reconciler.DropLost(ctx, h.Shard)
}
