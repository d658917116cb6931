package router

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/callers"
)

// InDoubt is a transaction across groups that holds rows of a group, or that the group has yet to apply.
type InDoubt struct {
	ID          string    `json:"id"`
	Owner       string    `json:"owner,omitempty"`
	Coordinator string    `json:"coordinator"`
	Group       string    `json:"group"`
	Status      string    `json:"status"`
	Since       time.Time `json:"since"`
	Expires     time.Time `json:"expires,omitzero"`
	Tables      []string  `json:"tables,omitempty"`
	Rows        []string  `json:"rows,omitempty"`
	// Remedy is set if the transaction is stuck.
	Remedy string `json:"remedy,omitempty"`
}

func (d InDoubt) stuck() bool { return d.Remedy != "" }

// Doubts is what a group's primary reports about transactions across groups.
type Doubts struct {
	// InDoubt has the oldest ones with a part in the group. MoreInDoubt counts the others.
	InDoubt     []InDoubt `json:"in_doubt,omitempty"`
	MoreInDoubt int       `json:"more_in_doubt,omitempty"`
	// Deadlines has the ends of the oldest holds that the group coordinates, by DeadlineKey.
	// Older versions know only the id, so each is also there under that.
	Deadlines map[string]time.Time `json:"deadlines,omitempty"`
}

// DeadlineKey tells apart the holds of callers that use the same id. No id has a line break.
func DeadlineKey(owner, id string) string { return owner + "\n" + id }

// deadline returns the end of a hold, if it is known. The bare id may be another caller's, so it
// counts only in the report of an older version.
func (d *Doubts) deadline(owner, id string) time.Time {
	for key := range d.Deadlines {
		if strings.Contains(key, "\n") {
			return d.Deadlines[DeadlineKey(owner, id)]
		}
	}
	return d.Deadlines[id]
}

// overdueAfter is longer than any hold.
const overdueAfter = 6 * time.Minute

// ExplainDoubts adds what is known about the coordinator to each transaction in doubt.
func ExplainDoubts(groups []GroupStatus, now time.Time) {
	for i := range groups {
		list := slices.Clone(groups[i].InDoubt) // it belongs to the primary's report
		for j := range list {
			d, coordinator := &list[j], &GroupStatus{}
			if at := slices.IndexFunc(groups, func(g GroupStatus) bool { return g.Name == d.Coordinator }); at >= 0 {
				coordinator = &groups[at]
			}
			d.Expires = coordinator.deadline(d.Owner, d.ID)
			switch {
			case d.stuck():
			case coordinator.Tolerates == TakesNoUpdates && coordinator.Status != HealthNoPrimary:
				d.Remedy = "repair the group " + d.Coordinator + ", which takes no updates; it then decides by itself"
			case now.Sub(d.Since) > overdueAfter:
				d.Remedy = "check the links between the nodes of " + d.Group + " and " + d.Coordinator + ", and the logs of their primaries"
			}
		}
		groups[i].InDoubt = list
	}
}

// doubtTroubles reports a group's first stuck transaction. The others usually have the same cause.
func doubtTroubles(g *GroupStatus) (out []Trouble) {
	if at := slices.IndexFunc(g.InDoubt, InDoubt.stuck); at >= 0 {
		d := g.InDoubt[at]
		t := Trouble{Severity: Critical, Group: g.Name, Do: d.Remedy,
			What: fmt.Sprintf("the transaction %s of %s is in doubt: its part in %s is %s", d.ID, d.Coordinator, d.Group, d.Status)}
		if len(d.Tables) > 0 {
			t.Affects = "transactions that need its rows of " + strings.Join(d.Tables, ", ") + " fail (409 row_held)"
		}
		out = append(out, t)
	}
	if g.MoreInDoubt > 0 {
		out = append(out, Trouble{Severity: Notice, Group: g.Name,
			What: fmt.Sprintf("the group %s has %d transactions in doubt; only the oldest are listed", g.Name, len(g.InDoubt)+g.MoreInDoubt)})
	}
	return out
}

// listInDoubt lists the groups' transactions in doubt, oldest first. Keys are data, so only a
// group's administrators see them. Owners are for those who may list the coordinator's holds.
func listInDoubt(rq *request, groups []GroupStatus) (all []InDoubt) {
	restricted := rq.directory != nil && rq.directory.On
	for i := range groups {
		for _, d := range groups[i].InDoubt {
			if restricted && !rq.caller.May(callers.Administer, d.Group) {
				d.Rows = nil
			}
			if restricted && !rq.caller.May(callers.Operate, d.Coordinator) {
				d.Owner = ""
			}
			all = append(all, d)
		}
	}
	slices.SortStableFunc(all, func(a, b InDoubt) int { return a.Since.Compare(b.Since) })
	return all
}
