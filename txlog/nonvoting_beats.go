package txlog

import (
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// The library sends a replica without a vote no heartbeats while a read is pending. If reads overlap
// and nothing is written, a restarted one would never hear of its leader. So the transport sends
// them instead, as often as to an idle group.

// readingQueue limits the heartbeats of reads that wait for sendBeats. Further ones follow soon.
const readingQueue = 1024

// sendBeats repeats the heartbeats in t.reading to the replicas without a vote. It has its own links,
// because the library closes those that it doesn't use.
func (t *transport) sendBeats() {
	defer t.serving.Done()
	links := map[NodeID]raftio.IConnection{} // Close closes them
	for {
		var read raftpb.Message
		select {
		case read = <-t.reading:
		case <-t.ctx.Done():
			return
		}
		for replica, node := range t.others(read.ShardID) {
			if links[node] == nil {
				l, err := t.GetConnection(t.ctx, node.target())
				if err != nil {
					return // closed
				}
				l.(*link).hasty = true
				links[node] = l
			}
			// As in the library: a replica may commit only what it has confirmed to this leader.
			commit := min(read.Commit, t.withheld.confirmed(replicaKey{read.ShardID, replica}, read.Term))
			beat := raftpb.Message{Type: raftpb.Heartbeat, ShardID: read.ShardID, From: read.From, To: replica, Term: read.Term, Commit: commit}
			_ = links[node].SendMessageBatch(t.own(beat)) // it never fails
		}
	}
}
