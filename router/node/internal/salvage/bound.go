package salvage

import (
	"sync"

	"lockstep/router/node/catalog"
)

// bound is the last revision of a copy that its group may have. Timelines and later recoveries lower it. It never rises,
// because both are forgotten in time. The zero value is no bound.
type bound struct {
	mu       sync.Mutex
	revision uint64
	isSet    bool
	// isNew means that the ledger doesn't have the revision yet.
	isNew bool
}

func (b *bound) get() (revision uint64, isSet bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.revision, b.isSet
}

func (b *bound) lower(revision uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.isSet || revision < b.revision {
		b.revision, b.isSet, b.isNew = revision, true, true
	}
}

// recordBound makes a copy's bound outlast a restart. It can be repeated.
// An entry for a whole shard has no room for one, so each start compares such copies again.
func (s *Salvager) recordBound(h *heldCopy) error {
	b := &h.bound
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.isNew || !h.Single || s.Ledger == nil {
		return nil
	}
	if err := s.Ledger.RecordParting(h.ID(), b.revision); err != nil {
		return err
	}
	b.isNew = false
	return nil
}

// recordBounds records the bounds that are new.
func (s *Salvager) recordBounds() {
	for _, latest := range s.holds() {
		for _, h := range latest.all {
			if err := s.recordBound(h); err != nil {
				s.Self.Log.Warn("a set-aside copy may have more than its group, and that is not recorded yet; retrying",
					"group", h.Group, "id", h.ID(), "error", err)
			}
		}
	}
}

// followRecovery lowers the bound of a single copy that may have more than a later recovery has kept.
// The catalog forgets that plan with its group.
func (h *heldCopy) followRecovery(cat *catalog.Catalog) {
	g, _ := cat.Group(h.Group)
	planned, isRebuilt := cat.KeptAtLeast(g, h.Shard)
	found := h.found.Load()
	mayHaveMore := !found.isWhole() || found.last > planned
	if h.Single && isRebuilt && mayHaveMore {
		h.bound.lower(planned)
	}
}
