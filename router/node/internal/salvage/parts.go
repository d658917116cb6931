package salvage

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/across/participant"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/process"
	"lockstep/router/node/repair"
)

// An outvoted copy may have parts of transactions across groups that the other groups have kept. Only that copy
// can name them. Nothing records the search for them, so each start repeats it, and so does each recovery of the group.

const (
	// The pause after a search that has failed doubles up to maxSearchPause, because each reads the receipts of all groups.
	firstSearchPause = time.Second
	maxSearchPause   = 30 * time.Second
	// searchPatience is how long failed searches keep an operator from discarding a copy. The disk may be needed.
	searchPatience = 5 * time.Minute
)

const (
	unsearchedNote = "the search for its parts of transactions across groups has not ended, so lockstep group repair may not list all yet"
	unknownNote    = "its history can't be fully compared with the group's, so lockstep group repair may not list its parts of " +
		"transactions across groups: compare the other groups with a fork"
	lateNote = "the groups don't remember all its transactions across groups, so lockstep group repair lists their parts " +
		"only if an earlier search has found them: compare the other groups with a fork"
)

// partSearch is the state of that search for one copy.
type partSearch struct {
	running atomic.Bool
	// doneIn is the group's shard in which the search has last succeeded, or 0.
	doneIn atomic.Uint64
	// isUnknown means that the histories may part at a place that the timelines don't show.
	isUnknown atomic.Bool
	// isLate means that some group's receipts no longer reach back to there.
	isLate atomic.Bool
	// failure is nil unless the last search has failed.
	failure atomic.Pointer[searchFailure]
}

// searchFailure describes a series of searches that have failed.
type searchFailure struct {
	since  time.Time
	reason string
	pause  time.Duration
}

// awaitsSearch reports whether a copy's group has yet to look for lost parts, or to confirm its evidence.
// Any copy may have been outvoted before it was set aside.
func (s *Salvager) awaitsSearch(cat *catalog.Catalog, h *heldCopy) bool {
	g, lives := cat.Group(h.Group)
	isReadable := h.timeline.Load() != nil
	hasWork := s.mayHaveParts(cat) || h.awaitsConfirmation()
	return lives && hasWork && isReadable && h.search.doneIn.Load() != g.Shard
}

// awaitsParts reports whether a search may yet find lost parts in a copy.
func (s *Salvager) awaitsParts(h *heldCopy) bool {
	cat := s.Catalog.Current()
	return s.mayHaveParts(cat) && s.awaitsSearch(cat, h)
}

func (s *Salvager) mayHaveParts(cat *catalog.Catalog) bool {
	return s.Repairer != nil && len(cat.Groups) > 1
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
		h.search.failure.Store(nil)
		return
	}
	failure := searchFailure{since: time.Now(), reason: oneLine(err), pause: firstSearchPause}
	if last := h.search.failure.Load(); last != nil {
		failure.since = last.since
		failure.pause = min(2*last.pause, maxSearchPause)
	}
	h.search.failure.Store(&failure)
	s.Self.Log.Info("set-aside data is not searched for lost parts yet; retrying", "group", h.Group, "reason", err)
	process.Sleep(s.Self.Ctx, failure.pause)
}

func (s *Salvager) search(ctx context.Context, cat *catalog.Catalog, g catalog.Group, h *heldCopy) error {
	group := s.Guard.TimelineOfPrimary(ctx, cat, g.Name, g.Shard)
	if group.Reigns == nil {
		return errors.New("the group's primary doesn't answer")
	}
	if _, isSameGroup := cat.Continuing(h.Shard); isSameGroup { // and not a later one with its name
		if err := s.confirmEqual(h, group); err != nil {
			return err
		}
	}
	if !s.mayHaveParts(cat) {
		return nil
	}
	own := h.timeline.Load()
	shared := own.Shares(group)
	h.search.isUnknown.Store(h.mayPartUnseen(*own, group))
	if shared == 0 {
		return nil // a guess could list parts that the group has applied
	}
	if shared >= own.Revision {
		return nil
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
	isLate, err := s.Repairer.SearchOutvoted(ctx, g.Name, lost)
	h.search.isLate.Store(isLate)
	return err
}

// mayPartUnseen reports whether the copy's history may part from its group's at a place that their timelines don't show.
func (h *heldCopy) mayPartUnseen(own, group outvote.Timeline) bool {
	if !h.Differed {
		return own.PartsAtUnknownPlace(group)
	}
	return own.Shares(group) == 0 || own.HasForgotten(h.Equal) || group.HasForgotten(h.Equal)
}

// awaitSearch gives the search a moment. Most end at once, because the histories don't part.
func (s *Salvager) awaitSearch(ctx context.Context, latest *heldCopy) error {
	ctx, cancel := context.WithTimeout(ctx, lookWait)
	defer cancel()
	// If the time runs out, the refusal says more than the timeout.
	refusal, _ := process.Await(ctx, s.Self, func() (refusal error, done bool) {
		refusal = s.checkSearched(latest)
		return refusal, refusal == nil
	})
	return refusal
}

// checkSearched refuses to discard the copies of one id while only they can name a lost part.
func (s *Salvager) checkSearched(latest *heldCopy) error {
	for _, h := range latest.all {
		if !h.found.Load().hasParts || !s.awaitsParts(h) {
			continue
		}
		advice := "try again"
		if failure := h.search.failure.Load(); failure != nil {
			left := searchPatience - time.Since(failure.since)
			if left <= 0 {
				continue
			}
			advice = fmt.Sprintf("remove the cause and try again, or wait %s to discard the data without that search; the cause is: %s",
				left.Round(time.Second), failure.reason)
		}
		return problem("starting", "node %s is still looking for parts of transactions across groups that %s has lost: %s",
			s.Self.Config.Name, h.Group, advice)
	}
	return nil
}

// addSearchNote says if the list of missing parts may lack some of a copy's.
func (s *Salvager) addSearchNote(page *api.Salvage, h *heldCopy) {
	switch {
	case !h.found.Load().hasParts:
	case s.awaitsParts(h):
		addNote(page, unsearchedNote)
	default:
		if h.search.isUnknown.Load() {
			addNote(page, unknownNote)
		}
		if h.search.isLate.Load() {
			addNote(page, lateNote)
		}
	}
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
