package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/txlog/sleep"
)

// leases are the unsettled messages of a batch.
type leases struct {
	mu   sync.Mutex
	held map[string]context.CancelCauseFunc // by receipt; cancels the message's handler
}

func (l *leases) receipts() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.held))
}

// drop stops renewing leases, and cancels their handlers.
func (l *leases) drop(cause error, receipts ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, receipt := range receipts {
		if cancel, ok := l.held[receipt]; ok {
			cancel(cause)
			delete(l.held, receipt)
		}
	}
}

// workBatch has the messages of one receive. Their leases are renewed until it is closed.
type workBatch struct {
	*worker
	leases
	messages []Delivery
	handlers []context.Context // by message
	done     []string          // handled, and not acknowledged yet
	requests context.Context
	close    func()
}

// hold returns the batch of a receive; nil if that has no messages.
func (w *worker) hold(got *Received) *workBatch {
	if len(got.Messages) == 0 {
		return nil
	}
	b := &workBatch{worker: w, messages: got.Messages, handlers: make([]context.Context, len(got.Messages))}
	b.held = make(map[string]context.CancelCauseFunc, len(got.Messages))
	for i := range got.Messages {
		b.handlers[i], b.held[got.Messages[i].Receipt] = context.WithCancelCause(w.handling)
	}
	requests, cancel := outlive(w.handling, lastRequestTime)
	var renewing sync.WaitGroup
	renewing.Go(func() { w.renew(requests, &b.leases, got.Lease) })
	b.requests, b.close = requests, func() {
		b.drop(nil, b.done...)
		cancel()
		renewing.Wait()
	}
	return b
}

// process handles the messages in order. It settles all but those in done, which can go with the next receive.
func (b *workBatch) process() {
	// If the mode is unknown, keeping the order is the safe choice.
	shared := sync.OnceValue(func() bool {
		info, err := b.consumer.Info(b.handling)
		return err == nil && info.Mode == Shared
	})
	for i := range b.messages {
		d := &b.messages[i]
		err := context.Cause(b.handlers[i])
		started := err == nil
		if started {
			err = sound(b.handle(b.consumer.topic.client.withoutCaller(b.handlers[i]), d))
		}
		if err == nil {
			b.done = append(b.done, d.Receipt)
			continue
		}
		if errors.Is(err, ErrAcknowledged) {
			b.drop(nil, d.Receipt)
			continue
		}
		stopped := b.handling.Err() != nil
		b.acknowledge() // first, or an ordered consumer would repeat these too
		if !stopped {
			b.fail(d, err, context.Cause(b.handlers[i]))
		} else if started { // it counts, or a message that hangs its handler would never be dead
			if err := b.consumer.Retry(b.requests, 0, "the worker stopped", d.Receipt); LostReceipts(err) == nil {
				b.report("giving a message back", err)
			}
			b.drop(nil, d.Receipt)
		}
		if b.handling.Err() != nil || i+1 < len(b.messages) && !shared() {
			b.giveBack()
			return
		}
	}
}

// fail retries a message, unless its lease is lost.
func (b *workBatch) fail(d *Delivery, err, lost error) {
	if lost != nil {
		b.report("message "+d.ID, lost)
		return
	}
	b.OnError(fmt.Errorf("message %s, attempt %d: %w", d.ID, d.Attempt, err))
	// A delay that the group refuses would leave the message leased.
	after := min(max(b.Backoff(d.Attempt), 0), longestDelay)
	b.report("giving a message back", b.consumer.Retry(b.requests, after, reasonOf(err), d.Receipt))
	b.drop(nil, d.Receipt)
}

func (b *workBatch) acknowledge() {
	b.report("acknowledging", b.consumer.Ack(b.requests, b.done...))
	b.drop(nil, b.done...)
	b.done = nil
}

// giveBack releases the messages whose work has not begun.
func (b *workBatch) giveBack() {
	rest := b.receipts()
	if err := b.consumer.Release(b.requests, 0, rest...); LostReceipts(err) == nil {
		b.report("giving messages back", err)
	}
	b.drop(nil, rest...)
}

// renew extends the leases until ctx ends. A worker that can't reach the group for a whole lease
// must assume that others have its messages.
func (w *worker) renew(ctx context.Context, l *leases, lease time.Duration) {
	expiry := time.AfterFunc(lease, func() { l.drop(ErrLeaseLost, l.receipts()...) })
	defer expiry.Stop()
	for sleep.For(ctx, max(lease/leaseParts, firstPause)) {
		sent := time.Now()
		err := w.consumer.Extend(ctx, lease, l.receipts()...)
		if lost := LostReceipts(err); err == nil || lost != nil {
			expiry.Reset(lease - time.Since(sent))
			l.drop(ErrLeaseLost, lost...)
		} else if ctx.Err() == nil {
			w.report("renewing leases", err)
		}
	}
}

// report handles the error of one of the worker's own requests.
func (w *worker) report(what string, err error) {
	if IsFenced(err) {
		w.fence(err)
	} else if err != nil {
		w.OnError(fmt.Errorf("%s: %w", what, err))
	}
}

func reasonOf(err error) string {
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), maxReasonBytes)], "")
}
