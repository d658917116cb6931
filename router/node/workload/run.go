package workload

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/push"
	"lockstep/router/tasks"
)

const (
	// reportedFailures limits the failing tasks in a node's report, and maxFailureText the length
	// of each reason.
	reportedFailures = 16
	maxFailureText   = 300
	// recheckEvery is how often Run checks the assignments without being woken.
	recheckEvery = time.Second
	// taskStopWait limits how long a stopping node waits for its tasks.
	taskStopWait = 15 * time.Second
)

// Run keeps the running tasks in line with the assignments until the node stops. It also unassigns
// deleted tasks in the groups that this node leads.
func (wl *Runner) Run() {
	tick := time.NewTicker(recheckEvery)
	defer tick.Stop()
	before := map[tasks.Key]bool{}
	var taking atomic.Bool // unassignDeleted is running
	for {
		if !wl.Self.Draining.Load() {
			wl.publishKey()
			revision := wl.Catalog.Current().Revision
			held, lost := wl.heldTasks(before)
			wl.runner.Hold(held, lost)
			wl.holding.Store(revision)
			wl.driveRollouts()
			wl.jobs.Hold(wl.heldJobs())
			wl.pushes.Hold(wl.heldPushes())
			wl.forgetPushFailures()
			wl.keepPrograms()
			wl.dropVerifications()
			clear(before)
			for _, h := range held {
				before[h.Key] = true
			}
			// Unassigning needs the catalog's majority, and must not block this loop.
			if left := wl.deletedTasks(); len(left) > 0 && taking.CompareAndSwap(false, true) {
				wl.Self.Go(func() {
					defer taking.Store(false)
					wl.unassignDeleted(left)
				})
			}
		}
		select {
		case <-wl.recheck:
		case <-tick.C:
		case <-wl.Self.Ctx.Done():
			return
		}
	}
}

// startRunner starts the runner for commands and webhooks.
func (wl *Runner) startRunner() {
	times := wl.Self.Config.Overrides.TaskTimes
	if times.Lease == 0 && wl.Self.Config.Profile == "wan" {
		times.Lease = timing.WANLease
	}
	server, authority := wl.Self.Config.TaskServer()
	cert, key := wl.Self.Config.TaskCertificate()
	wl.runner = tasks.New(tasks.Config{
		Node: wl.Self.Config.Name, Server: server, CACert: authority, Cert: cert, Key: key,
		Keeper: wl.Self.Config.Keeper, Allow: *wl.Self.Config.TaskAllowList(), Secret: []byte(wl.Self.Config.WebhookSecret),
		Secrets: wl.Self.Config.Secrets, Times: times, Reach: wl.reachMajority, Log: wl.Self.Log,
		Program: wl.programOf, Token: wl.token, Mirror: wl.runMirror, MirrorTargets: wl.targetNames(),
	})
}

// reachMajority catches up with a majority of the group. Afterwards this node knows whether it
// still holds its tasks.
func (wl *Runner) reachMajority(ctx context.Context, group string) error {
	c := wl.Replicas.Get(group)
	if c == nil {
		return errors.New("this node has no copy of the group")
	}
	return c.CatchUp(ctx)
}

// Wake makes Run check the assignments.
func (wl *Runner) Wake() {
	select {
	case wl.recheck <- struct{}{}:
	default:
	}
}

// WatchTasks wakes Run at each assignment in a group.
func (wl *Runner) WatchTasks(c *replica.Replica) {
	for {
		changed := c.State.Tasks().Changed
		wl.Wake()
		select {
		case <-changed:
		case <-c.State.Closed():
			wl.Wake()
			return
		case <-wl.Self.Ctx.Done():
			return
		}
	}
}

// heldTasks returns the tasks that this node holds, and the reason for each one that it lost.
func (wl *Runner) heldTasks(before map[tasks.Key]bool) (held []tasks.Held, lost map[tasks.Key]string) {
	cat := wl.Catalog.Current()
	lost = map[tasks.Key]string{}
	for _, c := range wl.Replicas.All() {
		for _, t := range c.State.Tasks().List {
			key := tasks.Key{Group: c.Group, Task: t.Name}
			row, defined := cat.TaskOf(c.Group, tasks.SlotOf(t.Name))
			v, onTrial := row.VersionOf(t.Name)
			switch {
			case t.Holder == uint64(wl.Self.ID) && defined && v.Definition != nil:
				held = append(held, tasks.Held{
					Key: key, Epoch: t.Epoch, Reason: t.Reason.String(), Definition: v.Definition, Version: v.Version, OnTrial: onTrial,
				})
			case before[key]:
				lost[key] = t.Reason.String()
				if !defined {
					lost[key] = entry.ReasonShutdown.String()
				}
			}
		}
	}
	return held, lost
}

// heldSlot is a task's slot in a group's log.
type heldSlot struct {
	replica *replica.Replica
	slot    string
}

