package replica

import (
	"fmt"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/partition"
	"lockstep/engine/schema"
	"lockstep/engine/value"
	"lockstep/router"
	"lockstep/router/api"
)

const (
	// maxLookedUp limits the different rows on which one statement or stream depends, to a few megabytes.
	maxLookedUp = 100_000
	// maxRecentBytes limits the rows that a view keeps for further lookups. recentBytes is the overhead of each.
	maxRecentBytes = 1 << 20
	recentBytes    = 128
)

// lookups finds the rows that a role's conditions need, in the replica's newest state.
type lookups struct {
	access.Lookups
	newest *partition.View                 // nil until it is needed, if the view shows an earlier revision
	open   func() (*partition.View, error) // set for such a view

	recent     map[string]recentRow // by key; many rows need the same ones
	recentSize int

	filtering bool        // a RowFilter is judging a row
	forRow    []recentRow // what that has looked up

	found map[string]lookedUp // by key: what CheckLookups compares
	draft *engine.Draft       // of a SQL transaction, or nil
}

type recentRow struct {
	key   string
	table *schema.Table
	row   value.Value
}

type lookedUp struct {
	table    *schema.Table
	revision int64 // 0: there is no row
}

// Lookup implements access.Rows.
func (l *lookups) Lookup(t *schema.Table, key []byte) (value.Value, error) {
	r, err := l.read(t, key)
	switch {
	case err != nil:
	case l.draft != nil: // its writes also depend on which rows were hidden
		err = l.dependOn(r)
	case l.filtering:
		l.forRow = append(l.forRow, r)
	}
	return r.row, err
}

func (l *lookups) read(t *schema.Table, key []byte) (r recentRow, err error) {
	if known, ok := l.recent[string(key)]; ok {
		return known, nil
	}
	if l.newest == nil {
		if l.newest, err = l.open(); err != nil {
			return r, err
		}
	}
	row, err := lookupIn(l.newest, t, key)
	if err != nil {
		return r, err
	}
	if l.recent == nil || l.recentSize > maxRecentBytes {
		l.recent, l.recentSize = map[string]recentRow{}, 0
	}
	r = recentRow{string(key), t, row}
	l.recent[r.key] = r
	l.recentSize += recentBytes + len(key) + row.Size().Bytes + 8*row.Size().Nodes
	return r, nil
}

// watched returns a filter that remembers the lookups of the rows that it shows. Those of hidden rows
// can't take a right away, and others may have any number of them.
func (l *lookups) watched(filter engine.RowFilter) engine.RowFilter {
	return func(row value.Value) (bool, error) {
		l.filtering, l.forRow = true, l.forRow[:0]
		visible, err := filter(row)
		l.filtering = false
		if !visible {
			return false, err
		}
		for _, r := range l.forRow {
			if err := l.dependOn(r); err != nil {
				return false, err
			}
		}
		return true, nil
	}
}

func (l *lookups) dependOn(r recentRow) error {
	if _, known := l.found[r.key]; known {
		return nil
	}
	if len(l.found) >= maxLookedUp {
		return access.Refuse(fmt.Sprintf(
			"the caller's conditions have looked up more than %d rows of %s: read fewer rows, such as by the first column of the key", maxLookedUp, r.table.Name))
	}
	if l.found == nil {
		l.found = map[string]lookedUp{}
	}
	l.found[r.key] = lookedUp{r.table, revisionOf(r.table, r.row)}
	if l.draft != nil {
		l.draft.LookedUp(r.table, []byte(r.key))
	}
	return nil
}

// lookupIn returns today's row in the shape of t. It refuses a table of an earlier schema that has lost a name or a column.
func lookupIn(v *partition.View, t *schema.Table, key []byte) (value.Value, error) {
	now := v.Compiled().Table(t.Name)
	if now == t {
		return v.Lookup(t, key)
	}
	var places []int
	for i := 0; i < len(t.Columns) && now != nil && now.ID == t.ID; i++ {
		if at, ok := now.Column(t.Columns[i].Name); ok && now.Columns[at].ID == t.Columns[i].ID {
			places = append(places, at)
		}
	}
	if len(places) < len(t.Columns) {
		return value.Value{}, access.Refuse("the caller's role looks up rows of " + t.Name + ", whose definition has changed since the revision of this read: read a later one")
	}
	row, err := v.Lookup(now, key)
	if row.IsNull() {
		return row, err
	}
	var fields []value.Value
	for _, at := range append(places, now.RevisionIndex()) {
		fields = append(fields, row.Field(at))
	}
	return value.OfObject(t.RowType.Shape, fields), err
}

func revisionOf(t *schema.Table, row value.Value) int64 {
	if row.IsNull() {
		return 0
	}
	return row.Field(t.RevisionIndex()).Int()
}

// rows returns what the caller's conditions can look up.
func (v *View) rows() *access.Lookups {
	if v.lookups == nil {
		v.lookups = &lookups{newest: v.View}
	}
	v.lookups.Rows = v.lookups
	return &v.lookups.Lookups
}

// CertifyLookups adds all following lookups to the reads of a SQL transaction, whose snapshot may be old.
func (v *View) CertifyLookups(d *engine.Draft) {
	v.rows()
	v.lookups.draft, v.lookups.found = d, nil
}

// CheckLookups fails if a row by which a RowFilter has shown another differs in a later view. A long
// read must then end, or it would go on with rights that have ended.
func (v *View) CheckLookups(later router.View) error {
	if v.lookups == nil {
		return nil
	}
	for key, was := range v.lookups.found {
		row, err := lookupIn(later.(*View).View, was.table, []byte(key))
		if err != nil && access.Denied(err) == nil {
			return err
		}
		if err != nil || revisionOf(was.table, row) != was.revision {
			return &api.Problem{Code: access.Code, Detail: "a row of " + was.table.Name + " on which the caller's rights depend changed during the read: run it again"}
		}
	}
	return nil
}

// Close releases the snapshot.
func (v *View) Close() {
	if v.lookups != nil && v.lookups.open != nil && v.lookups.newest != nil {
		v.lookups.newest.Close()
	}
	v.View.Close()
}
