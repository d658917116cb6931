package workload

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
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

func (wl *Runner) taskSubject() subject.Subject {
	return subject.Subject{
		Name:         "tasks",
		Questions:    wl.taskQuestions(),
		Run:          wl.Run,
		OnReplica:    wl.WatchTasks,
		OnCatalog:    func(*catalog.Catalog) { wl.Wake() },
		DespitePause: "It only follows the assignments and calls the holders, which the list holds back.",
		Holder: subject.Holder{
			Hold: func() {
				wl.holdTasks()
				wl.beginUnassigning()
			},
			Stop:   wl.runner.Stop,
			States: wl.runner.States, Failing: wl.runner.Failing, Failures: wl.taskFailures,
			Assigned: func() []tasks.Held {
				held, _ := wl.heldTasks(nil)
				return held
			},
		},
		Report: func(r *monitor.NodeReport) { r.Failing, r.Failures = wl.FailingTasks(), wl.RecentFailures() },
	}
}

// Run keeps the running tasks in line with the assignments until the node stops. It also unassigns
// deleted tasks in the groups that this node leads.
func (wl *Runner) Run() {
	tick := time.NewTicker(recheckEvery)
	defer tick.Stop()
	for {
		if !wl.Self.Draining.Load() {
			for _, h := range wl.holders {
				if h.Hold != nil {
					h.Hold()
				}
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

// holdTasks passes this node's commands and webhooks to their runner.
func (wl *Runner) holdTasks() {
	wl.publishKey()
	revision := wl.Catalog.Current().Revision
	held, lost := wl.heldTasks(wl.lastHeld)
	wl.passInherited()
	wl.runner.Hold(held, lost)
	wl.holding.Store(revision)
	wl.lastHeld = map[tasks.Key]bool{}
	for _, h := range held {
		wl.lastHeld[h.Key] = true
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
		Program: wl.deployments.programOf, Token: wl.token, Fence: wl.fence, Mirror: wl.mirrors.run, MirrorTargets: wl.mirrors.targetNames(),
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
	wl.Self.Go(func() { wl.noteOpened(c) })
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

// defined reports whether a slot's task exists. The answer may be maxAge old.
func (wl *Runner) defined(c *replica.Replica, slot string, maxAge time.Duration) bool {
	name := tasks.SlotOf(slot)
	for _, h := range wl.holders {
		if h.Defines != nil && h.Defines(c, name, maxAge) {
			return true
		}
	}
	_, ok := wl.Catalog.Current().TaskOf(c.Group, name)
	return ok || tasks.BuiltIn(name)
}

// beginUnassigning runs unassignDeleted in the background. That needs the catalog's majority, and must not block Run.
func (wl *Runner) beginUnassigning() {
	left := wl.deletedTasks()
	if len(left) == 0 {
		return
	}
	alreadyRuns := wl.unassigning.Swap(true)
	if alreadyRuns {
		return
	}
	wl.Self.Go(func() {
		defer wl.unassigning.Store(false)
		wl.unassignDeleted(left)
	})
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
	var held []tasks.Held
	for _, h := range wl.holders {
		held = appendFrom(held, h.Assigned)
	}
	wl.stopHolders(ctx)
	if len(held) == 0 || wl.Self.NoSuccessor() {
		return
	}
	// The supervisor must learn that this node is stopping before it picks the next holder.
	wl.Monitor.Broadcast(ctx)
	// Releasing has its own timeout, in case the steps above used up theirs.
	ctx, cancel := context.WithTimeout(ctx, timing.AssignWait)
	defer cancel()
	for _, h := range held {
		c := wl.Replicas.Get(h.Group)
		if c == nil {
			continue
		}
		// Errors are harmless: the other nodes will notice that this one is gone.
		now := c.State.Tasks()
		if t, ok := now.Find(h.Task); ok && t.Holder == uint64(wl.Self.ID) { // its epoch may be newer than h's
			_, _ = c.Assign(ctx, now.Epoch, entry.Assign{Task: h.Task, Reason: entry.ReasonShutdown, Text: wl.Self.Config.Name + " is stopping"})
		}
	}
}

// stopHolders interrupts the holders. Then it stops all at once, so that each has the whole time.
func (wl *Runner) stopHolders(ctx context.Context) {
	for _, h := range wl.holders {
		if h.Interrupt != nil {
			h.Interrupt()
		}
	}
	ctx, cancel := context.WithTimeout(ctx, taskStopWait)
	defer cancel()
	var stopping sync.WaitGroup
	for _, h := range wl.holders {
		if h.Stop != nil {
			stopping.Go(func() { h.Stop(ctx) })
		}
	}
	stopping.Wait()
}

// FailingTasks returns the tasks that this node holds but can't run.
func (wl *Runner) FailingTasks() (out []api.TaskFailure) {
	var failing []tasks.State
	for _, h := range wl.holders {
		failing = appendFrom(failing, h.Failing)
	}
	for _, s := range failing[:min(len(failing), reportedFailures)] {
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
func (wl *Runner) RecentFailures() (all []tasks.Failure) {
	for _, h := range wl.holders {
		all = appendFrom(all, h.Failures)
	}
	return all
}

func (wl *Runner) taskFailures() []tasks.Failure {
	return slices.DeleteFunc(wl.runner.Failures(), func(f tasks.Failure) bool {
		t, ok := wl.Catalog.Current().Task(f.Task)
		return !ok || !slices.ContainsFunc(t.Versions(), func(v catalog.TaskVersion) bool { return v.Version == f.Version })
	})
}

// appendFrom appends the result of a holder's function, which may be nil.
func appendFrom[T any](all []T, list func() []T) []T {
	if list == nil {
		return all
	}
	return append(all, list()...)
}
