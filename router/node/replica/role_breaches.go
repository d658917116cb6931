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

// newBreaches lists how a new document would let stored roles do more than their conditions say.
// old is nil before the first schema, and next if nothing changes.
func (c *Replica) newBreaches(old, next *program.Compiled, put *api.SchemaPut) (all []api.RoleBreach) {
	d := c.set.Hooks.Directory()
	restores := put.Restore.Name != ""
	if next == nil || restores || put.Language != 0 || c.Group == catalog.SystemGroup || d.Reserves(c.Group) {
		return nil
	}
	for _, stored := range d.Roles {
		r, _ := access.ParseStored(lang.NewestVersion, stored.Stored())
		if r == nil || !access.Covers(r.Group, c.Group) {
			continue
		}
		name, title := r.Name, "the role "+r.Name
		if put.HideRoles {
			name, title = "", "a role"
		}
		for _, b := range r.NewBreaches(old, next) {
			if len(all) == shownDependants {
				return all
			}
			all = append(all, api.RoleBreach{Role: name, Detail: api.NameGroup(b.Text(title), c.Group)})
		}
	}
	return all
}

// breachesRoles returns the error for a plan with breaches. No option accepts them: the intent belongs
// into the role or the schema, where the next reader finds it.
func (c *Replica) breachesRoles(plan *api.SchemaPlan) error {
	detail := plan.Breaches[0].Detail
	if more := len(plan.Breaches) - 1; more > 0 {
		detail += fmt.Sprintf(" (and %d more in the plan)", more)
	}
	detail += ". Change the role before the schema, or both at once with lockstep apply"
	return &api.Problem{Code: engine.CodeInvalid, Group: c.Group, Detail: detail, Plan: plan}
}
