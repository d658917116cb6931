package program

import (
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
	writes := f.writesOf(loop, steps, local)
	place := "the total in " + loop.Path.String()
	switch {
	case writes.addsToOneRow || f.carriesVariable(loop, steps, local):
		f.drives(f.roundsOf(loop), place)
	case writes.addsToRows:
		f.drivesSpread(f.roundsOf(loop), spread{place, writes.visited})
	}
}

// searchTotals notes the scans of a loop that writes and collects nothing, but tests its rows. That is a search,
// like exists. A limit of 1 only asks about the first row.
func (f *flow) searchTotals(loop tree.Cursor, over origins) {
	isTest := func(step tree.Entry) bool { return step.Key == "require" || step.Key == "if" }
	if loop.Field("collect").Here() || !slices.ContainsFunc(nestedSteps(loop.Field("do")), isTest) {
		return
	}
	for _, name := range sortedNames(over) {
		if written(over[name].Field("limit")) != "1" {
			f.drives(origins{name: over[name]}, "the search in "+loop.Path.String())
		}
	}
}

// spread is a loop that adds to several rows.
type spread struct {
	place   string
	visited map[string]bool // the tables in which each round changes its own row
}

// drivesSpread notes that a spread needs each element of a value. A loop that changes the very rows of its
// scan doesn't: it is a batch, which leaves the other rows to the next call.
func (f *flow) drivesSpread(over origins, loop spread) {
	for _, name := range sortedNames(over) {
		switch scan := over[name]; {
		case !scan.Here():
			f.spreads[name] = loop
		case !loop.visited[written(scan.Field("table"))]:
			f.drives(origins{name: scan}, loop.place)
		}
	}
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
		if _, known := f.reads[at.Node.Text]; !known {
			outline, _ := f.schema.env.Outline(at.Node.Text)
			f.reads[at.Node.Text] = slices.Clip(outline.Reads)
		}
		return f.reads[at.Node.Text]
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
