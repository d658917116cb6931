package writeback

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/internal/origin"
	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/engine/prose"
	"lockstep/router/columntype"
	"lockstep/router/outline"
)

// table is a table of a schema document.
type table struct {
	outline.Table
	name string

	sourceNames map[string]string // of the target's columns
	links       []link
	numbered    bool // the key has a sequence in one of the groups
	isTarget    bool // of a link
}

// row keeps values as JSON, so that they are written exactly as they were read.
type row map[string]json.RawMessage

type object = map[string]any

// tables returns the chosen tables of the source, if the target can take their rows.
func (j *job) tables(ctx context.Context) ([]*table, error) {
	ours, err := j.read(ctx, j.Source)
	if err != nil {
		return nil, err
	}
	theirs, err := j.read(ctx, j.Target)
	if err != nil {
		return nil, err
	}
	if err := j.readLanguage(ctx); err != nil {
		return nil, err
	}
	j.source = ours
	source, target := ours.Tables, theirs.Tables
	j.rules, j.targets, j.shared = theirs.rules, target, origin.Shared(ours.side.Origin, theirs.side.Origin)
	all := slices.Sorted(maps.Keys(source))
	names := j.Tables
	if len(names) == 0 {
		names, _ = j.rules.Order(all)
	}
	var chosen []*table
	for _, name := range names {
		t := named(source, name)
		if t == nil {
			return nil, &prose.NoTableError{Owner: j.Source, Name: name, Tables: all}
		}
		if err := t.fits(named(target, name).withNamesOf(t)); err != nil {
			return nil, fmt.Errorf("table %s: %w in %s; change the schema of either group, or choose other --tables", name, err, j.Target)
		}
		if t.name = name; !slices.Contains(chosen, t) {
			chosen = append(chosen, t)
		}
	}
	for _, t := range source {
		t.connect(ours, theirs)
	}
	if j.SameValues {
		return chosen, nil
	}
	d := origin.Compare(ours.side, theirs.side, names...)
	if other := slices.Concat(d.Old, d.New); len(other) > 0 {
		return nil, fmt.Errorf("%s; if the other group has old values, apply that conversion to it too; add --same-values if the values are right as they are", strings.Join(other, "; "))
	}
	if len(d.Lacking) > 0 {
		return nil, fmt.Errorf("%s; apply that conversion to %s too, or add --same-values if that is right for them", strings.Join(d.Lacking, "; "), j.Source)
	}
	return chosen, nil
}

// connect relates a table of the source to the target's, and to the parents that both groups have.
func (t *table) connect(source, target *group) {
	other := named(target.Tables, t.name)
	if other == nil {
		return
	}
	t.sourceNames = map[string]string{}
	for column, c := range other.Columns {
		if t.sourceNames[column] = column; t.Columns[c.RenamedFrom].Type != "" {
			t.sourceNames[column] = c.RenamedFrom
		}
	}
	add := func(parent *table, columns []string) {
		if parent == nil || slices.ContainsFunc(t.links, func(l link) bool { return l.parent == parent && slices.Equal(l.columns, columns) }) {
			return
		}
		if theirs := named(target.Tables, parent.name); theirs != nil && len(theirs.Key) == len(parent.Key) {
			t.links, parent.isTarget = append(t.links, link{parent, columns}), true
		}
	}
	t.numbered = t.Numbered() || other.Numbered()
	for _, r := range t.References {
		add(source.Tables[r.Table], r.Columns)
	}
	for _, r := range other.References {
		add(cmp.Or(named(source.Tables, r.Table), source.Tables[target.rules.Tables[r.Table].RenamedFrom]), t.inSource(r.Columns))
	}
}

// inSource returns the source's names for columns of the target.
func (t *table) inSource(columns []string) (names []string) {
	for _, column := range columns {
		names = append(names, t.sourceNames[column])
	}
	return names
}

// group is the schema and the history of the source or the target.
type group struct {
	Tables map[string]*table
	rules  *outline.Schema
	side   origin.Side
}

func (j *job) read(ctx context.Context, name string) (*group, error) {
	g := &group{Tables: map[string]*table{}}
	s, err := j.client.Schema(ctx, name)
	if err == nil {
		g.rules, err = outline.Read(s.Document)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the schema of %s: %w", name, err)
	}
	for name, t := range g.rules.Tables {
		g.Tables[name] = &table{Table: t, name: name}
	}
	g.side.Group, g.side.Schema = name, s.Document
	if c, ok := j.client.(origin.Client); ok {
		g.side.Origin, err = origin.Read(ctx, c, name)
	}
	return g, err
}

// named returns the table with a name or old name, or nil.
func named(tables map[string]*table, name string) *table {
	for _, t := range tables {
		if name != "" && t.RenamedFrom == name {
			return t
		}
	}
	return tables[name]
}

