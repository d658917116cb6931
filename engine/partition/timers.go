package partition

import (
	"lockstep/engine"
	"lockstep/engine/timer"
)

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
