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

// maxLookedUp limits the different rows that the conditions of one view look up, to a few megabytes.
const maxLookedUp = 100_000

// lookups finds the rows that a role's conditions need, in the replica's newest state.
type lookups struct {
	access.Lookups
	newest *partition.View                 // nil until it is needed, if the view shows an earlier revision
	open   func() (*partition.View, error) // set for such a view

	found   map[string]lookedUp // by key
	lastKey string              // neighbouring rows mostly need the same one
	last    value.Value
	draft   *engine.Draft // of a SQL transaction, or nil
}

type lookedUp struct {
	table    *schema.Table
	revision int64 // 0: there is no row
}

// Lookup implements access.Rows.
func (l *lookups) Lookup(t *schema.Table, key []byte) (row value.Value, err error) {
	if string(key) == l.lastKey {
		return l.last, nil
	}
	if l.newest == nil {
		if l.newest, err = l.open(); err != nil {
			return row, err
		}
	}
	if row, err = lookupIn(l.newest, t, key); err != nil {
		return row, err
	}
	if l.found == nil {
		l.found = map[string]lookedUp{}
	}
	if _, known := l.found[string(key)]; !known && l.draft != nil {
		l.draft.LookedUp(t, key)
	}
	l.lastKey, l.last = string(key), row
	if l.found[l.lastKey] = (lookedUp{t, revisionOf(t, row)}); len(l.found) > maxLookedUp {
		return row, access.Refuse(fmt.Sprintf("the caller's conditions have looked up more than %d rows of %s: read fewer rows, such as by the first column of the key", maxLookedUp, t.Name))
	}
	return row, nil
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
	v.lookups.draft, v.lookups.found, v.lookups.lastKey = d, nil, ""
}

// CheckLookups fails if a row that the caller's conditions have looked up differs in a later view. A long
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
