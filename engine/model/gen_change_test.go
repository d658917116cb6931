package model_test

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
)

// change is a new schema. Its only change to data has a name, so that the tests can count it.
type change struct {
	*gen
	*schemaDoc
	name string
	t    *table // the one to change
}

const addsSequence, addsReference = "add a sequence", "add a reference"

// changes each report whether they could be made.
var changes = map[string]func(*change) bool{
	"add a table": func(c *change) bool {
		if len(c.tables) > 3 {
			return false
		}
		c.addTable(c.schemaDoc)
		return true
	},
	"add a column": func(c *change) bool {
		c.t.columns = append(c.t.columns, c.newColumn(c.schemaDoc, true))
		return true
	},
	"add an index":  func(c *change) bool { return c.addIndex(c.schemaDoc, c.t) },
	"add a check":   func(c *change) bool { c.addCheck(c.t); return true },
	addsReference:   func(c *change) bool { return c.addReference(c.schemaDoc, c.t, false) },
	"add an expiry": func(c *change) bool { return c.addExpiry(c.schemaDoc, c.t) },
	addsSequence: func(c *change) bool {
		return c.edit(column.mayCount, func(col *column) { col.sequence = true })
	},
	"one_of": func(c *change) bool { return c.edit(column.mayList, c.addOneOf) },
	"default": func(c *change) bool {
		return c.edit(func(col column) bool { return !col.sequence && col.oneOf == nil && !col.isComputed() }, func(col *column) {
			col.byDefault = pick(c.gen, []any{c.defaultOf(col.kind, false), nil})
		})
	},
	"scale": func(c *change) bool {
		return c.edit(func(col column) bool { return col.kind == "decimal" && !slices.Contains(c.t.key, col.name) },
			func(col *column) { col.scale = pick(c.gen, scales) })
	},
	"function": func(c *change) bool {
		i := c.upTo(len(c.declared) - 1)
		c.declared[i].expr = c.functionBody(c.declared[i], c.declared[:i])
		return true
	},
	"compute a column": func(c *change) bool {
		col := c.newColumn(c.schemaDoc, false)
		col.from = c.from(col.kind)
		c.t.columns = append(c.t.columns, col)
		return true
	},
	"add a computed column": func(c *change) bool { return c.addComputed(c.schemaDoc, c.t) },
	"change a computed column": func(c *change) bool {
		c.inputs(c.t)
		return c.edit(column.isComputed, func(col *column) { col.computed = c.expr(col.kind, 1) })
	},
	"store a computed column": func(c *change) bool {
		return c.edit(column.isComputed, func(col *column) { col.computed = "" })
	},
	"where of an index": func(c *change) bool {
		if len(c.t.indexes) == 0 {
			return false
		}
		c.t.indexes[c.upTo(len(c.t.indexes)-1)].where = pick(c.gen, []string{c.condition(c.t), ""})
		return true
	},
	"convert a column": (*change).convert,
	"rename":           (*change).rename,
	"drop":             (*change).drop,
}

var changeNames = slices.Sorted(maps.Keys(changes))

// mutate returns a schema with one change to its data, sometimes beside a rename, and with new procedures.
func (g *gen) mutate(old *schemaDoc) *change {
	c := &change{gen: g, schemaDoc: old.clone()}
	g.functions = c.declared
	for tries := 0; c.t == nil || !changes[c.name](c); tries++ {
		if c.t = evenly(g, c.tables); tries%4 == 0 {
			c.name = evenly(g, changeNames)
		}
	}
	if other := evenly(g, c.tables); c.name != "rename" && c.name != "add a table" && other != c.t && g.one(3) {
		c.t = other
		c.rename()
	}
	for _, t := range c.tables { // a from that has run goes and returns, as in rollbacks
		for i := 0; t != c.t && c.name == "add a column" && i < len(t.columns); i++ {
			t.columns[i].hidesFrom = !t.columns[i].hidesFrom
		}
	}
	g.addProcedures(c.schemaDoc)
	return c
}

// edit changes one of the columns that qualify.
func (c *change) edit(qualifies func(column) bool, edit func(*column)) bool {
	for _, i := range c.rng.Perm(len(c.t.columns)) {
		if qualifies(c.t.columns[i]) {
			edit(&c.t.columns[i])
			return true
		}
	}
	return false
}

func (c *change) from(kind string) string {
	c.onlyRow("old", c.t)
	return c.expr(kind, 1)
}

func (c *change) convert() bool {
	return c.edit(func(col column) bool { return !slices.Contains(c.t.key, col.name) && !col.isComputed() }, func(col *column) {
		next := *col
		if c.one(2) && !c.t.needs(col.name) && !c.t.feeds(*col) {
			next = c.newColumn(c.schemaDoc, false)
			next.name, next.oldName = col.name, col.oldName
			c.t.indexes, c.t.checks = nil, nil
		}
		next.from, next.again, next.hidesFrom = c.from(next.kind), col.again+1, false
		next.sequence = false
		*col = next
	})
}

// rename gives new names to a column, and perhaps to its table and its indexes. Their earlier old
// names end.
func (c *change) rename() bool {
	t := c.t
	if t.oldName = ""; c.one(2) {
		t.oldName, t.name = t.name, c.newName("t")
	}
	col := &t.columns[c.upTo(len(t.columns)-1)]
	was, is := col.name, c.newName(col.name[:1])
	if col.oldName != "" {
		retired := regexp.MustCompile(`\brow\.` + col.oldName + `\b`)
		for i, k := range t.checks {
			t.checks[i] = json.RawMessage(retired.ReplaceAllString(text(k), "row."+was))
		}
		for i, k := range t.columns {
			t.columns[i].computed = retired.ReplaceAllString(k.computed, "row."+was)
		}
		for i, x := range t.indexes {
			t.indexes[i].where = retired.ReplaceAllString(x.where, "row."+was)
		}
	}
	col.oldName, col.name = was, is
	renamed := func(names ...string) []string {
		if i := slices.Index(names, was); i >= 0 {
			return slices.Replace(slices.Clone(names), i, i+1, is)
		}
		return names
	}
	t.key, t.expires = renamed(t.key...), renamed(t.expires)[0]
	for i, x := range t.indexes {
		t.indexes[i] = indexed{c.newName("x"), x.name, renamed(x.columns...), x.unique, x.where}
	}
	for i, r := range t.references {
		t.references[i] = reference{renamed(r.name)[0], r.action, renamed(r.columns...), r.target}
	}
	return true
}

func (c *change) drop() bool {
	t := c.t
	switch last := len(t.columns) - 1; c.upTo(4) {
	case 0:
		t.indexes = nil
	case 1:
		t.checks, t.expires = nil, ""
	case 2:
		t.references = nil
	case 3:
		if last <= len(t.key) || t.needs(t.columns[last].name) || t.feeds(t.columns[last]) {
			return false
		}
		t.columns, t.indexes, t.checks = t.columns[:last], nil, nil
	default:
		if len(c.tables) == 1 || c.isTarget(t) {
			return false
		}
		c.tables = slices.DeleteFunc(c.tables, func(x *table) bool { return x == t })
	}
	return true
}
