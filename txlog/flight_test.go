package txlog

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// behindMessage has one committed entry of a MiB.
func behindMessage(to, index uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: to, Term: 1, LogIndex: index - 1, Commit: 100,
		Entries: []raftpb.Entry{{Index: index, Cmd: make([]byte, 1<<20)}}}
}

func TestEntriesOnTheirWayAreNotSentAgain(t *testing.T) {
	var f flight
	now := time.Now()
	if f.send(behindMessage(2, 5), now) || !f.send(behindMessage(2, 5), now) {
		t.Error("only the second message should be a repeat")
	}
	if f.send(behindMessage(2, 5), now.Add(2*flightTime)) {
		t.Error("entries that nobody confirms are never sent again")
	}
	for what, answer := range map[string]raftpb.Message{"rejected": {Reject: true, LogIndex: 4}, "refused": {LogIndex: 4, LogTerm: refusesEntries}} {
		if f.answer(&answer, now); f.send(behindMessage(2, 5), now) {
			t.Errorf("%s entries are not sent again", what)
		}
	}
}

func TestAFollowerIsSentNoMoreThanItsWindow(t *testing.T) {
	w := newWithholding(time.Second)
	w.votes = func(replicaKey) bool { return false }
	next := uint64(1)
	for ; w.hasRoom(1, next) && next < 50; next++ {
		w.sent(behindMessage(2, next))
	}
	if sent := (next - 1) << 20; sent != flightBytes {
		t.Errorf("%d bytes are on their way", sent)
	}
	if !w.hasRoom(1, 2) {
		t.Error("another follower must wait too")
	}
	w.heard([]raftpb.Message{{Type: raftpb.ReplicateResp, ShardID: 1, From: 2, To: 1, Term: 1, LogIndex: 1}})
	if !w.hasRoom(1, next) {
		t.Error("a confirmation makes no room")
	}
}

func TestOnlyVotersGetMoreWhileCommitsWait(t *testing.T) {
	now := time.Now()
	p := pace{last: 9, commit: 8, committed: now.Add(-2 * strainTime), at: now, read: now.Add(-time.Second)}
	if !p.strained(now) || p.earn(now, false) != 0 {
		t.Errorf("a replica without a vote may read %d bytes", p.left)
	}
	if p.earn(now, true) != behindBytes {
		t.Errorf("a voter may read only %d bytes", p.left)
	}
	if p.left, p.read = 0, now; !p.inBurst(now) || p.earn(now, true) != 0 {
		t.Error("each answer of a burst gets a new allowance")
	}
}
