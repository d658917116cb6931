package process

import (
	"context"
	"time"

	"lockstep/router/node/timing"
)

func Sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// Await asks again and again until something is done, or the context ends.
func Await[T any](ctx context.Context, p *Process, is func() (T, bool)) (T, error) {
	tick := time.NewTicker(timing.Poll)
	defer tick.Stop()
	for {
		v, done := is()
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
