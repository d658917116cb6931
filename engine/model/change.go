package model

import (
	"cmp"
	"fmt"
	"slices"
)

// Apply replaces the schema in one step, at a time in Unix milliseconds. It returns
// false, and changes nothing, if existing rows violate the new one. The present document
// changes nothing either.
func (g *Group) Apply(doc []byte, millis int64) bool {
	g.advance(millis)
	return g.activate(g.readSchema(doc))
}

func (g *Group) activate(s *schema) bool {
	if s.text == g.schema.text {
		return true
	}
	tables, ok := g.next(s)
	if !ok {
		return false
	}
	g.schema, g.tables = s, tables
	g.declare(object(s.doc["schedules"]))
	g.Revision++
	return true
}

// Begin begins a change that must check rows. From here on, the model records whether the
// rows have violated it at any time.
func (g *Group) Begin(doc []byte, millis int64) {
	g.advance(millis)
	g.pending, g.broken, g.highest = g.readSchema(doc), false, map[string]int64{}
	g.watch()
}

// watch checks whether the rows conform to the change in progress.
func (g *Group) watch() {
	if g.pending != nil && !g.broken {
		tables, ok := g.next(g.pending)
		g.broken = !ok
		for _, t := range tables {
			for column, n := range t.counters {
				g.highest[t.name+"."+column] = max(g.highest[t.name+"."+column], n)
			}
		}
	}
}

// Settle takes the engine's counter of a sequence after Finish, and returns whether that is
// possible. A new one has seen all present values, and perhaps those that went during the change.
func (g *Group) Settle(table, column string, last int64) bool {
	counters := g.tables[table].counters
	least := counters[column]
	counters[column] = last
	return least <= last && last <= g.highest[table+"."+column]
}

// Finish ends the change in progress with the engine's result: applied or abandoned. It
// returns whether that result is possible. If the change was applied, the rows must
// conform to it now. If it was abandoned, they must have violated it at some time, even
// if that was undone later.
func (g *Group) Finish(millis int64, applied bool) bool {
	g.advance(millis)
	s, broken := g.pending, g.broken
	g.pending = nil
	if applied {
		return g.activate(s)
	}
	return broken
}

// next returns the tables with another schema. ok is false if a row violates it. Expired rows count
// until they are removed.
func (g *Group) next(s *schema) (tables map[string]*Table, ok bool) {
	x := &run{g: g, schema: s, tx: &tx{revision: g.Revision + 1, now: g.now(), due: g.now()}}
	next := state{tables: map[string]*Table{}}
	for name, v := range object(s.doc["tables"]) {
		t := readTable(name, object(v))
		next.tables[name], t.identity = t, fmt.Sprint(name, " of ", g.Revision)
		if old := cmp.Or(g.tables[name], g.tables[t.oldName]); old != nil {
			t.identity = old.identity
			if _, abort := try(func() any { x.carryOver(old, t); return nil }); abort != nil {
				return nil, false
			}
		}
	}
	for _, t := range next.tables {
		for _, row := range t.rows {
			for _, ix := range t.indexes {
				if x.clash(t, ix, row) != nil {
					return nil, false
				}
			}
			for _, r := range t.references {
				if r.dangles(row, next.table(r.target)) {
					return nil, false
				}
			}
		}
	}
	return next.tables, true
}

// carryOver copies rows to the new version of their table. They get a new _revision if a column is
// converted, computed anew or dropped.
func (x *run) carryOver(old, t *Table) {
	sources, revised := map[string]func(*Object) any{}, false
	for name, c := range t.columns {
		was := cmp.Or(old.columns[name], old.columns[c.oldName])
		if was != nil {
			c.history = append(slices.Clip(was.history), was.from+was.again)
		}
		switch {
		case c.computed != "":
			sources[name], revised = func(*Object) any { return nil }, revised || was == nil || was.scale != c.scale || !x.sameFormula(old, t, was, c)
		case c.from != "" && !slices.Contains(c.history, c.from+c.again):
			sources[name], revised = func(row *Object) any { return x.convert(c, was, old, row) }, true
		case was != nil:
			sources[name], revised = func(row *Object) any { return row.Fields[was.name] }, revised || was.scale != c.scale
		case c.isRandom():
			sources[name], revised = func(row *Object) any { return x.drawFor(c, old, row) }, true
		default:
			sources[name] = func(*Object) any { return x.value(c.byDefault, c.Type, nil) }
		}
		if was != nil && c.sequence {
			t.counters[name] = old.counters[was.name]
		}
	}
	for name := range old.columns {
		revised = revised || t.columns[t.present(name)] == nil
	}
	for _, before := range old.sorted(nil) {
		row := t.newRow()
		row.Fields["_revision"] = before.Fields["_revision"]
		for _, name := range sortedNames(sources) {
			row.Fields[name] = sources[name](before)
		}
		if x.validate(t, row, nil); revised {
			row.Fields["_revision"] = x.tx.revision
		}
		t.store(row)
	}
}

// drawFor gives an existing row its own value of a new column.
func (x *run) drawFor(c *column, old *Table, row *Object) any {
	x.count("random default of an existing row")
	x.tx.id, x.tx.seed = old.name+JSON(List(old.keyOfRow(row))), x.g.ChangeSeed
	return x.randomDefault(c, 0)
}

// convert evaluates a column's from. If that meets a null, an optional column without a value
// becomes null.
func (x *run) convert(c, was *column, old *Table, row *Object) any {
	v, abort := try(func() any { return x.value(c.from, c.Type, &scope{name: "old", val: row, static: old.rowType}) })
	if abort != nil && !(abort.null && c.Optional && (was == nil || row.Fields[was.name] == nil)) {
		panic(abort)
	}
	return v
}
