package site

import (
	"context"
	"encoding/json"
	"errors"
	"sort"

	"lockstep/engine"
	"lockstep/engine/feed"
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
		if g.Origin == nil || g.Origin.NodeID != s.Self.ID || done[g.Shard] {
			continue
		}
		least, rebuilt := cat.KeptAtLeast(g, g.Origin.Shard)
		if rebuilt && cat.Version >= catalog.StandbyVersion && s.recordKeptOf(ctx, cat, g, least) != nil {
			complete = false
			continue
		}
		done[g.Shard] = true
	}
	return complete
}

func (s *Salvager) recordKeptOf(ctx context.Context, cat *catalog.Catalog, g catalog.Group, least uint64) error {
	if _, known := cat.KeptAtMost[g.Origin.Shard]; known {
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
	n := sort.Search(longestTail, func(i int) bool {
		return errors.Is(v.Events(least+1+uint64(i), func(*feed.Event) bool { return false }), engine.ErrNeverHad)
	})
	v.Close()
	if n == longestTail {
		return nil // the group doesn't know, so the lower bound stays
	}
	doc, err := json.Marshal(raise(catalog.LostCounter(g.Origin.Shard), least+1+uint64(n)))
	if err == nil {
		_, err = s.Catalog.Execute(ctx, cat, doc)
	}
	return err
}
