package tasks

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Times configures the machine. Zero fields take the value of DefaultTimes.
type Times struct {
	// FirstPause is the delay before the first restart or webhook retry. It doubles up to
	// LongestPause, and resets once the command has run for Steady.
	FirstPause, LongestPause, Steady time.Duration
	// Lease is how long a command may run without confirmation from a majority. It then has
	// LeaseStop between SIGTERM and SIGKILL.
	Lease, LeaseStop time.Duration
	// TellLoss is how long a "released" call is retried. The next holder's higher epoch implies
	// the release too.
	TellLoss time.Duration
}

// DefaultTimes returns the production values.
func DefaultTimes() Times {
	return Times{
		// Retry soon, because many faults are brief. Cap the pause, so that a fix takes effect
		// quickly.
		FirstPause: time.Second, LongestPause: time.Minute, Steady: time.Minute,
		// The lease outlasts many elections. Together with LeaseStop, it ends by the time that a
		// silent node's task is reassigned.
		Lease: 1500 * time.Millisecond, LeaseStop: 500 * time.Millisecond,
		TellLoss: time.Minute,
	}
}

// Key names a slot. A task has one for each holder ("sweep", "sweep#2").
type Key struct{ Group, Task string }

// Held is an assignment to this node.
type Held struct {
	Key
	Epoch  uint64
	Reason string // normal, recovery, maintenance, shutdown
	// Definition and Version come from the catalog.
	Definition *Definition
	Version    uint64
	// OnTrial asks for a verdict on the definition (State.Trial). Changing it restarts nothing.
	OnTrial bool
}

// Values of State.Trial.
const (
	TrialRunning = "running"
	TrialPassed  = "passed"
	TrialFailed  = "failed"
)

// Phase is the state of a task on its holder.
type Phase string

// The phases of a task at its holder.
const (
	PhaseWatched  Phase = "watched"  // nothing to do: the application watches
	PhaseRefused  Phase = "refused"  // the node's configuration does not allow it
	PhasePaused   Phase = "paused"   // no majority of the group is reachable
	PhaseWaiting  Phase = "waiting"  // waiting for a restart, its program or its token
	PhaseRunning  Phase = "running"  // the command runs
	PhaseStopping Phase = "stopping" // it was asked to stop
	PhaseFinished Phase = "finished" // it has ended and is not started again
	PhaseCalling  Phase = "calling"  // a webhook has not answered yet
	PhaseTold     Phase = "told"     // the webhook has answered
)

// State describes a task that this node holds or is releasing.
type State struct {
	Group    string    `json:"group"`
	Task     string    `json:"task"`
	Epoch    uint64    `json:"epoch"`
	Phase    Phase     `json:"phase"`
	Detail   string    `json:"detail,omitempty"` // why, and what to do
	Since    time.Time `json:"since"`
	PID      int       `json:"pid,omitempty"`
	Restarts int       `json:"restarts,omitempty"` // since it was assigned
	Failures int       `json:"failures,omitempty"` // of the command or the webhook, in a row
	Exit     string    `json:"exit,omitempty"`     // how the command ended last
	Next     time.Time `json:"next,omitzero"`      // when it is started or called again
	Health   string    `json:"health,omitempty"`   // healthy or unhealthy, as last checked
	// Unproven says that the command has yet to stay healthy for healthy_for, or has failed for good before that.
	Unproven bool `json:"unproven,omitempty"`
	// Version is that of the definition that runs, or is to run next. With a Trial, it is the one on
	// trial, even while the former one still runs.
	Version uint64 `json:"version,omitempty"`
	// Trial is the verdict on a new version, which is final for its epoch. TrialDetail says why it
	// has failed, or what it waits for.
	Trial       string `json:"trial,omitempty"`
	TrialDetail string `json:"trial_detail,omitempty"`
}

// Effect is something to do. Exactly one member is set.
type Effect struct {
	Start  *Start
	Signal *Signal
	Probe  *Probe
	Verify *Verify
	Call   *Call
	Renew  *Renew
	Fence  *Fence
}

// Start starts a command.
type Start struct {
	Run   uint64 // unique id
	Held  Held
	Setup Setup
}

