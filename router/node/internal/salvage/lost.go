package salvage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"lockstep/engine"
	"lockstep/engine/feed"
	"lockstep/engine/partition"
	"lockstep/router/api"
)

// pageBytes ends a page of lost transactions early, so that it fits into an answer between nodes.
const pageBytes = 4 << 20

const differedNote = "this copy differed from the others, so its rows may be wrong, or differ without any transaction: " +
	"compare a fork with the group"

// readPage returns one page of the transactions that only a copy has.
func (s *Salvager) readPage(ctx context.Context, h *heldCopy, spec api.SalvageSpec) (api.Salvage, error) {
	page := api.Salvage{From: s.describe(h), Fork: spec.As, Transactions: []api.LostTransaction{}}
	if c := h.compared.Load(); c != nil {
		page.Notes = slices.Concat(c.notes, c.actions)
		addNote(&page, catalogForkRule)
	}
	if h.Differed {
		addNote(&page, differedNote)
	}
	s.addSearchNote(&page, h)
	if page.From.AtLeast {
		addNote(&page, "the group may have the first transactions after revision %d too, or others under the same revisions: "+
			"ask the group for the first ids before you repeat them", page.From.Kept)
	}
	err := s.read(ctx, h, func(part *partition.Partition) error {
		return listLost(part, page.From.Kept, spec, &page)
	})
	return page, err
}

// listLost fills a page from a state's change feed after the revision kept, and notes what the feed doesn't tell.
func listLost(part *partition.Partition, kept uint64, spec api.SalvageSpec, page *api.Salvage) error {
	v, err := part.View()
	if err != nil {
		return err
	}
	defer v.Close()
	pos := v.Position()
	if pos.Schema > kept {
		addNote(page, "the schema was changed, last at revision %d; a fork has that schema", pos.Schema)
	}

	const notListed = "revisions %d to %d are not listed, because %s; a fork has their effects"
	after := max(kept, spec.After)
	err = probeFeed(v.View, kept)
	if errors.Is(err, engine.ErrNoFeed) {
		if pos.Revision > kept {
			addNote(page, notListed, kept+1, pos.Revision, "the group had no change feed")
		}
		return nil
	}
	if compacted, ok := errors.AsType[*engine.CompactedError](err); ok {
		addNote(page, notListed, kept+1, compacted.Earliest, "the change feed no longer has them")
		after = max(compacted.Earliest, spec.After)
	}

	err = addTransactions(v.View, after, spec.Limit, page)
	if errors.Is(err, engine.ErrNeverHad) {
		return api.UnknownRevision("after", after, pos.Revision)
	}
	end := cmp.Or(page.Next, pos.Revision)
	hasGaps := end > after+uint64(len(page.Transactions))
	if hasGaps {
		addNote(page, "the other revisions from %d to %d have no entry in the change feed, such as aborted transactions and schema changes",
			after+1, end)
	}
	return err
}

// probeFeed returns the error that a reader of the change feed would get at a revision.
func probeFeed(v *engine.View, after uint64) error {
	return v.Events(after, func(*feed.Event) bool { return false })
}

// addTransactions fills a page with the events after a revision. Any page has room for the first one.
func addTransactions(v *engine.View, after uint64, limit int, page *api.Salvage) error {
	var size int
	var unreadable error
	err := v.Events(after, func(e *feed.Event) (more bool) {
		n := len(page.Transactions)
		isFull := n >= limit || size > pageBytes
		if n > 0 && isFull {
			page.Next = page.Transactions[n-1].Revision
			return false
		}
		doc := e.AppendJSON(nil)
		size += len(doc)
		t := api.LostTransaction{Caller: e.ID.Caller}
		unreadable = json.Unmarshal(doc, &t)
		page.Transactions = append(page.Transactions, t)
		return unreadable == nil
	})
	return errors.Join(err, unreadable)
}
