package router

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/api"
)

// contention advises clients when to retry after a failed `expect`.
//
// If several clients read the same version of a row, the first one wins and the others get a
// conflict. If they all retried at once, all but one would lose again. So each conflict books the
// row's next free turn. Turns are one transaction latency apart; twice that distance avoids few
// additional conflicts and leaves the row idle. Turns aren't enforced.
//
// The advice is local to one router and is not part of any outcome or state. Each router estimates
// its share of the group's traffic and leaves turns free for the others.
type contention struct {
	seed     maphash.Seed
	took     atomic.Int64 // moving median of transaction latency, in ns
	answered atomic.Uint64

	mu     sync.Mutex
	booked [contentionRows]time.Time // last booked turn, by row hash
	share  float64                   // revisions of the group for each outcome answered here, at least 1
	at     time.Time                 // time of the last estimate
	of     uint64                    // outcomes answered at that time
	from   uint64                    // revision at that time
}

func newContention() *contention {
	return &contention{seed: maphash.MakeSeed(), share: 1}
}

// note records the latency of an executed transaction. Duplicates are excluded, because they are
// faster and use no revision. The median moves in steps, so outliers have no extra weight.
func (c *contention) note(took time.Duration) {
	was := c.took.Load()
	step := max(was/contentionMemory, 1)
	switch {
	case was == 0:
		was = int64(took)
	case int64(took) > was:
		was += step
	case int64(took) < was:
		was -= step
	}
	c.took.Store(was) // losing a concurrent update is harmless
	c.answered.Add(1)
}

// turn books the next turn on a row and returns the time until then.
func (c *contention) turn(row string, revision uint64, now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.estimateShare(revision, now)
	cycle := min(max(time.Duration(c.took.Load()), minTurn), maxTurn)
	cycle = time.Duration(float64(cycle) * c.share)
	slot := &c.booked[maphash.String(c.seed, row)%contentionRows]
	turn := now
	if slot.After(now) {
		turn = *slot
	}
	turn = turn.Add(cycle)
	if limit := now.Add(maxAdvice); turn.After(limit) {
		turn = limit
	}
	*slot = turn
	return turn.Sub(now)
}

// estimateShare estimates this router's share of the group's transactions.
func (c *contention) estimateShare(revision uint64, now time.Time) {
	if now.Sub(c.at) < shareInterval {
		return
	}
	answered, revision := c.answered.Load(), max(revision, c.from)
	if n, all := answered-c.of, revision-c.from; !c.at.IsZero() && n > 0 && revision > c.from {
		seen := min(max(float64(all)/float64(n), 1), maxShare)
		c.share += (seen - c.share) / 2
	}
	c.at, c.of, c.from = now, answered, revision
}

// adviseOn sets the retry time of a conflict. Other aborts get none.
func (c *contention) adviseOn(p *api.Problem, o *outcome.Outcome, now time.Time) {
	if o.Code == program.CodeConflict {
		p.RetryAfter = max(c.turn(program.ConflictRow(o.Message), o.Revision, now), time.Millisecond)
	}
}
