package tasks

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// confirms is the number of majority checks per lease.
	confirms = 4
	// maxEvents is the size of the machine's queue. Senders block if it is full.
	maxEvents = 256
)

// Config configures a Runner.
type Config struct {
	// Node is the node's name and Server its HTTP address. Tasks receive both.
	Node, Server string
	// CACert is the CA file that verifies Server, if one is needed.
	CACert string
	// Cert and Key are the files that a task with a role shows if Server requires a client certificate.
	Cert, Key string
	// Keeper is the command line that runs Keep. The lease and the command are appended. If it is
	// empty, no command can run.
	Keeper []string
	Allow  Allow
	// Secret signs webhooks; empty: they are not signed.
	Secret []byte
	Times  Times
	// Reach checks that a majority of the group is reachable.
	Reach func(ctx context.Context, group string) error
	// Secrets has the values of the node's secrets by name.
	Secrets map[string]string
	// Token returns the token for a task with a role. Program returns the folder with the verified
	// program of a deployed task. Neither waits. An error refuses the task, unless it wraps ErrPending.
	Token   func(*Held) (string, error)
	Program func(*Held) (folder string, err error)
	// Fence ends an epoch of this node. If the task stays here, Hold must follow with the next one. Fence
	// returns false if the epoch goes on. It is repeated after an error, and may be nil.
	Fence func(context.Context, Fence) (ended bool, err error)
	// Mirror runs a mirror until its context ends or it fails. MirrorTargets are the names that it knows.
	Mirror        func(ctx context.Context, h *Held, s Setup, output io.Writer) error
	MirrorTargets []string
	Log           *slog.Logger
}

// Runner runs the commands and webhooks of a node's tasks.
type Runner struct {
	cfg    Config
	events chan func(now time.Time)

	webhooks *http.Client
	checks   *http.Client // no proxy, because a health check asks a command of this node; Refuse checks the host

	// Only loop uses these. asked and asking track each group's majority check.
	machine  *Machine
	asked    map[string]time.Time
	asking   map[string]bool
	stopping bool // Hold is ignored

	mu       sync.Mutex
	states   []State
	failures []failureRecord
	serving  map[string]time.Time // see Machine.Serving
	runs     map[uint64]*process
	outputs  map[Key]*output
	changed  chan struct{} // closed and replaced when states changes

	ctx    context.Context // ends when the runner stops
	cancel context.CancelFunc
	work   sync.WaitGroup
	doing  sync.WaitGroup // effects
}

// New makes a runner and starts it; Stop ends it.
func New(cfg Config) *Runner {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	r := &Runner{
		cfg: cfg, events: make(chan func(time.Time), maxEvents),
		webhooks: NewHTTPClient(cfg.Allow, 2), checks: NewHTTPClient(Allow{anyHost: true}, 2),
		asked: map[string]time.Time{}, asking: map[string]bool{}, runs: map[uint64]*process{}, outputs: map[Key]*output{}, changed: make(chan struct{}),
	}
	r.cfg.Times = cfg.Times.withDefaults()
	r.machine = NewMachine(r.cfg.Times, r.prepare)
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.work.Go(r.loop)
	return r
}

// Hold replaces the set of held tasks. lost has the reasons for tasks that were removed. It
// returns when States shows the change. Calls after Stop are ignored.
func (r *Runner) Hold(held []Held, lost map[Key]string) {
	r.send(func(now time.Time) {
		if !r.stopping {
			r.machine.Hold(now, held, lost)
		}
	})
	published := make(chan struct{})
	r.send(func(time.Time) { close(published) }) // the loop publishes after each event
	select {
	case <-published:
	case <-r.ctx.Done():
	}
}

// Wake makes the runner ask again for what was pending.
func (r *Runner) Wake() { r.send(r.machine.Tick) }

// States returns all tasks, sorted by group and name.
func (r *Runner) States() []State {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.states
}

// Failing returns the held tasks that are not allowed here or have failed several times in a row.
func (r *Runner) Failing() (out []State) {
	for _, s := range r.States() {
		steady := s.Phase == PhaseRunning && time.Since(s.Since) >= r.cfg.Times.Steady
		if s.Phase == PhaseRefused || s.Failures >= failing && !steady {
			out = append(out, s)
		}
	}
	return out
}

// Changed returns a channel that is closed when States changes.
func (r *Runner) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