// Signal ends a command: with SIGTERM, or with SIGKILL.
type Signal struct {
	Run  uint64
	Kill bool
}

// Probe checks the health of a command.
type Probe struct {
	Run     uint64
	Held    Held
	Setup   Setup
	Timeout time.Duration
}

// Verify runs the verify command of a version on trial. It ends when its Run does.
type Verify struct {
	Verify  uint64 // unique id
	Run     uint64
	Held    Held
	Setup   Setup
	Timeout time.Duration
}

// Call tells a webhook that the task is held, or no longer held.
type Call struct {
	Call   uint64 // unique id
	Held   Held
	Event  string // assigned or released
	Reason string
}

// Events of a Call.
const (
	EventAssigned = "assigned"
	EventReleased = "released"
)

// Renew tells a command's keeper that a majority was reached.
type Renew struct{ Run uint64 }

// Machine decides what a node must do for its tasks. It is pure: callers pass in the time, which
// never goes back. It is not safe for concurrent use.
type Machine struct {
	times   Times
	prepare func(*Held) (Setup, error)
	slots   map[Key]*slot
	reached map[string]time.Time // by group: when a majority was last reached
	settled time.Time            // when all due steps were last taken
	last    uint64               // number of the last run or call
	effects []Effect

	failures map[Key]*failureRecord // by task, not by slot
	uses     map[Key]*epochUse
}

// NewMachine returns an idle machine. prepare returns an error if this node can't run a task, and
// ErrPending if it can't yet.
func NewMachine(times Times, prepare func(*Held) (Setup, error)) *Machine {
	return &Machine{
		times: times.withDefaults(), prepare: prepare,
		slots: map[Key]*slot{}, reached: map[string]time.Time{}, failures: map[Key]*failureRecord{}, uses: map[Key]*epochUse{},
	}
}

func (t Times) withDefaults() Times {
	d := DefaultTimes()
	for _, f := range []struct{ field, value *time.Duration }{
		{&t.FirstPause, &d.FirstPause}, {&t.LongestPause, &d.LongestPause}, {&t.Steady, &d.Steady},
		{&t.Lease, &d.Lease}, {&t.LeaseStop, &d.LeaseStop}, {&t.TellLoss, &d.TellLoss},
	} {
		*f.field = cmp.Or(*f.field, *f.value)
	}
	return t
}

// Hold replaces the set of held tasks. lost has the known reasons for tasks that were removed.
func (m *Machine) Hold(now time.Time, held []Held, lost map[Key]string) {
	wanted := map[Key]*Held{}
	for i := range held {
		h := held[i]
		wanted[h.Key] = &h
		s := m.slots[h.Key]
		if s == nil {
			s = &slot{key: h.Key, since: now}
			m.slots[h.Key] = s
		}
		s.hold(now, &h)
	}
	for key, s := range m.slots {
		if wanted[key] == nil {
			s.hold(now, nil)
			s.lost = cmp.Or(lost[key], s.lost, "normal")
		}
	}
	m.settle(now)
}

// Confirmed records that a majority of the group was reachable at the time at.
func (m *Machine) Confirmed(now, at time.Time, group string) {
	if at.After(m.reached[group]) {
		m.reached[group] = at
	}
	for _, s := range m.inOrder() {
		if s.key.Group == group && s.run != nil {
			m.do(Effect{Renew: &Renew{Run: s.run.id}})
		}
	}
	m.settle(now)
}

// Started records a run's process id.
func (m *Machine) Started(now time.Time, run uint64, pid int) {
	if s := m.running(run); s != nil {
		s.run.pid = pid
		if s.run.held.Definition.Health == nil {
			s.run.healthySince = now
		}
		m.settle(now)
	}
}

// Left records that a run's first process has ended before its others. That counts as its end, but they
// get their stop_timeout.
func (m *Machine) Left(now time.Time, run uint64, how string) {
	if s := m.running(run); s != nil && s.run.ending == "" {
		s.run.left, s.exit = true, exitOrZero(how)
		m.endedOnTrial(now, s, &s.run.held, how)
		m.settle(now)
	}
}

