package partition

import (
	"errors"
	"time"

	"lockstep/engine"
	"lockstep/engine/store"
)

// recentRead is how long after a read each call of Apply commits immediately, so that the
// next reader doesn't have to wait: a few rounds of the log. With fewer reads, changes
// are committed on demand, so that rows that change frequently are written once for many
// entries.
const recentRead = 10 * time.Millisecond

// noteRead records the time of a read. It does so only occasionally, because all readers
// would otherwise write to the same memory.
func (p *Partition) noteRead() {
	if now := time.Now().UnixNano(); now-p.lastRead.Load() > int64(recentRead/8) {
		p.lastRead.Store(now)
	}
}

func (p *Partition) readRecently() bool {
	return time.Now().UnixNano()-p.lastRead.Load() < int64(recentRead)
}

// Settle commits all applied changes. It may have to wait for the entry that is being
// applied.
func (p *Partition) Settle() error {
	if !p.uncommitted.Load() {
		return nil
	}
	done, err := p.settle()
	p.answer(done)
	return p.settled(err)
}

// settled handles the result of a commit that the log didn't ask for. working is not held.
func (p *Partition) settled(err error) error {
	switch {
	case err == nil || errors.Is(err, ErrClosed):
		return err
	case errors.Is(err, store.ErrClosed):
		return ErrClosed
	}
	p.fatal(err)
	return err
}

func (p *Partition) settle() ([]engine.Applied, error) {
	p.working.Lock()
	defer p.working.Unlock()
	return p.commitIfNeeded()
}

// commitIfNeeded commits unless the store has everything. working is held.
func (p *Partition) commitIfNeeded() ([]engine.Applied, error) {
	if !p.open.Load() {
		return nil, ErrClosed
	}
	if p.failed != nil || !p.uncommitted.Load() {
		return nil, p.failed
	}
	return p.commit()
}

// TrimRows brings the cached rows of an idle replica a step nearer to Config.Memory, and returns their
// bytes. A busy replica does that at its commits.
func (p *Partition) TrimRows() int {
	if p.cfg.Memory != nil && int(p.cached.Load()) > p.cfg.Memory() && p.working.TryLock() {
		defer p.working.Unlock()
		if p.open.Load() && !p.uncommitted.Load() {
			p.machine.TrimRows()
			p.cached.Store(int64(p.machine.CachedBytes()))
		}
	}
	return int(p.cached.Load())
}
