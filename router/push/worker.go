package push

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"lockstep/router/tasks"
	"lockstep/txlog/sleep"
)

const (
	// queueWait limits a change to the group, and queuePause follows one that failed.
	queueWait  = 30 * time.Second
	queuePause = 500 * time.Millisecond
	// leaseMargin leaves time to record the result of a slow request.
	leaseMargin = 2 * time.Second
)

// settleWait outlasts any barrier, which holds acknowledgements and stops leases. Giving up earlier
// would send a delivered message again.
const settleWait = 6 * time.Minute

// worker delivers the messages of one consumer under one assignment.
type worker struct {
	Held
	hook    *webhook
	refusal error // why there is no hook
	log     *slog.Logger
	since   time.Time
	stop    context.CancelFunc
	ended   chan struct{} // a request has ended

	mu         sync.Mutex
	pace       pace
	lastError  string // of the last request
	queueError error  // of the last attempt to receive
	answered   bool   // the receiver has responded at least once
	pausing    int    // requests that got 410 Gone, and are about to pause the consumer
	gone       string // their reason, until new requests start
}

// run takes messages until ctx ends. Then it finishes those that it has, unless kill ends too.
func (w *worker) run(ctx, kill context.Context) {
	var requests sync.WaitGroup
	defer requests.Wait()
	for {
		scout, ok := w.awaitTurn(ctx)
		if !ok {
			return
		}
		messages, err := w.receive(ctx, kill, scout)
		w.mu.Lock()
		w.queueError = err
		began := time.Now()
		for range messages {
			w.pace.running = append(w.pace.running, began)
		}
		if scout {
			w.pace.scouted(began, len(messages) > 0 && messages[0].untried())
		}
		if len(messages) > 0 && w.pausing == 0 {
			w.gone = ""
		}
		w.mu.Unlock()
		for _, m := range messages {
			requests.Go(func() { w.deliver(kill, m, began) })
		}
		if err != nil {
			sleep.For(ctx, queuePause)
			w.mu.Lock()
			w.queueError = nil // the next attempt may wait for a long time
			w.mu.Unlock()
		}
	}
}

// room returns how many requests may start. If none may, it says whether a scout may, and else how
// long to wait; 0 means until a request ends.
func (w *worker) room() (room int, scout bool, wait time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pausing > 0 {
		return 0, false, 0
	}
	if w.Consumer.Ordered {
		w.pace.window = 1
	}
	now := time.Now()
	room, wait = w.pace.room(now), max(w.pace.notBefore.Sub(now), 0)
	scoutAt, scouts := w.pace.nextScout()
	if room > 0 || w.Consumer.Ordered || !scouts {
		return room, false, wait
	}
	untilScout := scoutAt.Sub(now)
	if wait == 0 || untilScout < wait {
		wait = untilScout
	}
	return 0, untilScout <= 0, wait
}

// awaitTurn waits until a request may start, or only a scout. ok is false if ctx ends.
func (w *worker) awaitTurn(ctx context.Context) (scout, ok bool) {
	for ctx.Err() == nil {
		room, scout, wait := w.room()
		if room > 0 || scout {
			return scout, true
		}
		var over <-chan time.Time
		if wait > 0 {
			over = time.After(wait)
		}
		select {
		case <-over:
		case <-w.ended:
		case <-ctx.Done():
		}
	}
	return false, false
}

// receive leases a scout, or as many messages as can be posted at once.
func (w *worker) receive(ctx, kill context.Context, scout bool) (messages []Message, err error) {
	var room int
	if !scout {
		if err := w.Queue.Wait(ctx, &w.Consumer); err != nil {
			return nil, err
		}
		if room, _, _ = w.room(); room == 0 { // requests have failed meanwhile
			return nil, nil
		}
	}
	// A stop doesn't interrupt this, or the messages would be stuck until their leases expire.
	leasing, cancel := context.WithTimeout(kill, queueWait)
	defer cancel()
	if lease := w.Consumer.Timeout + leaseMargin; scout {
		w.mu.Lock()
		newest := w.pace.newest
		w.mu.Unlock()
		messages, err = w.Queue.ReceiveUntried(leasing, &w.Consumer, lease, newest)
	} else {
		messages, err = w.Queue.Receive(leasing, room, lease)
	}
	if err != nil || len(messages) == 0 {
		return nil, err
	}
	// Wait saw only this node's replica, so the group may have ordered a change before the Receive.
	if err := w.Queue.Check(&w.Consumer); err != nil {
		w.release(leasing, messages)
		return nil, err
	}
	return messages, nil
}

