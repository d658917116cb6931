package await

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/txlog/sleep"
)

const (
	// PollEvery is the interval of polling for something that should happen soon.
	PollEvery = 10 * time.Millisecond
	// ProbeTime limits one poll.
	ProbeTime = 2 * time.Second
)

// Sleep waits; it returns false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool { return sleep.For(ctx, d) }

// ErrFinal matches errors that more waiting can't cure.
var ErrFinal = errors.New("waiting won't help")

// Until calls look until it returns nil or an error that matches ErrFinal, or until ctx ends. The
// goal completes the phrase "waiting until".
func Until(ctx context.Context, goal string, look func(context.Context) error) error {
	tick := time.NewTicker(PollEvery)
	defer tick.Stop()
	last := errors.New("the first attempt did not end")
	for {
		one, cancel := context.WithTimeout(ctx, ProbeTime)
		err := look(one)
		cancel()
		if err == nil || errors.Is(err, ErrFinal) {
			return err
		}
		if ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting until %s: %w: %w", goal, context.Cause(ctx), last)
		case <-tick.C:
		}
	}
}

// Beside runs observe as long as f runs. The first error ends both.
func Beside(ctx context.Context, observe func(context.Context, <-chan struct{}) error, f func(context.Context) error) error {
	stop := make(chan struct{})
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return observe(ctx, stop) })
	g.Go(func() error {
		defer close(stop)
		return f(ctx)
	})
	return g.Wait()
}

// Repeat calls f at least once, and then ten times a second until stop closes.
func Repeat(ctx context.Context, stop <-chan struct{}, f func() error) error {
	for {
		if err := f(); err != nil {
			return err
		}
		select {
		case <-stop:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(100 * time.Millisecond):
		}
	}
}
