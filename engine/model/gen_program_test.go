package model_test

import (
	"encoding/json"
	"slices"
	"strings"
)

// writer generates the steps of a procedure or an inline transaction.
type writer struct {
	*gen
	schema  *schemaDoc
	reads   bool // read-only, so that it can run as a query
	inline  bool // sent by a client
	steps   int  // remaining number of steps
	loops   []loop
	numbers bool // all its returns are ints or decimals
}

var readingSteps = []string{"get", "require", "let", "if", "scan", "each", "call", "var", "assign", "jump", "each"}
var writingSteps = []string{"insert", "update", "upsert", "upsert set", "insert", "delete", "get", "update", "require", "let", "if", "scan", "each",
	"expect", "emit", "expect_task", "call", "call", "call", "emit", "later", "later", "forget", "var", "assign", "assign", "jump", "jump", "each"}

// bindRow adds a row of a table to the scope.
func (g *gen) bindRow(name string, t *table, nullable bool) {
	for _, c := range t.columns {
		g.paths = append(g.paths, path{src: name + "." + g.either(c.name, c.oldName), kind: c.kind, nullable: c.optional})
	}
	g.paths = append(g.paths, path{src: name + "._revision", kind: "int"}, path{src: name, kind: "row", nullable: nullable})
}

// bindRows adds a list of rows to the scope.
func (g *gen) bindRows(name string, t *table) {
	for _, c := range t.columns {
		g.paths = append(g.paths, path{src: name + "[0]." + c.name, kind: c.kind, nullable: c.optional, fails: true})
		if !c.optional && slices.Contains([]string{"int", "uint", "double", "string", "decimal"}, c.kind) {
			g.paths = append(g.paths, path{src: name + ".map(r, r." + c.name + ")", kind: "[" + c.kind + "]"})
		}
	}
	g.paths = append(g.paths, path{src: "size(" + name + ")", kind: "int"}, path{src: name, kind: "rows"},
		path{src: name + ".exists(r, r._revision == tx.revision)", kind: "bool"})
}

// newProgram generates params, steps and a result.
func (g *gen) newProgram(p *writer, params []param) doc {
	p.gen, g.functions, g.calm = g, p.schema.declared, p.steps > 0 && g.one(2)
	defer func() { g.calm = false }()
	g.paths, g.tx, g.draws = nil, true, !p.reads
	for _, p := range params {
		g.bindParam("params."+p.name, p)
	}
	p.numbers = g.one(6)
	d := doc{"steps": p.block(3, 1+g.upTo(4))}
	if p.numbers {
		d["return"] = p.number()
	} else if !g.one(6) {
		d["return"] = p.result()
	}
	return d
}

func (g *gen) bindParam(src string, p param) {
	switch {
	case p.kind == "object":
		for _, f := range p.fields {
			g.bindParam(src+"."+f.name, f)
		}
	case p.fields != nil:
		g.paths = append(g.paths, path{src: "size(" + src + ")", kind: "int"})
		for _, f := range p.fields {
			if !f.optional && slices.Contains([]string{"int", "uint", "double", "string"}, f.kind) {
				g.paths = append(g.paths, path{src: src + ".map(l, l." + f.name + ")", kind: "[" + f.kind + "]"})
			}
		}
	default:
		g.paths = append(g.paths, path{src: src, kind: p.kind, nullable: p.optional})
		if p.kind == "json" {
			g.paths = append(g.paths, path{src: src + ".a", kind: "json"}, path{src: src + ".b", kind: "json"}, path{src: "dyn(" + src + "[0])", kind: "json"})
		}
	}
}

// result generates the return expression: a value, or several named ones.
func (p *writer) result() any {
	var whole []string
	for _, x := range p.paths {
		if x.kind == "row" || x.kind == "rows" || x.nullable || x.variable {
			whole = append(whole, x.src)
		}
	}
	any := func() string {
		if len(whole) > 0 && p.one(2) {
			return pick(p.gen, whole)
		}
		return p.expr(pick(p.gen, resultKinds), 2)
	}
	switch p.upTo(3) {
	case 0:
		return any()
	case 1:
		return "{'a': " + any() + ", 'b': " + any() + "}"
	case 2:
		return "[" + any() + ", " + any() + ", " + any() + "]"
	}
	return "{'z': " + any() + ", 'é': [" + any() + "], 'B': " + any() + "}"
}

var resultKinds = []string{"int", "decimal", "string", "date", "bool", "[decimal]", "double", "json", "uint", "[int]", "[string]", "{int}", "bytes", "timestamp", "duration", "[double]", "[uint]"}

// block generates a list of steps.
func (p *writer) block(depth, n int) []any {
	steps := []any{}
	for range n {
		if p.steps--; p.steps >= 0 {
			steps = append(steps, p.step(depth))
		}
	}
	return steps
}

