package replay

import (
	"errors"
	"fmt"
	"io"
	"math"

	"lockstep/engine"
)

// history measures the past of the replica's state.
func (c *replica) history() (engine.History, error) {
	v, err := c.View()
	if err != nil {
		return engine.History{}, err
	}
	defer v.Close()
	return v.History(math.MaxUint64)
}

// hasErasedAfter reports whether an erasure has become ready after a revision.
func (c *replica) hasErasedAfter(revision uint64) (bool, error) {
	v, err := c.View()
	if err != nil {
		return false, err
	}
	defer v.Close()
	all, err := v.Erasures()
	return all.Ready.ReadyRevision > revision, err
}

// rewrite copies the state into new files, which replace those of the store. Otherwise these would
// keep the deleted keys and values. guard may wrap the reader of the state.
func (c *replica) rewrite(guard func(io.Reader) io.Reader, stop <-chan struct{}) error {
	state, err := c.Freeze()
	if err != nil {
		return err
	}
	out, in := io.Pipe()
	saved := make(chan struct{})
	go func() {
		defer close(saved)
		err := state.Save(in, stop)
		state.Close() // before the end of the stream lets the store replace its files
		in.CloseWithError(err)
	}()
	from := io.Reader(out)
	if guard != nil {
		from = guard(out)
	}
	err = errors.Join(c.RecoverFromSnapshot(from, stop), out.Close())
	<-saved
	if err != nil {
		return fmt.Errorf("rewrite the state without its history: %w", err)
	}
	return nil
}
