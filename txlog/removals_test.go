package txlog

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// removingLeader is the log store and the link of replica 1, which leads in term 2 and has committed entry 4.
type removingLeader struct {
	t     *testing.T
	disk  counted
	store *logStore
	link  *link
}

func newRemovingLeader(t *testing.T) *removingLeader {
	r := &removingLeader{t: t, link: linkTo(t, true)}
	r.link.closed = true // the test releases the messages
	r.store = wrap(&r.disk)
	r.store.wrote = r.link.transport.withheld.wrote
	r.commit(4)
	return r
}

func (r *removingLeader) save(u raftpb.Update) {
	u.ShardID, u.ReplicaID = 1, 1
	if err := r.store.SaveRaftState([]raftpb.Update{u}, 1); err != nil {
		r.t.Fatal(err)
	}
}

func (r *removingLeader) add(entries ...raftpb.Entry) { r.save(raftpb.Update{EntriesToSave: entries}) }

// commit passes no entries to apply, like the library while the state is busy.
func (r *removingLeader) commit(index uint64) {
	r.save(raftpb.Update{State: raftpb.State{Term: 2, Vote: 1, Commit: index}})
}

// tells reports whether a notice leaves at once.
func (r *removingLeader) tells(to, commit uint64) bool {
	batch := raftpb.MessageBatch{Requests: []raftpb.Message{{Type: raftpb.Replicate, ShardID: 1, From: 1, To: to, Term: 2, LogIndex: commit, Commit: commit}}}
	r.link.withhold(&batch)
	return len(batch.Requests) == 1
}

func (r *removingLeader) releasable() int {
	ready, _, _, _ := r.link.transport.withheld.take(r.link.held, time.Time{})
	return len(ready)
}

func removalOf(replica, index uint64) raftpb.Entry {
	change := raftpb.ConfigChange{Type: raftpb.RemoveNode, ReplicaID: replica}
	return raftpb.Entry{Type: raftpb.ConfigChangeEntry, Index: index, Cmd: raftpb.MustMarshal(&change)}
}

// The library sends a notice, then saves, then sends heartbeats. Neither may tell replica 2 of its
// removal while a crash could make the leader forget it.
func TestAVoterLearnsOfItsRemovalOnlyAfterTheLeadersDisk(t *testing.T) {
	for name, writes := range map[string][][]raftpb.Entry{
		"a new removal":                     {{{Index: 5}, removalOf(2, 6), {Index: 7}}},
		"entries from before a restart":     {{{Index: 7}}},
		"some of which were replaced since": {{{Index: 10}}, {{Index: 7}}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRemovingLeader(t)
			for _, entries := range writes {
				r.add(entries...)
			}
			if !r.tells(2, 4) {
				t.Error("a commit before the removal waits")
			}
			if r.tells(2, 7) || r.releasable() != 0 {
				t.Errorf("the voter learns of its removal while the commit index on disk is %d", r.disk.state.Commit)
			}
			if r.commit(7); r.disk.state.Commit != 7 {
				t.Errorf("heartbeats tell of the removal while the commit index on disk is %d", r.disk.state.Commit)
			}
			if r.releasable() != 1 {
				t.Error("the notice is not sent after the write")
			}
		})
	}
}

// A leader that removes itself is about to stop, so the others must hear of it at once.
func TestOnlyTheRemovedReplicaWaits(t *testing.T) {
	r := newRemovingLeader(t)
	r.add(removalOf(1, 5), raftpb.Entry{Index: 6})
	if !r.tells(2, 5) {
		t.Error("a replica that stays waits")
	}
	r.commit(5)
	if r.commit(6); r.disk.state.Commit != 5 {
		t.Errorf("the commit index on disk is %d, want that of the removal", r.disk.state.Commit)
	}
}