func (p *writer) step(depth int) doc {
	kinds := writingSteps
	if p.reads {
		kinds = readingSteps
	}
	for {
		kind := evenly(p.gen, kinds)
		if depth == 0 && (kind == "if" || kind == "each" || kind == "jump") || strings.HasPrefix(kind, "expect") && p.calm {
			continue
		}
		t := evenly(p.gen, p.schema.tables)
		if l := p.rowLoop(); l.table != nil && !p.one(3) {
			t = l.table
		}
		switch kind {
		case "var":
			return p.declare()
		case "assign":
			return p.assign()
		case "jump":
			return p.jumpIf(depth)
		case "get", "delete":
			return p.get(kind, t)
		case "insert", "upsert":
			return p.insert(kind, t)
		case "update", "upsert set":
			return p.update(kind, t)
		case "require":
			return doc{kind: p.require()}
		case "let":
			return doc{kind: p.let()}
		case "if":
			return doc{kind: p.branches(depth)}
		case "each":
			return doc{kind: p.each(depth)}
		case "scan":
			return doc{kind: p.scan(t)}
		case "expect":
			return doc{kind: doc{"table": p.either(t.name, t.oldName), "key": p.key(t), "revision": p.revision()}}
		case "expect_task":
			b := evenly(p.gen, []doc{{"task": pick(p.gen, taskNames)}, {"task_expr": p.fill("<bool> ? 'sweep' : <string>", 0)}})
			b["epoch"] = pick(p.gen, []any{1, 2, 3, p.expr("int", 1)})
			return doc{kind: b}
		case "emit":
			return doc{kind: p.emit()}
		case "forget":
			return doc{kind: p.forget()}
		case "call":
			if callee := p.callee(); callee != nil {
				return doc{kind: p.callStep(callee)}
			}
		case "later":
			if callee := p.callee(); callee != nil {
				return doc{kind: p.later(callee)}
			}
		}
	}
}

// key generates a key, usually of an existing row.
func (p *writer) key(t *table) []any {
	var k []any
	own := p.rowLoop().table == t && p.one(2)
	for _, name := range t.key {
		if own {
			k = append(k, p.rowLoop().as+"."+name)
		} else {
			k = append(k, p.keyValue(t.column(name).kind))
		}
	}
	return k
}

func (p *writer) keyValue(kind string) any {
	if p.one(5) {
		return p.expr(kind, 1)
	}
	if (kind == "int" || kind == "decimal") && p.one(2) {
		return pick(p.gen, []json.Number{"1", "2", "0", "-1", "1.0", "2e0"})
	}
	return p.commonLeaf(kind)
}

// given generates the value of a column: an expression or a literal.
func (p *writer) given(t *table, c column) any {
	switch {
	case c.optional && p.one(5):
		return nil
	case c.optional && p.one(4):
		return p.nullable(c.kind, 1)
	case c.name == t.expires && p.one(2):
		return pick(p.gen, expiries)
	case t.needs(c.name) || c.oneOf != nil:
		return p.keyValue(c.kind)
	case p.one(5):
		switch c.kind {
		case "int":
			return pick(p.gen, []json.Number{"1", "7", "-3", "5.0", "1e3"})
		case "uint":
			return json.Number("7")
		case "double", "decimal":
			return pick(p.gen, []json.Number{"1", "2.5", "-0.125"})
		case "bool":
			return true
		case "json":
			return pick(p.gen, []any{json.Number("5"), json.Number("2.5"), true})
		}
	}
	return p.expr(c.kind, 2)
}

func (p *writer) get(kind string, t *table) doc {
	b := doc{"table": p.either(t.name, t.oldName), "key": p.key(t)}
	optional := !p.one(4)
	if optional {
		b["optional"] = true
		if i := p.upTo(len(t.key) - 1); p.one(3) {
			b["key"].([]any)[i] = evenly(p.gen, []any{nil, p.nullable(t.column(t.key[i]).kind, 1)})
		}
	}
	if !p.one(4) {
		name := p.fresh()
		b["as"] = name
		p.bindRow(name, t, optional)
	}
	return doc{kind: b}
}

func (p *writer) as(b doc, t *table) {
	if p.one(2) {
		name := p.fresh()
		b["as"] = name
		p.bindRow(name, t, false)
	}
}

func (p *writer) insert(kind string, t *table) doc {
	row := doc{}
	for _, c := range t.columns {
		switch {
		case c.sequence && !p.one(4), c.isComputed() && !p.one(8):
		case slices.Contains(t.key, c.name):
			row[c.name] = p.keyValue(c.kind)
		case !c.optional && c.byDefault == nil || p.one(2):
			row[c.name] = p.given(t, c)
		}
	}
	b := doc{"table": p.either(t.name, t.oldName), "row": p.withOldNames(t, row)}
	p.as(b, t)
	return doc{kind: b}
}

// withOldNames gives some columns under their old name, or under both.
func (p *writer) withOldNames(t *table, given doc) doc {
	for _, c := range t.columns {
		if v, ok := given[c.name]; ok && c.oldName != "" && !p.one(3) {
			// The language doesn't say whether a difference or an exhausted sequence is reported first.
			if given[c.oldName] = v; p.one(3) && !slices.ContainsFunc(t.columns, func(c column) bool { return c.sequence }) {
				given[c.oldName] = p.given(t, c)
			}
			if p.one(2) {
				delete(given, c.name)
			}
		}
	}
	return given
}

