package txlog

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4/statemachine"

	"lockstep/engine/entry"
)

// ErrStopped is returned by a StateMachine's Open, SaveSnapshot and RecoverFromSnapshot, wrapped or
// not, if they end early because their stop channel was closed. They must not return it otherwise.
var ErrStopped = errors.New("stopped because the replica is being closed")

// StateMachine applies a group's entries. Open, Apply, Sync, PrepareSnapshot, RecoverFromSnapshot
// and Close are never called at the same time. SaveSnapshot may run while Apply does. A method
// Flush() error is optional. It does the work of Sync in advance, and may be called at any time, also
// after Close.
//
// Any error other than the documented ones stops the process. A state machine that can't continue
// must not pretend that it did.
type StateMachine interface {
	// Open opens the state on disk and returns the index of the last entry in it, 0 if there is
	// none.
	Open(stop <-chan struct{}) (applied uint64, err error)
	// Apply applies entries with ascending indexes, all above the one that Open returned. There may
	// be gaps. The bytes are valid only during the call. It must be fast: a replica with entries to
	// apply can't become leader, so a slow call prolongs a failover.
	Apply(entries []entry.Raw) error
	// Sync writes everything applied so far to disk.
	Sync() error
	// PrepareSnapshot fixes the current state for the following SaveSnapshot.
	PrepareSnapshot() (any, error)
	// SaveSnapshot writes the fixed state and releases it. If w fails, errors.Is must find its
	// error in the result. It may return ErrStopped after stop was closed, and ErrUnfit if the
	// state must not be copied.
	SaveSnapshot(fixed any, w io.Writer, stop <-chan struct{}) error
	// RecoverFromSnapshot replaces the state by a saved one, which may be older or newer.
	RecoverFromSnapshot(r io.Reader, stop <-chan struct{}) error
	// Close is called once, after all other calls.
	Close() error
}

// machine adapts a StateMachine to the library.
type machine struct {
	sm        StateMachine
	group     *Group
	applied   atomic.Uint64 // index of the last entry, including the library's own
	appliedAt atomic.Int64  // when that was, in nanoseconds since the transport began
	bytes     atomic.Uint64 // total size of the entries applied since the start, for the compactor
	batch     []entry.Raw   // reused between calls of Update
	done      chan struct{} // closed after sm was closed
}

var _ statemachine.IOnDiskStateMachine = (*machine)(nil)

// fatal reports an error before the library stops the process.
func (m *machine) fatal(doing string, err error) error {
	if err != nil {
		m.group.host.fatal(m.group.id, doing, err)
	}
	return err
}

func (m *machine) Open(stop <-chan struct{}) (uint64, error) {
	index, err := m.sm.Open(stop)
	if errors.Is(err, ErrStopped) {
		return 0, statemachine.ErrOpenStopped
	}
	if err != nil {
		return 0, m.fatal("opening the state machine", err)
	}
	m.applied.Store(index)
	return index, nil
}

func (m *machine) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	batch, size := m.batch[:0], 0
	for i := range entries {
		if len(entries[i].Cmd) == 0 {
			continue // reserved for the library
		}
		batch = append(batch, entry.Raw{Index: entries[i].Index, Cmd: entries[i].Cmd})
		size += len(entries[i].Cmd)
	}
	if len(batch) > 0 {
		if err := m.sm.Apply(batch); err != nil {
			return nil, m.fatal("applying entries", err)
		}
	}
	clear(batch)
	m.batch = batch
	m.applied.Store(entries[len(entries)-1].Index)
	m.appliedAt.Store(int64(time.Since(m.group.host.transport.began)))
	m.bytes.Add(uint64(size))
	m.group.noteApplied(entries[len(entries)-1].Index, m.bytes.Load())
	return entries, nil
}

// Lookup isn't used: reads go directly to the state machine.
func (m *machine) Lookup(any) (any, error) { return nil, nil }

func (m *machine) Sync() error { return m.fatal("syncing the state machine", m.sm.Sync()) }

func (m *machine) PrepareSnapshot() (any, error) {
	fixed, err := m.sm.PrepareSnapshot()
	return prepared{fixed, m.applied.Load()}, m.fatal("preparing a snapshot", err)
}

// prepared is a fixed state and the index of its last entry.
type prepared struct {
	state any
	index uint64
}

func (m *machine) SaveSnapshot(fixed any, w io.Writer, stop <-chan struct{}) error {
	p := fixed.(prepared)
	err := m.sm.SaveSnapshot(p.state, &retainingWriter{Writer: w, compactor: m.group.compactor, from: p.index, begun: time.Now()}, stop)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrStopped) && closed(stop):
		return statemachine.ErrSnapshotStopped
	case errors.Is(err, statemachine.ErrSnapshotStreaming), errors.Is(err, ErrUnfit):
		return statemachine.ErrSnapshotStreaming // the receiver is gone; the library compares this error by identity
	case errors.Is(err, statemachine.ErrSnapshotStopped):
		return statemachine.ErrSnapshotStopped
	}
	return m.fatal("saving a snapshot", err)
}

func (m *machine) RecoverFromSnapshot(r io.Reader, stop <-chan struct{}) error {
	if disk := m.group.host.cfg.Disk; disk != nil {
		r = &patientReader{Reader: r, disk: disk, shard: m.group.id, stop: stop}
	}
	err := m.sm.RecoverFromSnapshot(r, stop)
	if errors.Is(err, ErrStopped) && closed(stop) {
		return statemachine.ErrSnapshotStopped
	}
	return m.fatal("recovering from a snapshot", err)
}

func (m *machine) Close() error {
	defer close(m.done)
	return m.sm.Close()
}

// lent is the library's hold on a machine, which ends with Close. The library keeps pointers to stopped
// replicas in the unused end of a slice, so their states would stay in memory.
type lent struct{ *machine }

func (l *lent) Close() error {
	m := l.machine
	l.machine = nil
	return m.Close()
}

func closed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
