package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
)

// overdueAfter is longer than any hold.
const overdueAfter = 6 * time.Minute

// explainDoubts adds what is known about the coordinator to each transaction in doubt.
func explainDoubts(groups []api.GroupStatus, now time.Time) {
	for i := range groups {
		list := slices.Clone(groups[i].InDoubt) // it belongs to the primary's report
		for j := range list {
			d, coordinator := &list[j], &api.GroupStatus{}
			if at := slices.IndexFunc(groups, func(g api.GroupStatus) bool { return g.Name == d.Coordinator }); at >= 0 {
				coordinator = &groups[at]
			}
			d.Expires = coordinator.Deadline(d.Owner, d.ID)
			switch {
			case d.Stuck():
			case coordinator.Tolerates == api.TakesNoUpdates && coordinator.Status != api.HealthNoPrimary:
				d.Remedy = "repair the group " + d.Coordinator + ", which takes no updates; it then decides by itself"
			case now.Sub(d.Since) > overdueAfter:
				d.Remedy = "check the links between the nodes of " + d.Group + " and " + d.Coordinator + ", and the logs of their primaries"
			}
		}
		groups[i].InDoubt = list
	}
}

// doubtTroubles reports a group's first stuck transaction. The others usually have the same cause.
func doubtTroubles(g *api.GroupStatus) (out []api.Trouble) {
	if at := slices.IndexFunc(g.InDoubt, api.InDoubt.Stuck); at >= 0 {
		d := g.InDoubt[at]
		t := api.Trouble{Severity: api.Critical, Group: g.Name, Do: d.Remedy,
			What: fmt.Sprintf("the transaction %s of %s is in doubt: its part in %s is %s", d.ID, d.Coordinator, d.Group, d.Status)}
		if len(d.Tables) > 0 {
			t.Affects = "transactions that need its rows of " + strings.Join(d.Tables, ", ") + " fail (409 row_held)"
		}
		out = append(out, t)
	}
	if g.MoreInDoubt > 0 {
		out = append(out, api.Trouble{Severity: api.Notice, Group: g.Name,
			What: fmt.Sprintf("the group %s has %d transactions in doubt; only the oldest are listed", g.Name, len(g.InDoubt)+g.MoreInDoubt)})
	}
	return out
}