// Exited records the end of a run. how is empty for exit code 0.
func (m *Machine) Exited(now time.Time, run uint64, how string) {
	if s := m.running(run); s != nil {
		m.ended(now, s, how)
		m.settle(now)
	}
}

// Probed records a health check. how is empty if it passed.
func (m *Machine) Probed(now time.Time, run uint64, how string) {
	if s := m.running(run); s != nil {
		m.probed(now, s, how)
		m.settle(now)
	}
}

// Called records a webhook's response. how is empty for 2xx.
func (m *Machine) Called(now time.Time, call uint64, how string) {
	for _, s := range m.slots {
		if s.hook.call == call && call != 0 {
			m.called(now, s, how)
			m.settle(now)
			return
		}
	}
}

// Tick lets time pass.
func (m *Machine) Tick(now time.Time) { m.settle(now) }

// Effects returns and clears the pending effects, in order.
func (m *Machine) Effects() []Effect {
	out := m.effects
	m.effects = nil
	return out
}

func (m *Machine) do(e Effect) { m.effects = append(m.effects, e) }

func (m *Machine) number() uint64 {
	m.last++
	return m.last
}

// Idle reports whether no task, command or call is left.
func (m *Machine) Idle() bool { return len(m.slots) == 0 }

// Groups returns the sorted names of the groups that need a lease.
func (m *Machine) Groups() []string {
	seen := map[string]bool{}
	for _, s := range m.slots {
		if s.run != nil || s.wanted != nil && s.wanted.acts() {
			seen[s.key.Group] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// Next returns the next time at which Tick has work, or zero if there is none. It may have passed already.
func (m *Machine) Next() time.Time {
	var next time.Time
	for _, s := range m.slots {
		for _, t := range s.deadlines(m) {
			if t.After(m.settled) && (next.IsZero() || t.Before(next)) {
				next = t
			}
		}
	}
	return next
}

// States returns all tasks, sorted by group and name.
func (m *Machine) States() []State {
	out := make([]State, 0, len(m.slots))
	for _, s := range m.inOrder() {
		out = append(out, s.state())
	}
	return out
}

func (m *Machine) running(run uint64) *slot {
	for _, s := range m.slots {
		if s.run != nil && s.run.id == run {
			return s
		}
	}
	return nil
}

func (m *Machine) inOrder() []*slot {
	return slices.SortedFunc(maps.Values(m.slots), func(a, b *slot) int { return compareKeys(a.key, b.key) })
}

// settle takes every step that is due.
func (m *Machine) settle(now time.Time) {
	m.settled = now
	for _, s := range m.inOrder() {
		s.expireTrial(now)
		m.settleNext(s)
		m.settleRun(now, s)
		m.settleTrial(now, s)
		m.settleHook(now, s)
		if s.wanted == nil && s.run == nil && s.hook.told == nil {
			delete(m.slots, s.key)
		}
	}
	m.settleFences()
	m.forgetFailures(now)
}

// refuses reports whether this node can't run a task.
func (m *Machine) refuses(h *Held) bool {
	_, err := m.prepare(h)
	return err != nil
}

// leased reports whether the group's lease is valid.
func (m *Machine) leased(now time.Time, group string) bool {
	return now.Before(m.lease(group))
}

func (m *Machine) lease(group string) time.Time {
	if at := m.reached[group]; !at.IsZero() {
		return at.Add(m.times.Lease)
	}
	return time.Time{}
}

// pause returns the backoff after this many failures in a row.
func (m *Machine) pause(failures int) time.Duration {
	p := m.times.FirstPause
	for i := 1; i < failures && p < m.times.LongestPause; i++ {
		p *= 2
	}
	return min(p, m.times.LongestPause)
}

// acts reports whether the task has a command or a webhook.
func (h *Held) acts() bool {
	d := h.Definition
	return len(d.Run) > 0 || d.Webhook != "" || d.Mirror != nil
}

// same reports whether both have the same epoch and definition.
func (h *Held) same(other *Held) bool {
	return other != nil && h.Epoch == other.Epoch && h.Version == other.Version
}
