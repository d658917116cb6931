package push

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"lockstep/router/tasks"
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
}

// run takes messages until ctx ends. Then it finishes those that it has, unless kill ends too.
func (w *worker) run(ctx, kill context.Context) {
	var requests sync.WaitGroup
	defer requests.Wait()
	for w.awaitRoom(ctx) {
		messages, err := w.receive(ctx, kill)
		w.mu.Lock()
		w.queueError = err
		w.pace.running += len(messages)
		w.mu.Unlock()
		for _, m := range messages {
			requests.Go(func() { w.deliver(kill, m) })
		}
		if err != nil {
			select {
			case <-time.After(queuePause):
			case <-ctx.Done():
			}
			w.mu.Lock()
			w.queueError = nil // the next attempt may wait for a long time
			w.mu.Unlock()
		}
	}
}

// room returns how many requests may start, and the rest of the pause.
func (w *worker) room() (int, time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.Consumer.Ordered {
		w.pace.window = 1
	}
	now := time.Now()
	return w.pace.room(now), w.pace.notBefore.Sub(now)
}

// awaitRoom waits until a request may start. It returns false if ctx ends.
func (w *worker) awaitRoom(ctx context.Context) bool {
	for ctx.Err() == nil {
		room, pause := w.room()
		if room > 0 {
			return true
		}
		var over <-chan time.Time
		if pause > 0 {
			over = time.After(pause)
		}
		select {
		case <-over:
		case <-w.ended:
		case <-ctx.Done():
		}
	}
	return false
}

// receive leases as many messages as can be posted at once.
func (w *worker) receive(ctx, kill context.Context) ([]Message, error) {
	if err := w.Queue.Wait(ctx, &w.Consumer); err != nil {
		return nil, err
	}
	room, _ := w.room()
	if room == 0 { // requests have failed meanwhile
		return nil, nil
	}
	// A stop doesn't interrupt this, or the messages would be stuck until their leases expire.
	leasing, cancel := context.WithTimeout(kill, queueWait)
	defer cancel()
	messages, err := w.Queue.Receive(leasing, room, w.Consumer.Timeout+leaseMargin)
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
func (w *worker) deliver(ctx context.Context, m Message) {
	f := w.hook.post(ctx, &delivery{Group: w.Group, Topic: w.Consumer.Topic, Consumer: w.Consumer.Name, Message: m})
	if ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	var err error
	if f == nil {
		err = w.Queue.Ack(ctx, m.Receipt)
	} else {
		err = w.Queue.Retry(ctx, m.Receipt, delay(m.Attempt, f), f.reason)
	}
	if err != nil {
		w.log.Info("the result of a push was not recorded; the message may be sent again", "offset", m.Offset, "error", err)
	}
	w.note(f)
	select {
	case w.ended <- struct{}{}:
	default:
	}
}

// note records the end of a request.
func (w *worker) note(f *failure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	wasFailing := w.pace.failures >= failing
	w.pace.ended(time.Now(), f)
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
