package txlog

import (
	"fmt"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

func TestNoticesOfABusyGroupAreDropped(t *testing.T) {
	entry := func(index uint64, kind raftpb.EntryType) raftpb.Message {
		return raftpb.Message{Type: raftpb.Replicate, LogIndex: index - 1, Commit: index - 1, Entries: []raftpb.Entry{{Index: index, Type: kind}}}
	}
	usual := func(index uint64) raftpb.Message { return entry(index, raftpb.ApplicationEntry) }
	notice := func(index uint64) raftpb.Message {
		return raftpb.Message{Type: raftpb.Replicate, LogIndex: index, Commit: index}
	}
	behind := usual(6)
	behind.Commit = 9
	read := raftpb.Message{Type: raftpb.ReadIndexResp}
	l := &link{transport: &transport{transportFactory: transportFactory{heartbeat: busyGap}}, notices: map[replicaKey]*notices{}}
	now := time.Now()
	for _, step := range []struct {
		why   string
		after time.Duration
		m     raftpb.Message
		want  string
	}{
		{"", 0, usual(1), "entry/0 "},
		{"the group isn't busy", 0, notice(1), "commit 1 "},
		{"the group is busy", time.Millisecond, usual(2), "entry/0 "},
		{"the group is busy", 0, notice(2), ""},
		{"it looks for lost entries", 0, notice(2), "commit 2 "},
		{"", 9 * time.Millisecond, usual(3), "entry/0 "},
		{"", 9 * time.Millisecond, usual(4), "entry/0 "},
		{"it may get no heartbeats", 9 * time.Millisecond, usual(5), "entry/4 "},
		{"it is behind", 0, behind, "entry/9 "},
		{"it is behind", 0, raftpb.Message{Type: raftpb.Replicate, LogIndex: 6, Commit: 10}, "commit 10 "},
		{"", 0, usual(11), "entry/0 "},
		{"a reader waits for what was left out", 0, read, "read commit 10 "},
		{"it was sent already", 0, read, "read "},
		{"there are readers", time.Millisecond, usual(12), "entry/11 "},
		{"there are readers", 0, notice(12), "commit 12 "},
		{"", promptTime, usual(13), "entry/12 "},
		{"", time.Millisecond, usual(14), "entry/0 "},
		{"the readers have gone", 0, notice(14), ""},
		{"a reader waits for the dropped notice", 0, read, "read commit 14 "},
		{"", promptTime, usual(15), "entry/14 "},
		{"the members change", time.Millisecond, entry(16, raftpb.ConfigChangeEntry), "entry/15 "},
		{"the members change", 0, notice(16), "commit 16 "},
	} {
		now = now.Add(step.after)
		got := ""
		for _, m := range l.dropNotices([]raftpb.Message{step.m}, now) {
			switch {
			case m.Type == raftpb.ReadIndexResp:
				got += "read "
			case len(m.Entries) > 0:
				got += fmt.Sprint("entry/", m.Commit, " ")
			default:
				got += fmt.Sprint("commit ", m.Commit, " ")
			}
		}
		if got != step.want {
			t.Errorf("%s %d: sent %q, want %q: %s", step.m.Type, step.m.LogIndex, got, step.want, step.why)
		}
	}
}

// Hurried returns when Hurry last asked the leader.
func (g *Group) Hurried() time.Duration { return time.Duration(g.hurried.Load()) }
