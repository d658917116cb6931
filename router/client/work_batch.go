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

// process handles a batch in order, and settles every message of it.
func (w *worker) process(ctx context.Context, got *Received) {
	requests, cancel := outlive(ctx, lastRequestTime)
	defer cancel()
	l := &leases{held: make(map[string]context.CancelCauseFunc, len(got.Messages))}
	handlers := make([]context.Context, len(got.Messages))
	for i := range got.Messages {
		handlers[i], l.held[got.Messages[i].Receipt] = context.WithCancelCause(ctx)
	}
	var renewing sync.WaitGroup
	renewing.Go(func() { w.renew(requests, l, got.Lease) })

	var done, interrupted []string
	acknowledge := func() {
		w.report("acknowledging", w.consumer.Ack(requests, done...))
		l.drop(nil, done...)
		done = nil
	}
	// If the mode is unknown, keeping the order is the safe choice.
	shared := sync.OnceValue(func() bool {
		info, err := w.consumer.Info(ctx)
		return err == nil && info.Mode == Shared
	})
	for i := range got.Messages {
		d := &got.Messages[i]
		err := context.Cause(handlers[i])
		started := err == nil
		if started {
			err = sound(w.handle(handlers[i], d))
		}
		if err == nil {
			done = append(done, d.Receipt)
			continue
		}
		if errors.Is(err, ErrAcknowledged) {
			l.drop(nil, d.Receipt)
			continue
		}
		if ctx.Err() != nil {
			if started { // it counts, or a message that hangs its handler would never be dead
				interrupted = append(interrupted, d.Receipt)
			}
			break
		}
		acknowledge() // first, or an ordered consumer would repeat these too
		if lost := context.Cause(handlers[i]); lost != nil {
			w.report("message "+d.ID, lost)
		} else {
			w.report(fmt.Sprintf("message %s, attempt %d", d.ID, d.Attempt), err)
			// A delay that the group refuses would leave the message leased.
			after := min(max(w.Backoff(d.Attempt), 0), longestDelay)
			w.report("giving a message back", w.consumer.Retry(requests, after, reasonOf(err), d.Receipt))
			l.drop(nil, d.Receipt)
		}
		if i+1 < len(got.Messages) && !shared() {
			break
		}
	}
	acknowledge()
	if err := w.consumer.Retry(requests, 0, "the worker stopped", interrupted...); LostReceipts(err) == nil {
		w.report("giving a message back", err)
	}
	l.drop(nil, interrupted...)
	rest := l.receipts()
	if err := w.consumer.Release(requests, 0, rest...); LostReceipts(err) == nil {
		w.report("giving messages back", err)
	}
	l.drop(nil, rest...)
	cancel()
	renewing.Wait()
}

// renew extends the leases until ctx ends. A worker that can't reach the group for a whole lease
// must assume that others have its messages.
func (w *worker) renew(ctx context.Context, l *leases, lease time.Duration) {
	expiry := time.AfterFunc(lease, func() { l.drop(ErrLeaseLost, l.receipts()...) })
	defer expiry.Stop()
	for sleep(ctx, max(lease/leaseParts, firstPause)) {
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

func (w *worker) report(what string, err error) {
	if err != nil {
		w.OnError(fmt.Errorf("%s: %w", what, err))
	}
}

func reasonOf(err error) string {
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), maxReasonBytes)], "")
}
