package replica

import (
	"context"
	"fmt"
	"time"

	"lockstep/engine/dedup"
	"lockstep/engine/entry"
	"lockstep/router/node/process"
	"lockstep/router/order"
)

const (
	// tickPause is the longest time between two looks at what can expire.
	tickPause = 10 * time.Second
	// toleratedLag is how far the retention clock may fall behind in a wait, as one part in so many.
	// So a busy group gets no ticks.
	toleratedLag = 50
)

// Ticker logs the time that passes in a quiet group, so that its feed, outcomes and drops end.
// It uses the monotonic clock, which no correction of the date affects.
type Ticker struct {
	replica *Replica
	reading int64     // of the group's retention clock
	readAt  time.Time // zero if there is no reading
}

// NewTicker returns a ticker whose steps the primary runs.
func (c *Replica) NewTicker() *Ticker { return &Ticker{replica: c} }

// Step logs a tick if one is due, and otherwise waits a while.
func (t *Ticker) Step() error {
	self := t.replica.set.Self
	speed := self.Config.Overrides.SpeedOf(t.replica.Group)
	at := t.replica.State.Position()
	wait, passed := millis(at.TickWaitMillis), time.Since(t.readAt)*speed
	// A node that leads again has an old reading.
	if wait == 0 || t.readAt.IsZero() || time.Since(t.readAt) > millis(dedup.MaxTickMillis) {
		t.reading, t.readAt, passed = at.ClockMillis, time.Now(), 0
	}
	switch {
	case wait == 0:
		process.Sleep(self.Ctx, tickPause/speed)
		t.readAt = time.Time{}
		return nil
	case passed < wait:
		process.Sleep(self.Ctx, min(wait-passed, tickPause)/speed+time.Millisecond)
		return nil
	}
	t.readAt = time.Time{}
	if lag := passed - millis(at.ClockMillis-t.reading); lag <= time.Second+passed/toleratedLag {
		return nil
	}
	return t.replica.Tick(self.Ctx, entry.Tick{ClockMillis: t.reading, Millis: passed.Milliseconds()})
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// Tick orders a tick. The zero Tick only adds an entry to the log.
func (c *Replica) Tick(ctx context.Context, t entry.Tick) error {
	ctx, cancel := context.WithDeadline(ctx, DeadlineOf(ctx))
	defer cancel()
	if _, err := c.Order(ctx, &order.Request{Command: &t}); err != nil {
		return fmt.Errorf("log the time of a quiet group: %w", err)
	}
	return nil
}
