package partition

import (
	"fmt"
	"io"
	"sync/atomic"

	"lockstep/engine/store"
)

// PrepareSnapshot takes the snapshot for SaveSnapshot, between two calls of Apply.
func (p *Partition) PrepareSnapshot() (any, error) {
	if !p.open.Load() {
		return nil, ErrClosed
	}
	if err := p.Settle(); err != nil {
		return nil, err
	}
	return p.store.StreamSnapshot(), nil
}

// SaveSnapshot streams a prepared snapshot while more entries are applied.
func (p *Partition) SaveSnapshot(prepared any, w io.Writer, stop <-chan struct{}) error {
	snap, ok := prepared.(*store.Snapshot)
	if !ok {
		return fmt.Errorf("save a snapshot: %T is none of this copy", prepared)
	}
	err := p.saveTo(snap, w, stop)
	if closeErr := snap.Close(); err == nil {
		err = closeErr
	}
	return err
}

// saveTo writes the snapshot. It fails if the replica has diverged, so that wrong data
// does not spread.
func (p *Partition) saveTo(snap *store.Snapshot, w io.Writer, stop <-chan struct{}) error {
	if p.diverged.Load() {
		return ErrDiverged
	}
	if err := p.store.SaveTo(snap, divergenceWriter{w, &p.diverged}, stop); err != nil {
		return err
	}
	if p.diverged.Load() {
		return ErrDiverged
	}
	return nil
}

// divergenceWriter fails as soon as the replica is found to have diverged.
type divergenceWriter struct {
	w        io.Writer
	diverged *atomic.Bool
}

func (d divergenceWriter) Write(b []byte) (int, error) {
	if d.diverged.Load() {
		return 0, ErrDiverged
	}
	return d.w.Write(b)
}

// RecoverFromSnapshot replaces the contents by a streamed snapshot. Existing views fail
// from then on. The position may go backwards.
func (p *Partition) RecoverFromSnapshot(r io.Reader, stop <-chan struct{}) error {
	// Commit now, so that no concurrent reader commits changes into the new contents.
	if err := p.Settle(); err != nil {
		return err
	}
	p.views.setPrivate(true)
	defer p.views.setPrivate(false)
	defer p.pins.dropAll()
	if err := p.store.RecoverFrom(r, stop); err != nil {
		return err
	}
	p.checkpoints.reset()
	p.working.Lock()
	defer p.working.Unlock()
	return p.loadMachine()
}

func closeSnapshot(snap *store.Snapshot, err error) error {
	_ = snap.Close()
	return err
}
