package txlog

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

func allVote(*raftpb.Message) (exempt bool) { return false }

// A replica that was late and came back gets more time when it is silent again: twice its last
// silence. One whose node was never late, was away, or has ended gets none.
func TestLateReplicasGetMoreTime(t *testing.T) {
	const election, group, leader, self, term = 100 * time.Millisecond, 7, 1, 2, 5
	now := time.Unix(1000, 0)
	l := newElectionGrace(election, allVote)
	hear := func(term uint64) {
		l.hear(leader, []raftpb.Message{{Type: raftpb.Heartbeat, ShardID: group, From: leader, To: self, Term: term}}, now)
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
	l.hear(leader, []raftpb.Message{{Type: raftpb.RequestPreVote, ShardID: group, From: leader, To: self, Term: term + 1}}, now)
	silent("the leader has stepped down")
	hear(term)
	l.processEnded(leader, now)
	hear(term)
	silent("its process has ended, though there was more to read of it")
	now = now.Add(time.Second)
	hear(term)
	l.hear(3, []raftpb.Message{{Type: raftpb.ReplicateResp, ShardID: group, From: 3, To: self, Term: term + 1}}, now)
	hear(term)
	silent("there is a new term, and who gives signs of life in it was never late")
	now = now.Add(150 * time.Millisecond)
	l.hear(3, []raftpb.Message{{Type: raftpb.HeartbeatResp, ShardID: group, From: 3, To: self, Term: term + 1}}, now)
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

// A new voter or a new leader has no past of its own.
func TestAReplicaSharesTheLatenessOfItsNode(t *testing.T) {
	const late, punctual NodeID = 1, 2
	now, l := time.Unix(1000, 0), newElectionGrace(100*time.Millisecond, allVote)
	hear := func(node NodeID, group uint64) {
		l.hear(node, []raftpb.Message{{Type: raftpb.HeartbeatResp, ShardID: group, From: uint64(node), To: 3, Term: 1}}, now)
	}
	hear(late, 1)
	now = now.Add(200 * time.Millisecond)
	hear(late, 1)
	l.forget(1)
	hear(late, 2)
	hear(punctual, 2)
	signs, _ := l.signs(now.Add(250 * time.Millisecond))
	if len(signs) != 1 || signs[0].ShardID != 2 || signs[0].From != uint64(late) {
		t.Errorf("the signs are %v, want one for the late node's replica of group 2", signs)
	}
	l.processEnded(late, now)
	hear(late, 3)
	if signs, _ := l.signs(now.Add(250 * time.Millisecond)); len(signs) > 0 {
		t.Errorf("its process has ended, but there are the signs %v", signs)
	}
}

// hostOf returns the host of a replica in a group with the voters 1 and 2. Replica 3 has no vote, and 4 is a witness.
func hostOf(self uint64) *Host {
	h := &Host{registry: withVoters(1, 2), withheld: newWithholding(time.Second)}
	h.withheld.votes = h.registry.votes
	h.groups = map[uint64]*Group{1: {host: h, id: 1, replica: self, joinedNonVoting: self == 3}}
	for _, to := range []uint64{2, 3} {
		h.withheld.sent(&raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: to, Entries: []raftpb.Entry{{Index: 1}}})
	}
	return h
}

// Signs would wake both nodes, and make the library read and send entries that the replica may refuse.
func TestOnlyVotersAndWitnessesGetSignsOfLife(t *testing.T) {
	for replica, want := range map[uint64]bool{2: true, 3: false, 4: true} {
		for _, m := range []raftpb.Message{
			{Type: raftpb.HeartbeatResp, ShardID: 1, From: replica, To: 1},
			{Type: raftpb.Heartbeat, ShardID: 1, From: 1, To: replica},
		} {
			now, l := time.Unix(1000, 0), newElectionGrace(100*time.Millisecond, hostOf(m.To).withoutVote)
			l.hear(NodeID(m.From), []raftpb.Message{m}, now)
			l.hear(NodeID(m.From), []raftpb.Message{m}, now.Add(200*time.Millisecond))
			if signs, patient := l.signs(now.Add(250 * time.Millisecond)); (len(signs) > 0) != want || patient != want {
				t.Errorf("%v from %d to %d: %d signs, patient is %t, want %t", m.Type, m.From, m.To, len(signs), patient, want)
			}
		}
	}
}
