package order

import (
	"context"

	"lockstep/engine/entry"
)

// Pause stops proposals and waits until all entries in flight have an outcome, or ctx ends. New
// requests are accepted and wait until resume is called, or go to another primary. It is for a
// planned handover: no entry can be dropped or in doubt while the primary changes. After an error
// nothing is paused.
func (o *Orderer) Pause(ctx context.Context) (resume func(), err error) {
	select {
	case <-o.pause():
		return o.resume, nil
	case <-ctx.Done():
	case <-o.stop.Done():
	}
	o.resume()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return nil, ErrDraining
}

// pause returns a channel that is closed when nothing is in flight.
func (o *Orderer) pause() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.paused++
	if o.landed == nil {
		o.landed = make(chan struct{})
	}
	landed := o.landed
	o.notifyLanded()
	return landed
}

// notifyLanded wakes the callers of Pause if nothing is in flight.
func (o *Orderer) notifyLanded() {
	if o.inFlight == 0 && o.landed != nil {
		close(o.landed)
		o.landed = nil
	}
}

func (o *Orderer) resume() {
	var fx effects
	o.mu.Lock()
	o.paused--
	if !o.closed {
		o.kick(&fx)
	}
	o.mu.Unlock()
	o.perform(&fx)
}

// shut returns why the group accepts no entry of this kind at present. Entries that can end that
// state are accepted: comparisons of copies that differ, everything but users' writes if disks are
// full, and the order to skip a transaction that copies have stopped at.
// source is that of a transaction. Full disks let it pass if it only frees space.
func (o *Orderer) shut(kind entry.Kind, source []byte) error {
	if o.cfg.Shut == nil {
		return nil
	}
	switch err := o.cfg.Shut(); {
	case err == ErrDiverged && (kind == entry.KindCheckpoint || kind == entry.KindVerdict),
		err == ErrDiskFull && kind != entry.KindBatch && kind != entry.KindSchema,
		err == ErrDiskFull && o.cfg.FreesSpace != nil && o.cfg.FreesSpace(source),
		err == ErrHeld && kind == entry.KindSkip:
		return nil
	default:
		return err
	}
}
