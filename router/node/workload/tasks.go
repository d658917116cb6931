package workload

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/push"
	"lockstep/router/tasks"
	"lockstep/txlog"
)

// TaskGroup finds the group of an application's task.
func (wl *Runner) TaskGroup(name string) (string, bool) {
	t, ok := wl.Catalog.Current().Task(name)
	return t.Group, ok
}

// ServesTask reports whether this node's own command of the task is running and healthy.
func (wl *Runner) ServesTask(name string) bool { return wl.runner.Serves(name) }

// Task returns a task's status from a local or remote replica.
func (wl *Runner) Task(ctx context.Context, group, name string, after *uint64) (api.TaskStatus, error) {
	var s api.TaskStatus
	if c := wl.Replicas.Get(group); c != nil {
		var err error
		if s, err = wl.localTask(ctx, c, name, after); err != nil {
			return s, err
		}
	} else if err := wl.Remote.AskGroup(ctx, group, remote.Question{Op: "task", Group: group, Task: name, After: after}, &s); err != nil {
		return s, err
	} else {
		addDefinition(wl.Catalog.Current(), &s)
	}
	wl.addRuns(&s)
	list := []api.TaskStatus{s}
	wl.addExecutions(ctx, list)
	return list[0], nil
}

// addRuns adds the runs of verify and backup, and their schedule.
func (wl *Runner) addRuns(s *api.TaskStatus) {
	g, ok := wl.Catalog.Current().Group(s.Group)
	if !ok || s.Task != policy.TaskVerify && s.Task != policy.TaskBackup {
		return
	}
	s.Schedule = wl.scheduleOf(g, s.Task)
	if runs, err := wl.runsWithProgress(s.Group, s.Task); err == nil {
		s.Runs = runs
		if len(runs) >= timing.RunsKept {
			s.Truncated = append(s.Truncated, "runs")
		}
	}
}

// AllTasks returns the tasks of a group, or of all groups if group is empty.
func (wl *Runner) AllTasks(ctx context.Context, group string) ([]api.TaskStatus, error) {
	var out []api.TaskStatus
	for _, g := range wl.Catalog.Current().Groups {
		if group != "" && g.Name != group {
			continue
		}
		var list []api.TaskStatus
		if c := wl.Replicas.Get(g.Name); c != nil {
			list = wl.localTasks(ctx, c)
		} else if err := wl.Remote.AskGroup(ctx, g.Name, remote.Question{Op: "list", Group: g.Name}, &list); err != nil {
			return nil, err
		} else {
			for i := range list {
				addDefinition(wl.Catalog.Current(), &list[i])
			}
		}
		out = append(out, list...)
	}
	wl.addExecutions(ctx, out)
	return out, nil
}

// localTasks returns a group's defined tasks and the built-in ones that were ever assigned.
func (wl *Runner) localTasks(ctx context.Context, c *replica.Replica) []api.TaskStatus {
	stale := !wl.catchUp(ctx, c)
	cat, now := wl.Catalog.Current(), c.State.Tasks()
	var names []string
	for _, t := range now.List {
		if name := tasks.SlotOf(t.Name); tasks.BuiltIn(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	names = append(names, slices.Sorted(maps.Keys(c.PushConsumers(0)))...)
	for _, t := range cat.Tasks {
		if t.Group == c.Group {
			names = append(names, t.Name)
		}
	}
	var out []api.TaskStatus
	for _, name := range slices.Compact(names) {
		s := taskStatus(cat, c.Group, name, now)
		s.Stale = stale
		wl.explainUnassigned(&s)
		out = append(out, s)
	}
	return out
}

// localTask returns a task's status from the local replica. If after is set, it waits for a later
// epoch.
func (wl *Runner) localTask(ctx context.Context, c *replica.Replica, name string, after *uint64) (api.TaskStatus, error) {
	stale := !wl.catchUp(ctx, c)
	if push.IsTask(name) && c.PushConsumers(0)[name] == nil {
		return api.TaskStatus{}, &api.Problem{Code: "not_found", Group: c.Group, Detail: fmt.Sprintf("there is no task %q: the group has no such push consumer", name)}
	}
	if now := c.State.Tasks(); after != nil && *after > now.Epoch && !stale {
		// The epoch is from a deleted group with the same name. Wait for the next change.
		last := lastEpoch(now, name)
		after = &last
	}
	for {
		now := c.State.Tasks()
		s := taskStatus(wl.Catalog.Current(), c.Group, name, now)
		s.Stale = stale
		wl.explainUnassigned(&s)
		if after == nil || lastEpoch(now, name) > *after {
			return s, nil
		}
		select {
		case <-now.Changed:
		case <-ctx.Done():
			return s, nil
		case <-c.State.Closed():
			return s, &api.Problem{Code: "starting", Group: c.Group, Detail: "this node's copy of the group was closed"}
		}
	}
}

// explainUnassigned adds the reason if no node is eligible, judged by the reports that this node has.
func (wl *Runner) explainUnassigned(s *api.TaskStatus) {
	if s.Status == "assigned" || s.Kind == policy.TaskPrimary || s.Kind == policy.TaskReader {
		return
	}
	in, err := wl.Placer.TaskInput(s.Group, s.Task)
	if err != nil {
		return
	}
	if d := wl.Placer.PolicySet().Decide(&in); d.Choice() == "" {
		s.Why = d.Reason()
	}
}

// catchUp waits until the replica has all acknowledged entries. It returns false on a timeout.
func (wl *Runner) catchUp(ctx context.Context, c *replica.Replica) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.CatchUpWait)
	defer cancel()
	return c.CatchUp(ctx) == nil
}

