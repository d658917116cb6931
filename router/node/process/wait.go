package process

import (
	"context"
	"time"

	"lockstep/router/node/timing"
	"lockstep/txlog/sleep"
)

// Sleep waits for d, or until the context ends.
func Sleep(ctx context.Context, d time.Duration) { sleep.For(ctx, d) }

// Await polls until check succeeds, the context ends or the node stops.
func Await[T any](ctx context.Context, p *Process, check func() (T, bool)) (T, error) {
	tick := time.NewTicker(timing.Poll)
	defer tick.Stop()
	for {
		v, done := check()
		if done {
			return v, nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return v, ctx.Err()
		case <-p.Ctx.Done():
			return v, p.Ctx.Err()
		}
	}
}

// Closed reports whether a channel is closed or nil.
func Closed(done <-chan struct{}) bool {
	if done == nil {
		return true
	}
	select {
	case <-done:
		return true
	default:
		return false
	}
}
