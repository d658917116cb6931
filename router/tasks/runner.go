package tasks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
)

const (
	// maxOutputs is the number of outputs at which those of former tasks are dropped.
	maxOutputs = 128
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
	Log     *slog.Logger
}

// ErrPending says that something is under way. Its source calls Runner.Wake when it has ended.
var ErrPending = errors.New("not ready yet")

// Runner runs the commands and webhooks of a node's tasks.
type Runner struct {
	cfg    Config
	events chan func(now time.Time)

	webhooks *http.Client
	checks   *http.Client // no proxy, because a health check asks a command of this node

	// Only loop uses these. asked and asking track each group's majority check.
	machine  *Machine
	asked    map[string]time.Time
	asking   map[string]bool
	stopping bool // Hold is ignored

	mu       sync.Mutex
	states   []State
	failures []failureRecord
	runs     map[uint64]*kept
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
		webhooks: NewHTTPClient(cfg.Allow, 2), checks: NewHTTPClient(Allow{Hosts: cfg.Allow.Hosts}, 2),
		asked: map[string]time.Time{}, asking: map[string]bool{}, runs: map[uint64]*kept{}, outputs: map[Key]*output{}, changed: make(chan struct{}),
	}
	r.cfg.Times = cfg.Times.withDefaults()
	r.machine = NewMachine(r.cfg.Times, r.Refuse)
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.work.Go(r.loop)
	return r
}

// Refuse returns an error if this node's settings don't let it run the task. They never change while
// it runs, so a node can say this before it gets the task.
func (r *Runner) Refuse(d *Definition) error {
	if len(d.Run) > 0 && len(r.cfg.Keeper) == 0 {
		return fmt.Errorf("this node runs within another program and can start no commands")
	}
	if err := r.cfg.Allow.Refuse(d); err != nil {
		return err
	}
	for _, variable := range sortedNames(d.Secrets) {
		if _, ok := r.cfg.Secrets[d.Secrets[variable]]; !ok {
			return fmt.Errorf("this node's configuration has no secret %q: add it to tasks.secrets and restart the node", d.Secrets[variable])
		}
	}
	return nil
}

// Hold replaces the set of held tasks. lost has the reasons for tasks that were removed. Calls
// after Stop are ignored.
func (r *Runner) Hold(held []Held, lost map[Key]string) {
	r.send(func(now time.Time) {
		if !r.stopping {
			r.machine.Hold(now, held, lost)
		}
	})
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

// Output returns a command's last lines across restarts.
func (r *Runner) Output(k Key) []Line {
	r.mu.Lock()
	o := r.outputs[k]
	r.mu.Unlock()
	if o == nil {
		return nil
	}
	return o.last()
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

// killAll kills all remaining commands.
func (r *Runner) killAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for run, k := range r.runs {
		k.send(keepKill)
		r.effect(func() {
			k.awaitKill()
			r.cfg.Log.Warn("killed a task's command because it did not stop in time", "run", run)
		})
	}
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
		for _, e := range r.machine.Effects() {
			r.perform(e)
		}
		r.renewLeases()
		r.publish()
		timer.Reset(r.wait(time.Now()))
	}
}

