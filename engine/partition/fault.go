package partition

import (
	"errors"

	"lockstep/engine"
	"lockstep/engine/entry"
)

// If an entry reveals a bug in the program, only its group is affected: the replica
// returns to the state before the entry and halts there (engine.Fault). Answers that were
// given remain valid, reads continue, and other groups are not affected.

// replayBuffer has the entries since the last commit. If the machine fails, its
// uncommitted changes are lost, and the entries are applied again.
type replayBuffer struct {
	entries []entry.Raw
	bytes   []byte // the bytes of all entries
}

// replayBufferBytes is the size of the buffer from which on a commit is due.
const replayBufferBytes = 8 << 20

func (s *replayBuffer) add(e entry.Raw) {
	from := len(s.bytes)
	s.bytes = append(s.bytes, e.Cmd...)
	s.entries = append(s.entries, entry.Raw{Index: e.Index, Cmd: s.bytes[from:len(s.bytes):len(s.bytes)]})
}

func (s *replayBuffer) full() bool { return len(s.bytes) > replayBufferBytes }

func (s *replayBuffer) reset() {
	clear(s.entries)
	s.entries, s.bytes = s.entries[:0], s.bytes[:0]
}

// Fault returns the fault at which the replica has halted, nil if it has not.
func (p *Partition) Fault() *engine.Fault { return p.published.Load().fault }

// GiveUp marks a halted replica as diverged, because a majority, the replicas in beyond,
// has executed the entry.
func (p *Partition) GiveUp(beyond []uint64) {
	f := p.Fault()
	if f == nil {
		return
	}
	at := p.Position()
	p.diverge(Finding{
		Kind: ByFault, Own: Digests{Revision: at.Revision, Running: at.Digest}, Equal: at.Revision,
		Verdict: &entry.Verdict{Revision: f.Revision, Agreed: beyond},
	})
}

// Retry makes a halted replica try the entry again.
func (p *Partition) Retry() error {
	p.working.Lock()
	if !p.open.Load() || p.failed != nil || p.machine.Fault() == nil {
		p.working.Unlock()
		return nil
	}
	done, err := p.resume()
	p.working.Unlock()
	if err != nil {
		p.fatal(err)
		return err
	}
	p.answer(done)
	return nil
}

// haltAt handles an entry that could not be executed. working is held.
func (p *Partition) haltAt(e entry.Raw, err error) ([]engine.Applied, error) {
	var f *engine.FaultError
	if !errors.As(err, &f) {
		p.failed = err
		return nil, err
	}
	p.cfg.Log.Error("the program can't execute an entry: the copy stands still before it, and takes reads alone",
		"group", p.cfg.Group, "entry", f.Index, "transaction", f.ID, "revision", f.Revision, "error", f.Reason)
	if err := p.rebuildMachine(); err != nil {
		p.failed = err
		return nil, err
	}
	p.machine.Postpone(e)
	p.machine.Halt(&f.Fault)
	return p.commit()
}

// rebuildMachine creates a machine from the last commit and applies the later entries
// again.
func (p *Partition) rebuildMachine() error {
	if err := p.machine.Wait(); err != nil {
		return err
	}
	m, err := p.openMachine()
	if err != nil {
		return err
	}
	for _, e := range p.uncommittedEntries.entries {
		if err := m.Apply(e); err != nil {
			return err
		}
	}
	p.machine = m
	return nil
}

// applyHalted handles an entry while the replica has halted.
func (p *Partition) applyHalted(e entry.Raw) ([]engine.Applied, error) {
	p.uncommitted.Store(true)
	if !p.machine.AcceptSkip(e) {
		p.machine.Postpone(e)
		return p.commit()
	}
	done, err := p.commit()
	if err != nil {
		return nil, err
	}
	more, err := p.resume()
	return append(done, more...), err
}

// resume executes the postponed entries until one fails again.
func (p *Partition) resume() (done []engine.Applied, err error) {
	for did := true; did; {
		p.uncommitted.Store(true) // a watch relies on its view to wait for the commit
		var f *engine.FaultError
		if did, err = p.machine.Resume(); errors.As(err, &f) {
			if err = p.rebuildMachine(); err == nil {
				p.machine.Halt(&f.Fault)
			}
			did = false
		}
		if err != nil {
			p.failed = err
			return nil, err
		}
		committed, err := p.commit()
		if err != nil {
			return nil, err
		}
		done = append(done, committed...)
	}
	return done, nil
}
