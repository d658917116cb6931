package txlog

import (
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

const (
	// idleAfter is how long a group must have had no new entries to count as idle.
	idleAfter = time.Second
	// idleBeats is the number of heartbeats that an idle group gets per election timeout.
	idleBeats = 4
	// nonVoterBeat is about the time between two of them to a replica without a vote. It starts no
	// election, and needs them only after a restart or a lost message.
	nonVoterBeat = 250 * time.Millisecond
)

// beat has the interval in which a replica was last sent a heartbeat, and the time of its last
// entries. Intervals begin at the same time for all groups, so that one frame carries the
// heartbeats of many.
type beat struct {
	turn    time.Duration
	read    time.Duration // the interval in which it was last asked to confirm a read
	entries time.Time
	limited bool // the last RateLimit message asked it to slow down
}

// dropIdleHeartbeats drops most heartbeats of idle groups. The library's leader sends them at the
// rate that a busy group needs to repair lost messages. An idle group needs only enough to prevent
// an election, and each heartbeat wakes two processes twice.
//
// It also drops a follower's repeated reports that its leader need not slow down. A leader assumes
// that if it has no recent report. And it passes one heartbeat of reads per interval to sendBeats.
func (l *link) dropIdleHeartbeats(messages []raftpb.Message) []raftpb.Message {
	now := time.Now()
	turn := now.Sub(l.transport.began)/l.transport.idleBeat + 1
	return slices.DeleteFunc(messages, func(m raftpb.Message) bool {
		key := replicaKey{m.ShardID, m.To}
		switch b := l.beats[key]; {
		case m.Type == raftpb.Replicate && len(m.Entries) > 0:
			b.entries = now
			l.beats[key] = b
		case m.Type == raftpb.RateLimit:
			if m.Hint == 0 && !b.limited {
				return true
			}
			b.limited = m.Hint != 0
			l.beats[key] = b
		case m.Type == raftpb.Heartbeat:
			if m.Hint == 0 && now.Sub(b.entries) > idleAfter && (b.turn == turn || l.skipsTurn(&m, b.turn, turn)) {
				return true
			}
			if m.Hint != 0 && b.read != turn {
				b.read = turn
				select {
				case l.transport.reading <- m:
				default:
				}
			}
			b.turn = turn
			l.beats[key] = b
		}
		return false
	})
}

// skipsTurn reports whether the receiver of a heartbeat can do without it, because it has no vote and got one
// recently. Those of sendBeats are never skipped: their link sees no entries, and a replica may be catching up.
func (l *link) skipsTurn(m *raftpb.Message, last, turn time.Duration) bool {
	turns := max(1, nonVoterBeat/l.transport.idleBeat)
	return last != 0 && last/turns == turn/turns && m.LogTerm != forNonVoters && l.transport.withheld.lacksVote(replicaKey{m.ShardID, m.To})
}
