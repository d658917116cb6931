package access

import (
	"slices"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// Unread finds a table that a program can reach and a caller may not read whole, and the step that
// reaches it. The table is All for delayed calls, and empty if there is none. Otherwise the caller must
// not learn the program's result without its writes, which may count wrong guesses.
func (j *Judge) Unread(who Who, nowMillis int64, p *program.Program) (step, table string) {
	if j.Free(who, nowMillis) {
		return "", ""
	}
	return j.unreadBy(j.rightsAt(who, nowMillis), p)
}

func (j *Judge) unreadBy(list []*rights, p *program.Program) (step, table string) {
	switch {
	case readsAll(list):
		return "", ""
	case p.SeesTimers:
		return Step, All
	}
	uses := p.Uses()
	if p.IsSQL() { // the order of its tables depends on whether anybody has prepared the statement before
		uses = slices.SortedFunc(slices.Values(uses), func(a, b program.Use) int { return strings.Compare(a.Table, b.Table) })
	}
	read := map[*schema.Table]bool{}
	for _, use := range uses {
		for _, t := range tablesReached(j.schema, use) {
			if read[t] {
				continue
			}
			if g := gateOf(list, t.Name); !g.readAll && !g.writeAll {
				return use.Step, t.Name
			}
			read[t] = true
		}
	}
	return "", ""
}

func readsAll(list []*rights) bool {
	return slices.ContainsFunc(list, func(r *rights) bool { return r.readsAll })
}

// tablesReached returns the table of a step, and those that references make it check or change.
func tablesReached(c *program.Compiled, use program.Use) []*schema.Table {
	t := c.Table(use.Table)
	if t == nil {
		return nil
	}
	reached := []*schema.Table{t}
	switch {
	case use.Deletes != nil:
		for _, changed := range append(t.Cascades(), t) {
			for _, f := range changed.Referrers {
				reached = append(reached, f.Table)
			}
		}
	case use.Writes:
		for _, f := range t.References {
			reached = append(reached, f.Target)
		}
	}
	return reached
}
