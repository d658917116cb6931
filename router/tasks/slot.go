package tasks

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// slot has the desired and the actual state of one task on its holder.
type slot struct {
	key    Key
	wanted *Held  // nil if this node no longer holds the task
	lost   string // why it was lost, if known
	run    *run   // nil if no command is running
	hook   hook

	// next is a new definition for the same epoch. It replaces wanted when it is ready to start, and
	// pending says why it isn't.
	next    *Held
	pending string
	trial   *trial // nil unless the newest definition is on trial

	phase     Phase
	detail    string
	since     time.Time // of the phase
	restarts  int
	failures  int       // in a row, for the pause
	notBefore time.Time // no start before
	started   bool      // wanted has been started, so it stays until next is ready
	finished  bool      // the command has ended for good
	cutShort  bool      // it has failed before it was proven
	exit      string
	health    string
}

// run is a command that was started and has not ended.
type run struct {
	id     uint64
	held   Held
	setup  Setup
	began  time.Time
	pid    int
	ending string    // why it is being stopped, or empty
	killAt time.Time // when SIGKILL is due, or zero
	left   bool      // its first process has ended by itself
	checkup
}

// A command is stopped for these reasons after its health checks or its trial have failed.
const (
	unhealthy = "it is not healthy"
	rejected  = "this version has failed its trial"
)

// hold takes the slot's newest assignment, or nil if the task is no longer held.
func (s *slot) hold(now time.Time, h *Held) {
	switch {
	case h == nil || h.same(s.wanted):
		s.wanted, s.next = h, nil
	case s.wanted != nil && s.wanted.Epoch == h.Epoch && s.started:
		s.next = h
	default:
		s.assign(h)
	}
	s.holdTrial(now, h)
}

// settleNext lets a new definition replace the one that runs, unless it isn't ready or fails its trial
// before it has started.
func (m *Machine) settleNext(s *slot) {
	if s.next == nil || s.rejects(s.next) {
		return
	}
	switch _, err := m.prepare(s.next); {
	case errors.Is(err, ErrPending):
		s.pending = err.Error()
	case err != nil && s.tries(s.next):
		s.failTrial(err.Error())
	default:
		s.assign(s.next)
	}
}

// assign resets the slot for a new epoch or definition.
func (s *slot) assign(h *Held) {
	s.wanted, s.next = h, nil
	s.restarts, s.failures, s.started, s.finished = 0, 0, false, false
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
	w := s.wanted
	if w == nil {
		return
	}
	setup, err := m.prepare(w)
	pending := errors.Is(err, ErrPending)
	if err != nil && !pending && s.tries(w) {
		s.failTrial(err.Error())
	}
	switch {
	case s.rejects(s.wanted):
		s.enter(now, PhaseFinished, rejected)
	case err != nil && !pending:
		s.enter(now, PhaseRefused, err.Error())
		m.failed(now, w, s.detail, true)
	case m.spent(s.key):
		s.enter(now, PhaseWaiting, m.fenceDetail(s.key))
	case !w.acts():
		s.enter(now, PhaseWatched, "")
	case w.Definition.Webhook != "":
	case w.Definition.Mirror != nil && w.Definition.Mirror.Paused:
		s.enter(now, PhasePaused, "lockstep mirror resume continues it")
	case s.finished:
		s.enter(now, PhaseFinished, "restart is "+w.Definition.Restart)
	case !m.leased(now, s.key.Group):
		s.enter(now, PhasePaused, "no majority of the group can be reached from this node")
	case pending:
		s.enter(now, PhaseWaiting, err.Error())
	case now.Before(s.notBefore):
		s.enter(now, PhaseWaiting, "")
	default:
		m.start(now, s, setup)
	}
}

func (m *Machine) start(now time.Time, s *slot, setup Setup) {
	r := &run{id: m.number(), held: *s.wanted, setup: setup, began: now}
	r.beginChecks(now)
	m.noteUse(&r.held)
	s.run, s.started, s.health = r, true, ""
	s.enter(now, PhaseRunning, "")
	m.do(Effect{Start: &Start{Run: r.id, Held: r.held, Setup: setup}})
}

// settleRunning ends a command that should not run, and checks one that should.
func (m *Machine) settleRunning(now time.Time, s *slot) {
	r := s.run
	if r.ending == "" {
		if why, grace := m.mustEnd(now, s); why != "" {
			r.ending, r.killAt = why, now.Add(grace)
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
	r.prove(now)
	m.settleProbe(now, s)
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
	case s.rejects(s.wanted):
		return rejected, grace
	case r.left:
		return "its first process has ended, and has left others behind", grace
	case r.held.Definition.Health != nil && r.failedChecks >= r.held.Definition.Health.failures():
		return unhealthy, grace
	}
	return "", 0
}

// ended records a command's exit and schedules its restart.
func (m *Machine) ended(now time.Time, s *slot, how string) {
	r := s.run
	s.run = nil
	s.exit = exitOrZero(how)
	if s.wanted == nil || !s.wanted.same(&r.held) {
		return
	}
	own := r.ending == "" || r.left
	if s.tries(&r.held) { // a rollout judges this failure, so it must not move the task
		if own {
			m.endedOnTrial(now, s, &r.held, how)
		}
		return
	}
	if s.rejects(s.wanted) {
		return
	}
	s.finished, s.cutShort = own && !r.held.Definition.restarts(how != ""), how != "" && !r.proven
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

// deadlines returns the times at which the slot needs attention.
func (s *slot) deadlines(m *Machine) []time.Time {
	due := []time.Time{s.hook.due(), s.trial.deadline(), s.provenAt()}
	if r := s.run; r != nil {
		due = append(due, r.killAt, s.probeDue())
		if r.ending == "" {
			due = append(due, m.lease(s.key.Group), r.steadyAt())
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
		Restarts: s.restarts, Exit: s.exit, Health: s.health, Unproven: s.finished && s.cutShort,
	}
	if s.wanted != nil {
		out.Epoch, out.Version, out.Failures = s.wanted.Epoch, s.wanted.Version, max(s.failures, s.hook.failures)
	}
	if s.run != nil {
		out.PID, out.Epoch, out.Version = s.run.pid, s.run.held.Epoch, s.run.held.Version
		out.Unproven = !s.run.proven && s.run.held.Definition.Mirror == nil
	} else if s.phase == PhaseWaiting && s.detail == "" {
		out.Next = s.notBefore
	}
	if t := s.trial; t != nil && t.held.Epoch == out.Epoch {
		out.Version, out.Trial, out.TrialDetail = t.held.Version, t.verdict, shorten(t.detail)
	} else if s.next != nil && (out.Detail == "" || s.phase == PhaseWaiting) { // the former one may never be ready again
		out.Detail = "its new definition waits: " + s.pending
	}
	if h := &s.hook; h.told != nil && h.call == 0 && !h.answered {
		out.Next = h.notBefore
	}
	if h := &s.hook; h.told != nil && !h.giveUp.IsZero() {
		out.Epoch = h.told.Epoch
	}
	return out
}
