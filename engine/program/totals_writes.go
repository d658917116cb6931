package program

import (
	"maps"
	"slices"
	"strings"

	"lockstep/engine/schema/tree"
)

// loopWrites is what the rounds of a loop write, also through calls.
type loopWrites struct {
	*flow
	element  string              // the name of a round's own element
	followed map[*tree.Node]bool // the call steps; following each only once limits the work

	visited      map[string]bool // the tables in which a round changes the row that has its element's key
	addsToRows   bool            // a column's new value depends on its old one
	addsToOneRow bool            // and that row is the same in all rounds
}

// roundNames says what the names mean in a loop, or in a procedure that it calls. A param is params.NAME.
type roundNames struct {
	varying []string            // their values may differ between rounds
	fetched map[string][]string // the names of rows, by table
	sources map[string][]string // what a name's value is computed from
	copies  map[string]string   // the expression in the loop that a name stands for
}

func (f *flow) writesOf(loop tree.Cursor, steps []tree.Entry, local []string) *loopWrites {
	w := &loopWrites{flow: f, element: written(loop.Field("as")), followed: map[*tree.Node]bool{}, visited: map[string]bool{}}
	w.note(steps, &roundNames{
		varying: slices.Clone(local),
		fetched: map[string][]string{},
		sources: map[string][]string{},
		copies:  map[string]string{w.element: w.element},
	})
	return w
}

func (w *loopWrites) note(steps []tree.Entry, names *roundNames) {
	for _, step := range steps {
		body := step.Value
		switch table := written(body.Field("table")); step.Key {
		case "get":
			names.fetched[table] = append(slices.Clip(names.fetched[table]), written(body.Field("as")))
		case "let":
			for _, e := range body.Entries() {
				names.sources[e.Key], names.copies[e.Key] = w.sourcesOf(e.Value, names), names.original(e.Value)
			}
		case "var", "assign":
			name := written(body.Field("name"))
			names.varying = append(names.varying, name)
			names.sources[name] = w.sourcesOf(body.Field("value"), names)
		case "update", "upsert", "delete":
			w.visited[table] = w.visited[table] || w.hasOwnKey(body, names)
			if w.buildsOn(body, names) {
				w.addsToRows = true
				w.addsToOneRow = w.addsToOneRow || body.Field("key").Here() && !w.varies(body.Field("key"), names)
			}
		case "call":
			w.call(body, names)
		}
	}
}

func (w *loopWrites) call(step tree.Cursor, outer *roundNames) {
	if w.followed[step.Node] {
		return
	}
	w.followed[step.Node] = true
	steps := nestedSteps(w.procedures.Field(w.schema.calledBy(step).Name).Field("steps"))
	inner := &roundNames{varying: localNames(steps), fetched: maps.Clone(outer.fetched), sources: map[string][]string{}, copies: map[string]string{}}
	for _, e := range step.Field("params").Entries() {
		param := "params." + e.Key
		inner.sources[param], inner.copies[param] = w.sourcesOf(e.Value, outer), outer.original(e.Value)
		if w.varies(e.Value, outer) {
			inner.varying = append(inner.varying, param)
		}
	}
	w.note(steps, inner)
}

// original returns an expression with the name that the loop has for its beginning, or "" if it has none.
func (n *roundNames) original(expr tree.Cursor) string {
	text := written(expr)
	for end := len(text); end > 0; end = strings.LastIndexByte(text[:end], '.') {
		if name := n.copies[text[:end]]; name != "" {
			return name + text[end:]
		}
	}
	return ""
}

// sourcesOf returns what an expression reads, also through names.
func (w *loopWrites) sourcesOf(expr tree.Cursor, names *roundNames) (all []string) {
	for _, read := range w.readsAt(expr) {
		all = append(append(all, read), names.sources[read]...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (w *loopWrites) varies(expr tree.Cursor, names *roundNames) bool {
	reads := w.readsAt(expr)
	isVaryingParam := func(read string) bool { return slices.Contains(names.varying, read) }
	return usesAny(reads, names.varying...) || slices.ContainsFunc(reads, isVaryingParam)
}

// hasOwnKey reports whether a write has the key of the round's element. A part that all rounds share may
// come from elsewhere, like the prefix of a scan. A constant rather names a row for a total.
func (w *loopWrites) hasOwnKey(write tree.Cursor, names *roundNames) (own bool) {
	t, key := w.schema.Table(written(write.Field("table"))), write.Field("key").Elements()
	for i, position := range t.Key {
		column := t.Columns[position].Name
		part := write.Field("row").Field(column)
		if i < len(key) {
			part = key[i]
		}
		switch names.original(part) {
		case w.element, w.element + "." + column:
			own = true
		default:
			if isConstant := len(w.readsAt(part)) == 0; isConstant || w.varies(part, names) {
				return false
			}
		}
	}
	return own
}

// buildsOn reports whether a write computes a column from the same column of a row of its table.
func (w *loopWrites) buildsOn(write tree.Cursor, names *roundNames) bool {
	rows := append(slices.Clip(names.fetched[written(write.Field("table"))]), "row")
	for _, column := range slices.Concat(write.Field("set").Entries(), write.Field("row").Entries()) {
		sources := w.sourcesOf(column.Value, names)
		if slices.ContainsFunc(rows, func(row string) bool { return slices.Contains(sources, row+"."+column.Key) }) {
			return true
		}
	}
	return false
}
