package model_test

import (
	"encoding/json"
	"slices"
)

var (
	keyKinds = []string{"int", "string", "decimal", "date", "bool", "uint", "bytes", "timestamp"}
	scales   = []int{2, 3, 1, 20}
	expiries = []string{"tx.now + duration('5s')", "tx.now + duration('1s')", "tx.now"}
)

// addTable adds a table with a key of small values, and columns of any type.
func (g *gen) addTable(s *schemaDoc) {
	t := &table{name: s.newName("t")}
	t.id, s.tables = s.made, append(s.tables, t)
	for range 1 + g.mostlyLow(1) {
		c := column{name: s.newName("k"), kind: pick(g, keyKinds), scale: pick(g, scales)}
		t.columns, t.key = append(t.columns, c), append(t.key, c.name)
	}
	for range 1 + g.upTo(3) {
		t.columns = append(t.columns, g.newColumn(s, false))
	}
	for i, c := range t.columns {
		t.columns[i].sequence = c.mayCount() && g.one(2)
	}
	for range g.upTo(min(len(s.tables), 2)) {
		g.addReference(s, t, true)
	}
	if g.one(3) {
		t.columns = append(t.columns, column{name: s.newName("c"), kind: "timestamp", optional: g.one(2), byDefault: pick(g, expiries)})
		g.addExpiry(s, t)
	}
	for range g.mostlyLow(2) {
		g.addComputed(s, t)
	}
	for range g.upTo(2) {
		g.addIndex(s, t)
	}
	for range g.mostlyLow(2) {
		g.addCheck(t)
	}
}

func (g *gen) newColumn(s *schemaDoc, later bool) column {
	c := column{name: s.newName("c"), kind: evenly(g, append([]string{"int", "int", "string", "decimal"}, columnKinds...)), scale: pick(g, scales)}
	switch {
	case g.one(3):
		c.optional = true
	case later || g.one(3):
		c.byDefault = g.defaultOf(c.kind, later)
	}
	if c.mayList() && g.one(5) {
		g.addOneOf(&c)
	}
	return c
}

// mayCount and mayList report whether a column can get a sequence, or one_of.
func (c column) mayCount() bool {
	return c.kind == "int" && c.mayList() && c.oneOf == nil && !c.isComputed()
}

func (c column) mayList() bool {
	return c.byDefault == nil && !c.sequence && slices.Contains([]string{"string", "int", "uint", "decimal", "date"}, c.kind)
}

func (g *gen) addOneOf(c *column) { c.oneOf = values[c.kind][:common-g.mostlyLow(1)] }

func (g *gen) addExpiry(s *schemaDoc, t *table) bool {
	was := t.expires
	for _, c := range t.columns {
		if c.kind == "timestamp" && !s.isTarget(t) {
			t.expires = c.name
		}
	}
	return t.expires != was
}

// addReference refers to any table. Only a new table gets new columns for that.
func (g *gen) addReference(s *schemaDoc, t *table, isNew bool) bool {
	target := evenly(g, s.tables)
	r, optional := reference{name: s.newName("r"), target: target.id}, false
	for _, key := range target.columns[:len(target.key)] {
		i := slices.IndexFunc(t.columns, func(c column) bool {
			return c.kind == key.kind && !c.isComputed() && c.name != key.name && !slices.Contains(r.columns, c.name) && (!isNew || g.one(3))
		})
		if target.expires != "" || i < 0 && !isNew {
			return false
		}
		if i < 0 {
			i = len(t.columns)
			t.columns = append(t.columns, column{name: s.newName("c"), kind: key.kind, scale: pick(g, scales), optional: !g.one(3)})
		}
		r.columns, optional = append(r.columns, t.columns[i].name), optional || t.columns[i].optional
	}
	if target.id > t.id && !optional { // it could close a cycle that no row can enter
		return false
	}
	if r.action = evenly(g, []string{"", "restrict", "cascade", "cascade", "cascade"}); optional && g.one(3) {
		r.action = "set_null"
	}
	if len(r.columns) == 1 && !t.needs(r.columns[0]) && g.one(2) {
		r.name = r.columns[0]
	}
	t.references = append(t.references, r)
	return true
}

// defaultOf returns a default, which can only use tx. Existing rows have no tx.id.
func (g *gen) defaultOf(kind string, later bool) any {
	switch {
	case kind == "decimal":
		return pick(g, []any{g.commonLeaf(kind), json.Number("2.5"), "tx.revision"})
	case kind == "date" && g.one(2):
		return g.fill("date(tx.now, <zone>)", 0)
	case kind == "timestamp" && g.one(2):
		return "tx.now"
	case kind == "string" && later && g.one(2):
		return "tx.uuid(0)"
	case kind == "string" && !later && g.one(2):
		return pick(g, []string{"tx.uuid(0)", "tx.id"})
	case kind == "double" && g.one(2):
		return "tx.random(1)"
	case kind == "int" && g.one(3):
		return "tx.revision"
	}
	if kind == "json" { // except for the last one, which is not valid json
		return pick(g, leaves[kind][:len(leaves[kind])-1])
	}
	return pick(g, leaves[kind])
}

func (g *gen) addIndex(s *schemaDoc, t *table) bool {
	var columns []string
	for _, c := range t.columns {
		if slices.Contains(keyKinds, c.kind) && len(columns) < 2 && (g.one(2) || columns == nil && !slices.Contains(t.key, c.name)) {
			columns = append(columns, c.name)
		}
	}
	if columns != nil {
		x := indexed{name: s.newName("x"), columns: columns, unique: g.one(3)}
		if g.one(2) {
			x.where, x.unique = g.condition(t), g.one(2)
		}
		t.indexes = append(t.indexes, x)
	}
	return columns != nil
}

// onlyRow leaves just the columns of a row in scope. A conversion changes its _revision without a check.
func (g *gen) onlyRow(name string, t *table) {
	g.paths, g.tx, g.draws = nil, false, false
	g.bindRow(name, t, false)
	g.paths = g.paths[:len(t.columns)]
}

func (g *gen) addCheck(t *table) {
	g.onlyRow("row", t)
	c := doc{"expr": g.checkExpr(t), "code": pick(g, []string{"bad", "wrong", "too_much"})}
	if g.one(2) {
		c["message"] = g.expr("string", 1)
	}
	t.checks = append(t.checks, c)
}

// checkExpr returns a condition that most rows satisfy.
func (g *gen) checkExpr(t *table) string {
	if g.one(2) {
		return g.expr("bool", 2) + " || " + operand(g.expr("bool", 1)) + " || " + pick(g, []string{"true", "row._revision > 2"})
	}
	c := pick(g, t.columns)
	if bound, ok := map[string]string{"int": "> -3", "decimal": ">= 0", "uint": "< 1000u", "double": "< 1000.0", "string": "!= 'b'", "bool": "|| true",
		"bytes": "!= b'b'", "duration": "< duration('2h')"}[c.kind]; ok {
		return "row." + c.name + " " + bound
	}
	return g.expr("bool", 1) + " || true"
}
