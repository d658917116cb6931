package partition

import (
	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/timer"
)

// Unfinished returns the transactions across groups that this group coordinates or has prepared.
// They must not be changed. Unlike a view, it needs no commit and passes over no deleted records.
func (p *Partition) Unfinished() ([]*coordinator.Record, []*participant.Prepared) {
	p.working.Lock()
	defer p.working.Unlock()
	if !p.open.Load() {
		return nil, nil
	}
	return p.machine.Coordinated(), p.machine.AllPrepared()
}

// Prepared returns the prepared parts of an attempt, or nil.
func (p *Partition) Prepared(attempt string) *participant.Prepared {
	p.working.Lock()
	defer p.working.Unlock()
	if !p.open.Load() {
		return nil
	}
	return p.machine.Prepared(attempt)
}

// HasBarrier reports whether a prepared barrier holds all writes of the group.
func (p *Partition) HasBarrier() bool {
	p.working.Lock()
	defer p.working.Unlock()
	return p.open.Load() && p.machine.HasBarrier()
}

// Agenda returns the work of timers at a time, and how much has arrived so far. See
// engine.Machine.Agenda.
func (p *Partition) Agenda(nowMillis int64, maxCalls int) (timer.Agenda, engine.Arrivals, error) {
	p.working.Lock()
	defer p.working.Unlock()
	switch {
	case !p.open.Load():
		return timer.Agenda{}, engine.Arrivals{}, ErrClosed
	case p.failed != nil:
		return timer.Agenda{}, engine.Arrivals{}, p.failed
	}
	a, err := p.machine.Agenda(nowMillis, maxCalls)
	return a, p.machine.Arrivals(), err
}
