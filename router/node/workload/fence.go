package workload

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/tasks"
)

// fenceWait limits one attempt to end an epoch, because a stopping node waits for it.
const fenceWait = 2 * timing.CatchUpWait

// openedAt has the group's last epoch when a replica first caught up. A node doesn't remember what it ran
// before its start, but that can only have been under epochs up to this one.
type openedAt struct{ epoch atomic.Pointer[uint64] }

// catchUpOpened is CatchUp, and notes openedAt.
func catchUpOpened(ctx context.Context, c *replica.Replica) error {
	err := c.CatchUp(ctx)
	if err == nil {
		replica.Local[openedAt](c).epoch.CompareAndSwap(nil, new(c.State.Tasks().Epoch))
	}
	return err
}

// noteOpened sets openedAt as early as it can, so that the assignments that follow need no second epoch.
func (wl *Runner) noteOpened(c *replica.Replica) {
	for pause := tokenRetry; wl.Self.Ctx.Err() == nil && !process.Closed(c.State.Closed()); pause = min(2*pause, timing.AssignWait) {
		ctx, cancel := context.WithTimeout(wl.Self.Ctx, timing.AssignWait)
		err := catchUpOpened(ctx, c)
		cancel()
		if err == nil {
			return
		}
		process.Sleep(wl.Self.Ctx, pause)
	}
}

// inherited reports whether an earlier start of this node may have used an epoch. It can't tell that from
// a replica that has only been opened again.
func inherited(c *replica.Replica, epoch uint64) bool {
	at := replica.Local[openedAt](c).epoch.Load()
	return at == nil || epoch <= *at
}

// passInherited tells the runner which slots may have a token from before the node's start. The node may
// have died between the end of a version and that of its epoch.
func (wl *Runner) passInherited() {
	cat := wl.Catalog.Current()
	if cat.Format < engine.FormatUpkeep {
		return
	}
	givesToken := func(v catalog.TaskVersion) bool { return v.Definition.GivesToken() }
	for _, c := range wl.Replicas.All() {
		for _, t := range c.State.Tasks().List {
			if t.Holder != uint64(wl.Self.ID) || !inherited(c, t.Epoch) {
				continue
			}
			if row, ok := cat.TaskOf(c.Group, tasks.SlotOf(t.Name)); ok && slices.ContainsFunc(row.Versions(), givesToken) {
				wl.runner.Inherit(tasks.Key{Group: c.Group, Task: t.Name}, t.Epoch)
			}
		}
	}
}

// fence is tasks.Config.Fence. It assigns the slot to this node again. That succeeds only as the group's
// next epoch, so it can't take back a slot that has moved.
func (wl *Runner) fence(ctx context.Context, f tasks.Fence) (ended bool, err error) {
	cat, c := wl.Catalog.Current(), wl.Replicas.Get(f.Group)
	_, defined := cat.TaskOf(f.Group, tasks.SlotOf(f.Task))
	switch {
	case cat.Format < engine.FormatUpkeep:
		return false, nil
	case !defined || !wl.deployments.hasData(cat, f.Group): // the primary takes the slot away
		return false, nil
	case wl.Self.Draining.Load():
		return false, errors.New("this node is stopping")
	case c == nil:
		return false, errors.New("this node's copy of the group is not open")
	}
	ctx, cancel := context.WithTimeout(ctx, fenceWait)
	defer cancel()
	for err = catchUpOpened(ctx, c); err == nil; err = ctx.Err() {
		now := c.State.Tasks()
		t, _ := now.Find(f.Task)
		if t.Epoch != f.Epoch || t.Holder != uint64(wl.Self.ID) {
			return true, nil
		}
		a := entry.Assign{Task: f.Task, Holder: t.Holder, Reason: entry.ReasonNormal, Text: "the former version has stopped, and its token is fenced"}
		if inherited(c, t.Epoch) { // the command has yet to learn why it has the task
			a.Reason, a.Text = t.Reason, "earlier tokens are fenced"
		}
		if _, err := c.Assign(ctx, now.Epoch, a); err != nil {
			return false, err
		}
	}
	return false, err
}