// release gives back messages that were not posted.
func (w *worker) release(ctx context.Context, messages []Message) {
	receipts := make([]string, len(messages))
	for i := range messages {
		receipts[i] = messages[i].Receipt
	}
	if err := w.Queue.Release(ctx, receipts); err != nil {
		w.log.Info("messages were not given back; they return when their leases expire", "error", err)
	}
}

// deliver posts a message and records the result in the group.
func (w *worker) deliver(ctx context.Context, m Message, began time.Time) {
	f := w.hook.post(ctx, &delivery{Group: w.Group, Topic: w.Consumer.Topic, Consumer: w.Consumer.Name, Message: m})
	if ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	var err error
	switch {
	case f == nil:
		err = w.Queue.Ack(ctx, m.Receipt)
	case f.status == http.StatusGone && w.Queue.Check(&w.Consumer) == nil:
		f.reason += goneSuffix
		err = w.retryAndPause(ctx, &m, f)
	default:
		err = w.Queue.Retry(ctx, m.Receipt, delay(m.Attempt, f), w.reasonFor(f))
	}
	if err != nil {
		w.log.Info("the result of a push was not recorded; the message may be sent again", "offset", m.Offset, "error", err)
	}
	w.note(&m, began, f)
	select {
	case w.ended <- struct{}{}:
	default:
	}
}

// reasonFor returns the reason to record for a failure. The last one explains a pause after 410 Gone,
// so it must stay while that lasts.
func (w *worker) reasonFor(f *failure) string {
	w.mu.Lock()
	gone, pausing := w.gone, w.pausing > 0
	w.mu.Unlock()
	if gone != "" && (pausing || w.Queue.Paused()) {
		return gone
	}
	return f.reason
}

// retryAndPause follows 410 Gone, with which a receiver asks for no more messages (Standard
// Webhooks). The group stores the pause and the reason, so both outlast this worker.
func (w *worker) retryAndPause(ctx context.Context, m *Message, f *failure) error {
	w.mu.Lock()
	w.pausing, w.gone = w.pausing+1, f.reason
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.pausing--
	}()
	err := w.Queue.Retry(ctx, m.Receipt, delay(m.Attempt, f), f.reason)
	if w.Queue.Check(&w.Consumer) != nil {
		return err // the consumer is already paused, or may have another receiver
	}
	if err := w.Queue.Pause(ctx); err != nil {
		return fmt.Errorf("pause the consumer: %w", err)
	}
	w.log.Warn("push delivery is paused until: lockstep consumer resume "+w.Group+" "+w.Consumer.Topic+" "+w.Consumer.Name, "reason", f.reason)
	return err
}

// note records the end of a request.
func (w *worker) note(m *Message, began time.Time, f *failure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	wasFailing := w.pace.failures >= failing
	w.pace.ended(began, time.Now(), m.untried(), f)
	w.answered = w.answered || w.pace.unanswered == 0
	w.lastError = ""
	if f != nil {
		w.lastError = f.reason
	}
	if w.pace.failures == failing {
		w.log.Warn("push delivery is failing", "reason", w.lastError)
	} else if wasFailing && f == nil {
		w.log.Info("push delivery works again")
	}
}

// state describes the worker as the execution of a task.
func (w *worker) state() tasks.State {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := tasks.State{Group: w.Group, Task: w.Task, Epoch: w.Epoch, Since: w.since, Phase: tasks.PhaseRunning, Failures: w.pace.failures, Detail: w.lastError}
	switch {
	case w.Consumer.Paused:
		s.Phase, s.Detail = tasks.PhasePaused, "the consumer is paused"
	case w.refusal != nil:
		s.Phase, s.Detail = tasks.PhaseRefused, w.refusal.Error()
	case w.queueError != nil:
		s.Phase, s.Detail = tasks.PhaseWaiting, "can't receive messages: "+w.queueError.Error()
	case w.pace.failures >= failing:
		s.Phase = tasks.PhaseWaiting
	}
	return s
}

// nodeFailure returns a failure that another node might not have. An error response is none.
// reaches reports whether this node is known to reach the receiver.
func (w *worker) nodeFailure() (f tasks.Failure, reaches bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f = tasks.Failure{Group: w.Group, Task: tasks.SlotOf(w.Task), Count: w.pace.unanswered, Why: w.lastError}
	if w.refusal != nil {
		f.Unable, f.Why = true, w.refusal.Error()
	}
	return f, w.answered && f.Count == 0
}
