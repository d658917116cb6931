package replica

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/timetable"
)

// dependants returns what a schema change breaks among the things that the engine can't judge:
// roles are in the catalog, and only nodes read cron. It refuses a change that would open a hole in
// a role. next may be nil.
func (c *Replica) dependants(v *engine.View, next *program.Compiled, hideRoles bool) (all []schema.Dependant, err error) {
	old, guarded := v.Compiled(), v.Position().Format >= engine.FormatGuards
	if old == nil || next == nil || c.Group == catalog.SystemGroup {
		return nil, nil
	}
	var roles uint64
	for _, stored := range c.set.Hooks.Directory().Roles {
		r, _ := access.ParseStored(lang.NewestVersion, stored.Stored())
		if r == nil || !access.Covers(r.Group, c.Group) {
			continue
		}
		if procedure, table := r.Unguarded(old, next); table != "" {
			role := "the role " + r.Name
			if hideRoles {
				role = "a role"
			}
			return nil, &api.Problem{Code: engine.CodeInvalid, Group: c.Group, Detail: fmt.Sprintf(
				"%s limits %s by a condition on %s, but %[2]s doesn't use the new table of that name and would run without a limit; correct the role first",
				role, procedure, table)}
		}
		sentences := r.Broken(old, next)
		if places := r.Revived(old, next); places != nil && (!guarded || stored.AppliedMillis == 0) { // its names may have been retired unrecorded
			sentences = append(sentences, fmt.Sprintf("the role %s permits nothing at %s now, and will cover what gets those names; correct it if it meant something that was renamed",
				r.Name, strings.Join(places, ", ")))
		}
		_, before := access.ParseIn(old.Language, []byte(stored.Document))
		if _, after := access.ParseIn(next.Language, []byte(stored.Document)); !guarded && before == nil && after != nil {
			sentences = append(sentences, fmt.Sprintf("the role %s will permit nothing: %s", r.Name, after[0].Detail))
		}
		roles += uint64(min(len(sentences), 1))
		for _, s := range sentences {
			all = append(all, schema.Dependant{Kind: schema.OnRole, Name: r.Name, Detail: s})
		}
	}
	if hideRoles && all != nil {
		all = []schema.Dependant{{Kind: schema.OnRole, Count: roles, Detail: "rules of roles stop working; an admin of the cluster can list them with lockstep schema check"}}
	}
	timers := v.Timers()
	now := c.set.Self.Clock.Now().UnixMilli()
	all = append(all, timetable.Dependants(timers.Schedules(), timers.Summary().Paused, next, now, guarded)...)
	return all, timers.Err()
}

// roleWarnings says where a schema permits more than the roles of the group suggest. s may be nil.
func (c *Replica) roleWarnings(s *program.Compiled, hideRoles bool) (all []string) {
	if s == nil || c.Group == catalog.SystemGroup {
		return nil
	}
	d, upkeep := c.set.Hooks.Directory(), c.set.Catalog.ClusterFormat() >= engine.FormatUpkeep
	if d.On && !upkeep {
		all = access.Displaceable(s)
	}
	for _, stored := range d.Roles {
		if r, _ := access.ParseStored(lang.NewestVersion, stored.Stored()); r != nil && access.Covers(r.Group, c.Group) && len(all) < shownDependants {
			title := "the role " + r.Name
			if hideRoles {
				title = "a role"
			}
			all = append(all, r.Warnings(s, upkeep, title)...)
			all = append(all, SharedIDWarnings(stored.Document, c.set.Catalog.ClusterFormat())...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
