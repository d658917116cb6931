package model

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Table has a declaration and its rows.
type Table struct {
	name, oldName string
	identity      string // outlasts renames
	columns       map[string]*column
	renamed       map[string]string // the present names of columns by their old ones
	key           []string
	indexes       map[string]indexDef
	checks        []check
	references    map[string]*reference
	expires       string
	rowType       *Type

	rows     map[string]*Object // by keyOf, with the expired ones that are not removed yet
	counters map[string]int64   // the largest number that each sequence has stored
}

type column struct {
	*Type
	name, oldName string
	byDefault     any // an expression as in the document
	from          string
	again         string
	computed      string
	history       []string // each from, with its again, that the values have been through
	scale         int
	oneOf         List
	sequence      bool
}

type indexDef struct {
	columns       []string
	unique        bool
	name, oldName string
	where         string
}

type check struct {
	expr, code string
	message    any
}

func readColumn(name string, doc map[string]any) *column {
	c := &column{Type: &Type{Kind: str(doc["type"]), Optional: truth(doc["optional"])}, name: name, oldName: str(doc["renamed_from"]),
		byDefault: doc["default"], from: str(doc["from"]), again: fmt.Sprint(doc["again"]), sequence: truth(doc["sequence"]),
		computed: str(doc["computed"])}
	if c.Kind == "decimal" {
		c.scale = int(decode(doc["scale"], typeInt).(int64))
	}
	for _, v := range list(doc["one_of"]) {
		v = decode(v, c.Type)
		if d, ok := v.(Decimal); ok {
			v = Decimal{d.rat, c.scale}
		}
		c.oneOf = append(c.oneOf, v)
	}
	return c
}

func readTable(name string, doc map[string]any) *Table {
	t := &Table{name: name, oldName: str(doc["renamed_from"]), key: words(doc["key"]), expires: str(doc["expires"]),
		columns: map[string]*column{}, renamed: map[string]string{}, indexes: map[string]indexDef{}, references: map[string]*reference{},
		rowType: &Type{Kind: "object", Name: name, Fields: map[string]*Type{"_revision": typeInt}},
		rows:    map[string]*Object{}, counters: map[string]int64{}}
	refer := func(name string, columns []string, target, action any) {
		t.references[name] = &reference{name, str(target), cmp.Or(str(action), "restrict"), columns}
	}
	for name, v := range object(doc["columns"]) {
		c := readColumn(name, object(v))
		t.columns[name], t.rowType.Fields[name] = c, c.Type
		if c.oldName != "" {
			t.renamed[c.oldName], t.rowType.Fields[c.oldName] = name, c.Type
		}
		if target := object(v)["references"]; target != nil {
			refer(name, []string{name}, target, object(v)["on_delete"])
		}
	}
	for name, v := range object(doc["references"]) {
		refer(name, words(object(v)["columns"]), object(v)["table"], object(v)["on_delete"])
	}
	for name, v := range object(doc["indexes"]) {
		t.indexes[name] = indexDef{words(object(v)["columns"]), truth(object(v)["unique"]), name, str(object(v)["renamed_from"]), str(object(v)["where"])}
	}
	if t.expires != "" {
		t.indexes["_expires"] = indexDef{columns: []string{t.expires}}
	}
	for _, name := range sortedNames(t.references) {
		if r := t.references[name]; t.orderFor(r) == nil {
			t.indexes["_by_"+name] = indexDef{columns: r.columns}
		}
	}
	for _, v := range list(doc["checks"]) {
		c := object(v)
		t.checks = append(t.checks, check{str(c["expr"]), str(c["code"]), c["message"]})
	}
	return t
}

// present returns the name that a column has now.
func (t *Table) present(name string) string { return cmp.Or(t.renamed[name], name) }

// index returns an index, by its name or its old one.
func (t *Table) index(name string) indexDef {
	for _, ix := range t.indexes {
		if ix.oldName == name {
			return ix
		}
	}
	return t.indexes[name]
}

func (t *Table) newRow() *Object {
	return &Object{Type: t.name, Fields: map[string]any{}, renamed: t.renamed}
}

// keyOf returns a text that identifies a row. The scale of a decimal doesn't matter.
func keyOf(vals []any) string {
	key := slices.Clone(vals)
	for i, v := range key {
		if d, ok := v.(Decimal); ok {
			key[i] = d.rat.String()
		}
	}
	return JSON(List(key))
}

func (t *Table) keyOfRow(row *Object) []any { return row.values(t.key) }

func (t *Table) expired(row *Object, now time.Time) bool {
	at, ok := row.Fields[t.expires].(time.Time)
	return ok && !at.After(now)
}

// live returns a row unless it has expired.
func (t *Table) live(key []any, now time.Time) *Object {
	if row := t.rows[keyOf(key)]; row != nil && !t.expired(row, now) {
		return row
	}
	return nil
}

func (t *Table) store(row *Object) {
	t.rows[keyOf(t.keyOfRow(row))] = row
	for name, c := range t.columns {
		if n, ok := row.Fields[name].(int64); ok && c.sequence {
			t.counters[name] = max(t.counters[name], n)
		}
	}
}

func (t *Table) clone() *Table {
	c := *t
	c.rows, c.counters = maps.Clone(t.rows), maps.Clone(t.counters)
	return &c
}

// compareNullable orders null before everything else.
func compareNullable(a, b any) int {
	if a == nil || b == nil {
		return rank(a != nil) - rank(b != nil)
	}
	o, ok := compare(a, b)
	if !ok {
		panic("a column of two types")
	}
	return o
}

// sorted returns the rows in the order of some columns, then of the key.
func (t *Table) sorted(columns []string) []*Object {
	rows := slices.Collect(maps.Values(t.rows))
	columns = append(slices.Clone(columns), t.key...)
	slices.SortFunc(rows, func(a, b *Object) int {
		for _, c := range columns {
			if o := compareNullable(a.Fields[c], b.Fields[c]); o != 0 {
				return o
			}
		}
		return 0
	})
	return rows
}
