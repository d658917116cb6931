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
	if groupLives && h.awaitsConfirmation() {
		addNote(page, unconfirmedNote, page.From.Kept)
	}
}

// askToConfirm is confirmEqual for a request, which goes on without an answer.
func (s *Salvager) askToConfirm(ctx context.Context, cat *catalog.Catalog, h *heldCopy) {
	g, lives := cat.Continuing(h.Shard)
	if lives && h.awaitsConfirmation() {
		_ = s.confirmEqual(h, s.Guard.TimelineOfPrimary(ctx, cat, g.Name, g.Shard)) // Run repeats a failed record
	}
}

// confirmEqual lowers the revision at which a copy was equal to its group, if their histories part earlier.
// It records that at once, because the group's timeline will forget it.
func (s *Salvager) confirmEqual(h *heldCopy, group outvote.Timeline) error {
	if !h.awaitsConfirmation() {
		return nil
	}
	own := h.timeline.Load()
	if shared := own.Shares(group); shared < h.Equal {
		if !own.Contradicts(group) || !timelinesTell(*own, group) {
			return nil
		}
		h.bound.lower(shared)
	}
	h.isConfirmed.Store(true)
	return s.recordBound(h)
}

// timelinesTell reports whether Shares is an answer. It also returns 0 for timelines that show nothing.
func timelinesTell(own, group outvote.Timeline) bool {
	return own.Shares(group) != 0 || own.PartsAtUnknownPlace(group)
}
