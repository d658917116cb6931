package txlog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"lockstep/txlog/testkit/wait"
)

func TestARemovedReplicaGetsNoHeartbeats(t *testing.T) {
	r := withVoters(1)
	r.Remove(1, 2)
	r.Add(1, 2, NodeID(2).target()) // a late message
	r.setVoters(r.voters)
	if got := r.others(1); len(got) != 3 || got[2] != 0 {
		t.Errorf("heartbeats go to %v", got)
	}
}

// One goroutine sends the heartbeats to all nodes.
func TestAHeartbeatDoesNotWaitForADial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := &link{hasty: true, dialing: make(chan struct{})}, time.Now()
		if l.connection(); time.Since(began) > 0 {
			t.Errorf("it waits %v", time.Since(began))
		}
	})
}

func TestWhichGroupsGetHeartbeatsByTheClock(t *testing.T) {
	for name, c := range map[string]struct {
		voters []uint64
		leader LeaderEvent
		sent   bool
	}{
		"the only voter":        {[]uint64{1}, LeaderEvent{Term: 4, Self: true}, true},
		"one of two voters":     {[]uint64{1, 2}, LeaderEvent{Term: 4, Self: true}, false},
		"a follower":            {[]uint64{2}, LeaderEvent{Term: 4}, false},
		"a leader of last term": {[]uint64{1}, LeaderEvent{Term: 3, Self: true}, false},
	} {
		g := &Group{id: 1, replica: 1, leaders: &leaderFeed{now: c.leader}}
		h := &Host{registry: withVoters(c.voters...), store: wrap(nil), groups: map[uint64]*Group{1: g}}
		h.store.prepareUpdate(&update(raftpb.State{Term: 4, Commit: 8})[0])
		h.store.prepareUpdate(&update(raftpb.State{Term: 4, Commit: 9})[0]) // held back
		beats := h.loneBeats()
		if (len(beats) > 0) != c.sent || c.sent && (beats[0].Term != 4 || beats[0].Commit != 9) {
			t.Errorf("%s sends %v", name, beats)
		}
	}
}

// The leader doesn't know yet that replica 2 was promoted. Replica 4 is a witness.
func TestVotersDropTheTransportsHeartbeats(t *testing.T) {
	leader := &transport{transportFactory: transportFactory{others: withVoters(1).others, withheld: newWithholding(time.Second)}}
	beats := leader.toOthers([]raftpb.Message{{ShardID: 1, From: 1, Term: 4}})
	for replica, want := range map[uint64]int{2: 1, 3: 2, 4: 1} {
		h := &Host{registry: withVoters(1, 2)}
		h.groups = map[uint64]*Group{1: {host: h, id: 1, replica: replica, joinedNonVoting: replica != 4}}
		library := raftpb.Message{Type: raftpb.Heartbeat, ShardID: 1, From: 1, To: replica, Term: 4}
		if got := delivered(t, h, append(beats[NodeID(replica)], library)); got != want {
			t.Errorf("replica %d takes %d heartbeats, want %d", replica, got, want)
		}
	}
}

// Replica 2 is behind, 3 is ahead of the commit index, and 4 has confirmed entries of an earlier leader.
func TestInventedHeartbeatsCommitOnlyWhatWasConfirmed(t *testing.T) {
	leader := &transport{transportFactory: transportFactory{others: withVoters(1).others, withheld: newWithholding(time.Second)}}
	leader.withheld.heard([]raftpb.Message{
		{Type: raftpb.ReplicateResp, ShardID: 1, From: 2, Term: 4, LogIndex: 5},
		{Type: raftpb.ReplicateResp, ShardID: 1, From: 2, Term: 4, LogIndex: 7, Reject: true},
		{Type: raftpb.ReplicateResp, ShardID: 1, From: 3, Term: 4, LogIndex: 9},
		{Type: raftpb.ReplicateResp, ShardID: 1, From: 4, Term: 3, LogIndex: 9},
	})
	beats := leader.toOthers([]raftpb.Message{{ShardID: 1, From: 1, Term: 4, Commit: 8, Hint: 77}})
	for node, want := range map[NodeID]uint64{2: 5, 3: 8, 4: 0} {
		if m := beats[node][0]; m.Commit != want || m.Hint != 0 {
			t.Errorf("replica %d gets commit %d and read %d, want commit %d and no read", m.To, m.Commit, m.Hint, want)
		}
	}
}

// delivered sends messages to a host's transport, and returns how many the library gets.
func delivered(t *testing.T, h *Host, messages []raftpb.Message) int {
	const service = 9
	networks, count := twoNetworks(t), make(chan int, 1)
	receiver := &transport{messages: func(batch raftpb.MessageBatch) { count <- len(batch.Requests) }, transportFactory: transportFactory{
		nonVoter: h.nonVoter, dropFenced: h.dropFenced, catchUp: newCatchUp(h.applied), withheld: newWithholding(time.Second), grace: newElectionGrace(time.Second, allVote),
	}}
	networks[1].Handle(service, receiver.receiveMessages)
	conn, err := networks[0].Dial(t.Context(), 2, service)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	new(link).write(conn, receiver.own(messages...))
	select {
	case n := <-count:
		return n
	case <-time.After(wait.Patience):
		return 0
	}
}
