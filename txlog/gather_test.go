package txlog

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

func replicating(kind raftpb.EntryType, bytes int) []raftpb.Message {
	return []raftpb.Message{{Type: raftpb.Replicate, Entries: []raftpb.Entry{{Type: kind, Cmd: make([]byte, bytes)}}}}
}

// linkTo returns a link to node 2, which has a vote or not.
func linkTo(t *testing.T, votes bool) *link {
	l, err := (&transport{ctx: t.Context(), links: map[*link]struct{}{}, transportFactory: transportFactory{hasVote: func(NodeID) bool { return votes }}}).
		GetConnection(t.Context(), NodeID(2).target())
	if err != nil {
		t.Fatal(err)
	}
	return l.(*link)
}

func TestOnlyLinksThatNobodyWaitsForGather(t *testing.T) {
	small, began := replicating(raftpb.EncodedEntry, 100), time.Now()
	for _, test := range []struct {
		what   string
		votes  bool
		before []raftpb.Message
		after  time.Duration
		batch  []raftpb.Message
		want   time.Duration
	}{
		{what: "a standby", after: time.Hour, batch: small, want: gatherTime},
		{what: "a node that votes in any group", votes: true, after: time.Second, batch: small},
		{what: "heartbeats", after: time.Second, batch: []raftpb.Message{{Type: raftpb.Heartbeat}}},
		{what: "a replica that catches up", after: time.Second, batch: replicating(raftpb.EncodedEntry, gatheredBytes)},
		{what: "a witness", before: replicating(raftpb.MetadataEntry, 0), after: time.Minute, batch: small},
		{what: "a node that may get a vote", before: replicating(raftpb.ConfigChangeEntry, 10), after: gatherTime, batch: small},
		{what: "readers", before: []raftpb.Message{{Type: raftpb.ReadIndexResp}}, after: gatherTime, batch: small},
		{what: "readers that have left", before: []raftpb.Message{{Type: raftpb.ReadIndexResp}}, after: 2 * promptTime, batch: small, want: gatherTime},
		{what: "a rate that would fill the queue", after: 40 * time.Millisecond, batch: slices.Repeat(small, 2*gatheredMessages), want: 20 * time.Millisecond},
	} {
		l := linkTo(t, test.votes)
		l.pauseAfter(test.before, began)
		if got := l.pauseAfter(test.batch, began.Add(test.after)); got != test.want {
			t.Errorf("%s: the pause is %v, want %v", test.what, got, test.want)
		}
	}
}

func TestAReadEndsThePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := linkTo(t, false), time.Now()
		time.AfterFunc(time.Millisecond, func() { l.transport.wakeForReads(2, []raftpb.Message{{Type: raftpb.HeartbeatResp}}) })
		time.AfterFunc(2*time.Millisecond, func() { l.transport.wakeForReads(3, []raftpb.Message{{Type: raftpb.ReadIndex}}) })
		time.AfterFunc(3*time.Millisecond, func() { l.transport.wakeForReads(2, []raftpb.Message{{Type: raftpb.ReadIndex}}) })
		if l.gather(gatherTime); time.Since(began) != 3*time.Millisecond {
			t.Errorf("the pause took %v", time.Since(began))
		}
		if pause := l.pauseAfter(replicating(raftpb.EncodedEntry, 100), time.Now()); pause != 0 {
			t.Errorf("the answer waits for another %v", pause)
		}
	})
}
