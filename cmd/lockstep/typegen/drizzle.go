package typegen

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/router/outline"
)

// DrizzleVersion chooses how relations are written, which differs between the versions.
type DrizzleVersion int

// These are the versions that the driver knows.
const (
	Drizzle0 DrizzleVersion = iota
	Drizzle1
)

// DrizzleOptions are the choices that both versions have.
type DrizzleOptions struct {
	// StringTimestamps makes them text instead of Dates.
	StringTimestamps bool
}

// drizzleReserved are the words that a constant can't have, and the names that the module has anyway.
const drizzleReserved = `arguments await break case catch class const continue debugger default delete do else enum eval export
	extends false finally for function if implements import in instanceof interface let new null package private protected public
	return static super switch then this throw true try typeof undefined var void while with yield
	constructor hasOwnProperty isPrototypeOf propertyIsEnumerable toLocaleString toString valueOf
	one many exports require module core orm relations lockstep`

// drizzleColumns has the function for each type. %s stands for its arguments.
var drizzleColumns = map[string]string{
	"bool": "lockstep.bool(%s)", "int": "lockstep.int(%s)", "uint": "lockstep.int(%s)",
	"double": "core.real(%s)", "decimal": "core.numeric(%s)", "string": "core.text(%s)", "bytes": "lockstep.bytes(%s)",
	"date": "core.text(%s)", "timestamp": "lockstep.timestamp(%s)", "duration": "lockstep.duration(%s)", "json": "lockstep.json(%s)",
}

// Drizzle returns a module with the tables and their relations, for the driver in the package lockstep-client.
func (s *Schema) Drizzle(version DrizzleVersion, options DrizzleOptions) []byte {
	w := &drizzleWriter{Schema: s, options: options, constants: map[string]string{}}
	for i, name := range spell(s.tables, func(t table) string { return camelCase(t.name) }, drizzleReserved) {
		w.constants[s.tables[i].name] = name
	}
	for _, t := range s.tables {
		w.table(t)
	}
	if version == Drizzle1 {
		w.relations1(linksOf(s.tables))
	} else {
		w.relations0(linksOf(s.tables))
	}
	var module source
	module.line("// %s\n", Header)
	for _, imported := range drizzleImports {
		if imported.use.Match(w.Bytes()) { // many projects refuse an import that isn't used
			module.line("import * as %s from %q;", imported.name, imported.from)
		}
	}
	return append(module.Bytes(), w.Bytes()...)
}

var drizzleImports = []struct {
	name, from string
	use        *regexp.Regexp
}{
	{"orm", "drizzle-orm", regexp.MustCompile(`[ (]orm\.`)},
	{"core", "drizzle-orm/sqlite-core", regexp.MustCompile(` core\.`)},
	{"lockstep", "lockstep-client/drizzle", regexp.MustCompile(` lockstep\.`)},
}

type drizzleWriter struct {
	source
	*Schema
	options   DrizzleOptions
	constants map[string]string // by the names of their tables
}

func (w *drizzleWriter) table(t table) {
	w.line("\nexport const %s = core.sqliteTable(\n  %s,\n  {", w.constants[t.name], quoted(t.name))
	for _, f := range keyFirst(t) {
		if c, isColumn := t.outline.Columns[f.name]; isColumn {
			w.line("    %s: %s,", tsProperty(f.name), w.column(f, c))
		}
	}
	w.line("  },\n  (t) => [core.primaryKey({ columns: [%s] })],\n);", columnsOf("t", t.outline.Key))
}

// keyFirst returns the fields of a row. Drizzle 0.45 takes a joined row for missing if its first column is null, which no key is.
func keyFirst(t table) []field {
	place := func(f field) int {
		if i := slices.Index(t.outline.Key, f.name); i >= 0 {
			return i
		}
		return len(t.outline.Key)
	}
	return slices.SortedStableFunc(slices.Values(t.row.fields), func(a, b field) int { return place(a) - place(b) })
}

