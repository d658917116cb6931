package engine

import (
	"cmp"
	"errors"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// feedNames follows renames for a reader of the feed. Records have the names of their time,
// and the layouts of the replaced schemas say which tables those were. Revisions must ascend.
type feedNames struct {
	view    *View
	later   []pastSchema      // the first one held at the last revision; none: the present one did
	numbers map[string]uint32 // of the tables of later[0]; nil until they are needed
	err     error
}

// feedNames returns nil if the group's language has no renames.
func (v *View) feedNames() (*feedNames, error) {
	if v.compiled == nil || v.compiled.Language < lang.EvolutionVersion {
		return nil, nil
	}
	h, err := loadHistory(v.reader)
	return &feedNames{view: v, later: h.schemas}, err
}

// number returns the number of the table that had a name at a revision, or 0.
func (n *feedNames) number(name string, revision uint64) uint32 {
	for len(n.later) > 0 && (n.later[0].until <= revision || n.later[0].version == 0) {
		n.later, n.numbers = n.later[1:], nil
	}
	if len(n.later) == 0 {
		if t := n.view.compiled.Table(name); t != nil {
			return t.ID
		}
		return 0
	}
	if n.numbers == nil {
		raw, _, readErr := n.view.reader.Get(pastKey(layoutKey(), n.later[0].version), nil)
		layout, err := schema.DecodeLayout(raw)
		n.numbers, n.err = map[string]uint32{}, errors.Join(n.err, cmp.Or(readErr, err))
		for i := range layout.Tables {
			n.numbers[layout.Tables[i].Name] = layout.Tables[i].ID
		}
	}
	return n.numbers[name]
}

// identify finds the number of a record's table. Unless the table was dropped, it also gives
// it its present name, and adds the present names of its columns.
func (n *feedNames) identify(t *feedTable, revision uint64) error {
	t.number = n.number(t.name, revision)
	present := n.view.compiled.TableByID(t.number)
	if present == nil {
		return n.err
	}
	t.name, t.renamedFrom = present.Name, present.RenamedFrom
	var aliases []value.Alias
	for i, field := range t.at {
		at, ok := present.ColumnByID(t.ids[i])
		if !ok { // a converted column has a new number
			at, ok = present.Column(t.shape.Fields[field])
		}
		if !ok {
			continue
		}
		for _, name := range [...]string{present.Columns[at].Name, present.Columns[at].RenamedFrom} {
			_, taken := t.shape.Index(name)
			if name != "" && !taken && !slices.ContainsFunc(aliases, func(a value.Alias) bool { return a.Name == name }) {
				aliases = append(aliases, value.Alias{Name: name, Field: field})
			}
		}
	}
	if aliases != nil {
		t.shape = value.NewShape(t.name, t.shape.Fields, aliases...)
	}
	return n.err
}

// is reports whether a record's table is a table of any version of the schema.
func (t *feedTable) is(other *schema.Table) bool {
	if t.number != 0 {
		return t.number == other.ID
	}
	return t.name == other.Name
}
