package txlog

import (
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// The library doesn't limit what is on its way to a follower that is behind. It sends more with each
// answer to a heartbeat, and until the first entries are confirmed, it sends those again each time. On a
// distant or slow link, that fills the queue, delays the confirmation, and so causes still more repeats.

const (
	// flightBytes is how much may be on its way: 100 MB/s at a round trip of 40 ms.
	flightBytes = 4 << 20
	// repeatBytes is the size from which a repeated message is dropped.
	repeatBytes = 64 << 10
	// flightTime is how long entries count as being on their way while nothing is confirmed.
	flightTime = 2 * time.Second
)

// flight has the committed entries that were sent to a follower, which has not confirmed them.
type flight struct {
	parts []part
	bytes int
	after uint64    // the index before the last part
	moved time.Time // the last confirmation, or when the first part was sent
}

// send notes a message with entries, unless it is a needless repeat.
func (f *flight) send(m *raftpb.Message, now time.Time) (repeat bool) {
	p := part{last: m.Entries[len(m.Entries)-1].Index}
	if m.Commit < p.last {
		return false
	}
	for i := range m.Entries {
		p.bytes += m.Entries[i].SizeUpperLimit()
	}
	n := len(f.parts)
	switch {
	case n == 0 || now.Sub(f.moved) > flightTime:
		*f = flight{moved: now}
	case m.LogIndex == f.after && f.parts[n-1].bytes >= repeatBytes:
		return true
	case m.LogIndex != f.parts[n-1].last: // the library has gone back, or has skipped uncommitted entries
		*f = flight{moved: now}
	}
	f.parts, f.bytes, f.after = append(f.parts, p), f.bytes+p.bytes, m.LogIndex
	return false
}

// answer notes a follower's answer to entries. If it didn't take them, they may be sent again.
func (f *flight) answer(m *raftpb.Message, now time.Time) {
	lost := m.LogIndex == f.after || len(f.parts) == 1 && m.LogIndex == f.parts[0].last
	if m.Reject && lost || m.LogTerm == refusesEntries {
		*f = flight{}
	}
	for !m.Reject && len(f.parts) > 0 && f.parts[0].last <= m.LogIndex {
		f.parts, f.bytes, f.moved = f.parts[1:], f.bytes-f.parts[0].bytes, now
	}
}

// disconnected forgets what was on its way, because a connection has ended.
func (w *withholding) disconnected() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.copies {
		f.flight = flight{}
	}
}

// continuesAt reports whether the library's next entries for this follower begin at an index.
func (f *flight) continuesAt(from uint64) bool {
	return len(f.parts) > 0 && f.parts[len(f.parts)-1].last+1 == from
}

func (f *flight) full(now time.Time) bool {
	return f.bytes >= flightBytes && now.Sub(f.moved) <= flightTime
}
