package txlog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

func TestOnlyAnIdleGroupWritesItsCommitIndexAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := &counted{}
		s := wrap(inner)
		s.late = newLateCommits()
		go s.late.run(s, func(err error) { t.Error(err) })
		save := func(u []raftpb.Update) {
			if err := s.SaveRaftState(u, 1); err != nil {
				t.Error(err)
			}
		}
		const entries = 20
		for i := uint64(1); i <= entries; i++ {
			<-time.After(commitDelay * 9 / 10)
			save(update(raftpb.State{Term: 1, Commit: i - 1}, i))
			save(update(raftpb.State{Term: 1, Commit: i}))
		}
		<-time.After(2 * commitDelay)
		s.late.close()
		if inner.writes != entries+1 || inner.state.Commit != entries {
			t.Errorf("%d entries took %d writes, and the commit index on disk is %d", entries, inner.writes, inner.state.Commit)
		}
	})
}
