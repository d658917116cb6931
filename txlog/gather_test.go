package txlog

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// toReplica returns a message to a replica of hostOf. It has an entry unless bytes is 0.
func toReplica(replica uint64, kind raftpb.MessageType, bytes int) []raftpb.Message {
	m := raftpb.Message{Type: kind, ShardID: 1, To: replica}
	if bytes > 0 {
		m.Entries = []raftpb.Entry{{Cmd: make([]byte, bytes)}}
	}
	return []raftpb.Message{m}
}

// linkTo returns a link to node 2, which has a voter with data or not.
func linkTo(t *testing.T, votes bool) *link {
	factory := transportFactory{hasVote: func(NodeID) bool { return votes }, withheld: hostOf(1).withheld}
	l, err := (&transport{ctx: t.Context(), links: map[*link]struct{}{}, transportFactory: factory}).GetConnection(t.Context(), NodeID(2).target())
	if err != nil {
		t.Fatal(err)
	}
	return l.(*link)
}

func TestOnlyLinksThatNobodyWaitsForGather(t *testing.T) {
	small, began := toReplica(3, raftpb.Replicate, 100), time.Now()
	for _, test := range []struct {
		what   string
		votes  bool
		before []raftpb.Message
		after  time.Duration
		batch  []raftpb.Message
		want   time.Duration
	}{
		{what: "a standby", after: time.Hour, batch: small, want: firstGather},
		{what: "a node that votes in any group", votes: true, after: time.Second, batch: small},
		{what: "heartbeats", after: time.Second, batch: toReplica(3, raftpb.Heartbeat, 0)},
		{what: "a replica that catches up", after: time.Second, batch: toReplica(3, raftpb.Replicate, gatheredBytes)},
		{what: "an idle witness", before: toReplica(4, raftpb.Heartbeat, 0), after: gatherTime, batch: small},
		{what: "an idle replica that has got only a state", before: toReplica(5, raftpb.Heartbeat, 0), after: gatherTime, batch: small, want: firstGather},
		{what: "a witness in an election", before: toReplica(4, raftpb.RequestPreVote, 0), after: gatherTime, batch: small},
		{what: "readers", before: toReplica(3, raftpb.ReadIndexResp, 0), after: gatherTime, batch: small},
		{what: "readers that have left", before: toReplica(3, raftpb.ReadIndexResp, 0), after: 2 * promptTime, batch: small, want: firstGather},
		{what: "a rate that would fill the queue", after: 4 * time.Millisecond, batch: slices.Repeat(small, 2*gatheredMessages), want: 2 * time.Millisecond},
	} {
		l := linkTo(t, test.votes)
		l.transport.withheld.sentChunk(&raftpb.Chunk{ShardID: 1, ReplicaID: 4, Witness: true})
		l.transport.withheld.sentChunk(&raftpb.Chunk{ShardID: 1, ReplicaID: 5})
		l.pauseAfter(test.before, began)
		if got := l.pauseAfter(test.batch, began.Add(test.after)); got != test.want {
			t.Errorf("%s: the pause is %v, want %v", test.what, got, test.want)
		}
	}
}

func TestThePauseGrowsOnlyWhileEntriesKeepComing(t *testing.T) {
	l, now := linkTo(t, false), time.Now()
	var got []int64
	for _, bytes := range []int{1, 1, 1, 1, 1, 1, 1, 0, 1} {
		pause := l.pauseAfter(toReplica(3, raftpb.Replicate, bytes), now)
		got, now = append(got, pause.Milliseconds()), now.Add(pause+time.Millisecond)
	}
	if want := []int64{10, 20, 40, 80, 160, 200, 200, 0, 10}; !slices.Equal(got, want) {
		t.Errorf("the pauses are %v ms, want %v", got, want)
	}
}

func TestAReadOrAnElectionEndsThePause(t *testing.T) {
	for what, happen := range map[string]func(*transport){
		"a read": func(to *transport) { to.wakeForReads(2, []raftpb.Message{{Type: raftpb.ReadIndex}}) },
		"an election": func(to *transport) {
			h := hostOf(1)
			h.transport, h.groups[1].leaders = to, newLeaderFeed()
			defer h.groups[1].leaders.close()
			(*leaderListener)(h).LeaderUpdated(raftio.LeaderInfo{ShardID: 1, ReplicaID: 1, Term: 2})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, began := linkTo(t, false), time.Now()
			time.AfterFunc(time.Millisecond, func() { l.transport.wakeForReads(2, []raftpb.Message{{Type: raftpb.HeartbeatResp}}) })
			time.AfterFunc(2*time.Millisecond, func() { l.transport.wakeForReads(3, []raftpb.Message{{Type: raftpb.ReadIndex}}) })
			time.AfterFunc(3*time.Millisecond, func() { happen(l.transport) })
			if l.gather(gatherTime); time.Since(began) != 3*time.Millisecond {
				t.Errorf("with %s, the pause takes %v", what, time.Since(began))
			}
			if pause := l.pauseAfter(toReplica(3, raftpb.Replicate, 100), time.Now()); pause != 0 {
				t.Errorf("after %s, the next pause is %v", what, pause)
			}
		})
	}
}
