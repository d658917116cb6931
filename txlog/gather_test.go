package txlog

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

func TestOnlyLinksThatNobodyWaitsForGather(t *testing.T) {
	entries := func(kind raftpb.EntryType, bytes int) []raftpb.Message {
		return []raftpb.Message{{Type: raftpb.Replicate, Entries: []raftpb.Entry{{Type: kind, Cmd: make([]byte, bytes)}}}}
	}
	small, began := entries(raftpb.EncodedEntry, 100), time.Now()
	for _, test := range []struct {
		what   string
		votes  bool
		before []raftpb.Message
		after  time.Duration
		batch  []raftpb.Message
		want   bool
	}{
		{what: "a standby", batch: small, want: true},
		{what: "a node that votes in any group", votes: true, batch: small},
		{what: "heartbeats", batch: []raftpb.Message{{Type: raftpb.Heartbeat}}},
		{what: "a replica that catches up", batch: entries(raftpb.EncodedEntry, gatheredBytes)},
		{what: "a witness", before: entries(raftpb.MetadataEntry, 0), after: time.Minute, batch: small},
		{what: "readers", before: []raftpb.Message{{Type: raftpb.ReadIndexResp}}, batch: small},
		{what: "readers that have left", before: []raftpb.Message{{Type: raftpb.ReadIndexResp}}, after: 2 * promptTime, batch: small, want: true},
	} {
		l := &link{transport: &transport{transportFactory: transportFactory{hasVote: func(NodeID) bool { return test.votes }}}}
		l.gathers(test.before, began)
		if got := l.gathers(test.batch, began.Add(test.after)); got != test.want {
			t.Errorf("%s: gathers is %v", test.what, got)
		}
	}
}