func (p *writer) update(kind string, t *table) doc {
	b := doc{"table": p.either(t.name, t.oldName), "key": p.key(t)}
	upsert := kind == "upsert set"
	before := len(p.paths)
	p.bindRow("row", t, upsert)
	set := doc{}
	for _, c := range t.columns {
		switch {
		case slices.Contains(t.key, c.name), c.isComputed():
		case upsert && !c.optional && !c.sequence && c.byDefault == nil || p.one(2):
			set[c.name] = p.given(t, c)
			if upsert && p.one(2) {
				set[c.name] = "row == null ? " + operand(p.expr(c.kind, 0)) + " : row." + c.name
			}
		}
	}
	if len(set) == 0 {
		for _, c := range t.columns {
			if !slices.Contains(t.key, c.name) {
				set[c.name] = p.given(t, c)
				break
			}
		}
	}
	b["set"] = p.withOldNames(t, set)
	p.paths = p.paths[:before]
	p.as(b, t)
	return doc{strings.Fields(kind)[0]: b}
}

func (p *writer) require() doc {
	b := doc{"expr": p.expr("bool", 2), "code": pick(p.gen, []string{"refused", "no_good", "out_of_stock"})}
	if !p.one(4) { // usually succeeds
		b["expr"] = operand(p.expr("bool", 2)) + " || true"
	}
	if p.one(2) {
		b["message"] = p.expr("string", 1)
	}
	return b
}

var taskNames = []string{"sweep", "mow"}

var letKinds = []string{"int", "decimal", "date", "string", "bool", "double", "uint", "[int]", "json", "[string]", "timestamp", "duration", "{int}", "bytes", "[double]", "[uint]"}

func (p *writer) let() doc {
	b := doc{}
	var bound []path
	for range 1 + p.upTo(1) {
		name, kind := p.fresh(), pick(p.gen, letKinds)
		b[name] = p.expr(kind, 3)
		if kind == "int" && p.one(4) {
			b[name] = json.Number("5")
		}
		bound = append(bound, path{src: name, kind: kind, loose: true})
	}
	p.paths = append(p.paths, bound...)
	return b
}

// branches generates an if step. Names that both branches bind with the same type are in
// scope after it.
func (p *writer) branches(depth int) doc {
	b := doc{"expr": p.expr("bool", 2)}
	before := len(p.paths)
	name, kind := p.fresh(), pick(p.gen, letKinds)
	both := p.one(2)
	for _, branch := range []string{"then", "else"} {
		if branch == "else" && !both && p.one(2) {
			break
		}
		steps := p.block(depth-1, 1+p.upTo(1))
		if both {
			steps = append(steps, doc{"let": doc{name: p.sure(kind)}})
		}
		b[branch] = steps
		p.paths = p.paths[:before]
	}
	if both {
		p.paths = append(p.paths, path{src: name, kind: kind})
	}
	return b
}

func (p *writer) revision() any {
	switch p.upTo(3) {
	case 0:
		return json.Number("0")
	case 1:
		return "tx.revision - 1"
	case 2:
		return p.expr("int", 1)
	}
	for _, x := range p.paths {
		if strings.HasSuffix(x.src, "._revision") {
			return x.src
		}
	}
	return json.Number("1")
}

// span generates the range of a scan or a loop, with random options.
func (p *writer) span(t *table) doc {
	b := doc{"table": p.either(t.name, t.oldName)}
	columns := slices.Clone(t.key)
	if all := t.allIndexes(); len(all) > 0 && !p.one(3) {
		x := evenly(p.gen, all)
		b["index"] = p.either(x.name, x.oldName)
		columns = slices.Concat(x.columns, t.key)
	}
	value := func(i int) any {
		c := t.column(columns[i])
		if c.optional && p.one(4) {
			return nil
		}
		return p.keyValue(c.kind)
	}
	n := 0
	if p.one(2) {
		var prefix []any
		for n = 0; n < len(columns) && len(prefix) <= p.upTo(1); n++ {
			prefix = append(prefix, value(n))
		}
		n = len(prefix)
		b["prefix"] = prefix
	}
	for _, bound := range []string{"from", "to"} {
		if n < len(columns) && p.one(3) {
			vals := []any{value(n)}
			if n+1 < len(columns) && p.one(2) {
				vals = append(vals, value(n+1))
			}
			b[bound] = vals
		}
	}
	if p.one(2) {
		before := len(p.paths)
		p.bindRow("row", t, false)
		b["where"] = p.expr("bool", 2)
		p.paths = p.paths[:before]
	}
	if p.one(3) {
		b["order"] = pick(p.gen, []string{"asc", "desc", "desc"})
	}
	if p.one(3) {
		b["limit"] = pick(p.gen, []any{json.Number("1"), json.Number("3"), "1 + 1", p.expr("int", 1)})
		b["partial"] = true
	}
	return b
}

func (p *writer) scan(t *table) doc {
	b, name := p.span(t), p.fresh()
	b["as"] = name
	if p.one(4) {
		b["count"] = true
		p.paths = append(p.paths, path{src: name, kind: "int"})
	} else {
		p.bindRows(name, t)
	}
	return b
}
