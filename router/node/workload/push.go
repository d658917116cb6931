package workload

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"time"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/push"
	"lockstep/router/tasks"
)

// pushCheckEvery limits how often a push task without messages opens a view of a busy group.
const pushCheckEvery = 20 * time.Millisecond

// pushWork runs the push consumers that this node holds.
type pushWork struct {
	self     *process.Process
	replicas Replicas
	runner   *push.Runner
	wake     func() // makes the node check its assignments
}

func (w *pushWork) subject() subject.Subject {
	return subject.Subject{Name: "push", Since: engine.FormatServices, Holder: subject.Holder{
		Hold: func() {
			w.runner.Hold(w.held())
			w.forgetFailures()
		},
		Defines: func(c *replica.Replica, task string, maxAge time.Duration) bool {
			return push.IsTask(task) && c.PushConsumers(maxAge)[task] != nil
		},
		States: w.runner.States, Failing: w.runner.Failing, Stop: w.runner.Stop,
		Failures: func() []tasks.Failure {
			all := w.runner.Failures()
			return all[:min(len(all), reportedFailures)]
		},
		Assigned: func() (all []tasks.Held) {
			for _, h := range w.held() {
				all = append(all, tasks.Held{Key: h.Key, Epoch: h.Epoch})
			}
			return all
		},
	}}
}

// held returns the push tasks that this node holds.
func (w *pushWork) held() (held []push.Held) {
	for _, c := range w.replicas.All() {
		if !c.CaughtUp() {
			continue // it replays assignments of the past
		}
		var consumers map[string]*push.Consumer
		for _, t := range c.State.Tasks().List {
			if t.Holder != uint64(w.self.ID) || !push.IsTask(t.Name) {
				continue
			}
			if consumers == nil {
				consumers = c.PushConsumers(0)
			}
			if p := consumers[tasks.SlotOf(t.Name)]; p != nil {
				queue := pushQueue{w, c, topic.Ref{Topic: p.Topic, Consumer: p.Name}}
				held = append(held, push.Held{Key: tasks.Key{Group: c.Group, Task: t.Name}, Epoch: t.Epoch, Consumer: *p, Queue: queue})
			}
		}
	}
	return held
}

// forgetFailures drops the failures of consumers that were changed or deleted.
func (w *pushWork) forgetFailures() {
	w.runner.Forget(func(key tasks.Key) *push.Consumer {
		if c := w.replicas.Get(key.Group); c != nil {
			return c.PushConsumers(recheckEvery)[key.Task]
		}
		return nil
	})
}

// pushQueue implements push.Queue with the group's own operations. It must be comparable.
type pushQueue struct {
	work    *pushWork
	replica *replica.Replica
	ref     topic.Ref
}

func (q pushQueue) Wait(ctx context.Context, as *push.Consumer) error {
	for ctx.Err() == nil {
		next := time.Now().Add(pushCheckEvery)
		ready, revision, err := q.ready(as, (*topic.Reader).Ready)
		if ready || err != nil {
			return err
		}
		if err := q.replica.State.WaitRevision(ctx, revision+1); err != nil {
			return err
		}
		process.Sleep(ctx, time.Until(next))
	}
	return ctx.Err()
}

func (q pushQueue) ready(as *push.Consumer, has func(*topic.Reader, topic.Ref) (bool, error)) (ready bool, revision uint64, err error) {
	v, err := q.replica.State.View()
	if err != nil {
		return false, 0, err
	}
	defer v.Close()
	if ready, err = has(v.Topics(), q.ref); ready && err == nil {
		err = q.checkSettings(v.Topics(), as)
	}
	return ready, v.Position().Revision, err
}

// checkSettings keeps new messages from going to a former URL.
func (q pushQueue) checkSettings(r *topic.Reader, as *push.Consumer) error {
	s, err := r.Consumer(q.ref)
	if err == nil && !reflect.DeepEqual(replica.PushConsumer(&s), as) {
		q.work.wake()
		return errors.New("the consumer has changed")
	}
	if s.StaleFilter { // a receive would only add an abort to the log
		return errors.New(s.Broken)
	}
	return err
}

