package engine

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// Procedures copy values to other columns, which a conversion leaves alone. A plan follows these values
// by their names and ignores scopes, so it may name a column too many.

// assignment is a place where a step gives a value to a column, or to a variable or param.
type assignment struct {
	to    schema.Revalued // zero for a variable or param
	name  string
	reads []string // only the last name of a path: price for line.price
}

var nameInExpression = regexp.MustCompile(quoted + `|\b([a-zA-Z_]\w*)(\(|\.\w+\(|\.)?`)

func namesRead(at tree.Cursor) (names []string) {
	if at.Here() {
		for _, m := range nameInExpression.FindAllStringSubmatch(at.Node.Text, -1) {
			if m[1] != "" && len(m[2]) != 1 && !slices.Contains([]string{"null", "true", "false", "in"}, m[1]) {
				names = append(names, m[1])
			}
		}
	}
	return names
}

func assignmentsIn(c *program.Compiled, steps tree.Cursor, procedure string) (list []assignment) {
	for _, step := range steps.Elements() {
		kind, body := step.Entries()[0].Key, step.Entries()[0].Value
		bound := body
		if kind != "let" {
			bound = body.Field("params")
		}
		for _, e := range bound.Entries() {
			list = append(list, assignment{name: e.Key, reads: namesRead(e.Value)})
		}
		for _, pair := range [][2]string{{"as", "in"}, {"as", "procedure"}, {"into", "collect"}, {"name", "value"}} {
			if name := body.Field(pair[0]); name.Here() {
				list = append(list, assignment{name: name.Node.Text, reads: namesRead(body.Field(pair[1]))})
			}
		}
		if kind == "return" {
			list = append(list, assignment{name: procedure, reads: namesRead(body.Field("value"))})
		}
		for _, e := range slices.Concat(body.Field("row").Entries(), body.Field("set").Entries()) {
			t := c.Table(body.Field("table").Node.Text)
			if at, ok := t.Column(e.Key); ok {
				list = append(list, assignment{to: schema.Revalued{Table: t, Column: &t.Columns[at]}, reads: namesRead(e.Value)})
			}
		}
		for _, nested := range []string{"then", "else", "do"} {
			list = append(list, assignmentsIn(c, body.Field(nested), procedure)...)
		}
	}
	return list
}

// assignmentsOf includes the procedures that p calls, now or later. A result has its procedure's name.
func assignmentsOf(c *program.Compiled, p *program.Program) (list []assignment) {
	for _, reached := range reachedFrom(c, p, true) {
		at := definitionOf(c, reached)
		list = append(append(list, assignmentsIn(c, at.Field("steps"), reached.Name)...), assignment{name: reached.Name, reads: namesRead(at.Field("return"))})
	}
	return list
}

// copiesIn returns the columns that are computed from source. With inputs, it adds those that are computed
// from what source is, as a ledger has the amount that was taken from a balance.
func copiesIn(list []assignment, source schema.Revalued, inputs bool) (copies []schema.Revalued) {
	names := []string{source.Column.Name, source.Column.RenamedFrom}
	spread := func(from func(assignment) []string) {
		for known := 0; known < len(names); {
			known = len(names)
			for _, a := range list {
				names = withNew(names, from(a)...)
			}
		}
	}
	reads := func(a assignment) bool {
		return slices.ContainsFunc(a.reads, func(name string) bool { return slices.Contains(names, name) })
	}
	spread(func(a assignment) []string {
		if inputs && (a.to == source || a.name != "" && slices.Contains(names, a.name)) {
			return a.reads
		}
		return nil
	})
	spread(func(a assignment) []string {
		if reads(a) {
			return []string{a.name}
		}
		return nil
	})
	for _, a := range list { // a json column may have the whole row
		if col := a.to.Column; col != nil && (reads(a) && col.Type.Kind != lang.KBool || col.Type.Kind == lang.KJSON && a.reads != nil) {
			copies = append(copies, a.to)
		}
	}
	return copies
}

func withNew[T comparable](list []T, more ...T) []T {
	for _, x := range more {
		if !slices.Contains(list, x) {
			list = append(list, x)
		}
	}
	return list
}

// planOldCopies names the columns that procedures fill from a converted one. It warns of its namesakes,
// which clients or dropped procedures may have filled.
func (v *View) planOldCopies(to *Rehearsal, stop <-chan struct{}) error {
	old, done := v.compiled, slices.Clone(to.Plan.Revalued)
	assignments, rows := map[*program.Program][]assignment{}, map[*schema.Table]uint64{}
	for _, converted := range to.Plan.Revalued {
		found, by := []schema.Revalued{converted}, map[schema.Revalued]string{}
		for i := 0; i < len(found); i++ {
			for _, p := range old.Procs {
				if stopped(stop) {
					return ErrStopped
				}
				if !usesTable(p, found[i].Table) {
					continue
				}
				if assignments[p] == nil {
					assignments[p] = assignmentsOf(old, p)
				}
				for _, c := range copiesIn(assignments[p], found[i], i == 0) {
					found, by[c] = withNew(found, c), cmp.Or(by[c], p.Name)
				}
			}
		}
		for _, t := range old.Tables {
			if at, ok := t.Column(converted.Column.Name); ok && t.Columns[at].Type.Kind == converted.Column.Type.Kind {
				found = withNew(found, schema.Revalued{Table: t, Column: &t.Columns[at]})
			}
		}
		for _, c := range found {
			next := to.Next.TableByID(c.Table.ID)
			if next == nil || slices.Contains(done, c) {
				continue
			}
			if _, counted := rows[c.Table]; !counted {
				n, _, err := v.count(c.Table, stop)
				if rows[c.Table] = n; err != nil {
					return err
				}
			}
			at, kept := next.Column(c.Column.Name)
			if !kept || rows[c.Table] == 0 || next.Columns[at].Computed != nil { // a computed column follows its inputs
				continue
			}
			place, remedy := "tables."+next.Name+".columns."+next.Columns[at].Name, "give it a from too"
			if next.IsKey(at) {
				remedy = "copy its rows to a new table"
			}
			if by[c] == "" {
				to.Plan.Risk(schema.OnColumn, place, "it isn't converted, unlike %s; if it has copies of those values, %s", converted, remedy)
				continue
			}
			done = append(done, c)
			to.Dependants = append(to.Dependants, schema.Dependant{Kind: schema.OnColumn, Name: place, Count: rows[c.Table], Detail: fmt.Sprintf(
				"%s may have old values of %s, which the procedure %s has put there; if their meaning changes, %s", c, converted, by[c], remedy)})
		}
	}
	return nil
}
