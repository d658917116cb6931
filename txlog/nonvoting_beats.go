package txlog

import (
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// The library sends a replica without a vote no heartbeats while a read is pending. A new or restarted
// one may then never hear of its leader. So the transport sends them instead, as often as to an idle group:
//
//   - If reads overlap, it repeats the heartbeats that confirm them.
//   - A group with one voter has none of those. A read that was pending when the group shrank stays
//     so for the whole term, and nothing shows that. So such a group gets heartbeats by the clock.
//
// The clock isn't used for other groups. A leader with a stuck disk must fall silent, or its witness
// would refuse to elect another.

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

// toOthers copies the heartbeats of leaders for their replicas without a vote, by node.
func (t *transport) toOthers(beats []raftpb.Message) map[NodeID][]raftpb.Message {
	copies := map[NodeID][]raftpb.Message{}
	for _, m := range beats {
		for replica, node := range t.others(m.ShardID) {
			// As in the library: a replica may commit only what it has confirmed to this leader.
			commit := min(m.Commit, t.withheld.confirmed(replicaKey{m.ShardID, replica}, m.Term))
			copies[node] = append(copies[node], raftpb.Message{Type: raftpb.Heartbeat, ShardID: m.ShardID, From: m.From, To: replica, Term: m.Term, Commit: commit})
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
