package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/push"
	"lockstep/router/tasks"
)

// failedTaskTroubles describes the tasks that fail on a node, or have left it because they did.
func failedTaskTroubles(n *api.NodeStatus) (out []api.Trouble) {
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

func failingTrouble(node string, f api.TaskFailure) api.Trouble {
	t := api.Trouble{Severity: api.Warning, Node: node, Group: f.Group}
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

func failedTrouble(n *api.NodeStatus, f tasks.Failure) api.Trouble {
	t := api.Trouble{
		Severity: api.Notice, Node: n.Name, Group: f.Group, Output: strings.Join(f.Output, "\n"),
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
		t.Severity = api.Warning
	}
	return t
}

// workloadTroubles returns those of deployed tasks and mirrors. They are not in the rows of these services,
// because a Monitor shows them with any Hooks.
func workloadTroubles(s *api.ClusterStatus, cat *catalog.Catalog, reports []NodeReport, now time.Time) []api.Trouble {
	return slices.Concat(rolloutTroubles(cat, now), mirrorTroubles(s.Mirrors), unguardedDeploys(cat, reports))
}

// rolloutTroubles describes the rollouts that are under way or have failed.
func rolloutTroubles(cat *catalog.Catalog, now time.Time) (out []api.Trouble) {
	for _, t := range cat.Tasks {
		if t.Rollout == nil {
			continue
		}
		if trouble, ok := t.Rollout.Trouble(t.Group, t.Name, now); ok {
			out = append(out, trouble)
		}
	}
	return out
}

// withoutEchoes drops the trouble that nobody holds a task whose first version has failed. A holder
// would run nothing, and the rollout's trouble has the reason.
func withoutEchoes(all []api.Trouble, cat *catalog.Catalog) []api.Trouble {
	for _, t := range cat.Tasks {
		if r := t.Rollout; r != nil && r.HasFailed() && r.From.Number == 0 {
			all = slices.DeleteFunc(all, func(x api.Trouble) bool { return strings.HasPrefix(x.What, nobodyHolds(t.Name, t.Group)) })
		}
	}
	return all
}

func nobodyHolds(task, group string) string {
	return fmt.Sprintf("nobody holds the task %s of %s: ", task, group)
}

// unguardedDeploys names the nodes that run deployed programs while authentication is off.
func unguardedDeploys(cat *catalog.Catalog, reports []NodeReport) []api.Trouble {
	if cat.Directory().On {
		return nil
	}
	var nodes []string
	for _, r := range reports {
		if r.Deploys {
			nodes = append(nodes, r.Name)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []api.Trouble{{
		Severity: api.Warning, What: fmt.Sprintf("tasks.deployed is set on %s, and authentication is off", strings.Join(nodes, ", ")),
		Affects: "anyone who can reach the cluster can make themselves its admin, and then run any code there",
		Do:      "lockstep auth enable turns authentication on; or remove the setting, and restart each such node",
	}}
}

// failedRunTrouble describes a failed backup or verification.
func failedRunTrouble(r *jobs.Run) api.Trouble {
	job, affects := "verification", "the copies are not confirmed to be equal"
	if r.Task == "backup" {
		job, affects = "backup", "recent changes may be in no backup"
	}
	return api.Trouble{
		Severity: api.Warning, Group: r.Group, Affects: affects,
		What: fmt.Sprintf("the last %s of %s failed on %s at %s: %s", job, r.Group, r.Node, r.Ended.Format(time.RFC3339), r.Detail),
		Do:   fmt.Sprintf("fix the cause, then run it again: lockstep task run %s --group %s", r.Task, r.Group),
	}
}

// vacantTasks reports a group's tasks that have too few holders or none, with one trouble per task.
func vacantTasks(g *api.GroupStatus) (out []api.Trouble) {
	type places struct {
		held, all int
		why       string
	}
	found := map[string]*places{}
	var names []string
	for _, t := range g.Tasks {
		name, _, _ := strings.Cut(t.Task, "#")
		p := found[name]
		if p == nil {
			p = &places{}
			found[name], names = p, append(names, name)
		}
		p.all++
		if t.Holder != "" {
			p.held++
		} else if t.Reason != "shutdown" && p.why == "" { // the group's log may still list a deleted task
			p.why = t.Why
		}
	}
	for _, name := range names {
		p := found[name]
		if p.why == "" {
			continue
		}
		x := api.Trouble{Severity: api.Warning, Group: g.Name, What: nobodyHolds(name, g.Name) + p.why, Affects: "the task is not running",
			Do: fmt.Sprintf("lockstep policy explain %s --group %s shows why each node is ineligible", name, g.Name)}
		if p.held > 0 {
			x.What = fmt.Sprintf("the task %s of %s has %d holders, and its policy wants %d: %s", name, g.Name, p.held, p.all, p.why)
			x.Severity, x.Affects = api.Notice, "the remaining holders do all the work"
		}
		out = append(out, x)
	}
	return out
}
