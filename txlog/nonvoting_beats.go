package txlog

import (
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// The library sends a replica without a vote no heartbeats while a read is pending. A new or restarted
// one may then never hear of its leader. So the transport sends them instead, as often as to an idle group:
//
//   - If reads overlap, it repeats the heartbeats that confirm them.
//   - A read that is pending when the last other voter is removed stays pending for the whole term.
//     The library doesn't report that, so a group with one voter with data gets heartbeats by the clock.
//
// The clock also runs while the leader's disk is stuck. A witness, or a replica that was just promoted,
// must then be able to elect another leader. So these heartbeats are marked, and voters drop them.

// forNonVoters marks a heartbeat, in LogTerm, which the library doesn't use there.
const forNonVoters = 1

// readingQueue limits the heartbeats of reads that wait for sendBeats. Further ones follow soon.
const readingQueue = 1024

// sendBeats sends those heartbeats. It has its own links, because the library closes those that it
// doesn't use.
func (t *transport) sendBeats() {
	defer t.serving.Done()
	links := map[NodeID]raftio.IConnection{} // Close closes them
	ticker := time.NewTicker(t.idleBeat)
	defer ticker.Stop()
	for {
		var beats []raftpb.Message
		select {
		case read := <-t.reading:
			beats = append(beats, read)
		case <-ticker.C:
			beats = t.loneBeats()
		case <-t.ctx.Done():
			return
		}
		for node, messages := range t.toOthers(beats) {
			if links[node] == nil {
				l, err := t.GetConnection(t.ctx, node.target())
				if err != nil {
					return // closed
				}
				l.(*link).hasty = true
				links[node] = l
			}
			_ = links[node].SendMessageBatch(t.own(messages...)) // it never fails
		}
	}
}

// toOthers copies the heartbeats of leaders for all replicas that may have no vote, by node.
func (t *transport) toOthers(beats []raftpb.Message) map[NodeID][]raftpb.Message {
	copies := map[NodeID][]raftpb.Message{}
	for _, m := range beats {
		for replica, node := range t.others(m.ShardID) {
			// As in the library: a replica may commit only what it has confirmed to this leader.
			commit := min(m.Commit, t.withheld.confirmed(replicaKey{m.ShardID, replica}, m.Term))
			beat := raftpb.Message{Type: raftpb.Heartbeat, ShardID: m.ShardID, From: m.From, To: replica, Term: m.Term, Commit: commit, LogTerm: forNonVoters}
			copies[node] = append(copies[node], beat)
		}
	}
	return copies
}

// loneBeats returns a heartbeat without a receiver for each group that this host leads as its only
// voter with data.
func (h *Host) loneBeats() (beats []raftpb.Message) {
	for _, shard := range h.registry.withOneVoter() {
		g, ok := h.Group(shard)
		if !ok {
			continue
		}
		// The commit index of a later term could commit entries that a successor has replaced.
		if at, state := g.leaders.current(), h.store.state(shard, g.replica); at.Self && at.Term == state.Term {
			beats = append(beats, raftpb.Message{ShardID: shard, From: g.replica, Term: state.Term, Commit: state.Commit})
		}
	}
	return beats
}

// dropBeatsForVoters removes the marked heartbeats whose receiver has a vote.
func (t *transport) dropBeatsForVoters(messages []raftpb.Message) []raftpb.Message {
	return slices.DeleteFunc(messages, func(m raftpb.Message) bool {
		return m.Type == raftpb.Heartbeat && m.LogTerm == forNonVoters && t.nonVoter(replicaKey{m.ShardID, m.To}) == nil
	})
}