// deletedTasks returns assigned tasks that were deleted or moved to another group. It covers the
// groups that this node leads.
func (wl *Runner) deletedTasks() (left []heldSlot) {
	for _, c := range wl.Replicas.All() {
		if c.Log == nil || !c.Log.IsLeader() || c.Orderer() == nil {
			continue
		}
		for _, t := range c.State.Tasks().List {
			if t.Holder != 0 && !wl.defined(c, t.Name, recheckEvery/2) {
				left = append(left, heldSlot{c, t.Name})
			}
		}
	}
	return left
}

// defined reports whether a slot's task exists. For a push task, the answer may be maxAge old.
func (wl *Runner) defined(c *replica.Replica, slot string, maxAge time.Duration) bool {
	name := tasks.SlotOf(slot)
	if push.IsTask(name) {
		return c.PushConsumers(maxAge)[name] != nil
	}
	_, ok := wl.Catalog.Current().TaskOf(c.Group, name)
	return ok || tasks.BuiltIn(name)
}

// unassignDeleted takes deleted tasks from their holders.
func (wl *Runner) unassignDeleted(left []heldSlot) {
	ctx, cancel := context.WithTimeout(wl.Self.Ctx, timing.AssignWait)
	// The local catalog may be older than the task.
	err := wl.Catalog.CatchUp(ctx)
	cancel()
	for _, p := range left {
		if wl.Self.Ctx.Err() != nil {
			return
		}
		if err == nil && !wl.defined(p.replica, p.slot, 0) {
			err = wl.unassign(p)
		}
		if err != nil {
			wl.Self.Log.Info("a deleted task is still assigned", "group", p.replica.Group, "task", p.slot, "reason", err)
			return
		}
	}
}

func (wl *Runner) unassign(p heldSlot) error {
	ctx, cancel := context.WithTimeout(wl.Self.Ctx, timing.AssignWait)
	defer cancel()
	now := p.replica.State.Tasks()
	if t, ok := now.Find(p.slot); !ok || t.Holder == 0 {
		return nil
	}
	_, err := p.replica.Assign(ctx, now.Epoch, entry.Assign{Task: p.slot, Reason: entry.ReasonShutdown, Text: catalog.TaskDeleted})
	return err
}

// Stop ends and releases this node's tasks. Call it before handing over the groups, because
// commands may still write.
func (wl *Runner) Stop(ctx context.Context) {
	held, _ := wl.heldTasks(nil)
	for _, h := range wl.heldPushes() {
		held = append(held, tasks.Held{Key: h.Key, Epoch: h.Epoch})
	}
	wl.jobs.Stop()
	ending, cancel := context.WithTimeout(ctx, taskStopWait)
	var stopping sync.WaitGroup
	stopping.Go(func() { wl.pushes.Stop(ending) })
	wl.runner.Stop(ending)
	stopping.Wait()
	cancel()
	if len(held) == 0 || wl.Self.NoSuccessor() {
		return
	}
	// The supervisor must learn that this node is stopping before it picks the next holder.
	wl.Monitor.Broadcast(ctx)
	// Releasing has its own timeout, in case the steps above used up theirs.
	ctx, cancel = context.WithTimeout(ctx, timing.AssignWait)
	defer cancel()
	for _, h := range held {
		c := wl.Replicas.Get(h.Group)
		if c == nil {
			continue
		}
		// Errors are harmless: the other nodes will notice that this one is gone.
		now := c.State.Tasks()
		if t, ok := now.Find(h.Task); ok && t.Epoch == h.Epoch {
			_, _ = c.Assign(ctx, now.Epoch, entry.Assign{Task: h.Task, Reason: entry.ReasonShutdown, Text: wl.Self.Config.Name + " is stopping"})
		}
	}
}

// FailingTasks returns the tasks that this node holds but can't run.
func (wl *Runner) FailingTasks() (out []api.TaskFailure) {
	if wl.runner == nil {
		return nil
	}
	for _, s := range slices.Concat(wl.runner.Failing(), wl.pushes.Failing()) {
		if len(out) == reportedFailures {
			break
		}
		f := api.TaskFailure{Group: s.Group, Task: s.Task, Refused: s.Phase == tasks.PhaseRefused, Times: s.Failures, Why: s.Exit}
		if f.Refused || f.Why == "" {
			f.Why = s.Detail
		}
		f.Why = catalog.Truncate(f.Why, maxFailureText)
		out = append(out, f)
	}
	return out
}

// RecentFailures returns this node's failures, except those of deleted or changed tasks.
func (wl *Runner) RecentFailures() []tasks.Failure {
	if wl.runner == nil {
		return nil
	}
	failures := slices.DeleteFunc(wl.runner.Failures(), func(f tasks.Failure) bool {
		t, ok := wl.Catalog.Current().Task(f.Task)
		return !ok || !slices.ContainsFunc(t.Versions(), func(v catalog.TaskVersion) bool { return v.Version == f.Version })
	})
	pushes := wl.pushes.Failures()
	return append(failures, pushes[:min(len(pushes), reportedFailures)]...)
}
