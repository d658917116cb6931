package txlog

import (
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// A notice is a message that only tells a follower the new commit index. The link drops the notices of a
// busy group, and takes the commit index out of its entries too, unless a reader waits at the follower.
// Heartbeats still have it. See txlog/RAFT.md.

const (
	// busyGap is the longest time between two entries of a busy group. Notices are never dropped if
	// heartbeats are further apart, so it also limits how much later a follower learns of a commit. Only a
	// replica without a vote may wait longer: its link pauses (gather.go), and it gets fewer heartbeats.
	busyGap = 10 * time.Millisecond
	// A follower gets all notices for promptTime after it has asked for a read index. While readers wait
	// there, it asks every hurryEvery.
	promptTime = time.Second
	hurryEvery = promptTime / 4
)

// notices is what a link knows about one follower.
type notices struct {
	commit  uint64         // the highest one in the library's messages
	entries time.Time      // when it was last sent entries
	busy    bool           // those came soon after the ones before
	told    time.Time      // when entries last came with the commit index
	prompt  time.Time      // it gets all notices until then
	dropped raftpb.Message // the last notice, if nothing has replaced it; otherwise Commit is 0
}

// dropNotices removes the notices that nobody waits for, and adds those that somebody now does.
func (l *link) dropNotices(messages []raftpb.Message, now time.Time) []raftpb.Message {
	if l.transport.heartbeat > busyGap {
		return messages
	}
	var late []raftpb.Message
	for i := 0; i < len(messages); i++ {
		m := &messages[i]
		if m.Type != raftpb.Replicate && m.Type != raftpb.ReadIndexResp {
			continue
		}
		key := replicaKey{m.ShardID, m.To}
		n := l.notices[key]
		if n == nil {
			n = &notices{}
			l.notices[key] = n
		}
		if m.Type == raftpb.ReadIndexResp {
			if n.prompt = now.Add(promptTime); n.dropped.Commit != 0 && n.dropped.Term == m.Term {
				late = append(late, n.dropped)
			}
			n.dropped = raftpb.Message{}
		} else if n.drops(m, now) {
			messages = slices.Delete(messages, i, i+1)
			i--
		}
	}
	if late != nil {
		return slices.Concat(messages, late) // after their entries; the library still uses the spare capacity
	}
	return messages
}

// drops may take the commit index out of a Replicate message, and reports whether all of it may be dropped.
// An empty one without a new commit index is no notice: it finds out whether entries were lost, or
// whether a follower that is behind has room.
func (n *notices) drops(m *raftpb.Message, now time.Time) bool {
	news := m.Commit > n.commit
	n.commit, n.dropped = m.Commit, raftpb.Message{}
	if len(m.Entries) > 0 {
		n.entries, n.busy = now, now.Sub(n.entries) < busyGap
		// Safety depends on this: a follower must know that one change of members is committed before it gets the
		// next, or it could stand for election among members that are two changes old.
		if changesMembers(m.Entries) {
			n.prompt = now.Add(promptTime)
		}
		// A follower that is behind needs the index to see that (catchup.go), and one without heartbeats to get on.
		if n.unhurried(now) && m.Commit <= m.LogIndex && now.Sub(n.told) < 2*busyGap {
			n.dropped, m.Commit = *m, 0
			n.dropped.Entries = nil
		} else {
			n.told = now
		}
		return false
	}
	if !news || m.Commit > m.LogIndex || !n.unhurried(now) {
		return false
	}
	n.dropped = *m
	return true
}

// unhurried reports whether the follower may learn of commits later. A commit that took very long has
// been waited for enough, and the group may be about to count as idle.
func (n *notices) unhurried(now time.Time) bool {
	return n.busy && now.After(n.prompt) && now.Sub(n.entries) < idleAfter/2
}

// Hurry says that somebody waits for this replica to apply more entries. A follower of a busy group then
// asks its leader to report each commit at once. It doesn't block.
func (g *Group) Hurry() {
	now := time.Since(g.host.transport.began)
	last := g.hurried.Load()
	if now-time.Duration(last) < hurryEvery || now-time.Duration(g.machine.appliedAt.Load()) > promptTime || g.leaders.current().Self {
		return
	}
	if g.hurried.CompareAndSwap(last, int64(now)) {
		_, _ = g.host.nh.ReadIndex(g.id, promptTime) // if it fails, heartbeats still bring the commits
	}
}
