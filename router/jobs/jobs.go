package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	// longestWait limits the runner's sleep, so that it notices clock changes.
	longestWait = time.Minute
	// recordTime limits the retries to record a run's end; most outages are shorter. recordPause
	// is the time between them.
	recordTime  = 5 * time.Minute
	recordPause = 2 * time.Second
	// startPause is the retry delay if a run's start could not be recorded.
	startPause = 10 * time.Second
	// maxRedone limits how often in a row an interrupted run is repeated. The job itself may be
	// crashing the nodes.
	maxRedone = 3
)

// Key names a task of a group.
type Key struct{ Group, Task string }

// Assignment is a task that this node holds.
type Assignment struct {
	Key
	Epoch    uint64
	Since    time.Time // when it was assigned
	Schedule string    // cron's five fields in UTC; empty: only on request
	Last     time.Time // when the last run began, on any node; zero: there was none
}

// Values of Run.By and Run.Status.
const (
	BySchedule = "schedule"
	ByRequest  = "request"

	Running     = "running"
	Done        = "done"
	Failed      = "failed"
	Interrupted = "interrupted" // its node died, or lost the task
)

// Run is one run of a job.
type Run struct {
	ID      uint64          `json:"id"`
	Group   string          `json:"group"`
	Task    string          `json:"task"`
	Node    string          `json:"node"`
	Epoch   uint64          `json:"epoch"` // under which the task was held; 0: nobody held it
	By      string          `json:"by"`
	Started time.Time       `json:"started"`
	Ended   time.Time       `json:"ended,omitzero"`
	Status  string          `json:"status"`
	Detail  string          `json:"detail,omitempty"` // the error or the progress
	Result  json.RawMessage `json:"result,omitempty"`
}

// Config says how jobs are run.
type Config struct {
	Node string
	// Do runs the job until it is done or ctx ends. It may return a result together with an error.
	Do func(ctx context.Context, run Run, progress func(text string)) (result any, err error)
	// Record stores a run. The first call assigns its id.
	Record func(ctx context.Context, run *Run) error
	// Next returns the first scheduled time after an instant.
	Next func(schedule string, after time.Time) (time.Time, bool)
	// Now is the clock for schedules. The default is time.Now.
	Now func() time.Time
	Log *slog.Logger
}

// Runner runs the jobs of a node.
type Runner struct {
	cfg  Config
	wake chan struct{}

	mu      sync.Mutex
	held    map[Key]Assignment
	running map[Key]*running
	// notBefore has the retry times of runs whose start could not be recorded.
	notBefore map[Key]time.Time
	stopped   bool

	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup
}

type running struct {
	run    Run
	begun  chan struct{} // closed when it has its id
	ended  chan struct{}
	cancel context.CancelCauseFunc
	last   time.Time // when the run before it began
	worked bool      // the job has returned, and only the record of its end remains
}

var (
	errStopping = errors.New("the node is stopping")
	errLost     = errors.New("the task is no longer held")
)

// New makes a runner and starts it.
func New(cfg Config) *Runner {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	r := &Runner{cfg: cfg, wake: make(chan struct{}, 1), held: map[Key]Assignment{}, running: map[Key]*running{}, notBefore: map[Key]time.Time{}}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.work.Go(r.loop)
	return r
}

// Stop cancels all runs and waits for them.
func (r *Runner) Stop() {
	r.mu.Lock()
	r.stopped = true
	for _, x := range r.running {
		x.cancel(errStopping)
	}
	r.mu.Unlock()
	r.cancel()
	r.work.Wait()
}

