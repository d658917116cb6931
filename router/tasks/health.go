package tasks

import (
	"fmt"
	"time"
)

const (
	// Health checks have the defaults of Kubernetes' probes, with half the interval.
	defaultInterval = 5 * time.Second
	defaultTimeout  = time.Second
	defaultFailures = 3

	// A proxy should find a new command as soon as it works. So early probes run until the first check
	// passes, for at most Times.Steady. Their failures don't count. The pause between them is an eighth
	// of the command's age, within these limits.
	leastEarlyPause = 25 * time.Millisecond
	mostEarlyPause  = 250 * time.Millisecond
	earlyShare      = 8
)

// checkup is the health of one run. One probe runs at a time.
type checkup struct {
	probeAt      time.Time // of the next check that counts
	earlyAt      time.Time // of the next early probe, or zero
	probing      bool
	early        bool      // the probe in progress is an early one
	failedChecks int       // checks in a row that failed
	lastFailure  string    // of any probe
	checked      time.Time // when a probe last passed
	healthySince time.Time // zero while it is not healthy
	proven       bool      // it has once stayed healthy for healthy_for
}

// steadyAt returns when a command will have stayed healthy for healthy_for. It is zero if it has, or isn't healthy.
func (r *run) steadyAt() time.Time {
	if r.proven || r.ending != "" || r.healthySince.IsZero() {
		return time.Time{}
	}
	healthyFor, _ := r.held.Definition.TrialTimes()
	return r.healthySince.Add(healthyFor)
}

// prove notes that a command has stayed up. As on trial, a deployed program needs a check at the end.
func (r *run) prove(now time.Time) {
	if d := r.held.Definition; d.Health != nil && d.Program != nil {
		now = r.checked
	}
	if at := r.steadyAt(); !at.IsZero() && !now.Before(at) {
		r.proven = true
	}
}

// beginChecks schedules the first probes of a new command.
func (r *run) beginChecks(now time.Time) {
	if h := r.held.Definition.Health; h != nil {
		r.probeAt = now.Add(timeOf(h.Delay, h.interval()))
		r.planEarly(now)
	}
}

// planEarly schedules an early probe, unless it would get in the way of the next check.
func (r *run) planEarly(now time.Time) {
	pause := min(max(now.Sub(r.began)/earlyShare, leastEarlyPause), mostEarlyPause)
	if at := now.Add(pause); r.held.Definition.probesEarly() && at.Add(pause).Before(r.probeAt) {
		r.earlyAt = at
	}
}

// probesEarly reports whether a task with a health check gets early probes. A listed command may rely on
// its delay, and its health command may have effects.
func (d *Definition) probesEarly() bool {
	return d.Program != nil || d.Health.HTTP != "" && d.Health.Delay == ""
}

// probeDue returns the time of the next probe, or zero if none is planned.
func (s *slot) probeDue() time.Time {
	r := s.run
	proven := s.provenAt()
	if proven.IsZero() && r.held.Definition.Program != nil {
		proven = r.steadyAt()
	}
	switch {
	case r.probing || r.ending != "":
		return time.Time{}
	case !r.earlyAt.IsZero():
		return r.earlyAt
	case r.checked.Before(proven) && proven.Before(r.probeAt):
		return proven
	}
	return r.probeAt
}

// settleProbe starts a probe that is due.
func (m *Machine) settleProbe(now time.Time, s *slot) {
	r := s.run
	if due := s.probeDue(); due.IsZero() || now.Before(due) {
		return
	}
	r.probing, r.early, r.earlyAt = true, !r.earlyAt.IsZero() && now.Before(r.probeAt), time.Time{}
	timeout := r.held.Definition.Health.timeout()
	if r.early {
		timeout = min(timeout, r.probeAt.Sub(now))
	}
	m.do(Effect{Probe: &Probe{Run: r.id, Held: r.held, Setup: r.setup, Timeout: timeout}})
}

// probed records the result of a probe.
func (m *Machine) probed(now time.Time, s *slot, how string) {
	r := s.run
	if r.ending != "" {
		return
	}
	h := r.held.Definition.Health
	r.probing, r.lastFailure = false, how
	if !r.early {
		r.probeAt = now.Add(h.interval())
	}
	if how == "" {
		if r.healthySince.IsZero() {
			r.healthySince = now
		}
		r.checked, r.failedChecks, s.health, s.detail = now, 0, "healthy", ""
		return
	}
	if r.checked.IsZero() && now.Sub(r.began) < m.times.Steady {
		r.planEarly(now)
	}
	if r.early {
		return
	}
	r.failedChecks++
	// A version that is still starting has as many checks as any other command.
	if s.tries(&r.held) && (!r.healthySince.IsZero() || r.failedChecks >= h.failures()) && m.leased(now, s.key.Group) {
		s.failTrial("its health check has failed: " + how)
	}
	r.healthySince, s.health = time.Time{}, "unhealthy"
	s.detail = fmt.Sprintf("health check failed (%d of %d): %s", r.failedChecks, h.failures(), how)
}

// Serving returns the tasks that have a running and healthy command here, each with the end of its
// lease. Without a health check, running counts as healthy.
func (m *Machine) Serving() map[string]time.Time {
	serving := map[string]time.Time{}
	for _, s := range m.slots {
		if r := s.run; r != nil && r.ending == "" && !r.healthySince.IsZero() {
			serving[SlotOf(s.key.Task)] = m.lease(s.key.Group)
		}
	}
	return serving
}

func (h *Health) interval() time.Duration { return timeOf(h.Interval, defaultInterval) }
func (h *Health) timeout() time.Duration  { return timeOf(h.Timeout, defaultTimeout) }

func (h *Health) failures() int {
	if h.Failures == 0 {
		return defaultFailures
	}
	return h.Failures
}
