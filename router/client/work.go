package client

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"lockstep/txlog/sleep"
)

const (
	// DefaultGrace is how long Work may finish its messages after it was told to stop. Kubernetes
	// kills a process after 30 seconds.
	DefaultGrace = 20 * time.Second
	// workWait is how long a receive of Work waits. It is short because stopping waits for it: a node
	// could still lease messages to an abandoned request.
	workWait = 2 * time.Second
	// lastRequestTime is how long a stopping worker waits for a request beyond its normal end.
	lastRequestTime = 3 * time.Second
	// longestBackoff limits the default time before a failed message returns.
	longestBackoff = 5 * time.Minute
	// longestDelay is the longest backoff that a group accepts.
	longestDelay = 366 * 24 * time.Hour
	// maxReasonBytes limits the part of a handler's error that the group stores.
	maxReasonBytes = 1000
)

// ErrLeaseLost is the cause of a handler's context if another worker may have the message.
var ErrLeaseLost = errors.New("the lease was lost: another worker may have the message")

// ErrAcknowledged is returned by a handler whose transaction has acknowledged the message with an
// ack step. It is not a failure.
var ErrAcknowledged = errors.New("the message is already acknowledged")

// Handler processes a message. It should return soon after its context ends.
type Handler func(ctx context.Context, d *Delivery) error

// WorkOptions configure Consumer.Work.
type WorkOptions struct {
	// Concurrency is the number of handlers that run at once; 0 means 1.
	Concurrency int
	// Batch is how many messages each of them receives at once, to handle one after another; 0 means
	// 1. Larger batches are much faster for short work, but a crash repeats more messages.
	Batch int
	// FetchAhead makes each of them receive its next batch while it handles the present one, which
	// hides the time of a request. No other worker gets those messages meanwhile, and a crash costs them
	// an attempt.
	FetchAhead bool
	// Grace is how long handlers may continue after Work's context has ended; 0 means DefaultGrace.
	Grace time.Duration
	// Backoff returns the time before a failed message is delivered again. Nil means up to a second
	// after the first attempt, doubling up to five minutes.
	Backoff func(attempt int) time.Duration
	// OnError receives the errors after which Work continues: failed handlers, lost leases and
	// outages. It is called concurrently. Nil means slog's default logger.
	OnError func(error)
}

// Work receives messages and calls handle for each. If handle returns nil, the message is
// acknowledged. Otherwise it is retried later, with the error as the reason. Work renews the leases
// meanwhile, and cancels a handler whose lease was lost or couldn't be renewed in time.
//
// When ctx ends, Work finishes its batches, gives back those that it has fetched ahead, and returns
// nil. After Grace it cancels the handlers and gives the remaining messages back. It waits out outages,
// and returns an error only if repeating can't help, such as unknown_consumer or forbidden.
//
// If one of its own requests is fenced, its task has another holder. Work then cancels the handlers at
// once, and returns that error.
func (c *Consumer) Work(ctx context.Context, o WorkOptions, handle Handler) error {
	ctx = c.topic.client.KeepCaller(ctx)
	if o.Concurrency < 0 || o.Batch < 0 || o.Grace < 0 {
		return errors.New("client: Concurrency, Batch and Grace must not be negative")
	}
	if o.Backoff == nil {
		o.Backoff = func(attempt int) time.Duration {
			return jitter(min(time.Second<<min(max(attempt-1, 0), 16), longestBackoff))
		}
	}
	if o.OnError == nil {
		o.OnError = func(err error) { slog.Warn("a worker failed", "topic", c.topic.name, "consumer", c.name, "error", err) }
	}
	o.Batch = max(o.Batch, 1)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	receiving, cancel := outlive(ctx, workWait+lastRequestTime)
	defer cancel()
	handling, cancel := outlive(ctx, cmp.Or(o.Grace, DefaultGrace))
	defer cancel()
	handling, abort := context.WithCancelCause(handling)
	defer abort(nil)
	w := &worker{WorkOptions: o, consumer: c, handle: handle, receiving: receiving, handling: handling}
	w.fence = func(err error) { abort(err); stop() }
	failures := make([]error, max(o.Concurrency, 1))
	var all sync.WaitGroup
	for i := range failures {
		all.Go(func() {
			defer stop()
			failures[i] = w.run(ctx)
		})
	}
	all.Wait()
	if cause := context.Cause(handling); IsFenced(cause) {
		return cause
	}
	return cmp.Or(failures...)
}

// worker has the arguments of a call of Work.
type worker struct {
	WorkOptions
	consumer *Consumer
	handle   Handler
	// These end some time after Work's context.
	receiving, handling context.Context
	fence               func(error) // ends handling at once
}

// run handles one batch after another until ctx ends.
func (w *worker) run(ctx context.Context) error {
	for ctx.Err() == nil {
		got, err := w.consumer.Receive(w.receiving, ReceiveOptions{Max: w.Batch, Wait: workWait})
		switch {
		case err == nil:
			w.drain(ctx, w.hold(&got))
		case IsFenced(err):
			w.fence(err)
		case ctx.Err() != nil:
		case isOutage(err):
			w.OnError(err)
			sleep.For(ctx, jitter(longestPause))
		default:
			return err
		}
	}
	return nil
}

// drain handles a batch, and further ones as long as they come without waiting.
func (w *worker) drain(ctx context.Context, present *workBatch) {
	var handled *workBatch // not acknowledged yet
	for present != nil {
		var next *workBatch
		var fetching sync.WaitGroup
		if w.FetchAhead {
			fetching.Go(func() { next = w.fetch(ctx, handled) })
		}
		present.process()
		fetching.Wait()
		if next != nil && ctx.Err() != nil {
			present.acknowledge() // first, because there may be no time for both
			next.giveBack()
			next.close()
			next = nil
		}
		if handled = present; next == nil { // further messages may wait for these acknowledgements
			next, handled = w.fetch(ctx, present), nil
		}
		present = next
	}
}

// fetch acknowledges and closes a batch, unless that is nil. It returns the next one, or nil if there
// are no messages now or ctx has ended. It leaves errors that last to the next receive of run.
func (w *worker) fetch(ctx context.Context, handled *workBatch) *workBatch {
	requests, what, done := w.receiving, "fetching ahead", []string(nil)
	if handled != nil {
		defer handled.close()
		if ctx.Err() != nil || len(handled.done) == 0 && !w.FetchAhead {
			handled.acknowledge()
			return nil
		}
		if done = handled.done; len(done) > 0 {
			requests, what = handled.requests, "acknowledging"
		}
	}
	if ctx.Err() != nil && len(done) == 0 {
		return nil
	}
	got, lost, err := w.consumer.AckAndReceive(requests, done, ReceiveOptions{Max: w.Batch})
	if len(lost) > 0 {
		err = leaseLost(lost, len(done))
	}
	next := w.hold(&got) // first, because OnError may take long
	w.report(what, err)
	return next
}

func isOutage(err error) bool {
	var p *Problem
	var u *Unavailable
	return errors.As(err, &u) || errors.As(err, &p) && p.Retryable
}

// outlive returns a context that ends d after its parent.
func outlive(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		sleep.For(ctx, d)
		cancel()
	})
	return ctx, func() { stop(); cancel() }
}
