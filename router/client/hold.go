package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"lockstep/txlog/sleep"
)

// HoldOptions are the options of Hold.
type HoldOptions struct {
	// Task is the task's name. Group is required for tasks that every group has.
	Task, Group string
	// Node is the node that this program belongs to. It works while the task is assigned to that
	// node.
	Node string
	// Lease is how long the work continues without a confirmation from the group's majority; 0
	// means DefaultLease.
	Lease time.Duration
	// OnError, if set, receives errors of asking who holds the task, which is then repeated. It
	// must not block.
	OnError func(err error)
}

// Held describes a task to its holder.
type Held struct {
	Task, Group string
	Slot        string // the task's name in expect_task, which includes the slot if there are several holders
	Node        string
	Epoch       uint64
	// Reason is why the task was assigned: normal, recovery (the previous holder failed, so there
	// may be something to clean up), maintenance or shutdown.
	Reason  string
	Labels  map[string]string
	Payload json.RawMessage
}

// Expect returns the step with which every transaction of a holder should begin. It aborts with the
// code "fenced" if the task is no longer held under this epoch. So a holder that doesn't know yet
// that it lost the task can't write anything.
func (h *Held) Expect() map[string]any {
	return map[string]any{"expect_task": map[string]any{"task": h.Slot, "epoch": h.Epoch}}
}

// Hold calls work whenever the task is assigned to the node. The context of work ends when the node
// has lost the task, or when no majority has confirmed it for a lease. Hold returns when its own
// context ends, or with work's error if work fails while the task is held. In that case, and when
// work returns nil, the task is released. Hold also returns if its session is refused, and
// Config.AddHeaders now has another issuer, user, role or claims. A Hold that began without a token takes
// the first one that comes, unless its context is from KeepCaller.
//
// The context of work may end too late. Only Held.Expect protects against two programs that both
// believe they hold the task.
func (c *Client) Hold(ctx context.Context, o HoldOptions, work func(ctx context.Context, held *Held) error) error {
	ownsCaller := c.callerOf(ctx) == nil
	ctx = c.KeepCaller(ctx)
	if o.Task == "" || o.Node == "" {
		return errors.New("client: Hold wants a task and a node")
	}
	setDefault(&o.Lease, DefaultLease)
	h := &holding{client: c, options: o, work: work, ownsCaller: ownsCaller}
	defer h.end()
	for ctx.Err() == nil {
		if err := h.round(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// holding is one call of Hold.
type holding struct {
	client  *Client
	options HoldOptions
	work    func(context.Context, *Held) error

	ownsCaller bool // false: the program has called KeepCaller, so other calls share the caller

	known     uint64    // the highest known epoch
	confirmed time.Time // last time that the majority confirmed it
	held      *Held     // nil: work isn't running
	cancel    context.CancelFunc
	done      chan error // receives work's error
}

// round asks once who holds the task, waits up to a part of the lease for a change, and starts or
// stops work accordingly.
func (h *holding) round(ctx context.Context) error {
	began := time.Now()
	asking, stop := context.WithTimeout(ctx, h.options.Lease/leaseParts)
	defer stop()
	type reply struct {
		task *Task
		err  error
	}
	answered := make(chan reply, 1)
	go func() {
		t, err := h.client.AwaitTask(asking, h.options.Group, h.options.Task, h.known)
		answered <- reply{t, err}
	}()
	select {
	case err := <-h.done:
		stop()
		<-answered
		return h.returned(ctx, err)
	case r := <-answered:
		if IsFenced(r.err) { // this program is the former holder of a task, so asking again can't help
			return r.err
		}
		if HasCode(r.err, "unauthenticated") && !h.outlastsRefusal(ctx) {
			return fmt.Errorf("%w; the new token has another issuer, user, role or claims: call Hold again", r.err)
		}
		h.heard(ctx, began, r.task, r.err)
	}
	if h.held != nil && time.Since(h.confirmed) >= h.options.Lease {
		h.end()
	}
	return nil
}

// outlastsRefusal reports whether Hold may still get a token that works. A worker may start before its token exists.
func (h *holding) outlastsRefusal(ctx context.Context) bool {
	who := h.client.callerOf(ctx)
	if who == nil {
		return true
	}
	if h.ownsCaller {
		who.forgetIfAnonymous()
	}
	return !who.isSuperseded()
}

// heard handles an answer.
func (h *holding) heard(ctx context.Context, began time.Time, t *Task, err error) {
	if err != nil {
		if h.options.OnError != nil && ctx.Err() == nil {
			h.options.OnError(err)
		}
		if HasCode(err, "not_found") { // the task was deleted
			h.end()
		}
		sleep.For(ctx, h.options.Lease/(2*leaseParts))
		return
	}
	if !t.Stale {
		h.confirmed = began
	}
	slot, epoch, reason, node, mine := t.heldBy(h.options.Node)
	if h.held != nil && (!mine || epoch != h.held.Epoch) {
		h.end()
	}
	h.known = max(h.known, t.last())
	if mine && h.held == nil && !t.Stale {
		h.begin(ctx, &Held{
			Task: t.Task, Group: t.Group, Slot: slot, Node: node, Epoch: epoch, Reason: reason, Labels: t.Labels, Payload: t.Payload,
		})
	}
}

func (h *holding) begin(ctx context.Context, held *Held) {
	working, cancel := context.WithCancel(h.client.withoutCaller(ctx))
	done := make(chan error, 1)
	h.held, h.cancel, h.done = held, cancel, done
	go func() { done <- h.work(working, held) }()
}

// end stops work and waits for it.
func (h *holding) end() {
	if h.held == nil {
		return
	}
	h.cancel()
	if h.done != nil {
		<-h.done
	}
	h.held, h.cancel, h.done = nil, nil, nil
}

// returned releases the task after work has returned.
func (h *holding) returned(ctx context.Context, err error) error {
	held := h.held
	h.cancel()
	h.held, h.cancel, h.done = nil, nil, nil
	if ctx.Err() != nil {
		return ctx.Err()
	}
	t, release := h.client.ReleaseTask(ctx, h.options.Group, held.Task, held.Epoch)
	switch {
	case release == nil:
		h.known = max(h.known, t.last())
	case IsFenced(release):
		return nil // the task was lost meanwhile, which is probably why work returned
	case err == nil:
		err = fmt.Errorf("give the task %s back: %w", held.Task, release)
	}
	return err
}
