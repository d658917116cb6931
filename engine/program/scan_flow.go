package program

import (
	"maps"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// scanReview finds loops that write once for each row of a scan that grows with its table. With totals,
// it finds the totals of scans with a limit instead.
type scanReview struct {
	totals     *lang.Totals
	schema     *Compiled
	procedures tree.Cursor
	flows      map[*Program]*flow
	reported   map[*tree.Node]bool // nil: nothing is reported
	reads      map[string][]string // by expression, because loops follow the same procedures again
}

// origins are the suspect scans and the params that a value is computed from. A scan has its
// place as its key. A param has its name, and no place.
type origins map[string]tree.Cursor

// flow is how the rows of scans pass through a procedure.
type flow struct {
	*scanReview
	names  map[string]origins // by variable, and by params.name
	loops  map[string]string  // the place of a loop that writes or of a total, by the param that drives it
	result origins

	spreads map[string]spread // by the param that drives it

	// These are only for totals.
	whole    map[*tree.Node]bool   // the scans of which a total needs every row, also in called procedures
	lists    map[*tree.Node]string // by scan: the name of the list that has an element for each of its rows
	counts   map[string]origins    // by variable: the lists whose sizes it is computed from
	sizes    map[string]string     // by variable: the list whose size it is
	returned origins               // the lists whose sizes are in the result
	handled  origins               // the lists that a loop goes through, or that are passed on
}

func (s *scanReview) of(p *Program) *flow {
	if s.flows[p] == nil {
		s.flows[p] = s.follow(s.procedures.Field(p.Name), p.Params)
	}
	return s.flows[p]
}

func (s *scanReview) follow(program tree.Cursor, params []Param) *flow {
	f := &flow{scanReview: s, names: map[string]origins{}, loops: map[string]string{}, result: origins{}, spreads: map[string]spread{}}
	f.whole, f.lists, f.counts = map[*tree.Node]bool{}, map[*tree.Node]string{}, map[string]origins{}
	f.returned, f.handled, f.sizes = origins{}, origins{}, map[string]string{}
	for _, param := range params {
		if param.Type.Kind >= lang.KJSON { // a scalar can't hold rows
			f.names["params."+param.Name] = origins{param.Name: {}}
		}
	}
	f.steps(program.Field("steps"))
	maps.Copy(f.result, f.from(program.Field("return")))
	if f.totals != nil {
		f.resultTotals(program.Field("return"))
	}
	return f
}

// from returns the origins of the elements of an expression.
func (f *flow) from(expr tree.Cursor) origins {
	return f.originsOf(f.schema.env.GrowsWith(written(expr)))
}

func (f *flow) originsOf(reads []string) origins {
	all := origins{}
	for _, read := range reads {
		variable, _, _ := strings.Cut(read, ".")
		maps.Copy(all, f.names[read])
		maps.Copy(all, f.names[variable])
	}
	return all
}

// steps reports whether any of the steps writes.
func (f *flow) steps(list tree.Cursor) (writes bool) {
	for _, e := range list.Elements() {
		step := e.Entries()[0]
		writes = f.step(step.Key, step.Value) || writes
	}
	return writes
}

func (f *flow) step(kind string, body tree.Cursor) (writes bool) {
	if f.totals != nil {
		f.stepTotals(kind, body)
	}
	switch kind {
	case "scan":
		as := written(body.Field("as"))
		if delete(f.names, as); f.suspect(body) {
			f.names[as] = origins{body.Path.String(): body}
		}
	case "let":
		for _, e := range body.Entries() {
			f.names[e.Key] = f.from(e.Value)
		}
	case "var", "assign":
		name := written(body.Field("name"))
		f.names[name] = f.originsOf([]string{name})
		maps.Copy(f.names[name], f.from(body.Field("value")))
	case "return":
		maps.Copy(f.result, f.from(body.Field("value")))
	case "if":
		before := maps.Clone(f.names)
		if f.totals != nil {
			f.trustIfBelowLimit(body.Field("expr"))
		}
		writes = f.steps(body.Field("then"))
		then := maps.Clone(f.names)
		if f.totals != nil {
			f.names = before
		}
		writes = f.steps(body.Field("else")) || writes
		for _, name := range sortedNames(then) {
			if f.totals != nil { // more warnings of loops would fail --strict for released schemas
				f.names[name] = f.originsOf([]string{name})
				maps.Copy(f.names[name], then[name])
			}
		}
	case "each":
		over := f.roundsOf(body)
		if writes = f.steps(body.Field("do")); writes && f.totals == nil {
			f.drives(over, body.Path.String())
		}
		if f.totals != nil {
			if !writes {
				f.searchTotals(body, over)
			}
			maps.Copy(f.handled, over)
			f.counts[written(body.Field("into"))] = f.totalsAt(body.Field("collect"))
			maps.Copy(over, f.from(body.Field("collect")))
		}
		f.names[written(body.Field("into"))] = over
	case "call":
		return f.call(body)
	case "insert", "update", "upsert", "delete", "emit", "ack", "later", "forget":
		return true
	}
	return writes
}

// roundsOf returns the origins of the rounds of a loop.
func (f *flow) roundsOf(loop tree.Cursor) origins {
	over := f.from(loop.Field("in"))
	staysSmall := f.totals == nil && leaves(loop.Field("do"))
	if scan := loop.Field("scan"); scan.Here() && f.suspect(scan) && !staysSmall {
		over[scan.Path.String()] = scan
	}
	return over
}

// leaves reports whether the steps of a loop may end it early.
func leaves(steps tree.Cursor) bool {
	return slices.ContainsFunc(steps.Elements(), func(step tree.Cursor) bool {
		return step.Field("break").Here() || step.Field("return").Here() || leaves(step.Field("if").Field("then")) || leaves(step.Field("if").Field("else"))
	})
}

func (f *flow) call(body tree.Cursor) (writes bool) {
	p := f.schema.calledBy(body)
	callee, result := f.of(p), origins{}
	maps.Copy(f.whole, callee.whole)
	for _, param := range sortedNames(callee.loops) {
		f.drives(f.from(body.Field("params").Field(param)), callee.loops[param])
	}
	for _, param := range sortedNames(callee.spreads) {
		f.drivesSpread(f.from(body.Field("params").Field(param)), callee.spreads[param])
	}
	for name, scan := range callee.result {
		if scan.Here() {
			result[name] = scan
		} else {
			maps.Copy(result, f.from(body.Field("params").Field(name)))
		}
	}
	f.names[written(body.Field("as"))] = result
	return !p.ReadOnly
}

func (f *flow) suspect(scan tree.Cursor) bool {
	if f.totals != nil {
		return mayBeCut(scan) && !scan.Field("count").Flag()
	}
	return f.unbounded(scan)
}

// unbounded reports whether a scan grows with its table. A computed prefix selects the rows of
// one parent, such as the lines of an invoice, where a limit would be wrong.
func (f *flow) unbounded(scan tree.Cursor) bool {
	computed := func(field string) bool {
		return slices.ContainsFunc(scan.Field(field).Elements(), func(part tree.Cursor) bool {
			outline, _ := f.schema.env.Outline(written(part))
			return len(outline.Reads) > 0
		})
	}
	return !scan.Field("limit").Here() && !scan.Field("count").Flag() && !computed("prefix") && !(computed("from") && computed("to"))
}

// drives notes that a loop writes for each element of a value, or that a total needs each.
func (f *flow) drives(over origins, loop string) {
	for _, name := range sortedNames(over) {
		switch scan := over[name]; {
		case !scan.Here():
			f.loops[name] = loop
		case f.totals != nil:
			f.whole[scan.Node] = true
			f.warnOfCut(scan, loop)
		case !f.reported[scan.Node]:
			f.reported[scan.Node] = true
			warnOfGrowth(scan, loop)
		}
	}
}

func warnOfGrowth(scan tree.Cursor, loop string) {
	scan.Fail(tree.Invalid, "this scan has no limit, and %s writes for each of its rows, so it will exceed the budget as %s grows; "+
		`add a limit, or call a procedure once per row, by a schedule with over or by "lockstep schema run"`, loop, written(scan.Field("table")))
}
