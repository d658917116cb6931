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
	"lockstep/router/node/timing"
)

// pageBytes ends a page of lost transactions early, so that it fits into an answer between nodes.
const pageBytes = 4 << 20

// maxLeftOut ends a page early too, because each transaction that is left out has cost a look-up.
const maxLeftOut = 20_000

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
	addConfirmationNote(&page, s.Catalog.Current(), h)
	s.addSearchNote(&page, h)
	// An outvoted copy can execute the end of its group's log before it is stopped, so not all its later transactions are lost.
	mayShareAny := h.Differed || h.partsAtUnknownPlace()
	var group *partition.View
	if mayShareAny {
		group = s.presentView(ctx, h.Group)
	}
	if group != nil {
		defer group.Close()
	}
	switch {
	case mayShareAny:
		addNote(&page, "the group may have some of these transactions too: repeat one only with its id and caller, or ask the group for its id first")
	case page.From.AtLeast:
		addNote(&page, "the group may have the first transactions after revision %d too, or others under the same revisions: "+
			"ask the group for the first ids before you repeat them", page.From.Kept)
	}
	err := s.read(ctx, h, func(part *partition.Partition) error {
		return listLost(part, page.From.Kept, spec, group, &page)
	})
	return page, err
}

// presentView returns a group's state, or nil if this node doesn't have it.
func (s *Salvager) presentView(ctx context.Context, group string) *partition.View {
	c := s.Replicas.Get(group)
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.CatchUpWait)
	defer cancel()
	_ = c.CatchUp(ctx) // an earlier state only leaves out fewer
	v, err := c.State.View()
	if err != nil {
		return nil
	}
	return v
}

// hasExecuted reports whether a group remembers the same commit of a transaction. group may be nil.
func hasExecuted(group *partition.View, e *feed.Event) bool {
	if group == nil {
		return false
	}
	o, found, err := group.Outcome(e.ID)
	return err == nil && found && o.Committed && o.TimeMillis == e.TimeMillis
}

// listLost fills a page from a state's change feed after the revision kept, and notes what the feed doesn't tell.
// It leaves out what group has executed too, unless that is nil.
func listLost(part *partition.Partition, kept uint64, spec api.SalvageSpec, group *partition.View, page *api.Salvage) error {
	v, err := part.View()
	if err != nil {
		return err
	}
	defer v.Close()
	pos := v.Position()
	if f := part.Fault(); f != nil {
		addNote(page, "this program can't execute entry %d, so the list and a fork end before it; the copy keeps that entry "+
			"and all later ones, so upgrade the node before you discard it", f.Index)
	}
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

	var leftOut uint64
	isLost := func(e *feed.Event) bool {
		if hasExecuted(group, e) {
			leftOut++
			return false
		}
		return true
	}
	err = addTransactions(v.View, after, spec.Limit, isLost, page)
	if errors.Is(err, engine.ErrNeverHad) {
		return api.UnknownRevision("after", after, pos.Revision)
	}
	if leftOut > 0 {
		addNote(page, "transactions that the group has executed too are left out; a fork has their effects")
	}
	end := cmp.Or(page.Next, pos.Revision)
	hasGaps := end > after+uint64(len(page.Transactions))+leftOut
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

// addTransactions fills a page with the lost events after a revision. Any page has room for the first one.
func addTransactions(v *engine.View, after uint64, limit int, isLost func(*feed.Event) bool, page *api.Salvage) error {
	var size, leftOut int
	var unreadable error
	err := v.Events(after, func(e *feed.Event) (more bool) {
		n := len(page.Transactions)
		isFull := n >= limit || size > pageBytes
		if n > 0 && isFull {
			page.Next = page.Transactions[n-1].Revision
			return false
		}
		if !isLost(e) {
			leftOut++
			if leftOut == maxLeftOut {
				page.Next = e.Revision
			}
			return page.Next == 0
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
