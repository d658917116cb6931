package program

import (
	"maps"
	"slices"
	"strings"

	"lockstep/engine/schema/tree"
)

// A loop makes a total if one round builds on the result of another: in a variable, or in a row.
// The operation doesn't matter, so this covers sums, counts and the best row alike.

// loopTotals notes the scans of which a loop needs every row.
func (f *flow) loopTotals(loop tree.Cursor) {
	steps := nestedSteps(loop.Field("do"))
	if !slices.ContainsFunc(steps, func(s tree.Entry) bool { return s.Key == "continue" }) {
		f.lists[loop.Field("scan").Node] = written(loop.Field("into"))
	}
	local := append(localNames(steps), written(loop.Field("as")), written(loop.Field("index")))
	writes := loopWrites{flow: f, tables: map[string]bool{}, called: map[*Program]bool{}}
	writes.note(steps, local)
	over := f.roundsOf(loop)
	switch {
	case writes.addsToOneRow || f.carriesVariable(loop, steps, local):
	case writes.addsToRows:
		// A loop that changes its own table is a batch, which leaves the other rows to the next call.
		maps.DeleteFunc(over, func(_ string, scan tree.Cursor) bool {
			return !scan.Here() || writes.tables[written(scan.Field("table"))]
		})
	default:
		return
	}
	f.drives(over, "the total in "+loop.Path.String())
}

// carriesVariable reports whether a loop both sets and reads an outer variable, or counts its rounds in one.
func (f *flow) carriesVariable(loop tree.Cursor, steps []tree.Entry, local []string) bool {
	reads := f.readsAt(loop.Field("scan").Field("where"))
	for _, step := range steps {
		switch step.Key {
		case "assign", "var":
			reads = append(reads, f.readsAt(step.Value.Field("value"))...)
		case "if":
			reads = append(reads, f.readsAt(step.Value.Field("expr"))...)
		case "let":
			reads = append(reads, f.readsAt(step.Value)...)
		case "call":
			reads = append(reads, f.readsAt(step.Value.Field("params"))...)
		}
	}
	return slices.ContainsFunc(steps, func(step tree.Entry) bool {
		name := written(step.Value.Field("name"))
		if step.Key != "assign" || slices.Contains(local, name) {
			return false
		}
		return usesAny(reads, name) || usesAny(f.readsAt(step.Value.Field("value")), written(loop.Field("index")))
	})
}

// loopWrites is what the rounds of a loop write, also through calls.
type loopWrites struct {
	*flow
	tables map[string]bool
	called map[*Program]bool

	addsToRows   bool // a column's new value depends on its old one
	addsToOneRow bool // and that row is the same in all rounds
}

// note adds steps. varying has the names whose values may differ between rounds.
func (w *loopWrites) note(steps []tree.Entry, varying []string) {
	fetched := map[string][]string{} // the names of rows, by table
	for _, step := range steps {
		body := step.Value
		switch table := written(body.Field("table")); step.Key {
		case "get":
			fetched[table] = append(fetched[table], written(body.Field("as")))
		case "assign":
			varying = append(slices.Clip(varying), written(body.Field("name")))
		case "update", "upsert", "delete":
			w.tables[table] = true
			if w.buildsOn(body, append(fetched[table], "row")) {
				sameRow := body.Field("key").Here() && !usesAny(w.readsAt(body.Field("key")), varying...)
				w.addsToRows = true
				w.addsToOneRow = w.addsToOneRow || sameRow
			}
		case "call":
			if p := w.schema.calledBy(body); !w.called[p] {
				w.called[p] = true
				inner := nestedSteps(w.procedures.Field(p.Name).Field("steps"))
				w.note(inner, append(localNames(inner), "params"))
			}
		}
	}
}

// buildsOn reports whether a write computes a column from the same column of one of these rows.
func (f *flow) buildsOn(write tree.Cursor, rows []string) bool {
	for _, column := range slices.Concat(write.Field("set").Entries(), write.Field("row").Entries()) {
		reads := f.readsAt(column.Value)
		if slices.ContainsFunc(rows, func(row string) bool { return slices.Contains(reads, row+"."+column.Key) }) {
			return true
		}
	}
	return false
}

// nestedSteps returns the kind and the body of each step in a list and in its blocks.
func nestedSteps(list tree.Cursor) (all []tree.Entry) {
	for _, e := range list.Elements() {
		step := e.Entries()[0]
		all = append(all, step)
		if step.Key != "if" && step.Key != "each" {
			continue
		}
		for _, block := range []string{"then", "else", "do"} {
			all = append(all, nestedSteps(step.Value.Field(block))...)
		}
	}
	return all
}

// localNames returns the names that steps declare.
func localNames(steps []tree.Entry) (names []string) {
	for _, step := range steps {
		for _, field := range step.Value.Entries() {
			switch {
			case step.Key == "let":
				names = append(names, field.Key)
			case field.Key == "as", field.Key == "into", step.Key == "var" && field.Key == "name", step.Key == "each" && field.Key == "index":
				names = append(names, written(field.Value))
			}
		}
	}
	return names
}

// readsAt returns what the expressions at and below a place read, as in lang.Outline.
func (f *flow) readsAt(at tree.Cursor) (reads []string) {
	if at.Here() && at.Node.Kind == tree.String {
		outline, _ := f.schema.env.Outline(at.Node.Text)
		return outline.Reads
	}
	for _, e := range at.Elements() {
		reads = append(reads, f.readsAt(e)...)
	}
	for _, e := range at.Entries() {
		reads = append(reads, f.readsAt(e.Value)...)
	}
	return reads
}

// usesAny reports whether reads has one of the variables, or a field of one.
func usesAny(reads []string, variables ...string) bool {
	return slices.ContainsFunc(reads, func(read string) bool {
		variable, _, _ := strings.Cut(read, ".")
		return slices.Contains(variables, variable)
	})
}