// Hold replaces the set of held tasks.
func (r *Runner) Hold(list []Assignment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	held := map[Key]Assignment{}
	for _, a := range list {
		if before, ok := r.held[a.Key]; ok && before.Last.After(a.Last) {
			a.Last = before.Last // the stored history may be behind
		}
		held[a.Key] = a
	}
	r.held = held
	for key, x := range r.running {
		if a, ok := held[key]; x.run.By == BySchedule && (!ok || a.Epoch != x.run.Epoch) {
			x.cancel(errLost)
		}
	}
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Start runs a job now, or finds it running. It returns when the run is recorded.
func (r *Runner) Start(ctx context.Context, key Key, by string) (Run, error) {
	if err := r.awaitEnding(ctx, key); err != nil {
		return Run{}, err
	}
	x, err := r.begin(key, by)
	if err != nil {
		return Run{}, err
	}
	select {
	case <-x.begun:
	case <-x.ended:
	case <-ctx.Done():
		return Run{}, ctx.Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if x.run.ID == 0 {
		return x.run, fmt.Errorf("the run could not be recorded: %s", x.run.Detail)
	}
	return x.run, nil
}

// awaitEnding waits for a run whose work is done. The caller may already have seen its end, and
// expects a new run.
func (r *Runner) awaitEnding(ctx context.Context, key Key) error {
	r.mu.Lock()
	x := r.running[key]
	ending := x != nil && x.worked
	r.mu.Unlock()
	if !ending {
		return nil
	}
	select {
	case <-x.ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Running returns the current runs with their progress.
func (r *Runner) Running() []Run {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []Run
	for _, x := range r.running {
		out = append(out, x.run)
	}
	return out
}

func (r *Runner) begin(key Key, by string) (*running, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return nil, errStopping
	}
	if x := r.running[key]; x != nil {
		return x, nil
	}
	now := r.cfg.Now()
	a := r.held[key]
	ctx, cancel := context.WithCancelCause(r.ctx)
	x := &running{
		run:   Run{Group: key.Group, Task: key.Task, Node: r.cfg.Node, Epoch: a.Epoch, By: by, Started: now.UTC().Truncate(time.Millisecond), Status: Running},
		begun: make(chan struct{}), ended: make(chan struct{}), cancel: cancel,
	}
	r.running[key] = x
	r.work.Go(func() { r.do(ctx, key, x) })
	return x, nil
}

// do performs and records one run.
func (r *Runner) do(ctx context.Context, key Key, x *running) {
	defer x.cancel(nil)
	run := x.run
	err := r.cfg.Record(ctx, &run)
	var result any
	if err == nil {
		r.mu.Lock()
		x.run = run
		if a, ok := r.held[key]; ok {
			x.last, a.Last = a.Last, run.Started
			r.held[key] = a
		}
		r.mu.Unlock()
		close(x.begun)
		result, err = r.attempt(ctx, run, x)
		r.mu.Lock()
		x.worked = true
		r.mu.Unlock()
	}
	run.Ended, run.Status, run.Detail = r.cfg.Now().UTC().Truncate(time.Millisecond), Done, ""
	if result != nil {
		run.Result, _ = json.Marshal(result)
	}
	if cause := context.Cause(ctx); err != nil && cause != nil {
		run.Status, run.Detail = Interrupted, cause.Error()
	} else if err != nil {
		run.Status, run.Detail = Failed, err.Error()
	}
	if run.ID != 0 {
		r.recordEnd(&run)
	}
	r.cfg.Log.Info("a job has ended", "group", run.Group, "task", run.Task, "status", run.Status, "detail", run.Detail, "took", run.Ended.Sub(run.Started).String())
	r.mu.Lock()
	x.run = run
	delete(r.running, key)
	r.ended(key, x)
	r.mu.Unlock()
	close(x.ended)
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// ended schedules a retry if the run never started or was interrupted. r.mu is held.
func (r *Runner) ended(key Key, x *running) {
	delete(r.notBefore, key)
	if x.run.ID == 0 { // it could not be recorded, and was not begun
		r.notBefore[key] = r.cfg.Now().Add(startPause)
	}
	if a, ok := r.held[key]; ok && x.run.Status == Interrupted && a.Last.Equal(x.run.Started) {
		a.Last = x.last
		r.held[key] = a
	}
}

// Last returns the start of the run from which the schedule counts. runs is sorted newest first.
// It skips interrupted runs, and scheduled runs that are marked as running but are not in here. It
// skips at most maxRedone runs; then the job waits for its next scheduled time.
func Last(runs, here []Run) time.Time {
	for i, run := range runs {
		lost := run.Status == Interrupted
		if run.Status == Running && run.By == BySchedule {
			lost = !slices.ContainsFunc(here, func(h Run) bool { return h.ID == run.ID })
		}
		if !lost || i == maxRedone {
			return run.Started
		}
	}
	return time.Time{}
}

// attempt runs the job and turns a panic into an error.
func (r *Runner) attempt(ctx context.Context, run Run, x *running) (result any, err error) {
	defer func() {
		if fault := recover(); fault != nil {
			err = fmt.Errorf("internal error: %v", fault)
			r.cfg.Log.Error("panic in a job", "group", run.Group, "task", run.Task, "fault", fault)
		}
	}()
	return r.cfg.Do(ctx, run, func(text string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		x.run.Detail = text
	})
}

// recordEnd stores a run's end, retrying for recordTime. A failure does not undo the job.
func (r *Runner) recordEnd(run *Run) {
	ctx, cancel := context.WithTimeout(context.Background(), recordTime)
	defer cancel()
	for {
		err := r.cfg.Record(ctx, run)
		if err == nil {
			return
		}
		pause := time.NewTimer(recordPause)
		select {
		case <-pause.C:
		case <-r.ctx.Done(): // a stopping node tries only once
			pause.Stop()
			return
		case <-ctx.Done():
			pause.Stop()
			r.cfg.Log.Warn("a job's end could not be recorded", "group", run.Group, "task", run.Task, "error", err)
			return
		}
	}
}

// loop starts jobs when it is time.
func (r *Runner) loop() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-r.wake:
		case <-r.ctx.Done():
			return
		}
		timer.Reset(r.startDue(r.cfg.Now()))
	}
}

// startDue starts the due jobs and returns the time until the next one.
func (r *Runner) startDue(now time.Time) time.Duration {
	r.mu.Lock()
	var due []Key
	wait := longestWait
	for key, a := range r.held {
		at, ok := r.dueAt(a)
		if again := r.notBefore[key]; again.After(at) {
			at = again
		}
		switch {
		case !ok || r.running[key] != nil:
		case !at.After(now):
			due = append(due, key)
		default:
			wait = min(wait, at.Sub(now))
		}
	}
	r.mu.Unlock()
	for _, key := range due {
		if _, err := r.begin(key, BySchedule); err != nil {
			return wait
		}
	}
	return wait
}

// dueAt returns the first scheduled time after the last run's start, or after the assignment if
// there was no run.
func (r *Runner) dueAt(a Assignment) (time.Time, bool) {
	if a.Schedule == "" {
		return time.Time{}, false
	}
	after := a.Last
	if after.IsZero() {
		after = a.Since
	}
	return r.cfg.Next(a.Schedule, after)
}

// LastFinished returns the last run that succeeded or failed. runs is sorted newest first.
// Interrupted runs don't count, because they are repeated.
func LastFinished(runs []Run) (Run, bool) {
	for _, r := range runs {
		if r.Status == Done || r.Status == Failed {
			return r, true
		}
	}
	return Run{}, false
}
