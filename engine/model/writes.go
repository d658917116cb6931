package model

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
)

// assign evaluates columns in byte order of their names. Those that a row lacks get their default
// or null, but sequences stay open.
func (x *run) assign(t *Table, row *Object, given map[string]any, s *scope) {
	first := map[string]any{}
	var repeated []string // under the old and the new name
	for _, name := range sortedNames(given) {
		if _, ok := first[t.present(name)]; ok {
			repeated = append(repeated, name)
		} else {
			first[t.present(name)] = given[name]
		}
	}
	for _, name := range sortedNames(t.columns) {
		c := t.columns[name]
		e, isGiven := first[name]
		switch _, has := row.Fields[name]; {
		case isGiven:
			row.Fields[name] = x.value(e, c.Type, s)
		case !has && c.computed != "":
			row.Fields[name] = nil
		case !has && c.isRandom():
			x.drawn++
			x.countIf(x.drawn > 1, "several random defaults")
			row.Fields[name] = x.randomDefault(c, x.drawn)
		case !has && !c.sequence:
			row.Fields[name] = x.value(c.byDefault, c.Type, &scope{})
		}
	}
	for _, name := range repeated {
		c := t.columns[t.present(name)]
		x.count("column written under both names")
		if !equal(x.value(given[name], c.Type, s), row.Fields[c.name]) {
			fail("invalid", c.oldName+" and "+c.name+" are the same column of "+t.name+" and were given different values; write only "+c.name)
		}
	}
}

func (c *column) isRandom() bool {
	return strings.Contains(str(c.byDefault), "tx.uuid") || strings.Contains(str(c.byDefault), "tx.random")
}

// randomDefault evaluates a default with values that no other use gets.
func (x *run) randomDefault(c *column, use int) any {
	x.tx.column = fmt.Sprint(c.name, "/", use)
	defer func() { x.tx.column = "" }()
	return x.value(c.byDefault, c.Type, &scope{})
}

// number gives the open ones of some columns their number, which a replaced row keeps.
func (x *run) number(t *Table, columns []string, row, old *Object) {
	for _, name := range columns {
		switch _, has := row.Fields[name]; {
		case has:
		case old != nil && old.Fields[name] != nil:
			x.count("sequence kept by upsert")
			row.Fields[name] = old.Fields[name]
		case t.counters[name] == math.MaxInt64:
			x.count("sequence exhausted")
			fail("evaluation_error", "the sequence "+t.name+"."+name+" has reached the largest int; to restart it, remove the rows with such numbers, and apply the schema without the sequence and then with it")
		default:
			x.count("sequence")
			x.countIf(x.tx.call > 0, "sequence in a call")
			row.Fields[name] = t.counters[name] + 1
		}
	}
}

// put is insert, and upsert with a whole row.
func (x *run) put(t *Table, b map[string]any, replace bool) {
	row := t.newRow()
	x.assign(t, row, object(b["row"]), nil)
	x.number(t, t.key, row, nil)
	key := t.keyOfRow(row)
	old := x.row(t, key)
	if old != nil && !replace {
		fail("already_exists", "the row "+keyText(key)+" is in "+t.name+" already")
	}
	x.write(t, row, old, b["as"])
}

// set is update, and upsert with set.
func (x *run) set(t *Table, b map[string]any, create bool) {
	key := x.key(t, b)
	old, row := x.row(t, key), t.newRow()
	s := x.scope.with("row", nil, t.rowType)
	switch {
	case old != nil:
		row, s.val = old.clone(), old
	case !create:
		fail("not_found", "no row "+keyText(key)+" in "+t.name)
	default:
		for i, c := range t.key {
			row.Fields[c] = key[i]
		}
	}
	x.assign(t, row, object(b["set"]), s)
	x.write(t, row, old, b["as"])
}

// write stores a row if everything that its table declares allows it.
func (x *run) write(t *Table, row, old *Object, as any) {
	x.number(t, sortedNames(t.columns), row, old)
	row.Fields["_revision"] = x.tx.revision
	size := 0
	for _, v := range row.Fields {
		size += 8
		switch v := v.(type) {
		case string:
			size += len(v)
		case Bytes:
			size += len(v)
		}
	}
	spend(&x.bytesWritten, size, maxBytes)
	x.validate(t, row, old)
	for _, name := range sortedNames(t.indexes) {
		switch other := x.clash(t, t.indexes[name], row); {
		case other == nil:
		case t.expired(other, x.tx.now):
			x.count("unique value of an expired row")
			delete(t.rows, keyOf(t.keyOfRow(other)))
		default:
			reject("unique_violation", "another row of "+t.name+" has the same values in the unique index "+name, row, t.indexes[name].columns)
		}
	}
	if t.store(row); old == nil {
		x.inserted = append(x.inserted, place{t, t.keyOfRow(row)})
	}
	x.checkReferences(t, row, old)
	x.bind(as, row, t.rowType)
}

// validate gives decimals their scale, computes columns, and applies the rules that concern one row alone.
func (x *run) validate(t *Table, row, old *Object) {
	for _, name := range sortedNames(t.columns) {
		v, code, problem := x.fit(t.columns[name], row.Fields[name])
		if code != "" {
			reject(code, t.name+"."+problem, row, []string{name})
		}
		row.Fields[name] = v
	}
	x.compute(t, row, old)
	for _, name := range sortedNames(t.indexes) {
		x.indexes(t, t.indexes[name], row) // it may fail
	}
	for _, c := range t.checks {
		x.check(t, c, row)
	}
}

// fit returns a value as its column stores it, or why it can't.
func (x *run) fit(c *column, v any) (_ any, code, problem string) {
	if d, ok := v.(Decimal); ok {
		switch d.scale = c.scale; {
		case !d.exact():
			x.count("decimal needs rounding")
			return nil, "evaluation_error", fmt.Sprintf("%s has the scale %d, and the value needs rounding; use round(x, %[2]d, 'half_even') or another mode", c.name, c.scale)
		case d.tooLong():
			x.count("decimal too long for its column")
			return nil, "evaluation_error", fmt.Sprintf("%s has room for %d digits before the point, and the value has more", c.name, maxDigits-c.scale)
		}
		v = d
	}
	if v != nil && c.oneOf != nil && !in(v, c.oneOf).(bool) {
		return nil, "one_of_violation", c.name + " must be one of " + listed(c.oneOf)
	}
	return v, "", ""
}

// holds evaluates a condition of a row. A comparison with a null column fails as a null does.
func (x *run) holds(t *Table, expr string, row *Object) bool {
	e := &evaluator{run: x, unknown: true}
	return conform(e.eval(x.g.source.tree(expr), &scope{name: "row", val: row, static: t.rowType}), typeBool).(bool)
}

var columnInCheck = regexp.MustCompile(`\brow\.([a-z]\w*)`)

// check fails if a row does not satisfy a check. If the check meets a null, the row
// passes.
func (x *run) check(t *Table, c check, row *Object) {
	s := &scope{name: "row", val: row, static: t.rowType}
	holds, abort := try(func() bool { return x.holds(t, c.expr, row) })
	switch {
	case abort != nil && abort.null:
	case abort != nil:
		panic(abort)
	case !holds:
		x.failWithOwn(c.code, c.message, s)
		var named []string
		for _, match := range columnInCheck.FindAllStringSubmatch(c.expr, -1) {
			if name := t.present(match[1]); !slices.Contains(named, name) {
				named = append(named, name)
			}
		}
		reject(c.code, "the row of "+t.name+" does not satisfy "+c.expr, row, named)
	}
}
