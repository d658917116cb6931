package router

import (
	"fmt"
	"maps"
	"slices"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// hidesRoles reports whether the caller may not read roles.
func (rq *Request) hidesRoles() bool {
	return rq.Directory != nil && rq.Directory.On && !rq.Caller.May(callers.Administer, "")
}

// brokenRoles returns the groups in which each role is broken, and one trouble for each such role.
// They are notices, because a rule may be obsolete, and monitoring that passes today must still pass.
func brokenRoles(rq *Request, groups []api.GroupStatus) (where map[string][]string, troubles []api.Trouble) {
	if rq.Directory == nil || rq.hidesRoles() {
		return nil, nil
	}
	where = map[string][]string{}
	first := map[string]api.BrokenRole{}
	var unlisted []api.Trouble
	for i := range groups {
		g := &groups[i]
		for _, b := range g.BrokenRoles.Listed {
			if r, ok := rq.Directory.Role(b.Role); !ok || r.Version > b.Version {
				continue // the report is older than its correction
			}
			if where[b.Role] = append(where[b.Role], g.Name); len(where[b.Role]) == 1 {
				first[b.Role] = b
			}
		}
		if more := g.BrokenRoles.More; more > 0 {
			unlisted = append(unlisted, api.Trouble{Severity: api.Notice, Group: g.Name, Do: "correct these to see the others",
				What: fmt.Sprintf("the group %s has %d broken roles; only the first are listed", g.Name, len(g.BrokenRoles.Listed)+more)})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(first)) {
		troubles = append(troubles, roleTrouble(first[name], where[name]))
	}
	return where, append(troubles, unlisted...)
}

// roleTrouble describes the error in the first of the groups.
func roleTrouble(b api.BrokenRole, groups []string) api.Trouble {
	t := api.Trouble{
		Severity: api.Notice, Group: groups[0], What: fmt.Sprintf("the role %s is broken in %s: %s", b.Role, groups[0], b.Detail),
		Affects: "its callers are refused what the broken rules would permit (403 forbidden)",
		Do:      fmt.Sprintf("lockstep role get %s shows the role; correct it and run lockstep role apply FILE, which names every error", b.Role),
	}
	if len(groups) > 1 {
		t.Affects += fmt.Sprintf("; it is broken in %d groups, which lockstep role list names", len(groups))
	}
	if b.OldLanguage {
		t.Do = fmt.Sprintf("lockstep schema upgrade %s switches the group to a language that has such rules; or %s", groups[0], t.Do)
	}
	return t
}
