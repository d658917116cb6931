package salvage

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/across/participant"
	"lockstep/engine/partition"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/repair"
)

// An outvoted copy may have parts of transactions across groups that the other groups have kept. Only that copy
// can name them. Nothing records the search for them, so each start repeats it, and so does each recovery of the group.

// searchPause is the time after a search that has failed.
const searchPause = 2 * time.Second

// partSearch is the state of that search for one copy.
type partSearch struct {
	running atomic.Bool
	// doneIn is the group's shard in which the search has last succeeded, or 0.
	doneIn atomic.Uint64
	// failure is nil until a search has failed.
	failure atomic.Pointer[string]
}

// awaitsSearch reports whether a copy may be outvoted, and its group has not looked for the lost parts yet.
func (s *Salvager) awaitsSearch(cat *catalog.Catalog, h *heldCopy) bool {
	g, lives := cat.Group(h.Group)
	hasOthers := lives && len(cat.Groups) > 1
	mayBeOutvoted := h.Differed || h.parted.Load() != nil
	isReadable := h.timeline.Load() != nil
	return s.Repairer != nil && hasOthers && mayBeOutvoted && isReadable && h.search.doneIn.Load() != g.Shard
}

// searchParts begins the searches for the copies of one id, and reports whether all have ended.
// They run in the background, because each waits for all groups.
func (s *Salvager) searchParts(cat *catalog.Catalog, latest *heldCopy) (complete bool) {
	complete = true
	for _, h := range latest.all {
		if !s.awaitsSearch(cat, h) {
			continue
		}
		complete = false
		if h.search.running.CompareAndSwap(false, true) {
			s.Self.GoUnlessStopping(func() { s.runSearch(cat, h) })
		}
	}
	return complete
}

func (s *Salvager) runSearch(cat *catalog.Catalog, h *heldCopy) {
	defer h.search.running.Store(false)
	g, _ := cat.Group(h.Group)
	err := s.search(s.Self.Ctx, cat, g, h)
	if err == nil {
		h.search.doneIn.Store(g.Shard)
		return
	}
	h.search.failure.Store(new(oneLine(err)))
	s.Self.Log.Info("still asking the other groups what an outvoted copy has lost", "group", h.Group, "reason", err)
	process.Sleep(s.Self.Ctx, searchPause)
}

func (s *Salvager) search(ctx context.Context, cat *catalog.Catalog, g catalog.Group, h *heldCopy) error {
	group := s.Guard.TimelineOfPrimary(ctx, cat, g.Name, g.Shard)
	if group.Reigns == nil {
		return errors.New("the group's primary doesn't answer")
	}
	own := h.timeline.Load()
	shared := own.Shares(group)
	if shared == 0 || shared >= own.Revision {
		return nil // a guess could list parts that the group has applied
	}
	var lost repair.Outvoted
	var knowsParts bool
	err := s.read(ctx, h, func(part *partition.Partition) error {
		knowsParts = part.Position().Format >= engine.FormatServices
		v, err := part.View()
		if err != nil {
			return err
		}
		defer v.Close()
		lost, err = repair.ReadOutvoted(v, g.Name, shared)
		return err
	})
	if err != nil || !knowsParts {
		return err
	}
	return s.Repairer.SearchOutvoted(ctx, g.Name, lost)
}

// checkSearched refuses to discard the copies of one id while only they can name a lost part.
func (s *Salvager) checkSearched(latest *heldCopy) error {
	for _, h := range latest.all {
		if !h.found.Load().hasParts || !s.awaitsSearch(s.Catalog.Current(), h) {
			continue
		}
		advice := "try again"
		if failure := h.search.failure.Load(); failure != nil {
			advice = "make every group answer, and try again; the last attempt ended with: " + *failure
		}
		return problem("starting", "node %s is still looking for parts of transactions across groups that %s has lost: %s",
			s.Self.Config.Name, h.Group, advice)
	}
	return nil
}

// hasParts reports whether a state knows of a transaction across groups. What can't be read names no part.
func hasParts(part *partition.Partition) (found bool) {
	v, err := part.View()
	if err != nil {
		return false
	}
	defer v.Close()
	prepared, _ := v.Prepared()
	_ = v.Receipts(func(participant.Receipt) bool {
		found = true
		return false
	})
	return found || len(prepared) > 0
}
