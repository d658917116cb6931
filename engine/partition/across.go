package partition

import (
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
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
