package txlog

import (
	"context"
	"fmt"
	"sync"

	"github.com/lni/dragonboat/v4/raftio"
)

// LeaderEvent is a change of leader, as this replica has heard of it.
type LeaderEvent struct {
	Term uint64
	// Replica is the leader; 0 if none is known.
	Replica uint64
	// Leader is the node of the leader; 0 if no leader is known, or briefly if its node isn't known
	// yet.
	Leader NodeID
	// Self is true if this replica is the leader.
	Self bool
}

// Leader returns the node that leads the group, as far as this replica knows. A leader that was cut
// off may not know yet that it was replaced.
func (g *Group) Leader() (node NodeID, term uint64, ok bool) {
	at := g.leaders.current()
	if at.Replica != 0 && at.Leader == 0 {
		at.Leader, _ = g.nodeOf(at.Replica)
	}
	return at.Leader, at.Term, at.Leader != 0
}

// IsLeader reports whether this replica is the leader, as far as it knows.
func (g *Group) IsLeader() bool { return g.leaders.current().Self }

// Watch calls f with the current leader and then with every change, in order, on a goroutine of
// this package. cancel ends that; f may still be running when it returns.
func (g *Group) Watch(f func(LeaderEvent)) (cancel func()) { return g.leaders.watch(f) }

func (g *Group) nodeOf(replica uint64) (NodeID, bool) {
	if replica == g.replica {
		return g.host.cfg.NodeID, true
	}
	return g.host.registry.node(g.id, replica)
}

// Transfer makes the replica on a node the leader. It repeats the request until the change has
// happened or ctx ends. The group drops proposals during the transfer.
func (g *Group) Transfer(ctx context.Context, to NodeID) error {
	for {
		at, changed := g.leaders.wait()
		if at.Leader == to {
			return nil
		}
		replica, ok := g.replicaOn(to)
		if !ok {
			return fmt.Errorf("handing group %d over to node %s: %w: it has no replica there", g.id, to, ErrRefused)
		}
		if err := g.mayLead(ctx, replica); err != nil {
			return fmt.Errorf("handing group %d over to node %s: %w", g.id, to, err)
		}
		err := g.host.nh.RequestLeaderTransfer(g.id, replica)
		if err != nil && !retryable(err) {
			return fmt.Errorf("handing group %d over to node %s: %w", g.id, to, libraryError(err))
		}
		if !g.pause(ctx, changed, g.host.election()) {
			return fmt.Errorf("handing group %d over to node %s: %w", g.id, to, g.readError(ctx, at))
		}
	}
}

// mayLead refuses a witness and a replica without a vote: the library would accept the request, but
// they can't lead. Without a leader there is no transfer, so nothing is checked.
func (g *Group) mayLead(ctx context.Context, replica uint64) error {
	if !g.IsLeader() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, g.host.election())
	defer cancel()
	members, err := g.Members(ctx)
	if err != nil {
		return nil // checked again in the next round
	}
	switch m, ok := members.Find(replica); {
	case ok && m.Witness:
		return fmt.Errorf("%w: replica %d is a witness", ErrRefused, replica)
	case ok && !m.Voting:
		return fmt.Errorf("%w: replica %d has no vote: promote it first", ErrRefused, replica)
	}
	return nil
}

// replicaOn finds the group's replica on a node.
func (g *Group) replicaOn(node NodeID) (uint64, bool) {
	if node == g.host.cfg.NodeID {
		return g.replica, true
	}
	return g.host.registry.replica(g.id, node)
}

// leaderListener is a Host as the library's event listener. The library calls it on its only
// goroutine for events, and waits for it. So it only queues the event.
type leaderListener Host

func (l *leaderListener) LeaderUpdated(info raftio.LeaderInfo) {
	h := (*Host)(l)
	h.mu.RLock()
	g := h.groups[info.ShardID]
	h.mu.RUnlock()
	if g == nil || g.replica != info.ReplicaID {
		return
	}
	e := LeaderEvent{Term: info.Term, Replica: info.LeaderID, Self: info.LeaderID == g.replica}
	if e.Replica != 0 {
		e.Leader, _ = g.nodeOf(e.Replica)
	} else {
		h.transport.wakeAll()
	}
	g.leaders.post(e)
}

// leaderFeed remembers the current leader and delivers every change to each watcher, in order, on
// one goroutine.
type leaderFeed struct {
	mu       sync.Mutex
	now      LeaderEvent
	elected  LeaderEvent // now, if the leader weren't hidden
	hidden   bool
	changed  chan struct{} // closed at the next event
	queue    []delivery
	wake     chan struct{}
	watchers map[*watcher]struct{}
	done     chan struct{}
	ended    sync.WaitGroup
	closing  sync.Once
}

type watcher struct{ call func(LeaderEvent) }

type delivery struct {
	event LeaderEvent
	to    *watcher
}

func newLeaderFeed() *leaderFeed {
	f := &leaderFeed{
		changed: make(chan struct{}), wake: make(chan struct{}, 1),
		watchers: map[*watcher]struct{}{}, done: make(chan struct{}),
	}
	f.ended.Go(f.run)
	return f
}

func (f *leaderFeed) current() LeaderEvent {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now
}

// wait returns the current leader and a channel that is closed at the next change.
func (f *leaderFeed) wait() (LeaderEvent, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now, f.changed
}

func (f *leaderFeed) post(e LeaderEvent) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.elected = e
	f.publish()
}

// hide makes the feed report no leader, or ends that.
func (f *leaderFeed) hide(hidden bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.hidden != hidden {
		f.hidden = hidden
		f.publish()
	}
}

// publish tells everyone of a change. The caller holds f.mu.
func (f *leaderFeed) publish() {
	e := f.elected
	if f.hidden {
		e = LeaderEvent{Term: e.Term}
	}
	f.now = e
	close(f.changed)
	f.changed = make(chan struct{})
	for w := range f.watchers {
		f.queue = append(f.queue, delivery{e, w})
	}
	f.signal()
}

func (f *leaderFeed) watch(call func(LeaderEvent)) func() {
	w := &watcher{call}
	f.mu.Lock()
	f.watchers[w] = struct{}{}
	f.queue = append(f.queue, delivery{f.now, w})
	f.mu.Unlock()
	f.signal()
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.watchers, w)
	}
}

func (f *leaderFeed) signal() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

func (f *leaderFeed) run() {
	for {
		select {
		case <-f.wake:
		case <-f.done:
			return
		}
		for _, d := range f.take() {
			if closed(f.done) {
				return
			}
			f.mu.Lock()
			_, watching := f.watchers[d.to]
			f.mu.Unlock()
			if watching {
				d.to.call(d.event)
			}
		}
	}
}

func (f *leaderFeed) take() []delivery {
	f.mu.Lock()
	defer f.mu.Unlock()
	queue := f.queue
	f.queue = nil
	return queue
}

// close ends the deliveries. It doesn't wait, because a watcher may call it.
func (f *leaderFeed) close() { f.closing.Do(func() { close(f.done) }) }
