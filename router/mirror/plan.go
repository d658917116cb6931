package mirror

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockstep/router/client"
)

// These are limits of PostgreSQL.
const maxName, maxKeyColumns = 63, 32

var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

const noConditions = "a mirror can't use a role with row conditions, because it copies whole tables"

// table is the definition of a mirrored table, as the target stores it.
type table struct {
	client.TableLayout
	// ChosenAs is the name by which Config.Tables chose it.
	ChosenAs string `json:"chosen_as,omitempty"`
	// RoundTimes and ReplaceNUL are the options with which its rows are written.
	RoundTimes bool `json:"round_times,omitempty"`
	ReplaceNUL bool `json:"replace_nul,omitempty"`
}

func (t *table) column(id uint32) *client.ColumnLayout {
	return &t.Columns[slices.IndexFunc(t.Columns, func(c client.ColumnLayout) bool { return c.ID == id })]
}

func (t *table) isKey(id uint32) bool { return slices.Contains(t.Key, id) }

// list returns the quoted names of columns, each after a prefix.
func (t *table) list(prefix string, ids []uint32) string {
	var names []string
	for _, id := range ids {
		names = append(names, prefix+quote(t.column(id).Name))
	}
	return strings.Join(names, ", ")
}

// all returns the ids of all columns.
func (t *table) all() (ids []uint32) {
	for _, c := range t.Columns {
		ids = append(ids, c.ID)
	}
	return ids
}

// check returns an error if PostgreSQL can't have the table.
func (t *table) check() error {
	const rename = "rename it with renamed_from, or leave the table out with --tables"
	tooLong := fmt.Sprintf("PostgreSQL's names have at most %d characters", maxName)
	switch {
	case len(t.Name) > maxName:
		return &unfitError{rowKey: rowKey{table: t}, why: tooLong, remedy: rename}
	case len(t.Key) > maxKeyColumns:
		return &unfitError{rowKey: rowKey{table: t}, why: fmt.Sprintf("PostgreSQL's keys have at most %d columns", maxKeyColumns), remedy: "leave the table out with --tables"}
	}
	for _, c := range t.Columns {
		switch {
		case len(c.Name) > maxName:
			return &unfitError{rowKey: rowKey{table: t}, column: c.Name, why: tooLong, remedy: rename}
		case slices.Contains(systemColumns, c.Name):
			return &unfitError{rowKey: rowKey{table: t}, column: c.Name, why: "PostgreSQL has a system column of this name", remedy: rename}
		case sqlType(&c) == "":
			return stopf("table %s, column %s: this version doesn't know the type %s: upgrade it", t.Name, c.Name, c.Type)
		}
	}
	return nil
}

// choose returns the tables of a layout that the mirror shall have. had are the present ones, whose ids
// mean something only in the same history.
func (cfg *Config) choose(l *client.Layout, had []*table, sameHistory bool) (chosen []*table, err error) {
	wanted := cfg.Tables
	for _, t := range had {
		// Another history doesn't say whether a table was dropped, renamed or withheld.
		gone := !sameHistory && !slices.ContainsFunc(l.Tables, func(d client.TableLayout) bool { return formerOf(&d, had, sameHistory) == t })
		switch {
		case !slices.Contains(wanted, t.ChosenAs):
		case sameHistory && slices.Contains(l.Withheld, t.ID), gone && len(l.Withheld) > 0:
			return nil, stopf("the caller may no longer read all rows of %s: give it that right again, or leave the table out (%s)", t.Name, noConditions)
		case gone && !hasTable(l, t.ChosenAs):
			return nil, noSuchTable(t.ChosenAs, l)
		}
	}
	if len(wanted) == 0 && len(l.Withheld) > 0 {
		return nil, stopf("the caller may not read all rows of all tables: use the role reader, or name its tables with --tables (%s)", noConditions)
	}
	for _, d := range l.Tables {
		t := &table{TableLayout: d, RoundTimes: cfg.RoundTimes, ReplaceNUL: cfg.ReplaceNUL}
		names := []string{d.Name, d.RenamedFrom}
		if was := formerOf(&d, had, sameHistory); was != nil {
			names = append(names, was.ChosenAs)
		}
		if i := slices.IndexFunc(names, func(name string) bool { return name != "" && slices.Contains(wanted, name) }); i >= 0 {
			t.ChosenAs = names[i]
		} else if len(wanted) > 0 {
			continue
		}
		if err := t.check(); err != nil {
			return nil, err
		}
		chosen = append(chosen, t)
	}
	return chosen, nil
}

// formerOf returns the one of had that a table of the group continues, or nil. Another history may have
// renamed it, or lack a rename.
func formerOf(d *client.TableLayout, had []*table, sameHistory bool) *table {
	rules := []func(*table) bool{func(t *table) bool { return t.ID == d.ID }}
	if !sameHistory {
		rules = []func(*table) bool{
			func(t *table) bool { return t.Name == d.Name },
			func(t *table) bool { return t.Name == d.RenamedFrom },
			func(t *table) bool { return t.ChosenAs != "" && (t.ChosenAs == d.Name || t.ChosenAs == d.RenamedFrom) },
		}
	}
	for _, matches := range rules {
		if i := slices.IndexFunc(had, matches); i >= 0 {
			return had[i]
		}
	}
	return nil
}

