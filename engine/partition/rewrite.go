package partition

import (
	"fmt"

	"lockstep/engine"
	"lockstep/engine/store"
)

// Rewrite writes the replica's store anew, while entries are applied and reads are served. When it
// returns nil, the store's folder has nothing that was deleted or overwritten before the call, and no view,
// pin or cached row is that old. Freed memory is not overwritten.
//
// Views from before the switch get a minute to end. Pinned views, frozen states, snapshots for other replicas
// and content digests that have begun get an hour.
// Rewrite waits for them, and afterwards they fail with store.ErrRewritten.
// Idle pins expire as usual, so that an export can go on with its next table.
//
// Close and RecoverFromSnapshot cancel it. After an error it can be repeated: see store.Store.Rewrite.
// progress may be nil, and must not block.
func (p *Partition) Rewrite(stop <-chan struct{}, progress func(doneBytes, allBytes int64)) error {
	if err := p.rewrite(stop, progress); err != nil {
		return fmt.Errorf("rewrite the copy of group %s: %w", p.cfg.Group, err)
	}
	return nil
}

func (p *Partition) rewrite(stop <-chan struct{}, progress func(doneBytes, allBytes int64)) error {
	switch {
	case p.diverged.Load():
		return ErrDiverged
	case !p.open.Load():
		return ErrClosed
	}
	if err := p.Settle(); err != nil { // the store must know of all deletions so far
		return err
	}
	var earlier *layers
	var dropErr error
	err := p.store.Rewrite(store.RewriteOptions{
		Stop:     stop,
		Progress: progress,
		Switched: func() {
			dropErr = p.dropRows()
			earlier = p.views.renew()
			p.checkpoints.hurry()
		},
		InUse: func() store.Readers { return earlier.readers() },
		Release: func() {
			earlier.rewritten.Store(true)
			p.pins.dropRewritten()
			earlier.close()
			if !p.open.Load() { // Close may have missed the new layers
				p.views.presentLayers().close()
			}
		},
	})
	switch {
	case err != nil:
		return err
	case p.diverged.Load():
		return ErrDiverged
	}
	return dropErr
}

// dropRows commits, and empties the machine's cache. It also waits for the entry that is being applied,
// whose iterators may be of the old contents. None of them outlasts its entry.
func (p *Partition) dropRows() error {
	done, err := p.commitAndDropRows()
	p.answer(done)
	return p.settled(err)
}

func (p *Partition) commitAndDropRows() ([]engine.Applied, error) {
	p.working.Lock()
	defer p.working.Unlock()
	done, err := p.commitIfNeeded()
	if err != nil {
		return done, err
	}
	p.machine.DropRows()
	p.cached.Store(int64(p.machine.CachedBytes()))
	p.uncommittedEntries = replayBuffer{} // its spare room has earlier entries
	return done, nil
}
