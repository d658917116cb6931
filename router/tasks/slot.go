package tasks

import (
	"fmt"
	"strings"
	"time"
)

const (
	// Health checks have the defaults of Kubernetes' probes, with half the interval.
	defaultInterval = 5 * time.Second
	defaultTimeout  = time.Second
	defaultFailures = 3
)

// slot has the desired and the actual state of one task on its holder.
type slot struct {
	key    Key
	wanted *Held  // nil if this node no longer holds the task
	lost   string // why it was lost, if known
	run    *run   // nil if no command is running
	hook   hook

	phase     Phase
	detail    string
	since     time.Time // of the phase
	restarts  int
	failures  int       // in a row, for the pause
	notBefore time.Time // no start before
	finished  bool      // the command has ended for good
	exit      string
	health    string
}

// run is a command that was started and has not ended.
type run struct {
	id           uint64
	held         Held
	began        time.Time
	pid          int
	ending       string    // why it is being stopped, or empty
	killAt       time.Time // when SIGKILL is due, or zero
	probeAt      time.Time // the next health check; zero if one is running or none is needed
	failedChecks int       // checks in a row that failed
}

// unhealthy is why a command is stopped after its health checks have failed.
const unhealthy = "it is not healthy"

// assigned resets the slot for a new epoch or definition.
func (s *slot) assigned(now time.Time) {
	s.restarts, s.failures, s.finished = 0, 0, false
	s.notBefore, s.exit, s.health = time.Time{}, "", ""
	s.hook.failures, s.hook.notBefore = 0, time.Time{}
}

func (s *slot) enter(now time.Time, p Phase, detail string) {
	if s.phase != p {
		s.phase, s.since = p, now
	}
	s.detail = detail
}

// settleRun takes the steps that are due for a task's command.
func (m *Machine) settleRun(now time.Time, s *slot) {
	if s.run != nil {
		m.settleRunning(now, s)
		return
	}
	switch w := s.wanted; {
	case w == nil:
	case m.refuse(w.Definition) != nil:
		s.enter(now, PhaseRefused, m.refuse(w.Definition).Error())
		m.failed(now, w, s.detail, true)
	case !w.acts():
		s.enter(now, PhaseWatched, "")
	case len(w.Definition.Run) == 0: // a webhook
	case s.finished:
		s.enter(now, PhaseFinished, "restart is "+w.Definition.Restart)
	case !m.leased(now, s.key.Group):
		s.enter(now, PhasePaused, "no majority of the group can be reached from this node")
	case now.Before(s.notBefore):
		s.enter(now, PhaseWaiting, "")
	default:
		m.start(now, s)
	}
}

func (m *Machine) start(now time.Time, s *slot) {
	r := &run{id: m.number(), held: *s.wanted, began: now}
	if h := r.held.Definition.Health; h != nil {
		r.probeAt = now.Add(timeOf(h.Delay, h.interval()))
	}
	s.run, s.health = r, ""
	s.enter(now, PhaseRunning, "")
	m.do(Effect{Start: &Start{Run: r.id, Held: r.held}})
}

// settleRunning ends a command that should not run, and checks one that should.
func (m *Machine) settleRunning(now time.Time, s *slot) {
	r := s.run
	if r.ending == "" {
		if why, grace := m.mustEnd(now, s); why != "" {
			r.ending, r.killAt, r.probeAt = why, now.Add(grace), time.Time{}
			s.enter(now, PhaseStopping, why)
			m.do(Effect{Signal: &Signal{Run: r.id}})
		}
	} else if grace := m.times.LeaseStop; r.killAt.After(now.Add(grace)) && !m.leased(now, s.key.Group) {
		r.killAt = now.Add(grace) // an expired lease shortens the grace period
	}
	if !r.killAt.IsZero() && !now.Before(r.killAt) {
		r.killAt = time.Time{}
		m.do(Effect{Signal: &Signal{Run: r.id, Kill: true}})
	}
	if !r.probeAt.IsZero() && !now.Before(r.probeAt) {
		r.probeAt = time.Time{}
		m.do(Effect{Probe: &Probe{Run: r.id, Held: r.held, Timeout: r.held.Definition.Health.timeout()}})
	}
}

