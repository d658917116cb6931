package model

import (
	"iter"
	"slices"
	"strconv"
)

// declare is var. Without a declared type, later values get the kind of the first.
func (x *run) declare(b map[string]any) {
	var t *Type
	if table := x.g.table(str(b["type"])); table != nil {
		t = table.rowType
	} else if b["type"] != nil {
		t = typeOfParam(b["type"], str(b["name"]))
		t.Optional = truth(b["optional"])
	}
	v := x.forVariable(b["value"], t)
	if l, isList := v.(List); t == nil && isList {
		t = listOf(kind(kindName(l[0])))
	} else if t == nil {
		t = kind(kindName(v))
	}
	x.note("var")
	x.bind(b["name"], v, t)
}

// reassign is assign.
func (x *run) reassign(b map[string]any) {
	variable := x.scope.find(str(b["name"]))
	variable.val = x.forVariable(b["value"], variable.static)
	x.note("assign")
	x.noteIf(len(x.positions) > 0, "assign in each")
}

// forVariable evaluates a value for a variable. Rows and json stay as they are.
func (x *run) forVariable(e any, t *Type) any {
	if t != nil && (t.Kind == "json" || t.Kind == "object") {
		t = nil
	}
	return x.value(e, t, nil)
}

// returnsOf lists the expressions of the return steps, at any depth.
func returnsOf(steps any) (all []any) {
	for _, step := range list(steps) {
		of := func(kind, field string) any { return object(object(step)[kind])[field] }
		all = slices.Concat(all, []any{of("return", "value")}, returnsOf(of("if", "then")), returnsOf(of("if", "else")), returnsOf(of("each", "do")))
	}
	return all
}

// mixesNumbers reports whether a procedure returns ints and decimals, and nothing else but null.
func (x *run) mixesNumbers(p *procedure) bool {
	kinds := map[string]bool{}
	for _, e := range append(returnsOf(p.steps), p.returns) {
		if e != nil {
			t := x.typeOf(x.g.source.tree(sourceText(e)), &scope{name: "params", static: p.params})
			if t == nil {
				return false
			}
			kinds[t.Kind] = true
		}
	}
	return len(kinds) == 2 && kinds["int"] && kinds["decimal"]
}

// each runs steps once for each element of a list, or for each row of a range.
func (x *run) each(b map[string]any, at string) {
	var elements iter.Seq[any]
	var static *Type
	if scan := object(b["scan"]); scan != nil {
		t := x.g.table(str(scan["table"]))
		elements, static = x.visits(t, scan, x.loopNeedsAll(b)), t.rowType
	} else {
		elements, static = slices.Values(x.listed(b["in"])), elementType(x, b["in"])
	}
	outer, depth, into, i := x.scope, len(x.positions), List{}, 0
	for el := range elements {
		x.positions = append(x.positions, strconv.Itoa(i))
		x.bind(b["as"], el, static)
		x.bind(b["index"], int64(i), typeInt)
		x.steps(list(b["do"]), at+".do")
		x.at = at
		if c, ok := b["collect"]; ok && x.jump == "" {
			into = append(into, x.value(c, nil, nil))
		}
		x.scope, x.positions, i = outer, x.positions[:depth], i+1
		x.noteIf(x.jump != "" && b["scan"] != nil, x.jump+" in each over a table")
		if x.jump == "continue" {
			x.jump = ""
		} else if x.jump != "" {
			break
		}
	}
	if x.jump == "break" {
		x.jump = ""
	}
	x.bind(b["into"], into, nil)
}

// listed evaluates an expression that must be a list.
func (x *run) listed(e any) List {
	v := x.value(e, nil, nil)
	l, ok := v.(List)
	switch {
	case v == nil:
		failNull("null where list is wanted")
	case !ok:
		fail("evaluation_error", "a value of type "+kindName(v)+" where list is wanted")
	}
	return l
}

// visits yields the rows of a loop over a table. It sorts the table again for each round, and takes the
// first row beyond the place where it found the last one.
func (x *run) visits(t *Table, b map[string]any, needsAll bool) iter.Seq[any] {
	s, began := x.stretch(t, b), len(x.inserted)
	return func(yield func(any) bool) {
		var last *Object
		visited, atFirst := map[string]bool{}, s.rows(x)
		for round := int64(0); s.limit == 0 || round < s.limit || needsAll; round++ {
			rows := s.rows(x)
			next := slices.IndexFunc(rows, func(row *Object) bool {
				key := keyOf(t.keyOfRow(row))
				switch {
				case last != nil && !s.precedes(last, row):
				case slices.ContainsFunc(x.inserted[began:], func(p place) bool { return p.table == t && keyOf(p.key) == key }):
					x.note("each skips an inserted row")
				case visited[key]:
					x.note("each skips a row that moved ahead")
				default:
					return s.matches(x, row)
				}
				return false
			})
			if next < 0 {
				x.noteIf(slices.ContainsFunc(atFirst, func(row *Object) bool {
					key := keyOf(t.keyOfRow(row))
					return !visited[key] && t.rows[key] == nil
				}), "each misses a deleted row")
				return
			}
			if s.limit > 0 && round == s.limit {
				x.count("total of a cut loop")
				failCut(s)
			}
			last = rows[next]
			visited[keyOf(t.keyOfRow(last))] = true
			x.note("each over a table")
			x.noteIf(!slices.Contains(atFirst, last), "each sees an earlier round's write")
			if !yield(last) {
				return
			}
		}
	}
}
