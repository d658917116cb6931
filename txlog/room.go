package txlog

import (
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"lockstep/txlog/sleep"
)

// Disk says what the host's disk can still take. A write that finds no space holds up all groups, so the host
// asks before. The methods are called concurrently. All but AwaitRoom must be quick.
type Disk interface {
	// Full reports whether the rest of the disk is needed for the most important writes.
	Full() bool
	// BeforeWrite announces a write, and may make room for it.
	BeforeWrite(bytes int64)
	// AwaitRoom is called after a write has found no space. It reports whether to try that again.
	AwaitRoom() bool
	// TakesEntries reports whether a group's log may grow although the disk is full. stuck means that the
	// group commits nothing without this host.
	TakesEntries(shard uint64, stuck bool) bool
	// LoadsState does the same for loading a state that has arrived.
	LoadsState(shard uint64) bool
	// FitsState reports whether so many more bytes may be used for a state that is being sent.
	FitsState(shard uint64, bytes int64) bool
}

const (
	// roomWait is how long a chunk waits for room. The sender begins again at once after a refusal, which costs it a flush.
	roomWait = 5 * time.Second
	roomPoll = 250 * time.Millisecond
	// refusalMemory is how long the size of a refused state is remembered. The group may have shrunk after that.
	refusalMemory = 10 * time.Minute
	// stuckAfter is how long the other replicas get to commit an entry that this host has dropped.
	stuckAfter = time.Second
	// loadStep is how many bytes of a state are loaded between two looks at the disk.
	loadStep = 256 << 10
)

// dropForFullDisk removes the messages with entries that the disk can't take. The replica falls behind, but still votes.
func (t *transport) dropForFullDisk(messages []raftpb.Message) []raftpb.Message {
	if t.disk == nil || !t.disk.Full() {
		return messages
	}
	hasData := func(e raftpb.Entry) bool { return e.Type != raftpb.ConfigChangeEntry && len(e.Cmd) > 0 }
	return slices.DeleteFunc(messages, func(m raftpb.Message) bool {
		return m.Type == raftpb.Replicate && slices.ContainsFunc(m.Entries, hasData) && !t.disk.TakesEntries(m.ShardID, t.isStuck(&m))
	})
}

// uncommitted is since when a leader has been sending entries beyond its commit index.
type uncommitted struct {
	commit uint64
	since  time.Time
}

// isStuck reports whether a message has entries that the group can't commit without this host. While members
// change, the catalog may not know that, and the change that would remove this host waits behind them.
func (t *transport) isStuck(m *raftpb.Message) bool {
	lacksCommit := m.Commit == 0 // see notices.go
	if lacksCommit || m.Entries[len(m.Entries)-1].Index <= m.Commit {
		return false
	}
	if seen, ok := t.uncommitted.Load(m.ShardID); ok && seen.(uncommitted).commit == m.Commit {
		return time.Since(seen.(uncommitted).since) >= stuckAfter
	}
	t.uncommitted.Store(m.ShardID, uncommitted{m.Commit, time.Now()})
	return false
}

// arrivals keeps account of the states that this host is being sent. The library stores each in a file, and then
// loads it. So every byte that has arrived needs its room once more.
type arrivals struct {
	mu      sync.Mutex
	stored  int64              // of all unfinished states
	refused map[uint64]refusal // by shard
}

type refusal struct {
	bytes int64 // the state has at least so many
	until time.Time
}

// arrival is the state on one connection.
type arrival struct {
	last  *raftpb.Chunk // the last one that the library has taken; nil if no state is under way
	bytes int64
}

// needed returns the room that a chunk needs. A state that was refused doesn't begin again until its known part fits.
func (a *arrivals) needed(c *raftpb.Chunk) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	bytes := int64(len(c.Data))
	if r := a.refused[c.ShardID]; c.ChunkId == 0 && time.Now().Before(r.until) {
		bytes = max(bytes, r.bytes)
	}
	return a.stored + 2*bytes
}

func (a *arrivals) add(bytes int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stored += bytes
}

// refuse reports whether the refusal is news.
func (a *arrivals) refuse(shard uint64, bytes int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(a.refused, func(_ uint64, r refusal) bool { return now.After(r.until) })
	if a.refused[shard].bytes >= bytes {
		return false
	}
	if a.refused == nil {
		a.refused = map[uint64]refusal{}
	}
	a.refused[shard] = refusal{bytes, now.Add(refusalMemory)}
	return true
}

// awaitRoom reports whether the disk can take a chunk.
func (t *transport) awaitRoom(in *arrival, c *raftpb.Chunk) bool {
	if t.disk == nil || c.Witness {
		return true
	}
	for end := time.Now().Add(roomWait); !t.disk.FitsState(c.ShardID, t.arrivals.needed(c)); {
		if time.Now().Before(end) && sleep.For(t.ctx, roomPoll) {
			continue
		}
		if bytes := in.bytes + int64(len(c.Data)); t.arrivals.refuse(c.ShardID, bytes) {
			t.log.Warn("refused a copy of a group, because the disk has no room for it", "shard", c.ShardID, "at_least_bytes", bytes)
		}
		return false
	}
	return true
}

// took notes a chunk that the library has stored.
func (t *transport) took(in *arrival, c *raftpb.Chunk) {
	if c.IsLastChunk() {
		t.arrivals.add(-in.bytes)
		*in = arrival{}
		return
	}
	in.last, in.bytes = c, in.bytes+int64(len(c.Data))
	t.arrivals.add(int64(len(c.Data)))
}

// abandon removes the file of an unfinished state, which the library would keep for a quarter of an hour.
// It gets a last chunk that no valid state ends with.
func (t *transport) abandon(in *arrival) {
	t.arrivals.add(-in.bytes)
	if in.last == nil {
		return
	}
	end := *in.last
	end.ChunkId++
	end.FileChunkId++
	end.ChunkCount, end.FileChunkCount = raftpb.LastChunkCount, raftpb.LastChunkCount
	end.Data, end.ChunkSize = []byte(abandonedEnd), uint64(len(abandonedEnd))
	t.takeChunk(end)
}

// abandonedEnd is never written, because the disk may be full: see snapshotFile.
const abandonedEnd = "this state was abandoned before its end"

// patientReader makes the loading of a state wait while the disk is full, so that the rest stays for the catalog.
type patientReader struct {
	io.Reader
	disk  Disk
	shard uint64
	stop  <-chan struct{}
	left  int // bytes until the next look at the disk
}

func (r *patientReader) Read(p []byte) (int, error) {
	for r.left <= 0 {
		r.disk.BeforeWrite(loadStep)
		if !r.disk.Full() || r.disk.LoadsState(r.shard) {
			r.left = loadStep
			break
		}
		select {
		case <-r.stop:
			return 0, ErrStopped
		case <-time.After(roomPoll):
		}
	}
	n, err := r.Reader.Read(p)
	r.left -= n
	return n, err
}

// sizeOf estimates what updates add to the log.
func sizeOf(updates []raftpb.Update) (bytes int64) {
	for i := range updates {
		for j := range updates[i].EntriesToSave {
			bytes += int64(len(updates[i].EntriesToSave[j].Cmd))
		}
	}
	return bytes
}