// mustEnd returns the reason to stop a command, if any, and its grace period.
func (m *Machine) mustEnd(now time.Time, s *slot) (why string, grace time.Duration) {
	r := s.run
	grace = r.held.Definition.stopTimeout()
	switch {
	case s.wanted == nil:
		return "the task is no longer held (" + s.lost + ")", grace
	case s.wanted.Epoch != r.held.Epoch:
		return fmt.Sprintf("the task was reassigned under epoch %d", s.wanted.Epoch), grace
	case s.wanted.Version != r.held.Version:
		return "the task's definition changed", grace
	case !m.leased(now, s.key.Group):
		return "no majority of the group can be reached from this node", min(grace, m.times.LeaseStop)
	case r.held.Definition.Health != nil && r.failedChecks >= r.held.Definition.Health.failures():
		return unhealthy, grace
	}
	return "", 0
}

// ended records a command's exit and schedules its restart.
func (m *Machine) ended(now time.Time, s *slot, how string) {
	r := s.run
	s.run = nil
	s.exit = how
	if how == "" {
		s.exit = "exit code 0"
	}
	if s.wanted == nil || !s.wanted.same(&r.held) {
		return
	}
	own := r.ending == ""
	s.finished = own && !r.held.Definition.restarts(how != "")
	switch {
	case strings.HasPrefix(how, NotStarted):
		m.failed(now, &r.held, how, true)
	case r.ending == unhealthy:
		m.failed(now, &r.held, unhealthy, false)
	case !own || s.finished: // moving a finished command would run it again
	case how != "" || now.Sub(r.began) < m.times.Steady: // it should keep running, so an early 0 counts
		m.failed(now, &r.held, s.exit, false)
	}
	if s.finished {
		return
	}
	s.restarts++
	if !own && r.failedChecks == 0 {
		return // the node stopped it, so this is not a failure
	}
	if now.Sub(r.began) >= m.times.Steady {
		s.failures = 0
	}
	s.failures++
	s.notBefore = now.Add(m.pause(s.failures))
}

func (s *slot) probed(now time.Time, how string) {
	r := s.run
	if r.ending != "" {
		return
	}
	h := r.held.Definition.Health
	r.probeAt = now.Add(h.interval())
	if how == "" {
		r.failedChecks, s.health, s.detail = 0, "healthy", ""
		return
	}
	r.failedChecks++
	s.health = "unhealthy"
	s.detail = fmt.Sprintf("health check failed (%d of %d): %s", r.failedChecks, h.failures(), how)
}

// deadlines returns the times at which the slot needs attention.
func (s *slot) deadlines(m *Machine) []time.Time {
	due := []time.Time{s.hook.due()}
	if r := s.run; r != nil {
		due = append(due, r.killAt, r.probeAt)
		if r.ending == "" {
			due = append(due, m.lease(s.key.Group))
		}
	} else if s.wanted != nil {
		due = append(due, s.notBefore)
	}
	if s.hook.told != nil && s.wanted != nil {
		due = append(due, m.lease(s.key.Group))
	}
	return due
}

func (s *slot) state() State {
	out := State{
		Group: s.key.Group, Task: s.key.Task, Phase: s.phase, Detail: s.detail, Since: s.since,
		Restarts: s.restarts, Exit: s.exit, Health: s.health,
	}
	if s.wanted != nil {
		out.Epoch, out.Failures = s.wanted.Epoch, max(s.failures, s.hook.failures)
	}
	if s.run != nil {
		out.PID, out.Epoch = s.run.pid, s.run.held.Epoch
	} else if s.phase == PhaseWaiting {
		out.Next = s.notBefore
	}
	if h := &s.hook; h.told != nil && h.call == 0 && !h.answered {
		out.Next = h.notBefore
	}
	if h := &s.hook; h.told != nil && !h.giveUp.IsZero() {
		out.Epoch = h.told.Epoch
	}
	return out
}

func (h *Health) interval() time.Duration { return timeOf(h.Interval, defaultInterval) }
func (h *Health) timeout() time.Duration  { return timeOf(h.Timeout, defaultTimeout) }

func (h *Health) failures() int {
	if h.Failures == 0 {
		return defaultFailures
	}
	return h.Failures
}
