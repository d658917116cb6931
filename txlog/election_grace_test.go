package txlog

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// A replica that was late and came back gets more time when it is silent again: twice its last
// silence. A replica that was never late, was away, or whose process ended gets none.
func TestLateReplicasGetMoreTime(t *testing.T) {
	const election, group, leader, self, term = 100 * time.Millisecond, 7, 1, 2, 5
	now := time.Unix(1000, 0)
	l := newElectionGrace(election)
	hear := func(term uint64) {
		l.hear([]raftpb.Message{{Type: raftpb.Heartbeat, ShardID: group, From: leader, To: self, Term: term}}, now)
	}
	after := func(silence, until time.Duration, why string) {
		t.Helper()
		hear(term)
		last := time.Duration(0)
		for d := time.Duration(0); d < time.Second; d += 5 * time.Millisecond {
			signs, _ := l.signs(now.Add(d))
			for _, s := range signs {
				last = d
				if s.Type != raftpb.Heartbeat || s.ShardID != group || s.From != leader || s.To != self || s.Term != term || s.Commit != 0 || s.Hint != 0 {
					t.Errorf("the sign of life is %+v", s)
				}
			}
		}
		if now = now.Add(silence); last != until {
			t.Errorf("there are signs of life for %v, want %v: %s", last, until, why)
		}
	}
	after(60*time.Millisecond, 0, "it was never late")
	after(100*time.Millisecond, 0, "twice 60 ms is hardly more than the library waits by itself")
	after(190*time.Millisecond, 100*time.Millisecond, "it was silent for 100 ms before")
	after(2*time.Second, 280*time.Millisecond, "it was silent for 190 ms before")
	after(400*time.Millisecond, 280*time.Millisecond, "who was silent for 2 s was away, not late")
	after(10*time.Millisecond, 400*time.Millisecond, "nobody is waited for longer than half a second")

	hear(term)
	silent := func(why string) {
		t.Helper()
		if signs, _ := l.signs(now.Add(50 * time.Millisecond)); len(signs) > 0 {
			t.Errorf("%s, but there are signs of life: %v", why, signs)
		}
	}
	l.hear([]raftpb.Message{{Type: raftpb.RequestPreVote, ShardID: group, From: leader, To: self, Term: term + 1}}, now)
	silent("the leader has stepped down")
	hear(term)
	l.processEnded(func(shard, replica uint64) bool { return shard == group && replica == leader }, now)
	hear(term)
	silent("its process has ended, though there was more to read of it")
	now = now.Add(time.Second)
	hear(term)
	l.hear([]raftpb.Message{{Type: raftpb.ReplicateResp, ShardID: group, From: 3, To: self, Term: term + 1}}, now)
	hear(term)
	silent("there is a new term, and who gives signs of life in it was never late")
	now = now.Add(150 * time.Millisecond)
	l.hear([]raftpb.Message{{Type: raftpb.HeartbeatResp, ShardID: group, From: 3, To: self, Term: term + 1}}, now)
	signs, patient := l.signs(now.Add(50 * time.Millisecond))
	if len(signs) != 1 || signs[0].Type != raftpb.HeartbeatResp || signs[0].From != 3 || signs[0].Term != term+1 || !patient {
		t.Errorf("a follower was late, and the signs are %v", signs)
	}
	if signs, patient := l.signs(now.Add(3 * graceWindow)); len(signs) > 0 || patient {
		t.Errorf("more than a minute after it was late: %v", signs)
	}
	if l.forget(group); len(l.groups) != 0 {
		t.Error("a forgotten group still has signs")
	}
}

// After a sign of life, the library would read and send entries that the replica discards.
func TestARefusingNonVoterGetsNoSignsOfLife(t *testing.T) {
	now, l := time.Unix(1000, 0), newElectionGrace(100*time.Millisecond)
	for _, refusing := range []bool{false, false, true, true} {
		now = now.Add(200 * time.Millisecond)
		m := raftpb.Message{Type: raftpb.HeartbeatResp, ShardID: 1, From: 4, To: 1, Term: 2}
		answerWithoutVote(&m, refusing)
		l.hear([]raftpb.Message{m}, now)
		if signs, _ := l.signs(now.Add(50 * time.Millisecond)); refusing && len(signs) > 0 {
			t.Errorf("%d signs of life for a replica that refuses entries", len(signs))
		}
	}
}
