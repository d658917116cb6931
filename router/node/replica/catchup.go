package replica

import (
	"context"
	"errors"
	"time"

	"lockstep/router/node/process"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

const (
	// replayRevisions is the longest history that a new replica executes itself: usually less than a second.
	replayRevisions = 10_000
	// progressEvery is how often a replica that is far behind logs its progress.
	progressEvery = 5 * time.Second
)

// PreventReplay makes new replicas get this one's state, instead of executing the log from its start:
//
//   - Once the history is long. A replica executes it hardly faster than a busy group extends it.
//   - Once replicas have differed. The log may lead to other data than that of the winners. New replicas
//     would then be rebuilt for ever, or outvote them. A primary that adds a member makes sure of this itself.
//
// It works in the background and on all replicas, because any may be the primary later.
func (c *Replica) PreventReplay() {
	self := c.set.Self
	if c.preventsReplay.Load() || !c.State.Judged().Decided && c.State.Position().Revision <= replayRevisions {
		return
	}
	if self.Halted("prevent replay") || c.preventsReplay.Swap(true) {
		return
	}
	self.Go(func() {
		if err := c.Log.DropStart(self.Ctx); err != nil && self.Ctx.Err() == nil && !errors.Is(err, txlog.ErrClosed) {
			self.Log.Warn("the log can't be shortened, so a new copy may execute all of it", "group", c.Group, "error", err)
		}
	})
}

// progress is what LogProgress saw last.
type progress struct {
	at     time.Time
	behind bool
}

// LogProgress says regularly how far a replica is while it is new or far behind. One goroutine calls it.
func (c *Replica) LogProgress(now time.Time) {
	if now.Sub(c.Opened) < progressEvery || now.Sub(c.progress.at) < progressEvery {
		return
	}
	log, revision, lag := c.set.Self.Log, c.State.Position().Revision, c.Lag()
	behind := !c.CaughtUp() || lag > timing.ReadyLag
	switch {
	case !c.HasPrimary() && c.CaughtUp(): // its lag is unknown
		behind = c.progress.behind
	case behind:
		log.Info("a copy is catching up", "group", c.Group, "revision", revision, "of", revision+lag, "received_bytes", c.Log.StateReceived())
	case c.progress.behind:
		log.Info("a copy has caught up", "group", c.Group, "revision", revision)
	}
	c.progress = progress{now, behind}
}

// awaitCaughtUp marks a replica that joined empty once it is up to date. Until then, requests go to
// other nodes, because joining and catching up may take long.
func (rs *Set) awaitCaughtUp(c *Replica) {
	for rs.Self.Ctx.Err() == nil && !process.Closed(c.State.Closed()) {
		ctx, cancel := context.WithTimeout(rs.Self.Ctx, timing.MembersWait)
		_, err := c.Log.ReadIndex(ctx)
		cancel()
		if err == nil && !rs.Self.Halted("serve "+c.Group) {
			c.caughtUp.Store(true)
			return
		}
		if errors.Is(err, txlog.ErrClosed) {
			return
		}
	}
}
