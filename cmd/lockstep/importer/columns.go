package importer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"lockstep/cmd/lockstep/tabular"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/router/outline"
)

// Matcher finds the table's column for a name in the input.
type Matcher struct {
	name   string
	table  outline.Table
	folded map[string][]string // the table's columns by their folded names
	rules  []rule

	document []byte // the whole schema

	// Old names are sent as they are, so the server compares the values if a file has both.
	newNames map[string]string // of renamed columns, by their old names
}

// rule is a --map, or an --ignore if it has no column.
type rule struct{ flag, name, column string }

// Match is a column of the input. Column is empty if it is ignored.
type Match struct {
	Name   string `json:"name"`
	Column string `json:"column,omitempty"`
	Type   string `json:"type,omitempty"`
}

// fold removes the differences between "First Name" and first_name.
func fold(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '_' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// NewMatcher takes a JSON schema document, a table's name, and the values of --map and --ignore.
func NewMatcher(document []byte, name string, mapped, ignored []string) (*Matcher, error) {
	doc, err := outline.Read(document)
	if err != nil {
		return nil, err
	}
	t, ok := doc.Tables[doc.Name(name)]
	if len(doc.Tables) == 0 {
		return nil, fmt.Errorf("the group has no table %q, and no other", name)
	} else if !ok {
		return nil, &prose.NoTableError{Owner: "the group", Name: name, Tables: slices.Sorted(maps.Keys(doc.Tables))}
	}
	m := &Matcher{document: document, name: name, table: t, folded: map[string][]string{}, newNames: map[string]string{}}
	for _, c := range m.columns() {
		m.folded[fold(c)] = append(m.folded[fold(c)], c)
		if from := t.Columns[c].RenamedFrom; from != "" {
			m.newNames[from] = c
			if fold(from) != fold(c) {
				m.folded[fold(from)] = append(m.folded[fold(from)], from)
			}
		}
	}
	for _, text := range mapped {
		name, target, found := strings.CutLast(text, "=")
		column := m.named(target)
		if !found || column == "" {
			return nil, fmt.Errorf("--map %q: write NAME=COLUMN, where COLUMN is one of %s", text, strings.Join(m.columns(), ", "))
		}
		m.rules = append(m.rules, rule{"--map", name, column})
	}
	for _, text := range ignored {
		m.rules = append(m.rules, rule{"--ignore", text, ""})
	}
	for i, r := range m.rules {
		if m.ruleFor(r.name) != i {
			return nil, fmt.Errorf("--map and --ignore name %q twice: keep one", r.name)
		}
	}
	return m, nil
}

func (m *Matcher) columns() []string { return slices.Sorted(maps.Keys(m.table.Columns)) }

// named returns the column with this name, or else the only one with the same folded name.
func (m *Matcher) named(name string) string {
	if _, ok := m.table.Columns[name]; ok || m.newNames[name] != "" {
		return name
	}
	if alike := m.folded[fold(name)]; len(alike) == 1 {
		return alike[0]
	}
	return ""
}

func (m *Matcher) ruleFor(name string) int {
	if i := slices.IndexFunc(m.rules, func(r rule) bool { return r.name == name }); i >= 0 {
		return i
	}
	if _, exact := m.table.Columns[name]; exact {
		return -1 // --ignore ID keeps id
	}
	return slices.IndexFunc(m.rules, func(r rule) bool { return fold(r.name) == fold(name) })
}

func (m *Matcher) match(name string) (match Match, known bool) {
	var column string
	if i := m.ruleFor(name); i >= 0 {
		column = m.rules[i].column
	} else if name != "" && name != schema.RevisionField {
		if column = m.namedOrDerived(name); column == "" {
			return Match{Name: name}, false
		}
	}
	return Match{name, column, m.table.Columns[cmp.Or(m.newNames[column], column)].Type}, true
}

// typeOf is tabular.Options.Type. Ignored names count as text, because they help to find the header.
func (m *Matcher) typeOf(name string) string {
	match, known := m.match(name)
	if known && match.Type == "" && (name != "" || m.ruleFor("") >= 0) {
		return "string"
	}
	return match.Type
}

// Match matches all names of the input. Its error lists those that need a flag.
func (m *Matcher) Match(names []string) ([]Match, error) {
	var matches []Match
	var unknown []string
	filled := map[string]string{}
	for _, name := range names {
		match, known := m.match(name)
		if err := m.checkCurrency(match); err != nil {
			return nil, err
		}
		if other, twice := filled[match.Column]; twice {
			return nil, fmt.Errorf("both %q and %q match the column %s: rename one, or use --map or --ignore", other, name, match.Column)
		} else if !known {
			unknown = append(unknown, name)
		} else if match.Column != "" {
			filled[match.Column] = name
		}
		matches = append(matches, match)
	}
	if len(unknown) == 0 {
		return matches, nil
	}
	free := slices.DeleteFunc(m.columns(), func(c string) bool { return filled[c] != "" || m.table.Columns[c].Computed != "" })
	var fixes string
	for _, name := range unknown[:min(len(unknown), shownRejections)] {
		name = shortened(name)
		fixes += fmt.Sprintf("\n  %q: use --map %q or --ignore %q", name, name+"="+suggest(name, free), name)
	}
	return nil, fmt.Errorf("the input has columns that match none of %s (%s):%s", m.name, strings.Join(m.columns(), ", "), fixes)
}

// suggest returns the column that shares the most pairs of letters with a name, or a placeholder.
func suggest(name string, columns []string) string {
	best, most := "COLUMN", 0
	name = " " + fold(name) + " "
	for _, column := range columns {
		c, shared := " "+fold(column)+" ", 0
		for i := range len(c) - 1 {
			if strings.Contains(name, c[i:i+2]) {
				shared++
			}
		}
		if shared > most && 2*shared >= min(len(c), len(name))-1 {
			best, most = column, shared
		}
	}
	return best
}

// Check reports unused flags and missing columns. It takes all names of the input and the columns
// that they fill.
func (m *Matcher) Check(names, filled []string, onlyKey bool) error {
	return errors.Join(m.unusedRule(names), m.missingColumn(filled, onlyKey))
}

// unusedRule reports a flag that applies to none of the names.
func (m *Matcher) unusedRule(names []string) error {
	all := slices.Clone(names)
	for i, name := range names {
		if name == "" { // it gets its name only if it has values
			all = append(all, tabular.PlaceName(i))
		}
	}
	for i, r := range m.rules {
		if !slices.ContainsFunc(all, func(name string) bool { return m.ruleFor(name) == i }) {
			return fmt.Errorf("%s: the input has no column %q; it has %s", r.flag, r.name, shortened(strings.Join(names, ", ")))
		}
	}
	return nil
}

// missingColumn reports a column without which every row would be rejected.
func (m *Matcher) missingColumn(given []string, onlyKey bool) error {
	for _, name := range m.columns() {
		c := m.table.Columns[name]
		present := slices.ContainsFunc(given, func(g string) bool { return g == name || m.newNames[g] == name })
		if c.Required() && !present && (!onlyKey || slices.Contains(m.table.Key, name)) && name != m.numberedKey() {
			return m.needs(name)
		}
	}
	return nil
}
