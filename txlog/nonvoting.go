package txlog

import (
	"slices"
	"sort"
	"sync"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftpb"
)

// A replica without a vote never delays its group, however slow it is. The library would let it stop
// all proposals when its memory is full. Instead it limits its memory itself:
//
//  1. It counts the committed entries that are in its log and not applied (intake).
//  2. While that is much, it refuses entries, as if they were lost, and its answers say so.
//  3. The leader's library notices the loss, sends some entries again, and waits for an answer to a
//     heartbeat. It isn't given one until the replica has room, so it does nothing for it meanwhile.
//  4. The replica is then sent the rest from the log (pacing.go), or the state.

// refusesEntries is set with receiverFull, in LogTerm, which the library doesn't use in answers
// either. Leaders of earlier versions see only receiverFull.
const refusesEntries = 1

// intake is what a replica without a vote has written to its log and not applied.
type intake struct {
	mu       sync.Mutex
	marks    []mark // one per entry, ascending
	before   uint64 // total size before the first mark
	refusing bool
}

// wrote counts the entries of an update. They replace those with the same or later indexes, and a
// state replaces all.
func (in *intake) wrote(u *raftpb.Update) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !raftpb.IsEmptySnapshot(u.Snapshot) {
		in.marks = nil
	}
	if len(u.EntriesToSave) == 0 {
		return
	}
	kept, bytes := in.upTo(u.EntriesToSave[0].Index - 1)
	in.marks = in.marks[:kept]
	for i := range u.EntriesToSave {
		bytes += uint64(u.EntriesToSave[i].SizeUpperLimit())
		in.marks = append(in.marks, mark{u.EntriesToSave[i].Index, bytes})
	}
}

// refuses reports whether the replica takes no entries now. Entries that aren't committed don't
// count. The leader's own limit covers them, and only further entries may be able to replace them.
func (in *intake) refuses(applied, committed uint64) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	done, before := in.upTo(applied)
	in.marks, in.before = in.marks[done:], before
	_, bytes := in.upTo(committed)
	left := bytes - before
	in.refusing = left > catchUpBytes || in.refusing && left > resumeBytes
	return in.refusing
}

// upTo returns the number of marks up to an index, and the total size there. The caller holds in.mu.
func (in *intake) upTo(index uint64) (marks int, bytes uint64) {
	marks = sort.Search(len(in.marks), func(i int) bool { return in.marks[i].index > index })
	if marks == 0 {
		return 0, in.before
	}
	return marks, in.marks[marks-1].bytes
}

// votes reports whether this replica has a vote, as far as it has applied the changes of members.
func (g *Group) votes() bool {
	if !g.joinedNonVoting {
		return true
	}
	voter, _ := g.host.registry.voter(replicaKey{g.id, g.replica})
	return voter
}

// nonVoter returns a replica if it runs on this host and has no vote, otherwise nil.
func (h *Host) nonVoter(key replicaKey) *Group {
	if g, ok := h.Group(key.shard); ok && g.replica == key.replica && !g.votes() {
		return g
	}
	return nil
}

// withoutVote reports whether a received message is to or from a replica without a vote.
func (h *Host) withoutVote(m *raftpb.Message) bool {
	return h.nonVoter(replicaKey{m.ShardID, m.To}) != nil || h.withheld.lacksVote(replicaKey{m.ShardID, m.From})
}

// lacksVote reports whether a replica on another host is known to have no vote. Only a leader that has sent
// it entries or a state can tell it from a witness.
func (w *withholding) lacksVote(key replicaKey) bool {
	if w.votes(key) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.copies[key] != nil || w.gotState[key]
}

// sentChunk notes the receiver of a state. In an idle group, it may get no entries for a long time.
func (w *withholding) sentChunk(c *raftpb.Chunk) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gotState[replicaKey{c.ShardID, c.ReplicaID}] = !c.Witness
}

// StateReceived returns how many bytes have arrived of the last state that this replica was sent while
// it had no vote. Its state machine sees none of them before the last.
func (g *Group) StateReceived() int64 { return g.stateBytes.Load() }

func (g *Group) countChunk(c *raftpb.Chunk) {
	if c.ChunkId == 0 {
		g.stateBytes.Store(0)
	}
	g.stateBytes.Add(int64(len(c.Data)))
}

// wrote is called after each write of the logs.
func (h *Host) wrote(updates []raftpb.Update) {
	h.withheld.wrote(updates)
	for i := range updates {
		if g := h.nonVoter(replicaKey{updates[i].ShardID, updates[i].ReplicaID}); g != nil {
			g.intake.wrote(&updates[i])
		}
	}
}

// refuses reports whether a replica on this host has no vote, and whether it then refuses entries.
func (h *Host) refuses(key replicaKey) (nonVoting, refusing bool) {
	g := h.nonVoter(key)
	if g == nil {
		return false, false
	}
	return true, g.intake.refuses(g.machine.applied.Load(), h.store.state(key.shard, key.replica).Commit)
}

// answerWithoutVote changes an answer or a RateLimit of a replica without a vote. The RateLimit
// becomes an answer to a heartbeat. The leader needs one to continue, and one of an earlier version
// sends this replica no heartbeats while reads are pending.
func answerWithoutVote(m *raftpb.Message, refusing bool) {
	if m.Type == raftpb.RateLimit {
		m.Type, m.Hint = raftpb.HeartbeatResp, 0
	}
	if refusing {
		m.Commit, m.LogTerm = receiverFull, refusesEntries
	}
}

// refusal reports whether an answer is from a replica without a vote that refuses entries. One that
// was promoted and doesn't know it yet is treated like any full voter: its answers count for
// majorities.
func (w *withholding) refusal(m *raftpb.Message) bool {
	return m.LogTerm == refusesEntries && !w.votes(replicaKey{m.ShardID, m.From})
}

// dropRefusals drops the answers to heartbeats after which the library would send entries in vain.
// It then doesn't read the log for the replica, so each of them must retain what the replica lacks.
func (w *withholding) dropRefusals(messages []raftpb.Message, retain func(shard, from uint64)) []raftpb.Message {
	return slices.DeleteFunc(messages, func(m raftpb.Message) bool {
		if m.Type != raftpb.HeartbeatResp || !w.refusal(&m) {
			return false
		}
		retain(m.ShardID, w.confirmed(replicaKey{m.ShardID, m.From}, m.Term)+1)
		return true
	})
}

// confirmed returns the last entry that a replica has confirmed in a term; 0 if there is none.
func (w *withholding) confirmed(key replicaKey, term uint64) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if at := w.acked[key]; at.term == term {
		return at.index
	}
	return 0
}

// retain keeps a leader's log from an entry on for a follower.
func (h *Host) retain(shard, from uint64) {
	if g, ok := h.Group(shard); ok && g.IsLeader() {
		g.compactor.retain(from, retainTime)
	}
}

// watchVoters tells the registry who votes, after each change of members. The library must not be
// asked for that on its own goroutines.
func (h *Host) watchVoters() {
	for {
		select {
		case <-h.events.changed:
		case <-h.events.done:
			return
		}
		_ = h.withLog(func(*logStore) error { // so that the library isn't closed meanwhile
			voters := map[uint64]map[uint64]string{}
			for _, s := range h.nh.GetNodeHostInfo(dragonboat.NodeHostInfoOption{SkipLogInfo: true}).ShardInfoList {
				voters[s.ShardID] = s.Replicas
			}
			h.registry.setVoters(voters)
			h.transport.wakeAll()
			return nil
		})
	}
}
