package salvage

import (
	"context"
	"encoding/json"
	"errors"
	"sort"

	"lockstep/engine"
	"lockstep/router/node/catalog"
)

// longestTail limits the search for the revision that a recovery kept. Every recovery skips more.
const longestTail = 999_000

// recordKept writes to the catalog where the histories part, for the groups that were rebuilt
// from this node. The plan has only a lower bound, because the rest of the log was applied later. The
// group knows the revisions that it skipped, but may forget them before the lost nodes return.
// The rest of the log may never have been committed, so this proves only that nothing more was kept.
func (s *Salvager) recordKept(ctx context.Context, cat *catalog.Catalog, done map[uint64]bool) (complete bool) {
	complete = true
	for _, g := range cat.Groups {
		beganHere := g.Origin != nil && g.Origin.NodeID == s.Self.ID
		if !beganHere || done[g.Shard] {
			continue
		}
		if err := s.recordKeptOf(ctx, cat, g); err != nil {
			s.Self.Log.Debug("what a recovery has kept is not recorded yet; retrying", "group", g.Name, "reason", err)
			complete = false
			continue
		}
		done[g.Shard] = true
	}
	return complete
}

func (s *Salvager) recordKeptOf(ctx context.Context, cat *catalog.Catalog, g catalog.Group) error {
	least, wasRebuilt := cat.KeptAtLeast(g, g.Origin.Shard)
	_, isRecorded := cat.KeptAtMost[g.Origin.Shard]
	canRecord := cat.Version >= catalog.StandbyVersion
	if !wasRebuilt || isRecorded || !canRecord {
		return nil
	}
	c := s.Replicas.Get(g.Name)
	if c == nil || c.Shard != g.Shard {
		return errors.New("the group is not rebuilt yet")
	}
	v, err := c.State.View()
	if err != nil {
		return err
	}
	firstLost, found := firstSkipped(v.View, least+1)
	v.Close()
	if !found {
		return nil // the group doesn't know, so the lower bound stays
	}
	return s.raiseCounter(ctx, cat, catalog.LostCounter(g.Origin.Shard), firstLost)
}

// firstSkipped searches for the first revision that a group never had, beginning at from.
func firstSkipped(v *engine.View, from uint64) (revision uint64, found bool) {
	n := sort.Search(longestTail, func(i int) bool {
		return errors.Is(probeFeed(v, from+uint64(i)), engine.ErrNeverHad)
	})
	return from + uint64(n), n < longestTail
}

func (s *Salvager) raiseCounter(ctx context.Context, basis *catalog.Catalog, name string, to uint64) error {
	return s.execute(ctx, basis, catalog.Call("raise_counter", map[string]any{"name": name, "to": to}))
}

// execute runs a transaction on the catalog.
func (s *Salvager) execute(ctx context.Context, basis *catalog.Catalog, transaction map[string]any) error {
	doc, err := json.Marshal(transaction)
	if err != nil {
		return err
	}
	_, err = s.Catalog.Execute(ctx, basis, doc)
	return err
}