// Serves reports whether a command of the task is running and healthy on this node. It compares the
// lease with the clock itself, because after a pause of the node it may run before the loop does.
func (r *Runner) Serves(task string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Now().Before(r.serving[task])
}

// Stop ends all tasks gracefully. It kills the commands that still run when ctx ends.
func (r *Runner) Stop(ctx context.Context) {
	lost := map[Key]string{}
	for _, s := range r.States() {
		lost[Key{s.Group, s.Task}] = "shutdown"
	}
	r.send(func(now time.Time) {
		r.stopping = true
		r.machine.Hold(now, nil, lost)
	})
	for changed := r.Changed(); len(r.States()) > 0 && ctx.Err() == nil; changed = r.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	r.cancel()
	r.work.Wait()
	r.killAll()
	r.doing.Wait()
	r.webhooks.CloseIdleConnections()
	r.checks.CloseIdleConnections()
}

// send queues an event for the loop. It drops the event if the runner has stopped.
func (r *Runner) send(event func(now time.Time)) {
	select {
	case r.events <- event:
	case <-r.ctx.Done():
	}
}

// loop feeds the machine.
func (r *Runner) loop() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		select {
		case event := <-r.events:
			event(time.Now())
		case <-timer.C:
			r.machine.Tick(time.Now())
		case <-r.ctx.Done():
			return
		}
		r.publish() // first, so that a command that gets SIGTERM no longer counts as serving
		for _, e := range r.machine.Effects() {
			r.perform(e)
		}
		r.renewLeases()
		timer.Reset(r.wait(time.Now()))
	}
}

// wait returns the time until the loop has work.
func (r *Runner) wait(now time.Time) time.Duration {
	wait := time.Hour
	if len(r.machine.failures) > 0 {
		wait = time.Second // they expire
	}
	if next := r.machine.Next(); !next.IsZero() {
		wait = min(wait, next.Sub(now))
	}
	for _, group := range r.machine.Groups() {
		if !r.asking[group] {
			wait = min(wait, r.asked[group].Add(r.cfg.Times.Lease/confirms).Sub(now))
		}
	}
	return max(wait, time.Millisecond)
}

// renewLeases checks the majority of each group that needs a lease, several times per lease.
func (r *Runner) renewLeases() {
	now := time.Now()
	for _, group := range r.machine.Groups() {
		if r.asking[group] || now.Sub(r.asked[group]) < r.cfg.Times.Lease/confirms {
			continue
		}
		r.asking[group], r.asked[group] = true, now
		r.effect(func() {
			ctx, cancel := context.WithTimeout(r.ctx, r.cfg.Times.Lease/2)
			defer cancel()
			err := r.cfg.Reach(ctx, group)
			r.send(func(later time.Time) {
				delete(r.asking, group)
				if err == nil {
					r.machine.Confirmed(later, now, group)
				}
			})
		})
	}
}

func (r *Runner) publish() {
	states := r.machine.States()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failures, r.serving = r.machine.recentFailures(), r.machine.Serving()
	if !slices.Equal(states, r.states) {
		r.states = states
		close(r.changed)
		r.changed = make(chan struct{})
	}
}

func (r *Runner) effect(f func()) { r.doing.Go(f) }

func (r *Runner) perform(e Effect) {
	switch {
	case e.Start != nil:
		r.start(e.Start)
	case e.Signal != nil:
		r.signal(e.Signal)
	case e.Renew != nil:
		if p := r.runOf(e.Renew.Run); p != nil && p.kept != nil {
			p.send(keepHold)
		}
	case e.Probe != nil:
		r.examine(e.Probe.Run, func(ctx context.Context) string { return r.probe(ctx, e.Probe) },
			func(now time.Time, how string) { r.machine.Probed(now, e.Probe.Run, how) })
	case e.Verify != nil:
		r.examine(e.Verify.Run, func(ctx context.Context) string { return r.verify(ctx, e.Verify) },
			func(now time.Time, how string) { r.machine.Verified(now, e.Verify.Verify, how) })
	case e.Fence != nil:
		r.effect(func() { r.fence(*e.Fence) })
	case e.Call != nil:
		r.effect(func() {
			how := r.callWebhook(r.ctx, e.Call)
			if how != "" && r.ctx.Err() == nil {
				r.cfg.Log.Info("a task's webhook failed; retrying", "task", e.Call.Held.Task, "event", e.Call.Event, "reason", how)
			}
			r.send(func(now time.Time) { r.machine.Called(now, e.Call.Call, how) })
		})
	}
}