func (w *drizzleWriter) column(f field, c outline.Column) string {
	arguments := quoted(f.name)
	if c.Type == "timestamp" && w.options.StringTimestamps {
		arguments += `, { mode: "string" }`
	}
	text := fmt.Sprintf(drizzleColumns[c.Type], arguments)
	if f.of.choice != nil {
		text += ".$type<" + strings.Join(f.of.choice.members(names{}, "n"), " | ") + ">()"
	}
	if !c.Optional {
		text += ".notNull()"
	}
	switch {
	case c.Computed != "": // Drizzle only needs to know that it can't write the column
		text += ".generatedAlwaysAs(orm.sql``)"
	case c.Sequence || c.Default != nil: // the group computes it, so that all its callers get the same
		text += ".default(orm.sql`default`)"
	}
	return text
}

func columnsOf(table string, columns []string) string {
	list := make([]string, len(columns))
	for i, column := range columns {
		list[i] = table + "." + column
	}
	return strings.Join(list, ", ")
}

// link is one direction of a reference.
type link struct {
	name        string // of its member in a nested row
	reference   string // the same for both directions
	to          string // a table
	own, others []string
	isToParent  bool
	isOptional  bool
}

// linksOf returns the links of each table. A parent is named after the reference, and children after their table.
func linksOf(tables []table) map[string][]link {
	keys, links := map[string][]string{}, map[string][]link{}
	for _, t := range tables {
		keys[t.name] = t.outline.Key
	}
	for _, t := range tables {
		toParent := map[string]int{}
		for _, r := range t.outline.References {
			toParent[r.Table]++
		}
		for _, name := range sortedKeys(t.outline.References) {
			r, reference := t.outline.References[name], t.name+"."+name
			children := t.name
			if toParent[r.Table] > 1 || r.Table == t.name {
				children += "_by_" + name
			}
			isOptional := slices.ContainsFunc(r.Columns, func(column string) bool { return t.outline.Columns[column].Optional })
			links[t.name] = append(links[t.name], link{parentName(t, name), reference, r.Table, r.Columns, keys[r.Table], true, isOptional})
			links[r.Table] = append(links[r.Table], link{children, reference, t.name, keys[r.Table], r.Columns, false, false})
		}
	}
	for _, t := range tables {
		own := links[t.name]
		taken := strings.Join(sortedKeys(t.outline.Columns), " ") + " constructor"
		for i, name := range spell(own, func(l link) string { return l.name }, taken) {
			own[i].name = name
		}
	}
	return links
}

// parentName makes author of the column author_id, and author_row of the column author.
func parentName(t table, reference string) string {
	name := cmp.Or(strings.TrimSuffix(reference, "_id"), reference)
	if _, isColumn := t.outline.Columns[name]; isColumn {
		return name + "_row"
	}
	return name
}

func (w *drizzleWriter) relations0(links map[string][]link) {
	taken := names{taken: map[string]bool{}}
	for _, constant := range w.constants {
		taken.taken[constant] = true
	}
	for _, t := range w.tables {
		if len(links[t.name]) == 0 {
			continue
		}
		own := w.constants[t.name]
		w.line("\nexport const %s = orm.relations(%s, (_) => ({", taken.claim(own+"Relations"), own)
		for _, l := range links[t.name] {
			other := w.constants[l.to]
			if l.isToParent {
				w.line("  %s: _.one(%s, { relationName: %s, fields: [%s], references: [%s] }),",
					l.name, other, quoted(l.reference), columnsOf(own, l.own), columnsOf(other, l.others))
			} else {
				w.line("  %s: _.many(%s, { relationName: %s }),", l.name, other, quoted(l.reference))
			}
		}
		w.line("}));")
	}
}

func (w *drizzleWriter) relations1(links map[string][]link) {
	w.line("\nexport const relations = orm.defineRelations(\n  {")
	for _, t := range w.tables {
		w.line("    %s,", w.constants[t.name])
	}
	w.line("  },\n  (r) => ({")
	for _, t := range w.tables {
		own := w.constants[t.name]
		w.line("    %s: {", own)
		for _, l := range links[t.name] {
			other, kind, options := w.constants[l.to], "many", ""
			if l.isToParent {
				kind, options = "one", fmt.Sprintf(", optional: %t", l.isOptional)
			}
			w.line("      %s: r.%s.%s({ from: [%s], to: [%s]%s }),",
				l.name, kind, other, columnsOf("r."+own, l.own), columnsOf("r."+other, l.others), options)
		}
		w.line("    },")
	}
	w.line("  }),\n);")
}
