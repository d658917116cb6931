package model_test

import (
	"fmt"
	"strings"
	"time"

	"lockstep/engine/model"
)

type function struct {
	name, kind, expr string
	params           []param
}

// newFunctions returns functions that may use the earlier ones.
func (g *gen) newFunctions() (all []function) {
	for i := range 1 + g.upTo(3) {
		f := function{name: fmt.Sprint("f", i), kind: pick(g, []string{"int", "bool", "decimal", "string", "date", "json", "[int]"})}
		for j := range g.upTo(3) { // against the order of their names
			f.params = append(f.params, g.newParam(fmt.Sprint("a", 9-j)))
		}
		f.expr = g.functionBody(f, all)
		all = append(all, f)
	}
	return all
}

func (g *gen) functionBody(f function, earlier []function) string {
	inner := &gen{rng: g.rng, functions: earlier}
	for _, p := range f.params {
		inner.bindParam(p.name, p)
	}
	return inner.expr(f.kind, 2)
}

func (g *gen) callFunction(f function, depth int) string {
	var args []string
	for _, p := range f.params {
		args = append(args, g.exprFor(p, depth))
	}
	return f.name + "(" + strings.Join(args, ", ") + ")"
}

// exprFor generates an expression that fits a param.
func (g *gen) exprFor(p param, depth int) string {
	switch {
	case p.kind == "[object]":
		p.kind = "object"
		return "[" + g.exprFor(p, 0) + "]"
	case p.kind == "object":
		var fields []string
		for _, f := range p.fields {
			if !f.optional || fields == nil || g.one(2) {
				fields = append(fields, "'"+f.name+"': "+g.exprFor(f, 0))
			}
		}
		return "{" + strings.Join(fields, ", ") + "}"
	case p.optional && g.one(4):
		return g.nullable(p.kind, 0)
	case p.common && !g.one(5):
		return g.commonLeaf(p.kind)
	case p.kind == "decimal" && g.one(5):
		return g.expr("int", 0)
	}
	return g.expr(p.kind, depth)
}

// invoke adds a procedure's name and its params to a step or a schedule.
func (g *gen) invoke(b doc, field string, p *procedure) doc {
	given := doc{}
	for _, x := range p.params {
		if !x.optional || !g.one(3) {
			given[x.name] = g.exprFor(x, g.upTo(1))
		}
	}
	b[field], b["params"] = g.either(p.name, p.oldName), given
	return b
}

// callee returns one of the procedures so far, so that none is recursive. Inline steps rarely try
// a private one.
func (p *writer) callee() *procedure {
	all := p.schema.procedures
	for range 5 {
		if x := evenly(p.gen, all); (x.reads || !p.reads) && (!x.private || !p.inline || p.one(3)) {
			return x
		}
	}
	return nil
}

func (p *writer) callStep(callee *procedure) doc {
	b := p.invoke(doc{}, "procedure", callee)
	if callee.body["return"] != nil && !p.one(4) {
		name := p.fresh()
		b["as"] = name
		p.paths = append(p.paths, path{src: name, kind: "row"}, path{src: "dyn(" + name + ")", kind: "json", loose: true})
	}
	return b
}

func (p *writer) callID() string {
	return pick(p.gen, []string{"'a'", "'b'", "'c'", "'d'", p.expr("string", 1)})
}

func (g *gen) withRetry(b doc) doc {
	if g.one(2) {
		b["retry"] = pick(g, []doc{{"attempts": 3, "after": "1s"}, {"attempts": 2}, {"attempts": 1}})
	}
	return b
}

func (p *writer) later(callee *procedure) doc {
	b := p.withRetry(doc{"id": p.callID()})
	if p.one(4) {
		b["at"], b["run_as"] = p.expr("timestamp", 1), "caller" // without callers, it must change nothing
	} else {
		b["in"] = p.delay()
	}
	return p.invoke(p.maybeShared(b), "call", callee)
}

// maybeShared shares the id of some steps. Without callers, that must change nothing.
func (p *writer) maybeShared(b doc) doc {
	if !p.inline && p.one(4) {
		b["shared"] = true
	}
	return b
}

func (p *writer) delay() string {
	return pick(p.gen, []string{"0s", "1s", "5s", p.expr("duration", 1), "14d"})
}

func (p *writer) forget() doc {
	name := p.fresh()
	b := p.maybeShared(doc{"id": p.callID(), "as": name})
	p.paths = append(p.paths, path{src: name, kind: "bool"})
	return b
}

// Every schema declares two topics. The messages of the first are orders.
var (
	topicNames = []string{"orders", "log"}
	order      = param{kind: "object", fields: []param{{name: "id", kind: "string"}, {name: "total", kind: "decimal"}, {name: "day", kind: "date", optional: true}}}
)

func (p *writer) emit() doc {
	b := doc{"topic": pick(p.gen, topicNames), "value": p.expr(evenly(p.gen, resultKinds), 2)}
	switch {
	case p.one(4) && !p.inline:
		b["topic"] = "undeclared"
		return b
	case b["topic"] == "orders":
		b["value"] = p.exprFor(order, 1)
	}
	if p.one(2) {
		b["key"] = p.exprFor(param{kind: "string", optional: true}, 1)
	}
	if p.one(2) {
		b["delay"] = p.delay()
	}
	return b
}

