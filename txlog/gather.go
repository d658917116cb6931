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
	// gatherTime is the longest pause.
	gatherTime = 200 * time.Millisecond
	// gatheredMessages is what a pause should collect. The library queues 2,048 for a node, and drops the rest.
	gatheredMessages = 512
	// A batch with gatheredBytes is large enough, and the next may be overdue.
	gatheredBytes = 512 << 10
	// witnessMemory is how long a node counts as a witness after it was sent entries for one.
	witnessMemory = time.Hour
)

// gathering is what a link knows to choose its pauses.
type gathering struct {
	last   time.Time     // when the library gave it the previous batch
	urgent time.Time     // it gathers nothing until then
	asked  chan struct{} // signals that a reader waits at the node; capacity 1
}

// pauseAfter returns how long the link should pause after a batch, as the library has queued it.
func (l *link) pauseAfter(messages []raftpb.Message, now time.Time) time.Duration {
	g := &l.gathering
	took := min(now.Sub(g.last), gatherTime)
	if g.last = now; l.transport.hasVote(l.node) {
		return 0
	}
	bytes := 0
	for i := range messages {
		m := &messages[i]
		has := func(kind raftpb.EntryType) bool {
			return slices.ContainsFunc(m.Entries, func(e raftpb.Entry) bool { return e.Type == kind })
		}
		switch {
		case has(raftpb.MetadataEntry):
			g.urgent = now.Add(witnessMemory)
		// A change of members may give the node a vote, and a pause would then start an election.
		case m.Type == raftpb.ReadIndexResp, has(raftpb.ConfigChangeEntry):
			g.hurry(now)
		default:
			for j := range m.Entries {
				bytes += m.Entries[j].SizeUpperLimit()
			}
		}
	}
	if bytes == 0 || bytes >= gatheredBytes || now.Before(g.urgent) {
		return 0
	}
	return min(gatherTime, took*gatheredMessages/time.Duration(len(messages)))
}

func (g *gathering) hurry(now time.Time) {
	if until := now.Add(promptTime); until.After(g.urgent) {
		g.urgent = until
	}
}

// gather pauses the library's goroutine for this link.
func (l *link) gather(pause time.Duration) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-l.gathering.asked:
		l.gathering.hurry(time.Now()) // the answer isn't queued yet
	case <-l.transport.ctx.Done():
	}
}

// wakeForReads ends the pause of the links to a node that has asked for a read index.
func (t *transport) wakeForReads(from NodeID, messages []raftpb.Message) {
	if !slices.ContainsFunc(messages, func(m raftpb.Message) bool { return m.Type == raftpb.ReadIndex }) || t.hasVote(from) {
		return
	}
	for _, l := range t.linksTo(from) {
		select {
		case l.gathering.asked <- struct{}{}:
		default:
		}
	}
}
