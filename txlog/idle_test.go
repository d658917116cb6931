package txlog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// An idle group gets a few heartbeats per election timeout, a busy one gets all. Heartbeats that
// confirm reads are always sent.
func TestAnIdleGroupHasFewHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := LAN()
		wait := time.Duration(p.ElectionTicks) * p.Tick
		l := &link{transport: &transport{began: time.Now(), transportFactory: transportFactory{idleBeat: wait / idleBeats, withheld: newWithholding(wait)}}, beats: map[replicaKey]beat{}}
		sent := func(m raftpb.Message) int {
			m.ShardID, m.To = 1, 2
			return len(l.dropIdleHeartbeats([]raftpb.Message{m}))
		}
		beats := func(during time.Duration) (n int) {
			for range during / (time.Duration(p.HeartbeatTicks) * p.Tick) {
				n += sent(raftpb.Message{Type: raftpb.Heartbeat})
				<-time.After(time.Duration(p.HeartbeatTicks) * p.Tick)
			}
			return n
		}
		if n := beats(10 * wait); n < 32 || n > 40 {
			t.Errorf("an idle group has %d heartbeats in ten election timeouts, want four in each", n)
		}
		for range 2 {
			if sent(raftpb.Message{Type: raftpb.Heartbeat, Hint: 5}) != 1 {
				t.Error("a read is not confirmed")
			}
		}
		if sent(raftpb.Message{Type: raftpb.Replicate, Entries: []raftpb.Entry{{Index: 1}}}) != 1 {
			t.Error("an entry is not sent")
		}
		if n := beats(idleAfter); n != 100 {
			t.Errorf("a busy group has %d heartbeats of 100", n)
		}
	})
}

func TestAnIdleReplicaWithoutAVoteHasFewerHeartbeats(t *testing.T) {
	for _, c := range []struct {
		what string
		beat raftpb.Message
		want int
	}{
		{"a voter", raftpb.Message{To: 2}, 40},
		{"a witness", raftpb.Message{To: 4}, 40},
		{"a replica without a vote", raftpb.Message{To: 3}, 5},
		{"one that may catch up during reads", raftpb.Message{To: 3, LogTerm: forNonVoters}, 40},
	} {
		synctest.Test(t, func(t *testing.T) {
			const interval = 25 * time.Millisecond
			l := &link{transport: &transport{began: time.Now(), transportFactory: transportFactory{idleBeat: interval, withheld: hostOf(1).withheld}}, beats: map[replicaKey]beat{}}
			c.beat.Type, c.beat.ShardID = raftpb.Heartbeat, 1
			sent := 0
			for range 40 {
				sent += len(l.dropIdleHeartbeats([]raftpb.Message{c.beat}))
				<-time.After(interval)
			}
			if sent != c.want {
				t.Errorf("%s gets %d heartbeats in a second, want %d", c.what, sent, c.want)
			}
		})
	}
}

func TestAFollowerReportsRoomOnlyAfterItHadNone(t *testing.T) {
	l := &link{transport: &transport{transportFactory: transportFactory{idleBeat: time.Second}}, beats: map[replicaKey]beat{}}
	for i, c := range []struct {
		backlog uint64
		sent    int
	}{{0, 0}, {9, 1}, {9, 1}, {0, 1}, {0, 0}} {
		if n := len(l.dropIdleHeartbeats([]raftpb.Message{{Type: raftpb.RateLimit, ShardID: 1, To: 2, Hint: c.backlog}})); n != c.sent {
			t.Errorf("report %d, of %d bytes: %d sent, want %d", i, c.backlog, n, c.sent)
		}
	}
}
