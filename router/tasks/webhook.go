package tasks

import "time"

// hook tracks the calls to a task's webhook.
type hook struct {
	// told is the assignment that the receiver may know of; even a failed call may have arrived.
	// It is nil after the release.
	told      *Held
	answered  bool   // the receiver has confirmed it
	call      uint64 // the call in progress, or 0
	event     string // that call's event
	failures  int    // in a row
	notBefore time.Time
	giveUp    time.Time // when retries of the release end
}

// settleHook brings the receiver up to date. It releases the old assignment before it announces a
// new one.
func (m *Machine) settleHook(now time.Time, s *slot) {
	h := &s.hook
	if h.call != 0 {
		return
	}
	w := s.wanted
	if w != nil && (w.Definition.Webhook == "" || m.refuses(w) || m.spent(s.key)) {
		w = nil
	}
	paused := w != nil && !m.leased(now, s.key.Group)
	if paused {
		s.enter(now, PhasePaused, "no majority of the group can be reached from this node")
		w = nil
	}
	if h.told != nil && !h.told.same(w) {
		m.settleLoss(now, s, paused)
		if h.told != nil || h.call != 0 {
			return
		}
	}
	if !h.giveUp.IsZero() { // the receiver may have seen a release that no longer applies
		h.giveUp, h.answered = time.Time{}, false
	}
	if w == nil || h.told != nil && h.answered || now.Before(h.notBefore) {
		return
	}
	held := *w
	h.told, h.answered = &held, false
	if s.phase != PhaseCalling {
		s.enter(now, PhaseCalling, "")
	}
	m.call(s, EventAssigned, held.Reason)
}

// settleLoss sends the release, and retries for Times.TellLoss.
func (m *Machine) settleLoss(now time.Time, s *slot, paused bool) {
	h := &s.hook
	if h.giveUp.IsZero() {
		h.giveUp, h.failures, h.notBefore = now.Add(m.times.TellLoss), 0, time.Time{}
	}
	switch {
	case !now.Before(h.giveUp):
		s.hook = hook{}
	case !now.Before(h.notBefore):
		reason := s.lost
		if paused {
			reason = "recovery"
		}
		if s.wanted != nil && !paused {
			reason = s.wanted.Reason
		}
		if s.phase != PhaseStopping {
			s.enter(now, PhaseStopping, "")
		}
		m.call(s, EventReleased, reason)
	}
}

func (m *Machine) call(s *slot, event, reason string) {
	s.hook.call, s.hook.event = m.number(), event
	m.do(Effect{Call: &Call{Call: s.hook.call, Held: *s.hook.told, Event: event, Reason: reason}})
}

// called records a webhook's response.
func (m *Machine) called(now time.Time, s *slot, how string) {
	h := &s.hook
	event := h.event
	h.call, h.event = 0, ""
	switch {
	case how != "":
		h.failures++
		h.notBefore = now.Add(m.pause(h.failures))
		s.detail = how
		if event == EventAssigned && h.told.same(s.wanted) {
			m.failed(now, h.told, how, false)
		}
	case event == EventReleased:
		s.hook = hook{}
	default:
		h.answered, h.failures, h.notBefore = true, 0, time.Time{}
		s.enter(now, PhaseTold, "")
	}
}

// due returns the time to retry or give up, or zero if nothing is pending.
func (h *hook) due() time.Time {
	switch {
	case h.call != 0 || h.told == nil:
		return time.Time{}
	case !h.giveUp.IsZero():
		if h.notBefore.IsZero() || h.giveUp.Before(h.notBefore) {
			return h.giveUp
		}
		return h.notBefore
	case !h.answered:
		return h.notBefore
	}
	return time.Time{}
}
