package txlog

import (
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// No commit waits for a node that has only replicas without a vote. So its link pauses after it has sent
// entries, and the library queues the next ones. That node then writes, executes and confirms them together,
// and the leader handles one answer instead of dozens.

const (
	// The pause begins with firstGather, and doubles up to gatherTime while each brings more entries. So
	// occasional entries are hardly delayed.
	firstGather = 10 * time.Millisecond
	gatherTime  = 200 * time.Millisecond
	// gatheredMessages is what a pause should collect. The library queues 2,048 for a node, and drops the rest.
	gatheredMessages = 512
	// A batch with gatheredBytes is large enough, and the next may be overdue.
	gatheredBytes = 512 << 10
)

// gathering is what a link knows to choose its pauses.
type gathering struct {
	last   time.Time     // when the library gave it the previous batch
	pause  time.Duration // after that batch
	urgent time.Time     // it gathers nothing until then
	asked  chan struct{} // signals that somebody may wait for the node; capacity 1
}

// pauseAfter returns how long the link should pause after a batch, as the library has queued it.
func (l *link) pauseAfter(messages []raftpb.Message, now time.Time) time.Duration {
	g := &l.gathering
	took, before := min(now.Sub(g.last), gatherTime), g.pause
	if g.last, g.pause = now, 0; l.transport.hasVote(l.node) {
		return 0
	}
	select {
	case <-g.asked:
		g.hurry(now)
	default:
	}
	bytes := 0
	for i := range messages {
		m := &messages[i]
		// The node may have a witness too.
		if m.Type == raftpb.ReadIndexResp || !l.transport.withheld.lacksVote(replicaKey{m.ShardID, m.To}) {
			g.hurry(now)
		}
		for j := range m.Entries {
			bytes += m.Entries[j].SizeUpperLimit()
		}
	}
	if bytes > 0 && bytes < gatheredBytes && !now.Before(g.urgent) {
		g.pause = min(max(firstGather, 2*before), gatherTime, took*gatheredMessages/time.Duration(len(messages)))
	}
	return g.pause
}

func (g *gathering) hurry(now time.Time) { g.urgent = now.Add(promptTime) }

// gather pauses the library's goroutine for this link.
func (l *link) gather(pause time.Duration) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-l.gathering.asked:
		l.gathering.hurry(time.Now()) // what is waited for may not be queued yet
	case <-l.transport.ctx.Done():
	}
}

// wakeForReads ends the pauses for a node that has asked for a read index.
func (t *transport) wakeForReads(from NodeID, messages []raftpb.Message) {
	if slices.ContainsFunc(messages, func(m raftpb.Message) bool { return m.Type == raftpb.ReadIndex }) && !t.hasVote(from) {
		t.wake(func(node NodeID) bool { return node == from })
	}
}

// wakeAll ends all pauses, because a replica has got a vote, or a witness may be asked for its vote.
func (t *transport) wakeAll() { t.wake(func(NodeID) bool { return true }) }

func (t *transport) wake(to func(NodeID) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for l := range t.links {
		if to(l.node) {
			select {
			case l.gathering.asked <- struct{}{}:
			default:
			}
		}
	}
}
