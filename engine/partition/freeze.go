package partition

import (
	"io"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/store"
)

// Frozen is the complete state of a replica at one position, while it continues to apply
// entries. It keeps overwritten data on disk, so close it soon.
type Frozen struct {
	part *Partition
	snap *store.Snapshot
	pos  engine.Position
}

// Freeze returns the present state.
func (p *Partition) Freeze() (*Frozen, error) {
	switch {
	case p.diverged.Load():
		return nil, ErrDiverged
	case !p.open.Load():
		return nil, ErrClosed
	}
	if err := p.Settle(); err != nil {
		return nil, err
	}
	snap := p.store.StreamSnapshot()
	pos, err := engine.PositionOf(snapshotReader{snap})
	if err != nil {
		return nil, closeSnapshot(snap, err)
	}
	return &Frozen{part: p, snap: snap, pos: pos}, nil
}

// Position returns the position of the state.
func (f *Frozen) Position() engine.Position { return f.pos }

// Save writes the state as a stream for RecoverFromSnapshot.
func (f *Frozen) Save(w io.Writer, stop <-chan struct{}) error {
	return f.part.saveTo(f.snap, w, stop)
}

// Content returns the digest of the state.
func (f *Frozen) Content(stop <-chan struct{}) ([32]byte, error) {
	return engine.ContentDigest(stop, snapshotReader{f.snap})
}

// Close releases the state.
func (f *Frozen) Close() { _ = f.snap.Close() }

// ExecuteAt executes a transaction of another history for a rehearsal
// (engine.Machine.ExecuteAt). Readers see it after Settle.
func (p *Partition) ExecuteAt(b entry.Batch, it *entry.Item, revision uint64, nowMillis int64) (outcome.Reply, error) {
	if !p.open.Load() {
		return outcome.Reply{}, ErrClosed
	}
	p.working.Lock()
	defer p.working.Unlock()
	p.uncommitted.Store(true)
	return p.machine.ExecuteAt(b, it, revision, nowMillis)
}

// LastEmitted returns the messages of the last ExecuteAt (engine.Machine.LastEmitted).
func (p *Partition) LastEmitted() []feed.Message {
	p.working.Lock()
	defer p.working.Unlock()
	return p.machine.LastEmitted()
}

// ReviseAs adopts the row revisions of another history (engine.Machine.ReviseAs).
func (p *Partition) ReviseAs(other *program.Compiled) error {
	if err := p.Settle(); err != nil {
		return err
	}
	p.working.Lock()
	defer p.working.Unlock()
	p.machine.ReviseAs(other)
	return nil
}

// StandAt sets revision and time for a rehearsal (engine.Machine.StandAt).
func (p *Partition) StandAt(revision uint64, nowMillis int64) {
	p.working.Lock()
	defer p.working.Unlock()
	p.uncommitted.Store(true)
	p.machine.StandAt(revision, nowMillis)
}

// MoveTo adapts a restored state to its new home (engine.Machine.MoveTo), before its new
// log begins.
func (p *Partition) MoveTo(h engine.Home) error {
	p.working.Lock()
	defer p.working.Unlock()
	if !p.open.Load() {
		return ErrClosed
	}
	p.uncommitted.Store(true)
	if err := p.machine.MoveTo(h); err != nil {
		return err
	}
	_, err := p.commit()
	return err
}
