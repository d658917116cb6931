package txlog

import (
	"math"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// withVoters returns a registry that knows replicas 1 to 5 of group 1, and which of them vote.
func withVoters(replicas ...uint64) *registry {
	r, voters := newRegistry(), map[uint64]string{}
	for replica := range uint64(5) {
		r.Add(1, replica+1, NodeID(replica+1).target())
	}
	for _, replica := range replicas {
		voters[replica] = NodeID(replica).target()
	}
	r.setVoters(map[uint64]map[uint64]string{1: voters})
	return r
}

// A replica without a vote refuses entries only while applying can make room.
func TestWhenANonVoterRefusesEntries(t *testing.T) {
	var in intake
	cmd := make([]byte, 1<<20)
	write := func(first, last uint64, cmd []byte) {
		for i := first; i <= last; i++ {
			in.wrote(&raftpb.Update{EntriesToSave: []raftpb.Entry{{Index: i, Cmd: cmd}}})
		}
	}
	expect := func(what string, applied, committed uint64, want bool) {
		t.Helper()
		if got := in.refuses(applied, committed); got != want {
			t.Errorf("%s: refuses is %v", what, got)
		}
	}
	write(1, 40, cmd)
	expect("nothing is committed", 0, 0, false)
	expect("all is committed", 0, 40, true)
	expect("a little room", 20, 40, true)
	expect("enough room", 30, 40, false)
	write(41, 80, cmd)
	write(41, 80, nil)
	expect("another leader replaced the large entries", 30, 80, false)
	write(81, 120, cmd)
	expect("full again", 30, 120, true)
	in.wrote(&raftpb.Update{Snapshot: raftpb.Snapshot{Index: 500}})
	expect("a state replaced the log", 30, 500, false)
}

// A leader's library hears nothing that makes it wait for, or send to, a replica that refuses entries.
// After a promotion it needs the answers for majorities.
func TestALeaderLeavesARefusingNonVoterAlone(t *testing.T) {
	c := newCatcher()
	c.take(1, 0, 1)
	refusing := true
	var retained []uint64
	c.refuses = func(replicaKey) (bool, bool) { return true, refusing }
	report := func(voters ...uint64) []raftpb.Message {
		c.leader.votes = withVoters(voters...).votes
		said := []raftpb.Message{{Type: raftpb.RateLimit, ShardID: 1, From: 4, To: 1, Term: 2, Hint: 2 * MaxInMemoryBytes}}
		c.sent(said)
		c.leader.heard(said)
		return c.leader.dropRefusals(said, func(_, from uint64) { retained = append(retained, from) })
	}
	if heard := report(1); len(heard) != 0 || !c.leader.hasRoom(1, 2) {
		t.Errorf("the library gets %v, or no entries after which it would wait", heard)
	}
	if heard := report(1, 4); len(heard) != 1 || c.leader.hasRoom(1, 2) {
		t.Errorf("after a promotion the library gets %v, or reads for a full replica", heard)
	}
	refusing = false
	if heard := report(1); len(heard) != 1 || heard[0].Type != raftpb.HeartbeatResp || heard[0].Hint != 0 {
		t.Errorf("the replica has room, and the library gets %v", heard)
	}
	if len(retained) != 1 || retained[0] != 2 {
		t.Errorf("the log is retained from %v, want once from entry 2", retained)
	}
}

func TestNothingIsCountedForAStoppedReplica(t *testing.T) {
	c := newCatcher()
	c.applied = math.MaxUint64
	c.received([]raftpb.Message{{Type: raftpb.Replicate, ShardID: 1, To: 4, Commit: 9, Entries: []raftpb.Entry{{Index: 1}}}})
	if len(c.behind) > 0 {
		t.Error("entries are counted that nobody will apply")
	}
}

func TestAWitnessDoesNotWaitForANonVoter(t *testing.T) {
	w, now := newWithholding(time.Second), time.Now()
	m := raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: 2, Term: 4, Entries: []raftpb.Entry{{Index: 10}}}
	w.sent(&m)
	w.wrote([]raftpb.Update{{ShardID: 1, ReplicaID: 1, EntriesToSave: m.Entries}})
	m.To = 3
	if w.votes = withVoters(1).votes; !w.maySend(&heldBack{message: m, since: now}, now) {
		t.Error("the witness waits for a copy without a vote")
	}
	if w.votes = withVoters(1, 2).votes; w.maySend(&heldBack{message: m, since: now}, now) {
		t.Error("the witness doesn't wait for the copy after its promotion")
	}
}

func TestNonVotersDelayNoElection(t *testing.T) {
	if rank := withVoters(1, 4, 5).rank(1, 5, 1); rank != 1 {
		t.Errorf("replica 5 lets %d others go first, want only replica 4", rank)
	}
}
