package model_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

type doc = map[string]any

// text returns a document as JSON with sorted names.
func text(d any) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(d); err != nil {
		panic(err)
	}
	return string(bytes.TrimSpace(b.Bytes()))
}

// given removes the fields that have their zero value.
func given(d doc) doc {
	maps.DeleteFunc(d, func(_ string, v any) bool { return v == nil || v == "" || v == false })
	return d
}

type column struct {
	name, oldName, kind, from string
	computed                  string
	hidesFrom                 bool
	again                     int
	optional, sequence        bool
	byDefault, oneOf          any
	scale                     int
}

type indexed struct {
	name, oldName string
	columns       []string
	unique        bool
	where         string
}

type reference struct {
	name, action string // a column declares the one with its name
	columns      []string
	target       int // id
}

type table struct {
	id                     int
	name, oldName, expires string
	columns                []column // those of the key come first
	key                    []string
	indexes                []indexed
	checks                 []any
	references             []reference
}

type param struct {
	name, kind string
	optional   bool
	common     bool    // it mostly gets the values of keys
	wild       bool    // it mostly gets random values
	fields     []param // of an object
}

type procedure struct {
	name, oldName string
	params        []param
	body          doc
	private       bool
	reads         bool   // read-only
	table         *table // if it only writes one row there
}

type schemaDoc struct {
	tables     []*table
	procedures []*procedure
	declared   []function
	ofRows     function // changes with the tables, so only handOver uses it
	hidesHex   bool     // by a function of that name
	schedules  doc
	made       int // names
}

func (s *schemaDoc) newName(prefix string) string {
	s.made++
	return fmt.Sprint(prefix, s.made)
}

func (s *schemaDoc) clone() *schemaDoc {
	next := *s
	next.tables, next.procedures, next.declared = nil, slices.Clone(s.procedures), slices.Clone(s.declared)
	for _, t := range s.tables {
		c := *t
		c.columns, c.indexes, c.checks, c.references = slices.Clone(t.columns), slices.Clone(t.indexes), slices.Clone(t.checks), slices.Clone(t.references)
		next.tables = append(next.tables, &c)
	}
	return &next
}

func (s *schemaDoc) isTarget(t *table) bool {
	return slices.ContainsFunc(s.tables, func(child *table) bool {
		return slices.ContainsFunc(child.references, func(r reference) bool { return r.target == t.id })
	})
}

func (t *table) column(name string) column {
	return t.columns[slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })]
}

// needs reports whether a column is part of the key, a reference or the expiry.
func (t *table) needs(column string) bool {
	return column == t.expires || slices.Contains(t.key, column) ||
		slices.ContainsFunc(t.references, func(r reference) bool { return slices.Contains(r.columns, column) })
}

// allIndexes adds the automatic indexes that surely exist.
func (t *table) allIndexes() []indexed {
	all := slices.Clone(t.indexes)
	if t.expires != "" {
		all = append(all, indexed{name: "_expires", columns: []string{t.expires}})
	}
	for _, r := range t.references {
		serves := func(columns []string) bool { return slices.Contains(r.columns, columns[0]) }
		if !serves(t.key) && !slices.ContainsFunc(all, func(x indexed) bool { return x.where == "" && serves(x.columns) }) &&
			!slices.ContainsFunc(t.references, func(other reference) bool { return other.name != r.name && serves(other.columns) }) {
			all = append(all, indexed{name: "_by_" + r.name, columns: r.columns})
		}
	}
	return all
}

func (s *schemaDoc) tableDoc(t *table) doc {
	columns, indexes, references := map[string]doc{}, doc{}, doc{}
	for _, c := range t.columns {
		columns[c.name] = given(doc{"type": c.kind, "optional": c.optional, "default": c.byDefault, "renamed_from": c.oldName,
			"from": c.from, "sequence": c.sequence, "one_of": c.oneOf, "computed": c.computed})
		if written := columns[c.name]; c.hidesFrom {
			delete(written, "from")
		} else if c.again > 0 {
			written["again"] = c.again
		}
		if c.kind == "decimal" {
			columns[c.name]["scale"] = c.scale
		}
	}
	for _, x := range t.indexes {
		indexes[x.name] = given(doc{"columns": x.columns, "unique": x.unique, "renamed_from": x.oldName, "where": x.where})
	}
	for _, r := range t.references {
		target := s.tables[slices.IndexFunc(s.tables, func(t *table) bool { return t.id == r.target })].name
		if c := columns[r.name]; c != nil {
			maps.Copy(c, given(doc{"references": target, "on_delete": r.action}))
		} else {
			references[r.name] = given(doc{"columns": r.columns, "table": target, "on_delete": r.action})
		}
	}
	return given(doc{"columns": columns, "key": t.key, "indexes": indexes, "checks": append([]any{}, t.checks...), "references": references,
		"expires": t.expires, "renamed_from": t.oldName})
}

// zoneNames are the zones that every schema declares.
func zoneNames() (names []string) {
	for _, quoted := range leaves["zone"] {
		names = append(names, strings.Trim(quoted, "'"))
	}
	return names
}

func (s *schemaDoc) text() string {
	tables, procedures, functions := doc{wide: wideTable}, doc{}, doc{}
	for _, t := range s.tables {
		tables[t.name] = s.tableDoc(t)
	}
	for _, p := range s.procedures {
		procedures[p.name] = given(doc{"params": typesOf(p.params), "steps": p.body["steps"], "return": p.body["return"], "private": p.private, "renamed_from": p.oldName})
	}
	for _, f := range append([]function{s.ofRows}, s.declared...) {
		var params []string // in their order
		for _, p := range f.params {
			params = append(params, strings.TrimSuffix(text(typesOf([]param{p}))[1:], "}"))
		}
		functions[f.name] = doc{"params": json.RawMessage("{" + strings.Join(params, ",") + "}"), "expr": f.expr}
	}
	if s.hidesHex {
		functions["hex"] = doc{"params": []doc{{"b": "bytes"}}, "expr": "'00' + .hex(b)"}
	}
	return text(doc{"tables": tables, "procedures": procedures, "functions": functions, "schedules": s.schedules, "time_zones": zoneNames(),
		"topics": doc{"orders": doc{"value": order.declared()}, "log": doc{}}})
}

// typesOf returns the declarations of params.
func typesOf(params []param) doc {
	d := doc{}
	for _, p := range params {
		name := p.name
		if p.optional {
			name += "?"
		}
		d[name] = p.declared()
	}
	return d
}

func (p param) declared() any {
	switch {
	case p.kind == "object":
		return typesOf(p.fields)
	case p.kind[0] == '[' && p.fields != nil:
		return []any{typesOf(p.fields)}
	case p.kind[0] == '[':
		return []any{p.kind[1 : len(p.kind)-1]}
	}
	return p.kind
}
