package txlog

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// withholding delays messages with a commit index that isn't safe yet (unsaved), and messages to
// witnesses. txlog/RAFT.md has the reasons.
//
// A witness is sent an entry only after it is on this host's disk, and the voting copies that keep up
// have it. Copies whose process is gone aren't waited for. A copy that takes longer than copyPatience
// or an election timeout isn't waited for until it has caught up.
type withholding struct {
	grace time.Duration         // how long to wait for a copy
	limit time.Duration         // how long a message may wait
	votes func(replicaKey) bool // reports whether a replica with data votes

	mu       sync.Mutex
	saved    map[replicaKey]uint64    // replicas on this host: last entry on disk
	removals map[replicaKey]removals  // replicas on this host
	copies   map[replicaKey]*follower // replicas with data on other hosts
	gotState map[replicaKey]bool      // replicas that were sent a state; false for a witness
	following
	waiting bool // someone waits for changed
	changed chan struct{}
}

// follower is a replica with data on another host that a leader on this host sends entries to.
type follower struct {
	term, acked uint64
	slow        bool
	flight      flight
	full        time.Time // when it last reported that it has enough to catch up with (catchUp)
}

// heldBack is a message that can't be sent yet, or that must follow one.
type heldBack struct {
	message raftpb.Message
	since   time.Time
	copy    bool // its receiver has data
}

func newWithholding(grace time.Duration) *withholding {
	return &withholding{
		grace: grace, limit: max(leastHold, holdGraces*grace), saved: map[replicaKey]uint64{}, copies: map[replicaKey]*follower{}, changed: make(chan struct{}),
		following: newFollowing(), removals: map[replicaKey]removals{}, gotState: map[replicaKey]bool{}, votes: func(replicaKey) bool { return true },
	}
}

// forWitness reports whether a message may be for a witness. All its entries are of the kinds that
// a witness is sent, and its receiver was sent no others in this term.
func (w *withholding) forWitness(m *raftpb.Message) bool {
	if m.Type != raftpb.Replicate || len(m.Entries) == 0 || slices.ContainsFunc(m.Entries, func(e raftpb.Entry) bool {
		return e.Type != raftpb.MetadataEntry && e.Type != raftpb.ConfigChangeEntry
	}) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	f := w.copies[replicaKey{m.ShardID, m.To}]
	return f == nil || f.term != m.Term
}

// wakeWaiters wakes whoever waits for a change. The caller holds w.mu.
func (w *withholding) wakeWaiters() {
	if w.waiting {
		w.waiting = false
		close(w.changed)
		w.changed = make(chan struct{})
	}
}

// wrote notes what is on this host's disk.
func (w *withholding) wrote(updates []raftpb.Update) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range updates {
		u := &updates[i]
		key := replicaKey{u.ShardID, u.ReplicaID}
		r := w.removals[key]
		r.wrote(u)
		w.removals[key] = r
		if n := len(u.EntriesToSave); n > 0 {
			w.saved[key] = u.EntriesToSave[n-1].Index
		} else if !raftpb.IsEmptySnapshot(u.Snapshot) { // it replaces the log, which may have been longer
			w.saved[key] = u.Snapshot.Index
		}
	}
	w.wakeWaiters()
}

// unsaved reports whether a message commits an entry that isn't on this host's disk. A group with
// one voter commits its entries at once, and tells its non-voting replicas so in the same message
// that carries the entry. If power is lost then, such a replica would have applied an entry that
// the group never had.
//
// It also reports a message that tells a replica of its removal, while that commit index isn't on
// disk. The caller holds w.mu.
func (w *withholding) unsaved(m *raftpb.Message) bool {
	leader := replicaKey{m.ShardID, m.From}
	r := w.removals[leader]
	return m.Type == raftpb.Replicate && (m.Commit > w.saved[leader] || r.removes(m.Commit, m.To))
}

// early is unsaved for callers that don't hold w.mu.
func (w *withholding) early(m *raftpb.Message) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unsaved(m)
}

// sent notes a message to a replica with data, and reports whether it only repeats what is on its way.
func (w *withholding) sent(m *raftpb.Message) (repeat bool) {
	if m.Type != raftpb.Replicate || len(m.Entries) == 0 {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	key := replicaKey{m.ShardID, m.To}
	if f := w.copies[key]; f == nil || f.term != m.Term {
		w.copies[key] = &follower{term: m.Term}
	}
	return w.copies[key].flight.send(m, time.Now())
}

// heard notes what replicas with data confirm.
func (w *withholding) heard(messages []raftpb.Message) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range messages {
		m := &messages[i]
		if m.Type != raftpb.ReplicateResp && m.Type != raftpb.HeartbeatResp {
			continue
		}
		if m.Type == raftpb.ReplicateResp && !m.Reject {
			note(w.acked, replicaKey{m.ShardID, m.From}, position{m.Term, m.LogIndex})
		}
		f := w.copies[replicaKey{m.ShardID, m.From}]
		if f == nil || f.term != m.Term {
			continue
		}
		if m.Type == raftpb.ReplicateResp && len(f.flight.parts) > 0 {
			f.flight.answer(m, time.Now())
		}
		f.full = time.Time{}
		// The library stops trying only after it has sent entries, so the log is read once more for a refusal.
		if m.Commit == receiverFull && !w.refusal(m) {
			f.full = time.Now()
		}
		if m.Type != raftpb.ReplicateResp || m.Reject || m.LogIndex <= f.acked {
			continue
		}
		f.acked = m.LogIndex
		if f.slow && f.acked+keepsUpEntries >= w.saved[replicaKey{m.ShardID, m.To}] {
			f.slow = false
		}
		w.wakeWaiters()
	}
}