// formula returns a procedure that only computes with its params, so that many values meet in one operation.
func (g *gen) formula(name string, kinds, forms []string) *procedure {
	p := &procedure{name: name, reads: true}
	for i, kind := range kinds {
		p.params = append(p.params, param{name: fmt.Sprint("p", i), kind: kind, wild: true})
	}
	g.paths = nil
	p.body = doc{"steps": []any{}, "return": strings.ReplaceAll(g.fill(evenly(g, forms), 0), "$", "params.p")}
	return p
}

var (
	moneyForms = []string{"[$0 + $1, $0 - $1]", "$0 * $1", "div($0, $1, <scale>, <mode>)", "[round($0, <scale>, <mode>), $0 < $1, double($1)]",
		// Random digits hardly ever lie in the middle.
		"['half_up', 'half_even', 'half_down'].map(m, [$0, $1].map(d, div(round(d, 0, 'down'), 2, 0, m)))"}
	calendarForms = []string{"[$0.startOfDay(<zone>), $0.weekday(), $0.addMonths(<int>)]", "[$0.at(<clock>, <zone>), <date>.at(<clock>, <zone>)]", "[$0 - date($1, <zone>), $1.format('%j %H:%M:%S', <zone>)]"}
)

// wildValue returns a decimal of any length, or a time in the centuries around ours.
func (g *gen) wildValue(kind string) string {
	if kind == "decimal" {
		digits := fmt.Sprintf("%019d%019d", g.rng.Int64(), g.rng.Int64())[g.upTo(37):]
		return fmt.Sprint(evenly(g, []string{"", "-"}), digits, "e-", g.upTo(len(digits)))
	}
	at := time.Date(1880, 1, g.upTo(100_000), g.upTo(23), 0, 0, 0, time.UTC)
	return at.Format(map[string]string{"date": time.DateOnly, "timestamp": time.RFC3339}[kind])
}

// handOver returns procedures that give whole rows to another one, at once or later, and to a function.
func (g *gen) handOver(s *schemaDoc) []*procedure {
	t := evenly(g, s.tables)
	var fields []param
	for _, c := range t.columns {
		for _, name := range strings.Fields(c.name + " " + c.oldName) {
			fields = append(fields, param{name: name, kind: c.kind, optional: c.optional || g.one(4)})
			if c.kind == "int" && g.one(3) {
				fields[len(fields)-1].kind = "decimal"
			}
		}
	}
	fields = append(fields, param{name: "absent", kind: "int", optional: true})
	s.ofRows = function{name: "narrow", expr: "rows", params: []param{{name: "rows", kind: "[object]", fields: fields[g.upTo(len(fields)-2):]}}}
	take := &procedure{name: "take", reads: true, body: doc{"steps": []any{}, "return": "{'one': params.one, 'all': params.all}"},
		params: []param{{name: "one", kind: "object", fields: fields}, {name: "all", kind: "[object]", fields: fields[g.upTo(len(fields)-2):]}}}
	return []*procedure{{name: "give", reads: true, body: doc{"return": "{'taken': taken, 'narrow': narrow(rows)}", "steps": []any{
		doc{"scan": doc{"table": t.name, "limit": 2, "partial": true, "as": "rows"}},
		doc{"call": doc{"procedure": take.name, "params": doc{"one": "rows[0]", "all": "rows"}, "as": "taken"}},
	}}}, {name: "postpone", body: doc{"return": "{'postponed': size(rows)}", "steps": []any{
		doc{"scan": doc{"table": t.name, "limit": 2, "as": "rows"}},
		doc{"later": doc{"id": "'rows'", "in": "0s", "call": take.name, "params": doc{"one": "rows[0]", "all": "rows"}}},
	}}}, take}
}

// worker returns a procedure that acknowledges a message, and may still abort afterwards.
func (g *gen) worker(s *schemaDoc) *procedure {
	p := &procedure{name: "work", params: []param{{name: "receipt", kind: "string"}}}
	p.body = g.newProgram(&writer{schema: s, steps: 1}, p.params)
	ack := pick(g, []doc{{}, {"consumer": model.Consumer}, {"topic": "orders"}})
	ack["receipt"] = "params.receipt"
	p.body["steps"] = append([]any{doc{"ack": ack}}, p.body["steps"].([]any)...)
	return p
}

func (g *gen) addSchedules(s *schemaDoc) {
	s.schedules = doc{}
	for i := range 2 - g.mostlyLow(1) {
		g.paths, g.tx, g.draws = nil, true, true
		g.calm = g.one(2)
		b, callee := g.withRetry(doc{"every": "1s"}), (&writer{gen: g, schema: s}).callee()
		// The first is mostly over a table, and the second rarely.
		if g.one(8) == (i == 1) {
			t := pick(g, s.tables)
			b["over"] = g.either(t.name, t.oldName)
			g.bindRow("row", t, false)
			g.invoke(b, "call", callee)
			for _, x := range callee.params {
				if params := b["params"].(doc); callee.table == t && g.one(2) {
					delete(params, x.name)
				} else if params[x.name] == nil {
					params[x.name] = nil
				}
			}
		} else {
			g.invoke(b, "call", callee)
		}
		s.schedules[fmt.Sprint("s", i)] = b
	}
	g.calm = false
}
