package router

import (
	"slices"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// listInDoubt lists the groups' transactions in doubt, oldest first. Keys are data, so only a
// group's administrators see them. Owners are for those who may list the coordinator's holds.
func listInDoubt(rq *Request, groups []api.GroupStatus) (all []api.InDoubt) {
	restricted := rq.Directory != nil && rq.Directory.On
	for i := range groups {
		for _, d := range groups[i].InDoubt {
			if restricted && !rq.Caller.May(callers.Administer, d.Group) {
				d.Rows = nil
			}
			if restricted && !rq.Caller.May(callers.Operate, d.Coordinator) {
				d.Owner = ""
			}
			all = append(all, d)
		}
	}
	slices.SortStableFunc(all, func(a, b api.InDoubt) int { return a.Since.Compare(b.Since) })
	return all
}
