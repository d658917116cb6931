package push

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"lockstep/router/tasks"
)

// failuresKept is how long a task avoids a node on which it failed.
const failuresKept = 10 * time.Minute

// Config is what the node's owner allows and provides.
type Config struct {
	Allow   tasks.Allow
	Secrets Secrets
	Log     *slog.Logger
}

// Held is a push task that this node holds.
type Held struct {
	tasks.Key
	Epoch    uint64
	Consumer Consumer
	// Queue must be comparable. A different one restarts the task.
	Queue Queue
}

// Runner runs a worker for each push task that this node holds.
type Runner struct {
	cfg     Config
	client  *http.Client
	alive   context.Context
	kill    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	stopped  bool
	workers  map[tasks.Key]*worker
	failures map[tasks.Key]pastFailure // by task, not by slot
}

// pastFailure outlasts the assignment, so that policies don't send the task straight back.
type pastFailure struct {
	tasks.Failure
	consumer Consumer
	seen     time.Time
}

// New returns a runner without tasks. The caller stops it.
func New(cfg Config) *Runner {
	r := &Runner{cfg: cfg, client: tasks.NewHTTPClient(cfg.Allow, maxRequests), failures: map[tasks.Key]pastFailure{}}
	r.alive, r.kill = context.WithCancel(context.Background())
	return r
}

// Hold makes these the running tasks. Any others finish their requests and end.
func (r *Runner) Hold(list []Held) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return
	}
	next := make(map[tasks.Key]*worker, len(list))
	for _, h := range list {
		if w := r.workers[h.Key]; w != nil && w.Epoch == h.Epoch && w.Queue == h.Queue && reflect.DeepEqual(w.Consumer, h.Consumer) {
			next[h.Key] = w
			delete(r.workers, h.Key)
		} else {
			next[h.Key] = r.start(h)
		}
	}
	for _, w := range r.workers {
		w.stop()
	}
	r.workers = next
}

func (r *Runner) start(h Held) *worker {
	ctx, stop := context.WithCancel(r.alive)
	w := &worker{
		Held: h, log: r.cfg.Log.With("group", h.Group, "task", h.Task), since: time.Now().UTC(),
		stop: stop, ended: make(chan struct{}, 1), pace: pace{window: 1, scoutAt: time.Now().Add(firstScoutPause)},
	}
	if h.Consumer.Paused {
		return w
	}
	if w.hook, w.refusal = newWebhook(&r.cfg, r.client, &h.Consumer); w.refusal != nil {
		w.log.Warn("this node can't push messages", "reason", w.refusal)
		return w
	}
	r.running.Go(func() { w.run(ctx, r.alive) })
	return w
}

// Stop ends all tasks. Requests in progress may finish until ctx ends.
func (r *Runner) Stop(ctx context.Context) {
	r.mu.Lock()
	for _, w := range r.workers {
		w.stop()
	}
	r.stopped, r.workers = true, nil
	r.mu.Unlock()
	defer context.AfterFunc(ctx, r.kill)()
	r.running.Wait()
	r.kill()
	r.client.CloseIdleConnections()
}

// States describes the tasks, sorted by group and name.
func (r *Runner) States() (out []tasks.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, key := range slices.SortedFunc(maps.Keys(r.workers), compareKeys) {
		out = append(out, r.workers[key].state())
	}
	return out
}

// Failing returns the states of the tasks that are refused or keep failing.
func (r *Runner) Failing() []tasks.State {
	return slices.DeleteFunc(r.States(), func(s tasks.State) bool { return s.Phase != tasks.PhaseRefused && s.Failures < failing })
}

// Failures returns the tasks that should avoid this node.
func (r *Runner) Failures() (out []tasks.Failure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.workers {
		f, reaches := w.nodeFailure()
		if key := (tasks.Key{Group: f.Group, Task: f.Task}); f.Serious() {
			r.failures[key] = pastFailure{f, w.Consumer, time.Now()}
		} else if reaches {
			delete(r.failures, key)
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(r.failures), compareKeys) {
		if f := r.failures[key]; time.Since(f.seen) < failuresKept {
			out = append(out, f.Failure)
		} else {
			delete(r.failures, key)
		}
	}
	return out
}

// Forget drops the failures of consumers that were changed or deleted. current returns a task's
// consumer, or nil. It is called without the lock, so a slow read never delays a heartbeat.
func (r *Runner) Forget(current func(tasks.Key) *Consumer) {
	r.mu.Lock()
	failures := maps.Clone(r.failures)
	r.mu.Unlock()
	for key, f := range failures {
		if !reflect.DeepEqual(current(key), &f.consumer) {
			r.mu.Lock()
			delete(r.failures, key)
			r.mu.Unlock()
		}
	}
}

func compareKeys(a, b tasks.Key) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Task, b.Task))
}