// processEnded stops waiting for replicas whose process has ended.
func (w *withholding) processEnded(are func(replicaKey) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for key, f := range w.copies {
		if are(key) {
			f.slow = true
		}
	}
	w.wakeWaiters()
}

// forget removes a replica whose log was removed.
func (w *withholding) forget(key replicaKey) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.saved, key)
	delete(w.removals, key)
	w.following.forget(key.shard)
}

// forgetShard removes what is known of the other replicas of a group that no longer runs on this host.
func (w *withholding) forgetShard(shard uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.copies, func(key replicaKey, _ *follower) bool { return key.shard == shard })
	maps.DeleteFunc(w.gotState, func(key replicaKey, _ bool) bool { return key.shard == shard })
}

// take separates the messages that may be sent now from the rest. next is when to check again at
// the latest. changed is closed if something changes before.
func (w *withholding) take(all []heldBack, now time.Time) (ready, rest []heldBack, next time.Time, changed <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next = now.Add(w.limit)
	blocked := map[replicaKey]bool{} // messages to one replica keep their order
	for _, h := range all {
		key := replicaKey{h.message.ShardID, h.message.To}
		if now.Sub(h.since) > w.limit {
			continue // too old; Raft sends it again if necessary
		}
		if blocked[key] || !w.maySend(&h, now) {
			blocked[key] = true
			rest = append(rest, h)
			if over := h.since.Add(w.grace); over.After(now) && over.Before(next) {
				next = over
			}
			continue
		}
		if n := len(h.message.Entries); n > 0 && !h.copy {
			note(w.told, replicaKey{h.message.ShardID, h.message.From}, position{h.message.Term, h.message.Entries[n-1].Index})
		}
		ready = append(ready, h)
	}
	w.waiting = w.waiting || len(rest) > 0
	return ready, rest, next, w.changed
}

// maySend applies the rules of withholding. The caller holds w.mu.
func (w *withholding) maySend(h *heldBack, now time.Time) bool {
	m := &h.message
	if w.unsaved(m) {
		return false
	}
	if h.copy || len(m.Entries) == 0 {
		return true // it only waited for the disk or for earlier messages
	}
	last := m.Entries[len(m.Entries)-1].Index
	if saved, ok := w.saved[replicaKey{m.ShardID, m.From}]; !ok || saved < last {
		return false
	}
	for key, f := range w.copies {
		if key.shard != m.ShardID || f.term != m.Term || f.slow || f.acked >= last || !w.votes(key) {
			continue
		}
		if now.Sub(h.since) < w.grace {
			return false
		}
		f.slow = true
	}
	return true
}

// withhold moves the messages that can't be sent yet from a batch to the link's own queue, and
// those that must follow them.
func (l *link) withhold(batch *raftpb.MessageBatch) {
	w := l.transport.withheld
	if !slices.ContainsFunc(batch.Requests, func(m raftpb.Message) bool { return m.Type == raftpb.Replicate }) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	kept := make([]raftpb.Message, 0, len(batch.Requests))
	for i := range batch.Requests {
		m := &batch.Requests[i]
		key := replicaKey{m.ShardID, m.To}
		witness := w.forWitness(m)
		if !witness && w.sent(m) {
			continue
		}
		if m.Type == raftpb.Replicate && (witness || l.behind[key] > 0 || w.early(m)) {
			if len(l.held) < maxHeldBack {
				h := heldBack{message: *m, since: now, copy: !witness}
				h.message.Entries = slices.Clone(m.Entries) // the library reuses the memory
				l.held = append(l.held, h)
				l.behind[key]++
			}
			continue
		}
		kept = append(kept, *m)
	}
	if len(kept) == len(batch.Requests) {
		return
	}
	batch.Requests = kept
	select {
	case l.more <- struct{}{}:
	default:
	}
	if !l.releasing && !l.closed && l.transport.begin() {
		l.releasing = true
		rest := *batch
		rest.Requests = nil
		go l.release(rest)
	}
}

// release sends withheld messages when they may be sent. It ends when none are left.
func (l *link) release(batch raftpb.MessageBatch) {
	defer l.transport.serving.Done()
	for {
		l.mu.Lock()
		if len(l.held) == 0 || l.closed {
			l.held, l.releasing = nil, false
			clear(l.behind)
			l.mu.Unlock()
			return
		}
		all, conn := l.held, l.conn
		ready, rest, next, changed := l.transport.withheld.take(all, time.Now())
		l.held = rest
		l.mu.Unlock()
		if len(ready) > 0 && conn != nil {
			batch.Requests = batch.Requests[:0]
			for _, h := range ready {
				batch.Requests = append(batch.Requests, h.message)
			}
			l.write(conn, batch)
		}
		if len(rest) < len(all) { // sent or dropped
			l.mu.Lock()
			clear(l.behind)
			for _, h := range l.held {
				l.behind[replicaKey{h.message.ShardID, h.message.To}]++
			}
			l.mu.Unlock()
			continue
		}
		l.pause(next, changed)
		if l.transport.ctx.Err() != nil {
			return
		}
	}
}

// pause waits until withheld messages should be checked again.
func (l *link) pause(until time.Time, changed <-chan struct{}) {
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-changed:
	case <-l.more:
	case <-timer.C:
	case <-l.transport.ctx.Done():
	}
}

// write sends a batch from a goroutine that isn't the library's.
func (l *link) write(conn interface{ Send([]byte) error }, batch raftpb.MessageBatch) {
	_ = splitBatch(batch, func(part raftpb.MessageBatch) error {
		frame, err := part.Marshal()
		if err != nil {
			return err
		}
		return conn.Send(frame)
	})
}