// slotsOf returns a task's slots in order.
func slotsOf(now partition.Tasks, name string) []engine.Task {
	var out []engine.Task
	for _, t := range now.List {
		if tasks.SlotOf(t.Name) == name {
			out = append(out, t)
		}
	}
	number := func(t engine.Task) int {
		_, text, _ := strings.Cut(t.Name, "#")
		i, _ := strconv.Atoi(text)
		return i
	}
	slices.SortFunc(out, func(a, b engine.Task) int { return cmp.Compare(number(a), number(b)) })
	return out
}

func lastEpoch(now partition.Tasks, name string) (last uint64) {
	for _, t := range slotsOf(now, name) {
		last = max(last, t.Epoch)
	}
	return last
}

// taskStatus combines a task's assignments with its definition.
func taskStatus(cat *catalog.Catalog, group, name string, now partition.Tasks) api.TaskStatus {
	s := api.TaskStatus{Task: name, Group: group, Kind: policy.KindOf(name), Status: "unassigned", History: []api.TaskAssignment{}}
	at := slotsOf(now, name)
	for i, t := range at {
		slot := ""
		if i > 0 {
			slot = t.Name
		}
		for _, a := range append(slices.Clone(t.History), t.Assignment) {
			s.History = append(s.History, assignmentOf(cat, slot, a))
		}
		if len(t.History)+1 >= engine.AssignmentsKept && len(s.Truncated) == 0 {
			s.Truncated = []string{"history"}
		}
		present := assignmentOf(cat, "", t.Assignment)
		if t.Holder != 0 {
			s.Status = "assigned"
		}
		if len(at) > 1 {
			s.Holders = append(s.Holders, api.TaskHolder{Slot: t.Name, Holder: present.Holder, TaskAssignment: present})
		}
		if i == 0 || s.Holder == "" && t.Holder != 0 {
			s.Holder, s.Epoch, s.Since, s.Reason, s.Why = present.Holder, present.Epoch, present.Since, present.Reason, present.Why
		}
	}
	slices.SortStableFunc(s.History, func(a, b api.TaskAssignment) int { return cmp.Compare(a.Epoch, b.Epoch) })
	addDefinition(cat, &s)
	return s
}

// addDefinition takes a task's definition and rollout from a catalog. It also corrects another node's
// answer, whose catalog may lack a change that this node has just acknowledged.
func addDefinition(cat *catalog.Catalog, s *api.TaskStatus) {
	row, ok := cat.TaskOf(s.Group, s.Task)
	if !ok {
		return
	}
	if s.Why == catalog.TaskDeleted { // that was an earlier task of this name
		s.Why = ""
	}
	s.Version, s.Definition, s.Deployed, s.Rollout = row.Version, row.Definition, "", nil
	if r := row.Rollout; r != nil {
		s.Deployed, s.Rollout = r.Shown().ID, r.Describe()
	}
}

