package workload

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/engine/entry"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/tasks"
)

// startRunner makes what runs this node's tasks. It holds nothing yet.
func (wl *Runner) startRunner() {
	times := wl.Self.Config.Overrides.TaskTimes
	if times.Lease == 0 && wl.Self.Config.Profile == "wan" {
		times.Lease = timing.WANLease
	}
	server, authority := wl.Self.Config.TaskServer()
	wl.runner = tasks.New(tasks.Config{
		Node: wl.Self.Config.Name, Server: server, CACert: authority, Keeper: wl.Self.Config.Keeper, Allow: *wl.Self.Config.TaskAllowList(), Secret: []byte(wl.Self.Config.WebhookSecret),
		Times: times, Reach: wl.reachMajority, Log: wl.Self.Log,
	})
}

// reachMajority asks a group's primary, confirmed by a majority, for a sign of life,
// and has this node's copy apply what that is of: so it knows by then whether it still
// holds what it held.
func (wl *Runner) reachMajority(ctx context.Context, group string) error {
	c := wl.Replicas.Get(group)
	if c == nil {
		return errors.New("this node has no copy of the group")
	}
	return c.CatchUp(ctx)
}

// Wake has Run look again.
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

// Run makes what runs here agree with what the groups' logs say this node holds,
// and has groups that this node leads take back what is no task any more.
func (wl *Runner) Run() {
	tick := time.NewTicker(taskLook)
	defer tick.Stop()
	before := map[tasks.Key]bool{}
	var taking atomic.Bool // tasks are being taken back
	for {
		if !wl.Self.Draining.Load() {
			held, lost := wl.heldTasks(before)
			wl.runner.Hold(held, lost)
			wl.jobs.Hold(wl.heldJobs())
			clear(before)
			for _, h := range held {
				before[h.Key] = true
			}
			// It waits for the catalog's majority, and what runs here must not wait for that.
			if left := wl.deletedTasks(); len(left) > 0 && taking.CompareAndSwap(false, true) {
				wl.Self.Go(func() {
					defer taking.Store(false)
					wl.takeBack(left)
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

// heldTasks is what this node holds, and why it holds no longer what it held before.
func (wl *Runner) heldTasks(before map[tasks.Key]bool) (held []tasks.Held, lost map[tasks.Key]string) {
	cat := wl.Catalog.Current()
	lost = map[tasks.Key]string{}
	for _, c := range wl.Replicas.All() {
		for _, t := range c.State.Tasks().List {
			key := tasks.Key{Group: c.Group, Task: t.Name}
			row, defined := cat.TaskOf(c.Group, tasks.SlotOf(t.Name))
			switch {
			case t.Holder == uint64(wl.Self.ID) && defined:
				held = append(held, tasks.Held{
					Key: key, Epoch: t.Epoch, Reason: t.Reason.String(), Definition: row.Definition, Version: row.Version,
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

// heldPlace is a place of a task in the log of a group.
type heldPlace struct {
	copy *replica.Replica
	slot string
}

// deletedTasks are the tasks that somebody holds in a group that this node leads and
// that are none of the group any more: deleted, or defined anew in another group.
func (wl *Runner) deletedTasks() (left []heldPlace) {
	cat := wl.Catalog.Current()
	for _, c := range wl.Replicas.All() {
		if c.Log == nil || !c.Log.IsLeader() || c.Orderer() == nil {
			continue
		}
		for _, t := range c.State.Tasks().List {
			name := tasks.SlotOf(t.Name)
			if _, defined := cat.TaskOf(c.Group, name); t.Holder != 0 && !defined && !tasks.BuiltIn(name) {
				left = append(left, heldPlace{c, t.Name})
			}
		}
	}
	return left
}

// takeBack takes deleted tasks from their holders.
func (wl *Runner) takeBack(left []heldPlace) {
	ctx, cancel := context.WithTimeout(wl.Self.Ctx, timing.AssignWait)
	// The catalog as it was read here may be older than the task.
	err := wl.Catalog.CatchUp(ctx)
	cancel()
	for _, p := range left {
		if wl.Self.Ctx.Err() != nil {
			return
		}
		if _, defined := wl.Catalog.Current().TaskOf(p.copy.Group, tasks.SlotOf(p.slot)); err == nil && !defined {
			err = wl.takeBackOne(p)
		}
		if err != nil {
			wl.Self.Log.Info("a deleted task is not taken back yet", "group", p.copy.Group, "task", p.slot, "reason", err)
			return
		}
	}
}

func (wl *Runner) takeBackOne(p heldPlace) error {
	ctx, cancel := context.WithTimeout(wl.Self.Ctx, timing.AssignWait)
	defer cancel()
	now := p.copy.State.Tasks()
	if t, ok := now.Find(p.slot); !ok || t.Holder == 0 {
		return nil
	}
	_, err := p.copy.Assign(ctx, now.Epoch, entry.Assign{Task: p.slot, Reason: entry.ReasonShutdown, Text: catalog.TaskDeleted})
	return err
}

// Stop ends what runs here and gives it back, before the node's groups are
// handed over: commands may still want to write.
func (wl *Runner) Stop(ctx context.Context) {
	held, _ := wl.heldTasks(nil)
	wl.jobs.Stop()
	ending, cancel := context.WithTimeout(ctx, taskStopWait)
	wl.runner.Stop(ending)
	cancel()
	if len(held) == 0 {
		return
	}
	// Whoever decides who is next has to know that it can't be this node.
	wl.Monitor.Broadcast(ctx)
	// They are given back even if that took all its time.
	ctx, cancel = context.WithTimeout(ctx, timing.AssignWait)
	defer cancel()
	for _, h := range held {
		c := wl.Replicas.Get(h.Group)
		if c == nil {
			continue
		}
		// Where another came first, or no majority answers, others find out by themselves.
		now := c.State.Tasks()
		if t, ok := now.Find(h.Task); ok && t.Epoch == h.Epoch {
			_, _ = c.Assign(ctx, now.Epoch, entry.Assign{Task: h.Task, Reason: entry.ReasonShutdown, Text: wl.Self.Config.Name + " is stopping"})
		}
	}
}

// FailingTasks are the tasks that this node holds and can't do.
func (wl *Runner) FailingTasks() (out []router.TaskFailure) {
	if wl.runner == nil {
		return nil
	}
	for _, s := range wl.runner.Failing() {
		if len(out) == reportedFailures {
			break
		}
		f := router.TaskFailure{Group: s.Group, Task: s.Task, Refused: s.Phase == tasks.PhaseRefused, Times: s.Failures, Why: s.Exit}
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
	return slices.DeleteFunc(wl.runner.Failures(), func(f tasks.Failure) bool {
		t, ok := wl.Catalog.Current().Task(f.Task)
		return !ok || t.Version != f.Version
	})
}
