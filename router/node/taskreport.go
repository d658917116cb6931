package node

import (
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/router"
	"lockstep/router/placement"
	"lockstep/router/tasks"
)

// What a node tells of tasks in its heartbeats: of those in the groups that it leads who
// holds them, or why nobody can; of those that it holds, which it can't do.

// noteVacant keeps what the policies give to nobody, since when.
func (c *copyOf) noteVacant(now time.Time, list []placement.Vacant) {
	var before []engine.Task
	if p := c.vacant.Load(); p != nil {
		before = *p
	}
	log := c.part.Tasks()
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
	c.vacant.Store(&out)
}

// tasksToTell are the group's tasks that somebody holds or should, those that every
// group has first, then those that nobody can be given. The log remembers others, that
// were deleted or have fewer holders than before.
func (c *copyOf) tasksToTell() (out []engine.Task) {
	if vacant := c.vacant.Load(); vacant != nil {
		out = slices.Clone(*vacant)
	}
	for _, t := range c.part.Tasks().List {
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

// failingTasks are the tasks that this node holds and can't do.
func (n *Node) failingTasks() (out []router.TaskFailure) {
	if n.runner == nil {
		return nil
	}
	for _, s := range n.runner.Failing() {
		if len(out) == reportedFailures {
			break
		}
		f := router.TaskFailure{Group: s.Group, Task: s.Task, Refused: s.Phase == tasks.PhaseRefused, Times: s.Failures, Why: s.Exit}
		if f.Refused || f.Why == "" {
			f.Why = s.Detail
		}
		f.Why = clip(f.Why, maxFailureText)
		out = append(out, f)
	}
	return out
}

// recentFailures returns this node's failures, except those of deleted or changed tasks.
func (n *Node) recentFailures() []tasks.Failure {
	if n.runner == nil {
		return nil
	}
	return slices.DeleteFunc(n.runner.Failures(), func(f tasks.Failure) bool {
		t, ok := n.catalog.Load().task(f.Task)
		return !ok || t.version != f.Version
	})
}