func assignmentOf(cat *catalog.Catalog, slot string, a engine.Assignment) api.TaskAssignment {
	out := api.TaskAssignment{Slot: slot, Epoch: a.Epoch, Since: time.UnixMilli(a.SinceMillis).UTC(), Reason: a.Reason.String(), Why: a.Text}
	if a.Holder != 0 {
		out.Holder = cat.NodeName(txlog.NodeID(a.Holder))
	}
	return out
}

// ReleaseTask gives a task back.
func (wl *Runner) ReleaseTask(ctx context.Context, group, name string, epoch uint64) (api.TaskStatus, error) {
	c := wl.Replicas.Get(group)
	if c == nil {
		var s api.TaskStatus
		err := wl.Remote.AskGroup(ctx, group, remote.Question{Op: "release", Group: group, Task: name, After: &epoch}, &s)
		addDefinition(wl.Catalog.Current(), &s)
		return s, err
	}
	for {
		if !wl.catchUp(ctx, c) {
			return api.TaskStatus{}, &api.Problem{Code: "no_quorum", Group: group, Detail: "no majority of the group answers"}
		}
		now := c.State.Tasks()
		slot, done, err := heldUnder(now, group, name, epoch)
		if err != nil || done {
			return taskStatus(wl.Catalog.Current(), group, name, now), err
		}
		committed, err := c.Assign(ctx, now.Epoch, entry.Assign{Task: slot, Reason: entry.ReasonNormal, Text: "given back by its holder"})
		if err != nil {
			return api.TaskStatus{}, err
		}
		if committed {
			return wl.localTask(ctx, c, name, nil)
		}
	}
}

// heldUnder finds the slot that is held under an epoch. done means that it was already released.
func heldUnder(now partition.Tasks, group, name string, epoch uint64) (slot string, done bool, err error) {
	held := []string{}
	for _, t := range slotsOf(now, name) {
		if t.Epoch == epoch && t.Holder != 0 {
			return t.Name, false, nil
		}
		all := append(slices.Clone(t.History), t.Assignment)
		for i, a := range all[:len(all)-1] {
			if a.Epoch == epoch && a.Holder != 0 && all[i+1].Holder == 0 {
				return "", true, nil
			}
		}
		if t.Holder != 0 {
			held = append(held, strconv.FormatUint(t.Epoch, 10))
		}
	}
	detail := "nobody holds it"
	if len(held) > 0 {
		detail = "it is held under epoch " + strings.Join(held, ", ")
	}
	return "", false, &api.Problem{Code: "fenced", Group: group, Detail: fmt.Sprintf("the task %s is not held under epoch %d: %s", name, epoch, detail)}
}

// TaskLogs returns the recent output of a task's command from its last holder.
func (wl *Runner) TaskLogs(ctx context.Context, group, name string) (api.TaskLogs, error) {
	s, err := wl.Task(ctx, group, tasks.SlotOf(name), nil)
	if err != nil {
		return api.TaskLogs{}, err
	}
	slot := name
	if slot == s.Task {
		slot = "" // the history's name for the first slot
	}
	holder := ""
	for i := len(s.History) - 1; i >= 0 && holder == ""; i-- {
		if s.History[i].Slot == slot {
			holder = s.History[i].Holder
		}
	}
	row, ok := wl.Catalog.Current().NodeNamed(holder)
	if !ok {
		return api.TaskLogs{}, &api.Problem{Code: "not_found", Group: group, Detail: fmt.Sprintf("no node has held the task %s yet", name)}
	}
	logs := api.TaskLogs{Task: name, Group: group, Node: holder}
	if logs.Lines, err = wl.outputAt(ctx, row.ID, tasks.Key{Group: group, Task: name}); err != nil {
		return logs, &api.Problem{Code: "behind", Group: group, Detail: fmt.Sprintf("the node %s, which held the task last, does not answer: %v", holder, err)}
	}
	if logs.Lines == nil {
		logs.Lines = []tasks.Line{}
	}
	return logs, nil
}

// outputAt returns the output that a node has of a slot.
func (wl *Runner) outputAt(ctx context.Context, node txlog.NodeID, slot tasks.Key) (lines []tasks.Line, err error) {
	if node == wl.Self.ID {
		return wl.runner.Output(slot), nil
	}
	err = wl.Remote.AskNode(ctx, node, remote.Question{Op: "logs", Group: slot.Group, Task: slot.Task}, &lines)
	return lines, err
}
