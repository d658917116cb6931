package access

import (
	"slices"
	"strings"

	"lockstep/engine/lang"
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

// AdmitPart refuses a part with which a caller could learn what a procedure finds in hidden rows, and then undo
// its writes. Unlike a caller's own steps, a part can always be undone, so only the procedure's author can permit that.
func (j *Judge) AdmitPart(who Who, nowMillis int64, part *program.Program) *program.Abort {
	if j.language < lang.SafetyVersion || j.Free(who, nowMillis) {
		return nil
	}
	procedures := []*program.Program{part}
	if part.Name == "" {
		procedures = nil
		for _, call := range part.Calls() {
			procedures = append(procedures, call.Procedure)
		}
	}
	list := j.rightsAt(who, nowMillis)
	seesHidden := func(use program.Use) bool { return use.Sees && gateOf(list, use.Table).hides() }
	for _, p := range procedures {
		mayCall := callExtent(list, p) != Never // or else Admit has the better answer
		if mayCall && !p.ReadOnly && slices.ContainsFunc(p.Uses(), seesHidden) && !j.schema.AllowsParts(p) {
			return refuse(Step, who.Name+" could see what "+p.Name+" finds in rows that it may not read, and then undo its writes; "+
				"send it as a transaction of its own, or give the procedure parts: true if it counts no wrong guesses")
		}
	}
	return nil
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
