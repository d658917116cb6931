package schematest

import (
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/router/timetable"
)

// timingProblems checks cron and time zones, which the engine doesn't interpret, and finds their lines.
func timingProblems(c *program.Compiled, doc *schema.Document) []schema.Problem {
	problems := timetable.Check(c.Schedules)
	for i := range problems {
		at := doc.Cursor(new(tree.Problems))
		for name := range strings.SplitSeq(problems[i].Pointer, ".") {
			if at = at.Field(name); at.Here() {
				problems[i].File, problems[i].Line, problems[i].Column = at.Node.File, at.Node.Line, at.Node.Column
			}
		}
	}
	return problems
}

// DelayedProcedures returns the names that the later steps of a valid schema call.
func DelayedProcedures(doc *schema.Document) (names []string) {
	eachStep(doc.Cursor(new(tree.Problems)), "later", func(body tree.Cursor) {
		if name, ok := body.Field("call").Text(); ok {
			names = append(names, name)
		}
	})
	return names
}

// eachStep visits the steps of one kind in all procedures, including nested steps.
func eachStep(root tree.Cursor, kind string, visit func(body tree.Cursor)) {
	var walk func(steps tree.Cursor)
	walk = func(steps tree.Cursor) {
		for _, step := range steps.Elements() {
			for _, e := range step.Entries() {
				switch e.Key {
				case kind:
					visit(e.Value)
				case "if":
					walk(e.Value.Field("then"))
					walk(e.Value.Field("else"))
				case "each":
					walk(e.Value.Field("do"))
				}
			}
		}
	}
	for _, p := range root.Field("procedures").Entries() {
		walk(p.Value.Field("steps"))
	}
}
