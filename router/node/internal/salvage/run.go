package salvage

import (
	"context"
	"slices"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
)

// lookEvery is how often Run looks for a new catalog and for new data.
const lookEvery = 250 * time.Millisecond

// Run records what recoveries have kept, and follows this node's set-aside data, until the node stops.
func (s *Salvager) Run() {
	recorded := map[uint64]bool{} // the shards that recordKept is done with
	var settled *catalog.Catalog  // the catalog for which nothing is left to do, or nil
	for s.Self.Ctx.Err() == nil {
		cat := s.Catalog.Current()
		fresh, isListComplete := s.findFresh(cat)
		mended := s.retry()
		hasNews := mended || len(fresh) > 0 || len(s.unrecorded(cat)) > 0
		if cat != settled || hasNews {
			settled = nil
			if s.settle(cat, fresh, recorded) {
				settled = cat
			}
		}
		s.recordBounds()
		if isListComplete {
			s.mu.Lock()
			s.era = cat.Sites.Era
			s.breaks = cat.Breaks()
			s.mu.Unlock()
		}
		process.Sleep(s.Self.Ctx, lookEvery)
	}
}

// settle does the work that needs other nodes, and reports whether none is left.
func (s *Salvager) settle(cat *catalog.Catalog, fresh []*heldCopy, recorded map[uint64]bool) (complete bool) {
	ctx, cancel := context.WithTimeout(s.Self.Ctx, timing.CatalogWait)
	defer cancel()
	s.recordRemoved(ctx, cat)
	allExamined := s.examine(ctx, cat, fresh)
	allRecorded := s.recordKept(ctx, cat, recorded)
	return allExamined && allRecorded
}

// findFresh inspects the set-aside data that s.held lacks. complete means that no more will come of the
// recoveries and failovers in cat.
func (s *Salvager) findFresh(cat *catalog.Catalog) (fresh []*heldCopy, complete bool) {
	// This comes before the listing, so that a copy which is discarded meanwhile doesn't seem fresh.
	known := map[string]bool{}
	for _, h := range s.holds() {
		known[h.ID()] = true
	}
	lost, complete, err := s.Reconciler.LostCopies(cat.Sites.Era)
	if err != nil && s.Self.Ctx.Err() == nil {
		s.Self.Log.Warn("the set-aside data can't be listed; retrying", "error", err)
		process.Sleep(s.Self.Ctx, timing.AskWait)
	}
	for _, l := range lost {
		if !known[l.ID()] {
			fresh = append(fresh, s.hold(l))
		}
	}
	return fresh, complete
}

// retry inspects the copies with a fault whose pause is over. It reports whether one is whole now.
func (s *Salvager) retry() (mended bool) {
	for _, latest := range s.holds() {
		for _, h := range latest.all {
			if h.found.Load().isWhole() || time.Since(h.tried) < h.pause {
				continue
			}
			s.inspectIfFree(h)
			if h.found.Load().isWhole() {
				mended = true
			}
		}
	}
	return mended
}

// inspectIfFree skips a copy that is being read, because a fork would hold up Run for long.
func (s *Salvager) inspectIfFree(h *heldCopy) {
	select {
	case h.turn <- struct{}{}:
		defer func() { <-h.turn }()
	default:
		return
	}
	isStillHeld := slices.Contains(s.holds(), h.all[0]) // an operator may just have discarded it
	if isStillHeld {
		s.inspect(h)
	}
}
