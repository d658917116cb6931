package replica

import (
	"runtime"
	"slices"
	"time"
)

// flushPoll is how often replicas check whether a flush is due.
const flushPoll = 200 * time.Millisecond

// FlushLoop flushes replicas regularly, which limits the replay after a crash. It also divides
// their memory, and ends with the node.
func (rs *Set) FlushLoop() {
	tick := time.NewTicker(flushPoll)
	defer tick.Stop()
	var turns flushTurns
	for {
		select {
		case <-tick.C:
			all := rs.All()
			states := make([]flusher, 0, len(all))
			for _, c := range all {
				if c.mayFlush() {
					states = append(states, c.State)
				}
			}
			if len(states) < len(all) {
				turns = flushTurns{} // some that wait may have to be left out
			}
			turns.poll(states, runtime.GOMAXPROCS(0))
			rs.shareRows(all)
		case <-rs.Self.Ctx.Done():
			return
		}
	}
}

// flusher is implemented by partition.Partition.
type flusher interface {
	IsFlushDue() bool
	FlushWhenDue()
}

// flushTurns lets replicas flush in the order in which they became due. Groups that began to work together
// would otherwise always flush together, and their clients would wait for all those flushes.
type flushTurns struct {
	waiting []flusher
}

// poll starts the next flushes.
func (t *flushTurns) poll(all []flusher, cores int) {
	t.waiting = slices.DeleteFunc(t.waiting, func(f flusher) bool { return !f.IsFlushDue() })
	for _, f := range all {
		if f.IsFlushDue() && !slices.Contains(t.waiting, f) {
			t.waiting = append(t.waiting, f)
		}
	}
	count := min(flushesPerPoll(len(all), cores), len(t.waiting))
	for _, f := range t.waiting[:count] {
		f.FlushWhenDue()
	}
	t.waiting = slices.Delete(t.waiting, 0, count)
}

// longestFlushWait is the number of polls within which every replica has its turn.
const longestFlushWait = 25

// flushesPerPoll also keeps up with busy groups: each core makes at most one flush due in a second.
func flushesPerPoll(replicas, cores int) int {
	return max(1+replicas/longestFlushWait, cores/2)
}
