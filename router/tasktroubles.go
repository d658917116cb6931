package router

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/callers"
	"lockstep/router/jobs"
	"lockstep/router/push"
	"lockstep/router/tasks"
)

// failedTaskTroubles describes the tasks that fail on a node, or have left it because they did.
func failedTaskTroubles(n *NodeStatus) (out []Trouble) {
	rest := slices.Clone(n.Failures)
	for _, f := range n.Failing {
		t := failingTrouble(n.Name, f)
		if i := slices.IndexFunc(rest, func(x tasks.Failure) bool { return x.Group == f.Group && x.Task == tasks.SlotOf(f.Task) }); i >= 0 {
			t.Output = strings.Join(rest[i].Output, "\n")
			rest = slices.Delete(rest, i, i+1)
		}
		out = append(out, t)
	}
	for _, f := range rest {
		if f.Serious() {
			out = append(out, failedTrouble(n, f))
		}
	}
	return out
}

func failingTrouble(node string, f TaskFailure) Trouble {
	t := Trouble{Severity: Warning, Node: node, Group: f.Group}
	if push.IsTask(f.Task) {
		t.What = fmt.Sprintf("the task %s of %s can't deliver from %s: %s", f.Task, f.Group, node, f.Why)
		t.Affects = "the consumer's messages wait, or become dead letters after their last attempt"
		t.Do = "fix the cause, or change or pause the consumer: lockstep consumer list " + f.Group
		return t
	}
	if f.Refused {
		t.What = fmt.Sprintf("%s holds the task %s of %s, but can't run it: %s", node, f.Task, f.Group, f.Why)
		t.Affects = "the task is not running"
		t.Do = fmt.Sprintf("allow it on that node, or change the task: lockstep task get %s shows its definition", f.Task)
		return t
	}
	t.What = fmt.Sprintf("the task %s of %s fails on %s, %d times in a row: %s", f.Task, f.Group, node, f.Times, f.Why)
	t.Affects = "the task is not running; it is retried with a backoff of up to a minute"
	t.Do = fmt.Sprintf("lockstep task logs %s shows its latest output; fix the cause, or change the task", f.Task)
	return t
}

func failedTrouble(n *NodeStatus, f tasks.Failure) Trouble {
	t := Trouble{
		Severity: Notice, Node: n.Name, Group: f.Group, Output: strings.Join(f.Output, "\n"),
		What:    fmt.Sprintf("the task %s of %s failed %d times on %s: %s", f.Task, f.Group, f.Count, n.Name, f.Why),
		Affects: "the task avoids this node for ten minutes, if another can run it",
		Do:      fmt.Sprintf("fix the cause on %s; lockstep task get %s shows the task's holder", n.Name, f.Task),
	}
	if push.IsTask(f.Task) {
		t.Do = fmt.Sprintf("fix the cause on %s or at the receiver; lockstep task list shows the task's holder", n.Name)
	}
	if f.Unable {
		t.What = fmt.Sprintf("%s can't run the task %s of %s: %s", n.Name, f.Task, f.Group, f.Why)
	}
	if slices.ContainsFunc(n.Holds, func(slot string) bool { return tasks.SlotOf(slot) == f.Group+"/"+f.Task }) {
		t.Severity = Warning
	}
	return t
}

// failedRunTrouble describes a failed backup or verification.
func failedRunTrouble(r *jobs.Run) Trouble {
	job, affects := "verification", "the copies are not confirmed to be equal"
	if r.Task == "backup" {
		job, affects = "backup", "recent changes may be in no backup"
	}
	return Trouble{
		Severity: Warning, Group: r.Group, Affects: affects,
		What: fmt.Sprintf("the last %s of %s failed on %s at %s: %s", job, r.Group, r.Node, r.Ended.Format(time.RFC3339), r.Detail),
		Do:   fmt.Sprintf("fix the cause, then run it again: lockstep task run %s --group %s", r.Task, r.Group),
	}
}

// hideOutput removes the output of tasks whose logs the caller may not read. Output may contain
// secrets, and status needs only the right to view.
func hideOutput(rq *request, troubles []Trouble) {
	if rq.directory == nil || !rq.directory.On {
		return
	}
	for i := range troubles {
		if !rq.caller.May(callers.Operate, troubles[i].Group) {
			troubles[i].Output = ""
		}
	}
}
