package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/order"
)

const (
	// dropsPause is the time between two looks at a group's drops. They are kept for a day.
	dropsPause = time.Minute
	// dropGrace is the least time that a primary knows of a drop before it purges it. So there is
	// time to restore one that has ended while the cluster was off, or to correct a wrong clock.
	dropGrace = time.Hour
)

// purgeDrop gives up a kept drop. Its entry has no revision, so this waits for the log's index.
func (c *Replica) purgeDrop(ctx context.Context, drop entry.Restore, version uint64) (api.SchemaResult, error) {
	v, err := c.Order(ctx, &order.Request{Command: &entry.Schema{Restore: drop, IfMatch: version}})
	switch {
	case err != nil:
		return api.SchemaResult{}, err
	case !v.Outcome.Committed:
		return api.SchemaResult{}, c.refused(&v.Outcome)
	}
	index, err := c.Log.ReadIndex(ctx)
	if err != nil || c.WaitIndex(ctx, index) != nil {
		return api.SchemaResult{}, &api.Problem{Code: "outcome_unknown", Group: c.Group, Detail: drop.Name + " was purged, but this node may still list it"}
	}
	return api.SchemaResult{Version: v.Outcome.Revision, Changed: true}, nil
}

// DropWatch purges a group's drops when their day is over. The group does that itself only if it
// has entries all day long.
type DropWatch struct {
	replica *Replica
	schema  uint64 // version at the last look; only a new one adds drops
	// ends has an end for each revision with drops. It is fixed on the monotonic clock when the
	// drop is first seen, so that a later jump of the nodes' clocks can't shorten the day.
	ends map[uint64]time.Time
}

// WatchDrops returns a watch whose steps the primary runs.
func (c *Replica) WatchDrops() *DropWatch { return &DropWatch{replica: c} }

// Step waits a while, and then purges the drops that are due.
func (w *DropWatch) Step() error {
	c := w.replica
	after := c.set.Self.Config.Overrides.DropsAfter
	if after == nil {
		after = time.After
	}
	var now time.Time
	select {
	case now = <-after(dropsPause):
	case <-c.State.Closed():
		return nil
	case <-c.set.Self.Ctx.Done():
		return nil
	}
	if !c.Log.IsLeader() {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.set.Self.Ctx, dropsPause)
	defer cancel()
	return w.purgeDue(ctx, now)
}

func (w *DropWatch) purgeDue(ctx context.Context, now time.Time) error {
	c := w.replica
	if at := c.State.Position(); at.Format < engine.FormatGuards || at.Schema == w.schema && len(w.ends) == 0 {
		return nil
	}
	view, err := c.rehearsalView()
	if err != nil {
		return err
	}
	drops, err := view.Drops()
	at := view.Position()
	view.Close()
	// A restored group's timers are paused, and its drops may be what it was restored for.
	agenda, _, unread := c.State.Agenda(0, 0)
	if err := errors.Join(err, unread); err != nil || agenda.Summary.Paused {
		return err
	}
	w.schema = at.Schema
	for _, d := range w.due(drops, at.NowMillis, now) {
		_, err := c.purgeDrop(ctx, entry.Restore{Name: d.Name, Revision: d.Revision, Purge: true}, at.Schema)
		if err != nil {
			return fmt.Errorf("purging %s: %w", d.Name, err)
		}
	}
	return nil
}

// due returns the drops whose end has come. groupMillis is the group's time at now.
func (w *DropWatch) due(drops []engine.Drop, groupMillis int64, now time.Time) (over []engine.Drop) {
	ends := map[uint64]time.Time{}
	for _, d := range drops {
		end, seen := w.ends[d.Revision]
		if !seen {
			// tx.now stands still in a quiet group. Without the age, each new primary would begin the day again.
			left := d.EndMillis - max(groupMillis, d.TimeMillis+d.AgeMillis)
			end = now.Add(max(millis(left), dropGrace))
		}
		if ends[d.Revision] = end; !now.Before(end) {
			over = append(over, d)
		}
	}
	w.ends = ends
	return over
}
