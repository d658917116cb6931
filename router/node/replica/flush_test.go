package replica

import "testing"

// alwaysDue is a state that needs a flush again at once.
type alwaysDue struct{ flushes int }

func (*alwaysDue) IsFlushDue() bool { return true }
func (s *alwaysDue) FlushWhenDue()  { s.flushes++ }

func TestReplicasFlushInTurn(t *testing.T) {
	for replicas, mostAtOnce := range map[int]int{1: 1, 16: 1, 100: 5} {
		var turns flushTurns
		states, all := make([]alwaysDue, replicas), make([]flusher, replicas)
		for i := range states {
			all[i] = &states[i]
		}
		for range longestFlushWait {
			turns.poll(all, 2)
		}
		flushes := 0
		for i, s := range states {
			flushes += s.flushes
			if s.flushes == 0 {
				t.Errorf("replica %d of %d has had no turn", i, replicas)
			}
		}
		if flushes > mostAtOnce*longestFlushWait {
			t.Errorf("%d replicas flush %d times in %d polls", replicas, flushes, longestFlushWait)
		}
	}
}
