package due

import (
	"cmp"
	"context"
	"time"

	"lockstep/engine/program"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

const (
	// readPause is the least time between two readings of a busy group's schedule.
	readPause = 25 * time.Millisecond
	// MaxSleep limits a wait for due work, because the nodes' clock may be corrected meanwhile.
	MaxSleep = 10 * time.Second
	// stepWait limits one operation, and retryPause follows one that failed.
	stepWait   = 5 * time.Second
	retryPause = 250 * time.Millisecond
)

// Schedule returns a group's next operation and its time in Unix milliseconds, or 0 if there is
// none. The answer may only change with the group's revision.
type Schedule func(*replica.Replica) (op program.Typed, atMillis int64, err error)

// Run follows a schedule whenever this node is the primary, until the replica closes or the node
// stops. work names it in the node's log. It waits while a restored cluster is paused.
//
// Deprecated: A node's list of services calls Step, and holds it back during the pause.
func Run(self *process.Process, c *replica.Replica, work string, next Schedule) {
	WhilePrimary(self, c, work, func() error {
		if c.ClusterPaused() {
			process.Sleep(self.Ctx, retryPause)
			return nil
		}
		return Step(self, c, next)
	})
}

// WhilePrimary repeats a step whenever this node is the primary, until the replica closes or the node
// stops. A step waits if nothing is due. work names it in the node's log.
func WhilePrimary(self *process.Process, c *replica.Replica, work string, step func() error) {
	elected := make(chan struct{}, 1)
	c.Watch(func() {
		select {
		case elected <- struct{}{}:
		default:
		}
	})
	for failing := false; self.Ctx.Err() == nil && !process.Closed(c.State.Closed()); {
		if !c.Log.IsLeader() {
			select {
			case <-elected:
			case <-c.State.Closed():
			case <-self.Ctx.Done():
			}
			continue
		}
		// A barrier would hold the work, and each try would add an entry to the log.
		if at := c.State.Position(); at.Prepared > 0 && c.State.HasBarrier() {
			Await(self, c, at.Revision, readPause, retryPause)
			continue
		}
		err := step()
		if err != nil && !failing && !self.Draining.Load() {
			self.Log.Info("retrying work that is due", "group", c.Group, "work", work, "reason", err)
		}
		if failing = err != nil; failing {
			process.Sleep(self.Ctx, retryPause)
		}
	}
}

// Await waits until a group has passed a revision and a pause is over, but no longer than limit or MaxSleep.
func Await(self *process.Process, c *replica.Replica, revision uint64, pause, limit time.Duration) {
	limit = min(limit, cmp.Or(self.Config.Overrides.MaxSleep, MaxSleep))
	ctx, cancel := context.WithTimeout(self.Ctx, limit)
	defer cancel()
	process.Sleep(ctx, pause)
	_ = c.State.WaitRevision(ctx, revision+1) // WhilePrimary notices a closed replica
}

// Step proposes the next operation, or waits until the schedule must be read again.
func Step(self *process.Process, c *replica.Replica, next Schedule) error {
	revision, began := c.State.Position().Revision, time.Now()
	op, at, err := next(c)
	if err != nil {
		return err
	}
	sleep := MaxSleep
	if at != 0 {
		sleep = min(sleep, time.UnixMilli(at).Sub(self.Clock.Now()))
	}
	if sleep > 0 {
		Await(self, c, revision, readPause, sleep)
		return nil
	}
	ctx, cancel := context.WithTimeout(self.Ctx, stepWait)
	defer cancel()
	o, err := c.Operate(ctx, op)
	if err != nil {
		return err
	}
	process.Sleep(ctx, min(time.Since(began), readPause)) // a backlog leaves time for clients
	return c.State.WaitRevision(ctx, o.Revision)
}
