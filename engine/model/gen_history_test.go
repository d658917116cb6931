package model_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

var (
	columnKinds = append(slices.Clone(scalars), "json")
	paramKinds  = append(slices.Clone(columnKinds), "object", "[int]", "[decimal]", "[object]", "[string]", "[double]")
)

func (g *gen) newParam(name string) param {
	p := param{name: name, kind: pick(g, paramKinds), optional: g.one(4)}
	if strings.Contains(p.kind, "object") {
		p.optional = false
		for j := range 1 + g.upTo(2) {
			p.fields = append(p.fields, param{name: fmt.Sprint("f", j), kind: pick(g, columnKinds), optional: g.one(3)})
		}
	}
	return p
}

func (g *gen) newParams() (params []param) {
	for i := range 1 + g.upTo(3) {
		params = append(params, g.newParam(fmt.Sprint("p", i)))
	}
	return params
}

// addProcedures replaces the procedures and schedules. Most keep their params, so that delayed calls still fit.
func (g *gen) addProcedures(s *schemaDoc) {
	old := slices.DeleteFunc(s.procedures, func(p *procedure) bool { return p.name[0] != 'p' })
	s.procedures = nil
	for _, t := range s.tables {
		s.procedures = append(s.procedures, simple("upsert", t), simple("insert", t), simple("delete", t))
	}
	for i := range 2 + g.upTo(4) {
		p := &procedure{name: fmt.Sprint("p", i), params: g.newParams(), reads: g.one(4), private: i != 1 && g.one(5)}
		if i < len(old) && !g.one(3) {
			p.params = old[i].params
		}
		p.body = g.newProgram(&writer{schema: s, reads: p.reads, steps: 8}, p.params)
		s.procedures = append(s.procedures, p)
	}
	g.addSchedules(s)
	s.procedures = append(s.procedures, g.formula("money", []string{"decimal", "decimal"}, moneyForms),
		g.formula("calendar", []string{"date", "timestamp"}, calendarForms), g.churn(s, "churn"), g.churn(s, "stir"), g.tally(s, "tally"))
	s.procedures = append(append(s.procedures, g.handOver(s)...), g.worker(s))
}

// simple returns a procedure of one step, with columns as its params. An insert leaves out those
// that fill themselves.
func simple(step string, t *table) *procedure {
	p := &procedure{name: step + "_" + t.name, table: t}
	if t.oldName != "" {
		p.oldName = step + "_" + t.oldName
	}
	row, key := doc{}, []string{}
	for _, c := range t.columns {
		if c.isComputed() || step == "delete" && !slices.Contains(t.key, c.name) || step == "insert" && (c.sequence || c.byDefault != nil) {
			continue
		}
		row[c.name], key = "params."+c.name, append(key, "params."+c.name)
		p.params = append(p.params, param{name: c.name, kind: c.kind, optional: c.optional, common: t.needs(c.name) || c.oneOf != nil})
	}
	b := doc{"table": t.name, "row": row, "as": "it"}
	if step == "delete" {
		b = doc{"table": t.name, "key": key, "as": "it", "optional": true}
	}
	p.body = doc{"steps": []any{doc{step: b}}, "return": "it"}
	return p
}

func (g *gen) newSchema() *schemaDoc {
	s := &schemaDoc{declared: g.newFunctions(), hidesHex: g.one(2)}
	g.functions = s.declared
	for range 1 + g.upTo(2) {
		g.addTable(s)
	}
	g.addProcedures(s)
	return s
}

