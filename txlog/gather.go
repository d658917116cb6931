package txlog

import (
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// No commit waits for a node that votes in no group. So its link pauses after it has sent entries, and
// the library queues the next ones. That node then writes, executes and confirms them together, and
// the leader handles one answer instead of dozens. The first entry after a quiet time isn't delayed.

const (
	// gatherTime is the pause. The library queues 2,048 messages for a node.
	gatherTime = 50 * time.Millisecond
	// A batch with gatheredMessages or gatheredBytes is large enough, and the next may be overdue.
	gatheredMessages = 512
	gatheredBytes    = 512 << 10
	// witnessMemory is how long a node counts as a witness after it was sent entries for one.
	witnessMemory = time.Hour
)

// gathers reports whether the link should pause after a batch.
func (l *link) gathers(messages []raftpb.Message, now time.Time) bool {
	if l.transport.hasVote(l.node) {
		return false
	}
	bytes := 0
	for i := range messages {
		switch m := &messages[i]; {
		case m.Type == raftpb.ReadIndexResp:
			l.urgent = later(l.urgent, now.Add(promptTime)) // readers wait there
		case slices.ContainsFunc(m.Entries, func(e raftpb.Entry) bool { return e.Type == raftpb.MetadataEntry }):
			l.urgent = now.Add(witnessMemory)
		default:
			for j := range m.Entries {
				bytes += m.Entries[j].SizeUpperLimit()
			}
		}
	}
	return bytes > 0 && bytes < gatheredBytes && len(messages) < gatheredMessages && now.After(l.urgent)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// gather pauses the library's goroutine for this link.
func (l *link) gather() {
	timer := time.NewTimer(gatherTime)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-l.transport.ctx.Done():
	}
}
