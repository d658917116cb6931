package txlog

import (
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

const (
	// graceWindow is how long, at least, a late node is remembered.
	graceWindow = 30 * time.Second
	// graceFactor: a replica may be silent for this many times the longest recent silence on its node.
	graceFactor = 2
	// maxGrace limits that. A replica that was silent for longer was not late but away. Between
	// distant nodes the library's own timeout is longer.
	maxGrace = 500 * time.Millisecond
	// graceChecks is how often silent replicas are checked per election timeout.
	graceChecks = 4
)

// electionGrace prevents elections while a leader is only late (txlog/RAFT.md). If a replica was
// silent for a while and came back, all replicas on its node get more time. For that time the library
// is given an empty heartbeat in their names. A node that was never late gets no extra time. Nor does
// a replica that stepped down or whose process ended.
//
// A node is late as a whole. If each replica had to be late once itself, a busy cluster would have
// an election after many promotions and handovers.
//
// No election depends on a replica without a vote, and its link is silent on purpose (gather.go).
// Signs to or from it would only wake both nodes.
type electionGrace struct {
	election time.Duration
	exempt   func(*raftpb.Message) bool // reports whether it is to or from a replica without a vote
	noted    chan struct{}              // signals that a replica may need signs; capacity 1

	mu     sync.Mutex
	groups map[uint64]*groupSigns
	nodes  map[NodeID]*lateness
}

// groupSigns has the last signs of life that the replica of a group received from the others.
type groupSigns struct {
	term, self uint64
	others     map[uint64]*sign
}

// sign is a replica's last sign of life.
type sign struct {
	leads bool
	at    time.Time // when it came; zero: none in the present term
	node  *lateness
}

// lateness is how late the replicas of one node have been.
type lateness struct {
	ended time.Time // when its process ended

	silence, past time.Duration // longest silence that ended, since begun and in the window before
	begun         time.Time
}

func newElectionGrace(election time.Duration, exempt func(*raftpb.Message) bool) *electionGrace {
	return &electionGrace{
		election: election, exempt: exempt, noted: make(chan struct{}, 1),
		groups: map[uint64]*groupSigns{}, nodes: map[NodeID]*lateness{},
	}
}

// hear notes the signs of life in the messages from a node.
func (l *electionGrace) hear(from NodeID, messages []raftpb.Message, now time.Time) {
	for i := range messages {
		m := &messages[i]
		if l.exempt(m) { // without l.mu, because the host holds its own lock when it takes that
			continue
		}
		switch m.Type {
		case raftpb.Heartbeat, raftpb.Replicate:
			l.note(from, m, true, now)
		case raftpb.HeartbeatResp, raftpb.ReplicateResp:
			l.note(from, m, false, now)
		case raftpb.RequestPreVote, raftpb.RequestVote:
			l.endGrace(m) // it no longer leads or follows
		}
	}
}

// endGrace ends the signs in the name of a message's sender, until it is heard again.
func (l *electionGrace) endGrace(m *raftpb.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h := l.groups[m.ShardID]; h != nil && h.others[m.From] != nil {
		h.others[m.From].at = time.Time{}
	}
}

func (l *electionGrace) note(from NodeID, m *raftpb.Message, leads bool, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.groups[m.ShardID]
	if h == nil {
		h = &groupSigns{others: map[uint64]*sign{}}
		l.groups[m.ShardID] = h
	}
	if m.Term < h.term {
		return
	}
	if m.Term > h.term {
		for _, s := range h.others {
			s.at = time.Time{}
		}
	}
	h.term, h.self = m.Term, m.To
	s := h.others[m.From]
	if s == nil {
		s = &sign{node: l.latenessOf(from)}
		h.others[m.From] = s
		l.wakeSender() // the node may be late already
	}
	if now.Sub(s.node.ended) < maxGrace {
		return // sent before its process ended
	}
	silence := now.Sub(s.at)
	if s.leads, s.at = leads, now; silence <= l.election/2 || silence > maxGrace {
		return
	}
	s.node.rollWindow(now)
	s.node.silence = max(s.node.silence, silence)
	l.wakeSender()
}

// latenessOf returns a node's record. The caller holds l.mu.
func (l *electionGrace) latenessOf(node NodeID) *lateness {
	if l.nodes[node] == nil {
		l.nodes[node] = &lateness{}
	}
	return l.nodes[node]
}

func (l *electionGrace) wakeSender() {
	select {
	case l.noted <- struct{}{}:
	default:
	}
}

// rollWindow begins a new window if the current one is over.
func (s *lateness) rollWindow(now time.Time) {
	if now.Sub(s.begun) > 2*graceWindow {
		s.silence = 0
	}
	if now.Sub(s.begun) > graceWindow {
		s.past, s.silence, s.begun = s.silence, 0, now
	}
}

// signs returns a sign of life for each replica that has been silent for a while and still has
// extra time. patient is false if no node was late recently.
func (l *electionGrace) signs(now time.Time) (signs []raftpb.Message, patient bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for shard, h := range l.groups {
		for replica, s := range h.others {
			s.node.rollWindow(now)
			may := min(graceFactor*max(s.node.silence, s.node.past), maxGrace)
			patient = patient || may > 0
			if silence := now.Sub(s.at); silence < l.election/graceChecks || silence > may-l.election {
				continue
			}
			m := raftpb.Message{Type: raftpb.HeartbeatResp, ShardID: shard, From: replica, To: h.self, Term: h.term}
			if s.leads {
				m.Type = raftpb.Heartbeat
			}
			signs = append(signs, m)
		}
	}
	return signs, patient
}

// processEnded ends the signs for a node's replicas.
func (l *electionGrace) processEnded(node NodeID, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	gone := l.latenessOf(node)
	gone.ended = now
	for _, h := range l.groups {
		for _, s := range h.others {
			if s.node == gone {
				s.at = time.Time{}
			}
		}
	}
}

// forget drops everything about a group.
func (l *electionGrace) forget(shard uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.groups, shard)
}

// sendSigns gives the library signs of life while any node is late.
func (t *transport) sendSigns() {
	defer t.serving.Done()
	ticker := time.NewTicker(t.grace.election / graceChecks)
	defer ticker.Stop()
	for {
		ticker.Stop()
		select {
		case <-t.grace.noted:
		case <-t.ctx.Done():
			return
		}
		ticker.Reset(t.grace.election / graceChecks)
		for patient := true; patient; {
			select {
			case <-ticker.C:
			case <-t.ctx.Done():
				return
			}
			var signs []raftpb.Message
			if signs, patient = t.grace.signs(time.Now()); len(signs) > 0 {
				t.deliver(t.own(signs...))
			}
		}
	}
}
