package txlog

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// catchUp prevents a replica that is catching up from stopping its group.
//
// The library limits what a replica has received and not applied (MaxInMemoryBytes). If one replica
// exceeds the limit, its leader accepts no proposals. That is right for a replica that keeps up but
// is slower than the others. But a replica that is sent old entries always receives them faster
// than it can apply them, and the whole group would stand still for seconds. So such a replica
// counts what it still has to apply. While that is much, its answers say so, and its leader reads
// no more of the log for it (pacing.go) and continues with the others. The library's own report is
// suppressed. Replicas without a vote follow stricter rules (nonvoting.go).
type catchUp struct {
	applied func(replicaKey) uint64 // the last entry that a replica on this host has applied
	refuses func(replicaKey) (nonVoting, refusing bool)

	catching atomic.Bool // behind isn't empty
	mu       sync.Mutex
	behind   map[replicaKey]*backlog // replicas on this host that were sent entries which others had committed long before
}

// backlog is what a replica was sent while it was behind, and has not applied.
type backlog struct {
	parts []part // in the order of the log
	taken int    // number of parts that are in the replica's log; others may have been lost on the way
	bytes int    // size of those
}

// part has the entries of one message.
type part struct {
	last  uint64
	bytes int
}

const (
	// receiverFull is set in answers of a replica that has enough to catch up with, in a field that
	// the library doesn't use there.
	receiverFull = 1
	// fullTime is how long that is valid without a new answer.
	fullTime = time.Second
)

func newCatchUp(applied func(replicaKey) uint64) *catchUp {
	return &catchUp{applied: applied, refuses: func(replicaKey) (bool, bool) { return false, false }, behind: map[replicaKey]*backlog{}}
}

// received counts entries that arrive after others have committed later ones. It takes out the
// entries that a replica without a vote refuses.
func (r *catchUp) received(messages []raftpb.Message) {
	for i := range messages {
		m := &messages[i]
		if m.Type != raftpb.Replicate || len(m.Entries) == 0 {
			continue
		}
		key := replicaKey{m.ShardID, m.To}
		nonVoting, refusing := r.refuses(key)
		if refusing {
			m.Entries = nil
		}
		// A replica that doesn't run sends no answers, so nothing would remove its parts.
		if nonVoting || m.Commit <= m.Entries[len(m.Entries)-1].Index || r.applied(key) == math.MaxUint64 {
			continue
		}
		p := part{last: m.Entries[len(m.Entries)-1].Index}
		for j := range m.Entries {
			p.bytes += m.Entries[j].SizeUpperLimit()
		}
		r.mu.Lock()
		b := r.behind[key]
		if b == nil {
			b = &backlog{}
			r.behind[key] = b
			r.catching.Store(true)
		}
		if n := len(b.parts); n == 0 || b.parts[n-1].last < p.last { // else it is a repetition
			b.parts = append(b.parts, p)
		}
		r.mu.Unlock()
	}
}

// sent marks the answers of replicas that are catching up and have no room.
func (r *catchUp) sent(messages []raftpb.Message) {
	for i := range messages {
		m := &messages[i]
		if m.Type != raftpb.RateLimit && m.Type != raftpb.ReplicateResp && m.Type != raftpb.HeartbeatResp {
			continue
		}
		if nonVoting, refusing := r.refuses(replicaKey{m.ShardID, m.From}); nonVoting {
			answerWithoutVote(m, refusing)
			continue
		}
		switch m.Type {
		case raftpb.RateLimit:
			// If all entries in memory are uncommitted, the library computes a negative size.
			if _, behind := r.left(m); behind || m.Hint > math.MaxInt64 {
				m.Hint = 0
			}
		case raftpb.ReplicateResp, raftpb.HeartbeatResp:
			if bytes, _ := r.left(m); bytes > catchUpBytes {
				m.Commit = receiverFull
			}
		}
	}
}

// left returns the size of the entries that the sender of a message has in its log but has not
// applied, and whether it is behind.
func (r *catchUp) left(m *raftpb.Message) (bytes int, behind bool) {
	if !r.catching.Load() {
		return 0, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	key := replicaKey{m.ShardID, m.From}
	b := r.behind[key]
	if b == nil {
		return 0, false
	}
	if m.Type == raftpb.ReplicateResp && !m.Reject {
		for ; b.taken < len(b.parts) && b.parts[b.taken].last <= m.LogIndex; b.taken++ {
			b.bytes += b.parts[b.taken].bytes
		}
	}
	for applied := r.applied(key); len(b.parts) > 0 && b.parts[0].last <= applied; b.parts = b.parts[1:] {
		if b.taken > 0 {
			b.taken--
			b.bytes -= b.parts[0].bytes
		}
	}
	if len(b.parts) == 0 {
		delete(r.behind, key)
		r.catching.Store(len(r.behind) > 0)
	}
	return b.bytes, len(b.parts) > 0
}

// hasRoom reports whether the follower for which a leader on this host reads its log, from an entry
// on, can take more. Of the followers that lack the entry, it is the one that has the most.
func (w *withholding) hasRoom(shard, from uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	var reader *follower
	continuing, full, now := 0, 0, time.Now()
	for key, f := range w.copies {
		// A voter that has confirmed all before this entry may be the reader too.
		if key.shard == shard && (f.flight.continuesAt(from) || f.acked+1 == from && len(f.flight.parts) == 0 && w.votes(key)) {
			if continuing++; f.flight.full(now) {
				full++
			}
		}
		if key.shard == shard && f.acked < from && (reader == nil || f.acked > reader.acked || f.acked == reader.acked && f.full.IsZero()) {
			reader = f
		}
	}
	if continuing > 0 && full == continuing {
		return false // others that are at this entry wait until these have moved on
	}
	return reader == nil || time.Since(reader.full) > fullTime
}
