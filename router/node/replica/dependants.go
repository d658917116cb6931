package replica

import (
	"fmt"
	"strings"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/router"
	"lockstep/router/timetable"
)

// dependants returns what a schema change breaks among the things that the engine can't judge:
// roles are in the catalog, and only nodes read cron. It refuses a change that would open a hole in
// a role.
func (c *Replica) dependants(v *engine.View, next *program.Compiled) (all []schema.Dependant, err error) {
	old, guarded := v.Compiled(), v.Position().Format >= engine.FormatGuards
	if old == nil || next == nil {
		return nil, nil
	}
	for _, stored := range c.set.Hooks.Directory().Roles {
		r, _ := access.ParseStored(lang.NewestVersion, stored.Stored())
		if r == nil || !access.Covers(r.Group, c.Group) {
			continue
		}
		if procedure, table := r.Unguarded(old, next, next.Env()); table != "" {
			return nil, &router.Problem{Code: engine.CodeInvalid, Group: c.Group, Detail: fmt.Sprintf(
				"the role %s limits %s by a condition on %s, but %[2]s doesn't use the new table of that name and would run without a limit; correct the role first",
				r.Name, procedure, table)}
		}
		sentences := r.Broken(old, next, next.Env())
		if places := r.Revived(old, next, next.Env()); places != nil && !guarded {
			sentences = append(sentences, fmt.Sprintf("the role %s permits nothing at %s now, and will cover what gets those names; correct it if it meant something that was renamed",
				r.Name, strings.Join(places, ", ")))
		}
		for _, s := range sentences {
			all = append(all, schema.Dependant{Kind: schema.OnRole, Name: r.Name, Detail: s})
		}
	}
	timers := v.Timers()
	now := c.set.Self.Clock.Now().UnixMilli()
	all = append(all, timetable.Dependants(timers.Schedules(), timers.Summary().Paused, next, now, guarded)...)
	return all, timers.Err()
}
