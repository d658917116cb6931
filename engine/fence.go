package engine

import (
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/entry"
)

// Every item of a task's holder has the holder's epoch (access.HolderID). Machine.known refuses it
// once the epoch has ended, whatever its program. That leaves no outcome, so the successor can use the id.
//
// What the group has accepted before still completes: a delayed call and the decision on prepared
// parts are the group's own items. So a holder's prepared parts, unlike the step expect_task, need no
// mark on the task, and never delay a failover.

// fenced reports whether an item is from a former holder. A task that has lost its role counts as
// one: an abort would use up an id that the holder needs under its next role.
func (m *Machine) fenced(it *entry.Item) bool {
	who := access.Who{Name: it.ID.Caller, Token: it.Token}
	return who.IsTask() && (!Holds(m.tasks.list, who) || m.access.table.Lacks(who))
}

// Holds reports whether a slot of the caller's task is held under the caller's epoch.
func Holds(tasks []Task, who access.Who) bool {
	_, epoch := access.SplitHolderID(who.Token)
	for i := range tasks {
		if t := &tasks[i]; t.Epoch == epoch { // no two assignments of a group have the same
			name, _, _ := strings.Cut(t.Name, "#")
			return t.Holder != 0 && access.TaskCaller(name) == who.Name
		}
	}
	return false
}

// Lacks reports whether the snapshot's access table refuses everything of a caller.
func (v *View) Lacks(who access.Who) (bool, error) {
	var c callers
	err := c.load(v.reader)
	return c.table.Lacks(who), err
}