// withNamesOf returns a table with the old names of those columns that the source hasn't renamed.
func (t *table) withNamesOf(source *table) *table {
	if t == nil {
		return nil
	}
	out := &table{Table: outline.Table{Key: slices.Clone(t.Key), Columns: maps.Clone(t.Columns)}}
	for name, c := range t.Columns {
		if _, ok := source.Columns[c.RenamedFrom]; !ok {
			continue
		}
		delete(out.Columns, name)
		out.Columns[c.RenamedFrom] = c
		if i := slices.Index(out.Key, name); i >= 0 {
			out.Key[i] = c.RenamedFrom
		}
	}
	return out
}

func (t *table) fits(target *table) error {
	switch {
	case target == nil:
		return errors.New("it doesn't exist")
	case !slices.Equal(t.Key, target.Key):
		return errors.New("it has another key")
	}
	for _, name := range slices.Sorted(maps.Keys(t.Columns)) {
		if want := t.Columns[name].Type; target.Columns[name].Type != want {
			return fmt.Errorf("there is no column %s of type %s", name, want)
		}
		if (t.Columns[name].Computed == "") != (target.Columns[name].Computed == "") {
			return fmt.Errorf("the column %s is computed in only one of the groups", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(target.Columns)) {
		c := target.Columns[name]
		if _, known := t.Columns[name]; !known && c.Required() {
			return fmt.Errorf("the additional column %s has no default", name)
		}
	}
	return nil
}

// differences returns the names of the source's columns in which two rows differ. Computed ones only follow.
func (t *table) differences(a, b row) (names []string) {
	for name, c := range t.Columns {
		kind := columntype.Of(c.Type) // its scale may differ between the groups
		if c.Computed == "" && !bytes.Equal(a[name], b[name]) && !bytes.Equal(kind.Canonical(a[name]), kind.Canonical(b[name])) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// keyOf returns the expressions for the key of the row in a variable.
func (t *table) keyOf(variable string) (key []string) {
	for _, name := range t.Key {
		key = append(key, variable+"."+name)
	}
	return key
}

// lookup returns a query with a list for each row. The list has the row with the same key, if
// that exists and satisfies where.
func (t *table) lookup(rows []row, where string) ([]byte, error) {
	types := object{}
	for _, name := range t.Key {
		types[name] = t.Columns[name].Type
	}
	keys := make([]row, len(rows))
	for i, r := range rows {
		keys[i] = row{}
		for _, name := range t.Key {
			keys[i][name] = r[name]
		}
	}
	scan := object{"table": t.name, "prefix": t.keyOf(selection.KeyVariable), "as": "found"}
	if where != "" {
		scan["where"] = where
	}
	each := object{"in": "params.items", "as": selection.KeyVariable, "do": []object{{"scan": scan}}, "collect": "found", "into": "matches"}
	return document(each, types, keys, "matches")
}

// write is a row to write, with the revision that the target's row must still have; 0: none.
type write struct {
	Values   row    `json:"values"`
	Revision uint64 `json:"revision"`
	detail   string
	old      row // the target's
}

// transaction returns the document for writes.
func (t *table) transaction(writes []write) ([]byte, error) {
	steps, itemType := t.steps()
	return document(object{"in": "params.items", "as": "w", "do": steps}, itemType, writes, "null")
}

// steps returns an expect and then the step for the write w. Columns that only the target has keep
// their values in existing rows, and get their defaults in new ones.
func (t *table) steps() (steps []object, itemType object) {
	types, all, set := object{}, object{}, object{}
	for name, c := range t.Columns {
		if c.Optional {
			types[name+"?"] = c.Type
		} else {
			types[name] = c.Type
		}
		if c.Computed != "" {
			continue
		}
		if all[name] = "w.values." + name; !slices.Contains(t.Key, name) {
			set[name] = all[name]
		}
	}
	key := t.keyOf("w.values")
	upsert := object{"table": t.name, "key": key, "set": set}
	step := object{"upsert": upsert}
	if len(set) == 0 { // rows that are only a key can be missing, but not different
		step = object{"insert": object{"table": t.name, "row": all}}
	}
	steps = []object{{"expect": object{"table": t.name, "key": key, "revision": "w.revision"}}, step}
	return steps, object{"values": types, "revision": "int"}
}

func document(each, itemType object, items any, result string) ([]byte, error) {
	return encode(object{
		"steps":  []object{{"each": each}},
		"types":  object{"items": []object{itemType}},
		"params": object{"items": items},
		"return": result,
	})
}

func encode(doc object) ([]byte, error) {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false) // escapes could make a row too large for a request
	err := enc.Encode(doc)
	return out.Bytes(), err
}
