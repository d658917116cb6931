package txlog

import (
	"fmt"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// commitDelay is how long a commit index waits for a write that takes it along. Its own write begins within twice that time.
// So a busy group causes no sync, and all idle groups together at most ten a second. All writes of the host wait for these.
const commitDelay = 100 * time.Millisecond

// lateCommits writes the commit indexes that a logStore holds back for idle groups.
//
// Raft doesn't need them. But if a voter returns to an old snapshot of its disk, the group may go on without a committed
// entry. Only the index tells a replica after a crash that its last entry was committed, and must not just be overwritten.
type lateCommits struct {
	held chan struct{} // has an element if an index may be held back
	stop chan struct{}
	done chan struct{}
}

func newLateCommits() *lateCommits {
	return &lateCommits{held: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{})}
}

// wake says that an index is held back.
func (l *lateCommits) wake() {
	if l == nil {
		return
	}
	select {
	case l.held <- struct{}{}:
	default:
	}
}

// run writes overdue indexes until close is called or a write fails.
func (l *lateCommits) run(s *logStore, failed func(error)) {
	defer close(l.done)
	for {
		select {
		case <-l.held:
		case <-l.stop:
			return
		}
		select {
		case <-time.After(commitDelay):
		case <-l.stop:
			return
		}
		overdue, more := s.overdueCommits()
		if more {
			l.wake()
		}
		if len(overdue) == 0 {
			continue
		}
		if err := s.writeHeld(overdue...); err != nil {
			failed(fmt.Errorf("the disk can't take a write of the log, because it is full or failing: %w", err))
			return
		}
	}
}

func (l *lateCommits) close() {
	if l == nil {
		return
	}
	close(l.stop)
	<-l.done
}

// overdueCommits returns the replicas whose index has waited for commitDelay. more means that others are still waiting.
func (s *logStore) overdueCommits() (overdue []replicaKey, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, h := range s.replicas {
		switch {
		case raftpb.IsEmptyState(h.held):
		case time.Since(h.heldSince) >= commitDelay:
			overdue = append(overdue, key)
		default:
			more = true
		}
	}
	return overdue, more
}