func (q pushQueue) Receive(ctx context.Context, limit int, lease time.Duration) ([]push.Message, error) {
	return q.receive(ctx, topic.Receive(q.ref, limit, leaseMillis(lease)))
}

func leaseMillis(lease time.Duration) int64 { return min(lease.Milliseconds(), topic.MaxLeaseMillis) }

func (q pushQueue) ReceiveUntried(ctx context.Context, as *push.Consumer, lease time.Duration, newest bool) ([]push.Message, error) {
	if ready, _, err := q.ready(as, q.hasUntried); !ready || err != nil {
		return nil, err
	}
	if q.skipsRepeats() {
		return q.receive(ctx, topic.ReceiveUntried(q.ref, 1, leaseMillis(lease), newest))
	}
	return q.Receive(ctx, 1, lease)
}

func (q pushQueue) skipsRepeats() bool {
	return q.replica.State.Position().Format >= engine.FormatGuards
}

// hasUntried reports whether an untried message waits and can be sent without risk. In an outage,
// a message with one attempt would die. So would the repeats that an older format must send first.
func (q pushQueue) hasUntried(r *topic.Reader, ref topic.Ref) (bool, error) {
	if cfg, err := r.Config(ref); err != nil || cfg.Attempts == 1 || cfg.Attempts > 0 && !q.skipsRepeats() {
		return false, err
	}
	return r.HasUntried(ref)
}

func (q pushQueue) receive(ctx context.Context, operation program.Typed) ([]push.Message, error) {
	o, err := q.replica.Operate(ctx, operation)
	if err != nil {
		return nil, err
	}
	var received topic.Received
	if err := json.Unmarshal(o.Result, &received); err != nil {
		return nil, err
	}
	v, err := q.replica.State.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	deliveries, err := v.Topics().Deliveries(q.ref, &received)
	if err != nil {
		return nil, err
	}
	messages := make([]push.Message, len(deliveries))
	for i, d := range deliveries {
		messages[i] = push.Message{
			ID: d.ID, Offset: d.Offset, Revision: d.Revision, Key: d.Key, Value: d.Value, Time: time.UnixMilli(d.TimeMillis).UTC(),
			Dead: (*push.Dead)(d.Dead), Attempt: d.Attempt, Receipt: d.Receipt,
		}
	}
	return messages, nil
}

func (q pushQueue) Check(as *push.Consumer) error {
	v, err := q.replica.State.View()
	if err != nil {
		return err
	}
	defer v.Close()
	return q.checkSettings(v.Topics(), as)
}

func (q pushQueue) Release(ctx context.Context, receipts []string) error {
	return q.settle(ctx, topic.Release(q.ref, receipts, 0))
}

func (q pushQueue) Ack(ctx context.Context, receipt string) error {
	return q.settle(ctx, topic.Ack(q.ref, []string{receipt}))
}

func (q pushQueue) Retry(ctx context.Context, receipt string, after time.Duration, reason string) error {
	return q.settle(ctx, topic.Retry(q.ref, []string{receipt}, after.Milliseconds(), reason))
}

func (q pushQueue) Pause(ctx context.Context) error {
	_, err := q.replica.Operate(ctx, topic.Pause(q.ref))
	q.work.wake()
	return err
}

func (q pushQueue) Paused() bool {
	c := q.replica.PushConsumers(0)[push.TaskName(q.ref.Topic, q.ref.Consumer)]
	return c != nil && c.Paused
}

func (q pushQueue) settle(ctx context.Context, operation program.Typed) error {
	o, err := q.replica.Operate(ctx, operation)
	if err != nil {
		return err
	}
	var settled topic.Settled
	if err := json.Unmarshal(o.Result, &settled); err != nil {
		return err
	}
	if len(settled.Lost) > 0 {
		return errors.New("the lease was lost")
	}
	return nil
}