// wait returns the time until the loop has work.
func (r *Runner) wait(now time.Time) time.Duration {
	wait := time.Hour
	if len(r.machine.failures) > 0 {
		wait = time.Second // they expire
	}
	if next := r.machine.Next(now); !next.IsZero() {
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
	r.failures = r.machine.recentFailures()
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
		if k := r.runOf(e.Renew.Run); k != nil {
			k.send(keepHold)
		}
	case e.Probe != nil:
		r.effect(func() {
			how := r.probe(e.Probe)
			r.send(func(now time.Time) { r.machine.Probed(now, e.Probe.Run, how) })
		})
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

func (r *Runner) runOf(run uint64) *kept {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.runs[run]
}

func (r *Runner) start(s *Start) {
	h := &s.Held
	exited := func(how string) {
		r.send(func(now time.Time) { r.machine.Exited(now, s.Run, how) })
	}
	// Report failures from another goroutine, because the loop must not wait for its own queue.
	failed := func(how string) { r.effect(func() { exited(how) }) }
	argv, err := r.command(h.Definition.Run)
	if err != nil {
		failed(err.Error())
		return
	}
	out := r.outputOf(h.Key)
	out.note(fmt.Sprintf("lockstep: %s is started on %s, epoch %d, %s", strings.Join(h.Definition.Run, " "), r.cfg.Node, h.Epoch, h.Reason))
	exit := keeperDied
	r.doing.Add(1)
	k, err := startKeeper(r.cfg.Keeper, argv, r.environment(h), r.cfg.Times.Lease, out,
		func(line string) {
			if pid, ok := strings.CutPrefix(line, keptPID); ok {
				n, _ := strconv.Atoi(pid)
				r.send(func(now time.Time) { r.machine.Started(now, s.Run, n) })
			}
			if how, ok := strings.CutPrefix(line, keptExit); ok {
				exit = how
			}
		},
		func() {
			defer r.doing.Done()
			how := exit
			if how == "" {
				out.note("lockstep: it has ended: exit code 0")
			} else {
				out.note("lockstep: it has ended: " + how)
			}
			r.cfg.Log.Info("a task's command has ended", "group", h.Group, "task", h.Task, "epoch", h.Epoch, "how", how)
			r.mu.Lock()
			delete(r.runs, s.Run)
			r.mu.Unlock()
			exited(how)
		})
	if err != nil {
		r.doing.Done()
		failed(fmt.Sprintf("its keeper can't be started: %v", err))
		return
	}
	r.mu.Lock()
	select {
	case <-k.ended: // its cleanup may have run already
	default:
		r.runs[s.Run] = k
	}
	r.mu.Unlock()
	r.cfg.Log.Info("a task's command was started", "group", h.Group, "task", h.Task, "epoch", h.Epoch, "reason", h.Reason)
}

// command replaces the command's name with its configured path.
func (r *Runner) command(words []string) ([]string, error) {
	path, err := r.cfg.Allow.Program(words[0])
	if err != nil {
		return nil, err
	}
	return append([]string{path}, words[1:]...), nil
}

func (r *Runner) environment(h *Held) []string {
	// Don't escape HTML: each escape takes six bytes, and a variable is limited to 128 KiB.
	labels, err := json.Marshal(h.Definition.Labels, json.Deterministic(true))
	if err != nil || h.Definition.Labels == nil {
		labels = []byte("{}")
	}
	told := map[string]string{
		"LOCKSTEP_TASK": SlotOf(h.Task), "LOCKSTEP_SLOT": h.Task, "LOCKSTEP_GROUP": h.Group,
		"LOCKSTEP_EPOCH": strconv.FormatUint(h.Epoch, 10), "LOCKSTEP_REASON": h.Reason,
		"LOCKSTEP_LABELS": string(labels), "LOCKSTEP_PAYLOAD": compact(h.Definition.Payload),
		"LOCKSTEP_SERVER": r.cfg.Server, "LOCKSTEP_NODE": r.cfg.Node,
	}
	if r.cfg.CACert != "" {
		told["LOCKSTEP_CACERT"] = r.cfg.CACert
	}
	return environment(os.Environ(), told)
}

func (r *Runner) outputOf(k Key) *output {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.outputs[k]
	if o == nil {
		r.forgetOutputs()
		o = &output{now: func() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }}
		r.outputs[k] = o
	}
	return o
}

// forgetOutputs drops the output of former tasks if the limit is reached.
func (r *Runner) forgetOutputs() {
	if len(r.outputs) < maxOutputs {
		return
	}
	here := map[Key]bool{}
	for _, s := range r.states {
		here[Key{s.Group, s.Task}] = true
	}
	for k := range r.outputs {
		if !here[k] {
			delete(r.outputs, k)
		}
	}
}

// signal ends a command.
func (r *Runner) signal(s *Signal) {
	k := r.runOf(s.Run)
	if k == nil {
		return
	}
	if !s.Kill {
		k.send(keepTerm)
		return
	}
	k.send(keepKill)
	r.effect(k.awaitKill)
}

// probe runs a health check. It returns the failure, or "".
func (r *Runner) probe(p *Probe) string {
	ctx, cancel := context.WithTimeout(r.ctx, p.Timeout)
	defer cancel()
	h := p.Held.Definition.Health
	if h.HTTP != "" {
		return r.checkURL(ctx, h.HTTP)
	}
	argv, err := r.command(h.Run)
	if err != nil {
		return err.Error()
	}
	out := &output{now: time.Now}
	done, exit := make(chan struct{}), keeperDied
	k, err := startKeeper(r.cfg.Keeper, argv, r.environment(&p.Held), 0, out,
		func(line string) {
			if how, ok := strings.CutPrefix(line, keptExit); ok {
				exit = how
			}
		},
		func() { close(done) })
	if err != nil {
		return err.Error()
	}
	select {
	case <-done:
	case <-ctx.Done():
		k.send(keepKill)
		<-done
		return fmt.Sprintf("the check took longer than %v", p.Timeout)
	}
	if lines := out.last(); exit != "" && len(lines) > 0 {
		exit += ": " + lines[len(lines)-1].Text
	}
	return exit
}
