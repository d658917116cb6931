package txlog

import (
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// IterateEntries reads the entries [low, high) up to a size, and the first beyond it. The library
// reads the entries that a follower lacks on the goroutine that also sends heartbeats: 64 MiB for
// each answer to a heartbeat until the follower has received the first of them, and then as much
// with every commit. The other followers get no heartbeats during that time and start elections. So
// reads for followers return less at a time and are limited to a rate. The returned size stays
// above the requested one, which tells the library that there is more.
func (s *logStore) IterateEntries(entries []raftpb.Entry, size, shard, replica, low, high, most uint64) ([]raftpb.Entry, uint64, error) {
	if asksForTerm(low, high, most) {
		read, err := s.readTerm(replicaKey{shard, replica}, low)
		return append(entries, read...), size, err
	}
	if most != libraryReadBytes || s.forFollower == nil || !s.forFollower(shard, replica, low) {
		return s.ILogDB.IterateEntries(entries, size, shard, replica, low, high, most)
	}
	if s.hasRoom != nil && !s.hasRoom(shard, low) {
		return entries, most + 1, nil // no entries, but there are more: the library asks again after the next answer to a heartbeat
	}
	needed, now := s.voterLacks == nil || s.voterLacks(shard, low), time.Now()
	s.mu.Lock()
	p := &s.of(replicaKey{shard, replica}).paced
	allowed := p.earn(now, needed)
	wait := p.inBurst(now) || !needed && p.strained(now) && now.Sub(p.read) < strainTime
	s.mu.Unlock()
	if wait {
		return entries, most + 1, nil
	}
	entries, size, err := s.ILogDB.IterateEntries(entries, size, shard, replica, low, high, allowed)
	given := size
	if size > allowed {
		if n := len(entries); n > 1 {
			given -= uint64(entries[n-1].SizeUpperLimit()) // the library leaves the last entry for the next time
		}
		size = max(size, most+1)
	}
	s.mu.Lock()
	p.left, p.read = max(p.left-int64(given), -behindBytes), time.Now()
	s.mu.Unlock()
	return entries, size, err
}

// readsForFollower reports whether a leader on this host reads its log from an entry on for a
// follower. A replica reads entries for itself only to apply them, and only a leader reads entries
// that it has already applied. The log is then retained for that follower.
func (h *Host) readsForFollower(shard, replica, from uint64) bool {
	g, ok := h.Group(shard)
	if !ok || g.replica != replica || !g.IsLeader() || from > g.machine.applied.Load() {
		return false
	}
	// After a crash, the state may be ahead of the commit index. A new leader searches the entries
	// after that index for a change of members, and would take an empty result for their end.
	if from > h.store.state(shard, replica).Commit {
		return false
	}
	g.compactor.retain(from, retainTime)
	return true
}

// pace limits how much of a replica's log may be read for followers. At least one entry may be read,
// except in a burst.
type pace struct {
	left         int64 // bytes that may be read now; negative after an entry that was larger than that
	at           time.Time
	read         time.Time // the end of the last read
	last, commit uint64    // the log's last index and its commit index
	committed    time.Time // time of the last commit
}

// earn returns how much may be read. needed means that the majority may depend on the follower.
func (p *pace) earn(now time.Time, needed bool) uint64 {
	earned := min(now.Sub(p.at), time.Second) * behindBytesPerSecond / time.Second
	p.left, p.at = min(p.left+int64(earned), behindBytes), now
	if now.Sub(p.committed) > behindAlone && (needed || p.commit >= p.last) && now.Sub(p.read) >= burstGap {
		p.left = behindBytes
	}
	return uint64(max(p.left, 0))
}

// burstGap is the least time between two reads once the allowance is used up. A distant follower's
// answers arrive in bursts, and reading for each of them at once would hold up the heartbeats.
const burstGap = 2 * time.Millisecond

func (p *pace) inBurst(now time.Time) bool { return p.left < repeatBytes && now.Sub(p.read) < burstGap }

// strainTime is how long entries may wait for their commit before the log is read only once in that time
// for replicas without a vote. Serving those costs the leader so much that it could lose the next
// election too. The reads must not stop, because a witness may be behind too.
const strainTime = 100 * time.Millisecond

func (p *pace) strained(now time.Time) bool {
	return p.commit < p.last && now.Sub(p.committed) > strainTime
}

// strained reports whether a leader on this host waits unusually long for a commit.
func (s *logStore) strained(key replicaKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.replicas[key]
	return h != nil && h.paced.strained(time.Now())
}

// voterLacks reports whether a voter may lack an entry of a leader on this host. It doesn't know the
// witnesses, so it assumes one unless a replica without a vote lacks the entry.
func (w *withholding) voterLacks(shard, index uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	var term uint64
	voter, other := false, false
	for key, f := range w.copies {
		if key.shard != shard || f.term < term {
			continue
		}
		if f.term > term { // the others are from earlier terms
			term, voter, other = f.term, false, false
		}
		if f.acked < index {
			voter, other = voter || w.votes(key), other || !w.votes(key)
		}
	}
	return voter || !other
}

// yields reports whether a state that is sent to a replica should wait for its group's commits.
func (h *Host) yields(shard, from, to uint64) bool {
	return !h.registry.votes(replicaKey{shard, to}) && h.store.strained(replicaKey{shard, from})
}

// yield pauses the sending of a state while its group is strained, but lets it go on slowly.
func (t *transport) yield(chunk *raftpb.Chunk) {
	const longest, step = time.Second, 10 * time.Millisecond
	for end := time.Now().Add(longest); t.yields(chunk.ShardID, chunk.From, chunk.ReplicaID) && time.Now().Before(end) && t.ctx.Err() == nil; {
		time.Sleep(step)
	}
}
