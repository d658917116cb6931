package txlog

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/txlog/peer"
	"lockstep/txlog/testkit/wait"
)

// openingMachine is still opening for a moment after its replica was stopped.
type openingMachine struct {
	witnessMachine
	entered chan struct{}
	closed  *atomic.Bool
}

func (o openingMachine) Open(stop <-chan struct{}) (uint64, error) {
	close(o.entered)
	<-stop
	<-time.After(100 * time.Millisecond)
	return 0, nil
}

func (o openingMachine) Close() error {
	o.closed.Store(true)
	return nil
}

// The caller closes the state machine after an error, and the library would stop the process at its next call.
func TestAFailedStartIsDoneWithItsStateMachine(t *testing.T) {
	h := loneHost(t)
	sm, ended := openingMachine{entered: make(chan struct{}), closed: new(atomic.Bool)}, make(chan struct{})
	go func() { <-sm.entered; h.Close(); close(ended) }()
	if _, err := h.StartGroup(GroupConfig{Shard: 1, Replica: 1, Members: map[uint64]NodeID{1: 1}, StateMachine: sm}); err == nil || !sm.closed.Load() {
		t.Errorf("the start ends with %v, and the state machine is closed: %v", err, sm.closed.Load())
	}
	wait.For(t, "the host to close", ended)
}

// The library stops a replica that replays its removal, sometimes before its start has returned. The node
// must run on, to learn its new replica id.
func TestAReplicaThatTheLibraryStopsAtOnceHasStarted(t *testing.T) {
	h := loneHost(t)
	sm, stopped := openingMachine{entered: make(chan struct{}), closed: new(atomic.Bool)}, make(chan error, 1)
	go func() { <-sm.entered; stopped <- h.nh.StopShard(1) }()
	g, err := h.StartGroup(GroupConfig{Shard: 1, Replica: 1, Members: map[uint64]NodeID{1: 1}, StateMachine: sm})
	if err = errors.Join(err, <-stopped); err != nil {
		t.Fatal(err)
	}
	if err := g.Propose([]byte("x"), nil); err == nil {
		t.Error("it takes a proposal")
	}
	if err := h.StopGroup(t.Context(), 1); err != nil || !sm.closed.Load() {
		t.Errorf("its stop ends with %v, and the state machine is closed: %v", err, sm.closed.Load())
	}
}

func loneHost(t *testing.T) *Host {
	t.Parallel()
	peers, err := peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: 1, Cluster: peer.ClusterID{1}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { peers.Close() })
	h, err := Open(Config{Dir: t.TempDir(), NodeID: 1, Peers: peers})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	return h
}

// closingMachine stays in Close until it is released.
type closingMachine struct {
	witnessMachine
	released chan struct{}
}

func (c closingMachine) Close() error {
	<-c.released
	return nil
}

// The caller moves or deletes the state as soon as the group is gone.
func TestARepeatedStopWaitsForTheStateMachine(t *testing.T) {
	h, sm := loneHost(t), closingMachine{released: make(chan struct{})}
	if _, err := h.StartGroup(GroupConfig{Shard: 1, Replica: 1, Members: map[uint64]NodeID{1: 1}, StateMachine: sm}); err != nil {
		t.Fatal(err)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	for _, err := range []error{h.EnsureStopped(over, 1, 1), h.EnsureStopped(over, 1, 1), h.StopGroup(over, 1)} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("while the state machine closes: %v", err)
		}
	}
	close(sm.released)
	if err := h.StopGroup(t.Context(), 1); !errors.Is(err, ErrNoGroup) {
		t.Errorf("after it has closed: %v", err)
	}
}

func TestAStartDoesNotReadAClosedLog(t *testing.T) {
	h := loneHost(t)
	h.closeReading() // as Close does, after the start has begun
	if _, err := h.StartGroup(GroupConfig{Shard: 1, Replica: 2, Join: true, NonVoting: true, StateMachine: witnessMachine{}}); !errors.Is(err, ErrClosed) {
		t.Errorf("the start ends with %v", err)
	}
}

// The library stops the process if it finds two replicas of a group.
func TestASuccessorWaitsForTheStateMachine(t *testing.T) {
	h, sm := loneHost(t), closingMachine{released: make(chan struct{})}
	if _, err := h.StartGroup(GroupConfig{Shard: 1, Replica: 1, Members: map[uint64]NodeID{1: 1}, StateMachine: sm}); err != nil {
		t.Fatal(err)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	_ = h.StopGroup(over, 1) // it runs out of time
	successor := GroupConfig{Shard: 1, Replica: 2, Join: true, NonVoting: true, StateMachine: witnessMachine{}}
	if _, err := h.StartGroup(successor); !errors.Is(err, ErrGroupExists) {
		t.Errorf("while the state machine closes: %v", err)
	}
	close(sm.released)
	if err := h.EnsureStopped(t.Context(), 1, 1); err != nil {
		t.Fatal(err)
	}
	if _, err := h.StartGroup(successor); err != nil {
		t.Errorf("after it has closed: %v", err)
	}
}

// flushingMachine stays in Flush until it is released.
type flushingMachine struct {
	witnessMachine
	entered, released chan struct{}
}

func (flushingMachine) Apply([]entry.Raw) error { return nil }

func (f flushingMachine) Flush() error {
	close(f.entered)
	<-f.released
	return nil
}

func TestEntriesAreAppliedDuringTheFlushForACompaction(t *testing.T) {
	h, sm := loneHost(t), flushingMachine{entered: make(chan struct{}), released: make(chan struct{})}
	defer close(sm.released)
	g, err := h.StartGroup(GroupConfig{Shard: 1, Replica: 1, Members: map[uint64]NodeID{1: 1}, StateMachine: sm})
	if err != nil {
		t.Fatal(err)
	}
	apply := func() {
		before := g.machine.bytes.Load()
		wait.Until(t, "an applied entry", func() (any, bool) { return g.Propose([]byte("x"), nil), g.machine.bytes.Load() > before })
	}
	apply()
	g.compactor.want <- struct{}{}
	wait.For(t, "the flush", sm.entered)
	apply()
}