// checkChoice refuses names that match no table. A name that was valid once may be that of a table which
// is renamed or dropped now.
func checkChoice(wanted []string, present *client.Layout, validOnce []string) error {
	for _, name := range wanted {
		if !slices.Contains(validOnce, name) && !hasTable(present, name) {
			return noSuchTable(name, present)
		}
	}
	return nil
}

func hasTable(l *client.Layout, name string) bool {
	return slices.ContainsFunc(l.Tables, func(t client.TableLayout) bool { return t.Name == name || t.RenamedFrom == name })
}

func noSuchTable(name string, l *client.Layout) error {
	if len(l.Withheld) > 0 {
		return stopf("--tables: the group has no table %s, or the caller may not read all its rows (%s)", name, noConditions)
	}
	var names []string
	for _, t := range l.Tables {
		names = append(names, t.Name)
	}
	slices.Sort(names)
	return stopf("--tables: the group has no table %s; it has %s: give --tables again", name, cmp.Or(strings.Join(names, ", "), "none"))
}

// change is what happens to one table. from is nil for a new one, and to for one that goes.
type change struct {
	from, to *table
	columns  []columnChange
	load     bool // its rows must be read from the group
}

type columnChange struct{ from, to *client.ColumnLayout }

func (c columnChange) retypes() bool {
	return c.from != nil && c.to != nil && sqlType(c.from) != sqlType(c.to)
}

// rekeys reports whether a table is followed by a namesake with another key.
func (c *change) rekeys() bool {
	return !slices.EqualFunc(c.from.Key, c.to.Key, func(was, is uint32) bool {
		return slices.ContainsFunc(c.columns, func(p columnChange) bool { return p.from != nil && p.to != nil && p.from.ID == was && p.to.ID == is })
	})
}

// keepsKey reports whether the present rows can be found by the keys of those that are loaded.
func (c *change) keepsKey() bool {
	return !c.rekeys() && !slices.ContainsFunc(c.columns, func(p columnChange) bool { return p.retypes() && c.to.isKey(p.to.ID) })
}

// plan compares the mirror's tables with those that it shall have. What has the same id or else the same
// name stays the same object in PostgreSQL, with all that users have built on it. In another history,
// names come first. e is the event with the layout.
func plan(from, to []*table, e *client.Event, sameHistory bool) (changes []change) {
	identify := func(t *table) (id uint32, name, oldName string) {
		if was := formerOf(&t.TableLayout, from, sameHistory); was != nil && !sameHistory {
			return t.ID, t.Name, was.Name
		}
		return t.ID, t.Name, t.RenamedFrom
	}
	for _, p := range pair(from, to, sameHistory, identify) {
		c := change{from: p[0], to: p[1], load: p[1] != nil}
		if c.from != nil && c.to != nil {
			same := sameHistory && c.from.ID == c.to.ID
			stricter := c.from.RoundTimes && !c.to.RoundTimes || c.from.ReplaceNUL && !c.to.ReplaceNUL
			c.load = !same || stricter || c.from.Expires != c.to.Expires || slices.ContainsFunc(e.Schema, func(n client.SchemaNotice) bool {
				return n.Table == c.to.Name && n.Op != "dropped"
			})
			for _, p := range pair(pointers(c.from.Columns), pointers(c.to.Columns), same, func(c *client.ColumnLayout) (uint32, string, string) { return c.ID, c.Name, c.RenamedFrom }) {
				column := columnChange{p[0], p[1]}
				c.columns = append(c.columns, column)
				// Only the event of a schema change says whether a new column has nothing but its fill.
				isNew := column.to != nil && (column.from == nil && e.ID == "" || column.from != nil && column.from.ID != column.to.ID)
				c.load = c.load || isNew || column.retypes()
			}
		}
		changes = append(changes, c)
	}
	return changes
}

// droppedBy names the tables that go.
func droppedBy(changes []change) (names []string) {
	for _, c := range changes {
		if c.to == nil {
			names = append(names, c.from.Name)
		}
	}
	return names
}

func pointers[T any](list []T) (out []*T) {
	for i := range list {
		out = append(out, &list[i])
	}
	return out
}

// pair matches two lists. An element without a partner is paired with nil.
func pair[T any](from, to []*T, idsFirst bool, identify func(*T) (id uint32, name, oldName string)) (pairs [][2]*T) {
	byID := func(a, b *T) bool { x, _, _ := identify(a); y, _, _ := identify(b); return x == y }
	byName := func(a, b *T) bool { _, x, _ := identify(a); _, y, _ := identify(b); return x == y }
	byOldName := func(a, b *T) bool { _, x, _ := identify(a); _, _, y := identify(b); return x == y }
	rules := []func(a, b *T) bool{byName, byOldName}
	if idsFirst {
		rules = slices.Insert(rules, 0, byID)
	}
	from, to = slices.Clone(from), slices.Clone(to)
	for _, matches := range rules {
		to = slices.DeleteFunc(to, func(b *T) bool {
			i := slices.IndexFunc(from, func(a *T) bool { return matches(a, b) })
			if i >= 0 {
				pairs, from = append(pairs, [2]*T{from[i], b}), slices.Delete(from, i, i+1)
			}
			return i >= 0
		})
	}
	for _, a := range from {
		pairs = append(pairs, [2]*T{a, nil})
	}
	for _, b := range to {
		pairs = append(pairs, [2]*T{nil, b})
	}
	return pairs
}
