package catalog

import (
	"context"

	"lockstep/engine"
	"lockstep/router/callers"
)

// A group's log has a part of the catalog: the access table and the settings. It orders their
// updates by the catalog's revision. Revisions of different catalogs can't be compared, so a
// restored state gets this catalog's values before its log begins (HomeOf). If an older version
// restored it and kept the foreign values, they are replaced later (NewerThan).

// HomeOf returns the values from the catalog that a group's initial state needs.
func HomeOf(cat *Catalog, g Group) engine.Home {
	after := cat.BeginsAfter(g.Name)
	if cat.Format < engine.FormatBegin && after.Revision > UnknownRevision {
		// An older version would search the whole gap for outcomes, for seconds each time.
		after.Revision = 0
	}
	home := engine.Home{Revision: after.Revision, Epoch: after.Epoch, Catalog: cat.Revision, KeyRetentionMillis: g.Settings().KeyRetention.Milliseconds()}
	home.ForgetsIDs = g.Settings().ForgetsIDs()
	if g.Origin != nil {
		home.Pause, home.SkipNumbers = g.Origin.Pause, g.Origin.SkipNumbers
	}
	if d := cat.Directory(); d.NeedsTables() {
		if callers.IsReserved(g.Labels) { // the catalog may not have the group yet
			d = d.WithReserved(g.Name)
		}
		table := d.Table(g.Name)
		home.Access = table.Append(nil)
	}
	return home
}

// NewerThan returns the catalog to write to a group's log, with a version above the one that the
// log has. ok is false if this node's catalog can't catch up.
//
// If even the current catalog is not newer, the log's version comes from another catalog, and the
// next number will do. Two leaders can't overtake each other that way: the log accepts only the
// first, and the other reads the catalog again.
func (cs *Store) NewerThan(ctx context.Context, has uint64) (cat *Catalog, version uint64, ok bool) {
	if cat = cs.Current(); has < cat.Revision {
		return cat, cat.Revision, true
	}
	if cs.CatchUp(ctx) != nil {
		return nil, 0, false
	}
	if cat = cs.Current(); has < cat.Revision {
		return cat, cat.Revision, true
	}
	return cat, has + 1, true
}

// HasTokens reports whether the catalog has a token of a caller or a node. A lost change may have revoked that.
func (c *Catalog) HasTokens() bool { return len(c.Directory().Tokens) > 0 || len(c.Tokens) > 0 }
