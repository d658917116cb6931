package tasks

import (
	"fmt"
	"strings"
	"time"
)

// trial judges a new version on one holder. The version must run and stay healthy for healthy_for,
// and then pass verify, all within healthy_within. A rollout reads the verdict from State.
type trial struct {
	held     Held
	began    time.Time
	verdict  string // TrialRunning until it is decided
	detail   string // why it has failed, or what it waits for
	verifies uint64 // the Verify effect in progress, or 0
}

// holdTrial begins or ends the slot's trial. h is nil if the task is no longer held.
func (s *slot) holdTrial(now time.Time, h *Held) {
	switch {
	case h == nil || !h.OnTrial:
		s.trial = nil
	case s.trial == nil || !s.trial.held.same(h):
		s.trial = &trial{held: *h, began: now, verdict: TrialRunning}
	}
}

// tries reports whether an assignment is on a trial that has no verdict yet.
func (s *slot) tries(h *Held) bool {
	return s.trial != nil && s.trial.verdict == TrialRunning && s.trial.held.same(h)
}

// failTrial gives the verdict. The version stops and is not started again. If it has not replaced the
// former version yet, that one keeps running.
func (s *slot) failTrial(why string) {
	s.trial.verdict, s.trial.detail = TrialFailed, why
	if s.trial.held.same(s.wanted) {
		s.started = false
	}
}

// rejects reports whether an assignment has failed a trial that the rollout has not ended yet.
func (s *slot) rejects(h *Held) bool {
	return s.trial != nil && s.trial.verdict == TrialFailed && s.trial.held.same(h)
}

// deadline returns the end of healthy_within, or zero if the trial has a verdict.
func (t *trial) deadline() time.Time {
	if t == nil || t.verdict != TrialRunning {
		return time.Time{}
	}
	_, within := t.held.Definition.TrialTimes()
	return t.began.Add(within)
}

// provenAt returns when the command on trial will have been healthy for long enough. It is zero if no
// such command is healthy.
func (s *slot) provenAt() time.Time {
	r := s.run
	if r == nil || !s.tries(&r.held) || r.ending != "" || r.healthySince.IsZero() {
		return time.Time{}
	}
	healthyFor, _ := r.held.Definition.TrialTimes()
	if s.trial.began.After(r.healthySince) {
		return s.trial.began.Add(healthyFor)
	}
	return r.healthySince.Add(healthyFor)
}

// expireTrial fails a trial whose time is up.
func (s *slot) expireTrial(now time.Time) {
	if end := s.trial.deadline(); !end.IsZero() && !now.Before(end) {
		s.failTrial(fmt.Sprintf("it has not passed within %v (healthy_within): %s", end.Sub(s.trial.began), s.trial.detail))
	}
}

// settleTrial takes the next step of a trial, and notes what it waits for.
func (m *Machine) settleTrial(now time.Time, s *slot) {
	t, r := s.trial, s.run
	if t.deadline().IsZero() {
		return
	}
	d, proven := t.held.Definition, s.provenAt()
	if proven.IsZero() {
		t.verifies, t.detail = 0, s.obstacle() // a command that starts again must prove itself again
		return
	}
	// Only a check at the end shows that the command has stayed healthy.
	known := now
	if d.Health != nil {
		known = r.checked
	}
	switch healthyFor, _ := d.TrialTimes(); {
	case known.Before(proven) && healthyFor == 0:
		t.detail = "it must pass a health check"
	case known.Before(proven):
		t.detail = fmt.Sprintf("it must stay healthy for %v", healthyFor)
	case len(d.Verify) == 0:
		t.verdict, t.detail = TrialPassed, ""
	case t.verifies == 0:
		t.verifies, t.detail = m.number(), "verify is running"
		m.do(Effect{Verify: &Verify{Verify: t.verifies, Run: r.id, Held: r.held, Setup: r.setup, Timeout: t.deadline().Sub(now)}})
	}
}

// obstacle says why no healthy command of the version on trial is running.
func (s *slot) obstacle() string {
	switch r := s.run; {
	case s.next != nil:
		return s.pending
	case r == nil:
		return s.detail
	case !s.tries(&r.held):
		return "the former version is stopping"
	case r.ending != "":
		return r.ending
	case r.lastFailure != "":
		return "no health check has passed yet: " + r.lastFailure
	}
	return "it is starting"
}

// Verified records the end of a verify command. how is empty for exit code 0.
func (m *Machine) Verified(now time.Time, verify uint64, how string) {
	for _, s := range m.slots {
		if s.expireTrial(now); s.trial.deadline().IsZero() || s.trial.verifies != verify {
			continue
		}
		if how == "" {
			s.trial.verdict, s.trial.detail = TrialPassed, ""
		} else {
			s.failTrial("verify has failed: " + how)
		}
	}
	m.settle(now)
}

// endedOnTrial fails the trial of a command that has ended by itself. Without a lease, the keeper may have ended it.
func (m *Machine) endedOnTrial(now time.Time, s *slot, h *Held, how string) {
	if s.tries(h) && m.leased(now, s.key.Group) {
		s.failTrial(exitOnTrial(h.Definition, how))
	}
}

// exitOnTrial explains an exit that fails a trial.
func exitOnTrial(d *Definition, how string) string {
	if strings.HasPrefix(how, NotStarted) {
		return how
	}
	if how != "" {
		return "it has ended: " + how
	}
	var fixes []string
	if healthyFor, _ := d.TrialTimes(); healthyFor > 0 {
		fixes = append(fixes, "set healthy_for to 0s")
	}
	if d.Health != nil {
		fixes = append(fixes, "remove health")
	}
	if len(d.Verify) > 0 {
		fixes = append(fixes, "remove verify")
	}
	if d.restarts(false) {
		fixes = append(fixes, "set restart to "+RestartOnFailure)
	}
	return "it has ended with exit code 0, but must keep running until it has passed; for a short job, " + strings.Join(fixes, ", and ")
}
