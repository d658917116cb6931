package salvage

import (
	"context"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
)

// A verdict can find a copy that was outvoted, if both histories have used the same term. The copy's evidence then
// names the last checkpoint at which it agreed with a majority. But that majority may have been outvoted with it.
// So each quarantined copy is compared with its group's timeline, which shows where the histories part.

const unconfirmedNote = "the group has not confirmed that it has this copy's revisions up to %d: if a node was started from an old snapshot, " +
	"some of those may be lost too, so compare a fork with the group"

// awaitsConfirmation reports whether a copy's evidence may name too late a revision.
func (h *heldCopy) awaitsConfirmation() bool {
	isReadable := h.timeline.Load() != nil
	return h.Entry().IsQuarantined() && h.Equal > 0 && isReadable && !h.isConfirmed.Load()
}

// addConfirmationNote says if the list may begin too late.
func addConfirmationNote(page *api.Salvage, cat *catalog.Catalog, h *heldCopy) {
	_, groupLives := cat.Continuing(h.Shard)
	if groupLives && h.awaitsConfirmation() && h.parted.Load() == nil {
		addNote(page, unconfirmedNote, page.From.Kept)
	}
}

// askToConfirm is confirmEqual for a request, which goes on without an answer.
func (s *Salvager) askToConfirm(ctx context.Context, cat *catalog.Catalog, h *heldCopy) {
	g, lives := cat.Continuing(h.Shard)
	if lives && h.awaitsConfirmation() {
		_ = s.confirmEqual(h, s.Guard.TimelineOfPrimary(ctx, cat, g.Name, g.Shard)) // the search repeats a failed record
	}
}

// confirmEqual lowers the revision at which a copy was equal to its group, if their histories part earlier.
// It records that, because the group's timeline will forget it.
func (s *Salvager) confirmEqual(h *heldCopy, group outvote.Timeline) error {
	if !h.awaitsConfirmation() {
		return nil
	}
	own := h.timeline.Load()
	shared := own.Shares(group)
	switch {
	case shared >= h.Equal:
	case !own.Contradicts(group), shared == 0 && !own.PartsAtUnknownPlace(group):
		return nil // the timelines don't tell
	default:
		h.parted.Store(&shared)
		if err := s.recordParting(h, shared); err != nil {
			return err
		}
	}
	h.isConfirmed.Store(true)
	return nil
}

// keepIfAheadOfRecovery keeps a Redundant copy that may have more than a later recovery has kept.
func (s *Salvager) keepIfAheadOfRecovery(cat *catalog.Catalog, h *heldCopy) {
	if !h.Redundant || h.aheadOf.Load() != nil {
		return
	}
	g, _ := cat.Group(h.Group)
	planned, isRebuilt := cat.KeptAtLeast(g, h.Shard)
	found := h.found.Load()
	if isRebuilt && (!found.isWhole() || found.last > planned) {
		h.aheadOf.Store(&planned)
		s.keepIfRedundant(h, planned)
	}
}

// keepIfRedundant makes a copy with a history of its own stay after a restart too. If that fails, the next start compares it again.
func (s *Salvager) keepIfRedundant(h *heldCopy, shared uint64) {
	if !h.Redundant {
		return
	}
	if err := s.recordParting(h, shared); err != nil {
		s.Self.Log.Warn("a set-aside copy may have more than its group, and that can't be recorded: salvage it soon", "group", h.Group, "id", h.ID(), "error", err)
	}
}

func (s *Salvager) recordParting(h *heldCopy, equal uint64) error {
	if s.Ledger == nil {
		return nil
	}
	return s.Ledger.RecordParting(h.ID(), equal)
}