// values are values for params, in every form that JSON allows.
var values = map[string][]any{
	"int": {json.Number("1"), json.Number("0"), json.Number("2"), json.Number("-1"), json.Number("3"), json.Number("7"), json.Number("1.0"), json.Number("2e0"), "12",
		"9223372036854775807", "-9223372036854775808", json.Number("9007199254740993")},
	"uint":     {json.Number("1"), json.Number("0"), json.Number("2"), "18446744073709551615", json.Number("9007199254740992"), json.Number("3.0")},
	"double":   {json.Number("1"), json.Number("2.5"), json.Number("-0.0"), json.Number("1e300"), json.Number("0.1"), json.Number("-3")},
	"string":   {"a", "b", "", "ab", "é", "12", "x\n\"", "日本", "😀", "a b", "[", "\u007f\u2028", "Straße", "É"},
	"bool":     {true, false, true},
	"decimal":  {"1.50", json.Number("2"), json.Number("-0.5"), json.Number("19.99"), "0", "10", json.Number("1.250"), json.Number("25e-1"), "-0.00", "-0.005", json.Number("1234567890123456789.01"), "1e37"},
	"date":     {"2026-01-31", "2024-02-29", "2018-11-04", "2026-03-29", "1900-02-28", "0001-01-01", "9999-12-31"},
	"bytes":    {"YQ==", "Yg==", "", "AP8="},
	"duration": {"1.5s", "0s", "-3600s", "90s", "0.000000001s"},
	"timestamp": {"2026-11-23T10:00:00Z", "2026-11-23T10:00:00.123Z", "1969-12-31T23:59:59.5Z", "2024-02-29T12:30:45+02:00",
		"0001-01-01T00:00:00Z", "9999-12-31T23:59:59.999999999Z"},
	"json": {json.Number("1"), "a", nil, true, json.Number("2.5"), json.Number("9007199254740993"), json.Number("1e2"), json.Number("12345678901234567890.5"),
		doc{"a": json.Number("1"), "b": []any{json.Number("2"), nil, "x"}}, []any{json.Number("1"), json.Number("2"), json.Number("3")}, []any{},
		doc{"b": doc{"a": "deep"}, "a": json.Number("9223372036854775807")}, []any{[]any{json.Number("1.5")}, false}, doc{}},
}

// argument returns a value for a param.
func (g *gen) argument(p param) any {
	switch {
	case p.name == "receipt" && len(g.receipts) > 0 && !g.one(10):
		return pick(g, g.receipts)
	case p.common && !g.one(8):
		return pick(g, values[p.kind][:common])
	case p.wild && !g.one(4), p.kind == "decimal" && g.one(12):
		return g.wildValue(p.kind)
	case p.kind == "object":
		return g.arguments(p.fields)
	case p.kind == "[object]":
		l := []any{}
		for range g.upTo(2) {
			l = append(l, g.arguments(p.fields))
		}
		return l
	case p.kind[0] == '[':
		l := []any{}
		for range g.upTo(4) {
			l = append(l, pick(g, values[strings.Trim(p.kind, "[]")]))
		}
		return l
	}
	return pick(g, values[p.kind])
}

func (g *gen) arguments(params []param) doc {
	d := doc{}
	for _, p := range params {
		switch {
		case p.optional && g.one(3):
			if g.one(2) {
				d[p.name] = nil
			}
		default:
			d[p.name] = g.argument(p)
		}
	}
	return d
}

// call returns a transaction that calls a procedure.
func (g *gen) call(p *procedure) doc {
	d := doc{"procedure": g.either(p.name, p.oldName)}
	if len(p.params) > 0 {
		d["params"] = g.arguments(p.params)
	}
	return d
}

// inline returns an inline transaction or a query. The types of its params are inferred
// from JSON if possible.
func (g *gen) inline(s *schemaDoc, reads bool) doc {
	params := g.newParams()
	types := doc{}
	given := doc{}
	for _, p := range params {
		if p.optional || !slices.Contains([]string{"int", "string", "bool", "double", "json"}, p.kind) || g.one(3) {
			types[p.name] = p.declared()
			if p.optional {
				delete(types, p.name)
				types[p.name+"?"] = p.declared()
			}
			given[p.name] = g.argument(p)
			continue
		}
		switch p.kind {
		case "int":
			given[p.name] = pick(g, []json.Number{"1", "0", "2", "-1", "9223372036854775807"})
		case "double":
			given[p.name] = pick(g, []json.Number{"1.0", "0.5", "1e0", "-2.5"})
		case "json":
			given[p.name] = pick(g, []any{[]any{json.Number("1"), json.Number("2.5")}, doc{"a": json.Number("1"), "b": nil}})
		default:
			given[p.name] = g.argument(p)
		}
	}
	d := g.newProgram(&writer{schema: s, reads: reads, inline: true, steps: 8}, params)
	d["params"] = given
	if len(types) > 0 {
		d["types"] = types
	}
	return d
}
