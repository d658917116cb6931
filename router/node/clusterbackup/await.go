package clusterbackup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/txlog/sleep"
)

const (
	// pointPoll is the time between two looks at the rounds' progress.
	pointPoll = 20 * time.Millisecond
	// lookWait limits the look before a group's deletion. A place that lists slowly may still take files.
	lookWait = 3 * time.Second
)

// Urged gets an element when Health.Wanted has become true because somebody waits.
func (w *Writer) Urged() <-chan struct{} { return w.urged }

// AwaitSaved waits until a stored point has a group's log up to a revision. Somebody else must take the rounds.
func (w *Writer) AwaitSaved(ctx context.Context, group string, shard, revision uint64) error {
	look, cancel := context.WithTimeout(ctx, lookWait)
	defer cancel()
	// The round of an idle cluster doesn't touch the place. Once the group is gone, nothing can replace a lost file.
	if _, err := w.lookAtAll(look); err != nil && look.Err() == nil {
		return err
	}
	return w.awaitPoint(ctx, group, func(c *chain) bool {
		share, _ := w.last.Group(group)
		return c != nil && !c.broken && c.inPoint != nil && share.Shard == shard && share.Saved.Revision >= revision
	})
}

func anyPoint(*chain) bool { return true }

// awaitPoint asks for rounds until one that began after the call has stored a point, and isDone approves.
// That gets the chain of a group or nil, while w.mu is held.
func (w *Writer) awaitPoint(ctx context.Context, group string, isDone func(*chain) bool) error {
	var wanted uint64
	for {
		w.mu.Lock()
		c := w.chains[group]
		stored := wanted != 0 && w.pointRound >= wanted
		done := stored && isDone(c)
		if !done && (wanted == 0 || stored) {
			if wanted == 0 { // later rounds come at the usual pace
				select {
				case w.urged <- struct{}{}:
				default:
				}
			}
			wanted = w.round + 1
			w.wantedRound = wanted
		}
		delay := whyNoPoint(c)
		w.mu.Unlock()
		switch {
		case done:
			return nil
		case w.ctx.Err() != nil:
			return ErrClosed
		case !sleep.For(ctx, pointPoll):
			return fmt.Errorf("%s: %w", delay, context.Cause(ctx))
		}
	}
}

// ErrClosed means that the Writer has ended meanwhile. Its successor can be asked again.
var ErrClosed = errors.New("the backup's writer has changed meanwhile")

func whyNoPoint(c *chain) string {
	switch {
	case c != nil && c.down != "":
		return c.describe() + " doesn't answer"
	case c != nil && c.failure != nil:
		return c.describe() + ": " + c.failure.Error()
	case c != nil && c.saving:
		return "the full backup of " + c.describe() + " is still being written"
	}
	return "the backup has no new point yet"
}
