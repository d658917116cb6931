package replica

import (
	"fmt"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// Unguarded returns the snapshot for a SQL statement, which checks access with RowFilter.
func (v *View) Unguarded() *engine.View { return v.View.View }

// RowFilter checks that the caller may read a table, and returns the condition on its rows.
func (v *View) RowFilter(table string) (engine.RowFilter, error) {
	if v.Rules == nil || !v.Rules.On() {
		return nil, nil
	}
	now := v.Now()
	if err := v.Directory.Knows(v.Who, now); err != nil {
		return nil, api.Unauthenticated(err.Error())
	}
	t := v.Compiled().Table(table)
	if t == nil {
		return nil, nil // it was dropped while a statement reads an older snapshot
	}
	if refusal := v.guardReused(program.Reading(t)); refusal != nil {
		return nil, refusal
	}
	pass, abort := v.Rules.Admit(&access.Request{
		Who: v.Who, NowMillis: now.UnixMilli(), Inline: true, Program: program.Reading(t),
		Meter: &lang.Meter{Limit: program.CostLimit}, Lookups: v.rows(),
	})
	if abort != nil {
		return nil, v.Rules.forbidden(v.Who, abort)
	}
	filter := pass.RowFilter(t)
	if filter == nil {
		return nil, nil
	}
	v.FilterUses(t, pass.FilterColumns(t))
	return v.lookups.watched(filter), nil
}

// Roles returns the caller's roles with their definitions.
func (v *View) Roles() string {
	if v.Rules == nil {
		return ""
	}
	var text []byte
	table := v.Directory.Table(v.group)
	for _, name := range table.RolesOf(v.Who) {
		role, _ := v.Directory.Role(name) // built-in roles have no document
		text = fmt.Appendf(text, "%q %q\n", name, role.Stored())
	}
	return string(text)
}

// Revisions returns the sum of the revisions of the users' groups on this node.
func (rs *Set) Revisions() (sum uint64) {
	for _, c := range rs.All() {
		if c.Group != catalog.SystemGroup {
			sum += c.State.Position().Revision
		}
	}
	return sum
}

// AccessPrint identifies the access table by which RowFilter hides rows.
func (v *View) AccessPrint() uint64 {
	if v.Rules == nil {
		return 0
	}
	return v.Rules.fingerprint
}
