package catalog

import (
	"context"

	"lockstep/engine"
)

// A group's log has some of the catalog: who may do what, and settings. It knows which is
// later by the catalog's revision. Revisions of two catalogs can't be compared, so that a
// state that comes from somewhere else gets what this catalog says before its log begins
// (HomeOf); and what the log of a group has nevertheless of another catalog, for an earlier
// program restored it, is replaced (NewerThan).

// HomeOf is what a group's state has from the catalog when the group begins with it.
func HomeOf(cat *Catalog, g Group) engine.Home {
	after := cat.BeginsAfter(g.Name)
	if cat.Format < engine.FormatBegin && after.Revision > UnknownRevision {
		// An earlier program would look for outcomes in all that is left out, for seconds each time.
		after.Revision = 0
	}
	home := engine.Home{Revision: after.Revision, Epoch: after.Epoch, Catalog: cat.Revision, KeyRetentionMillis: g.Settings().KeyRetention.Milliseconds()}
	if d := cat.Directory(); d.On {
		table := d.Table(g.Name)
		home.Access = table.Append(nil)
	}
	return home
}

// NewerThan gives the catalog to tell a group's log of, and a version that the log takes for
// a later one than what it has. Not ok: the catalog as it was known here was too old.
//
// Where all of the present catalog is not later, what the log has is of another one. Then
// the next version does. Two leaders can't overtake each other by that: the log takes only
// the first of them, and the other looks at the catalog anew.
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
