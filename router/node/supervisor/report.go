package supervisor

import (
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/router/node/placement"
	"lockstep/router/node/replica"
	"lockstep/router/tasks"
)

// noteVacant stores the tasks that the policies can't assign, and since when.
func noteVacant(c *replica.Replica, now time.Time, list []placement.Vacant) {
	var before []engine.Task
	if p := replica.Local[groupState](c).vacant.Load(); p != nil {
		before = *p
	}
	log := c.State.Tasks()
	out := make([]engine.Task, 0, len(list))
	for _, v := range list {
		t := engine.Task{Name: v.Slot}
		t.SinceMillis, t.Reason, t.Text = now.UnixMilli(), entry.ReasonNormal, v.Why
		if was, ok := log.Find(v.Slot); ok {
			t.Epoch, t.SinceMillis = was.Epoch, was.SinceMillis
		} else if i := slices.IndexFunc(before, func(t engine.Task) bool { return t.Name == v.Slot }); i >= 0 {
			t.SinceMillis = before[i].SinceMillis
		}
		out = append(out, t)
	}
	replica.Local[groupState](c).vacant.Store(&out)
}

// TasksToReport returns the held and vacant tasks for the leader's heartbeat, built-in tasks first.
// It omits slots that remain in the log after a task was deleted or its count was lowered.
func TasksToReport(c *replica.Replica) (out []engine.Task) {
	if vacant := replica.Local[groupState](c).vacant.Load(); vacant != nil {
		out = slices.Clone(*vacant)
	}
	for _, t := range c.State.Tasks().List {
		if t.Holder != 0 {
			out = append(out, t)
		}
	}
	slices.SortStableFunc(out, func(a, b engine.Task) int {
		switch x, y := tasks.BuiltIn(tasks.SlotOf(a.Name)), tasks.BuiltIn(tasks.SlotOf(b.Name)); {
		case x == y:
			return 0
		case x:
			return -1
		}
		return 1
	})
	return out
}
