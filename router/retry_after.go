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

const (
	// contentionRows is the size of the hash table. Rows that collide share their turns and wait a
	// bit longer.
	contentionRows = 1024
	// contentionMemory sets the step of the moving median: each outcome moves it by
	// 1/contentionMemory.
	contentionMemory = 32
	// shareInterval is how often a router estimates its share of the group's transactions. The
	// estimate is at least 1/maxShare.
	shareInterval = 100 * time.Millisecond
	maxShare      = 8.0
	// minTurn and maxTurn bound the time between two turns on a row.
	minTurn = time.Millisecond
	maxTurn = 250 * time.Millisecond
	// maxAdvice is the longest advised wait. Beyond it, clients are better off competing.
	maxAdvice = time.Second
	// minAdvice is the minimum, because earlier retries only add load.
	minAdvice = 20 * time.Millisecond
	// maxBacklogAdvice is the maximum after a full queue. The queue's length predicts nothing
	// beyond it.
	maxBacklogAdvice = 30 * time.Second
	// laterAdvice is for temporary problems of unknown duration.
	laterAdvice = time.Second
	// divergedAdvice and diskAdvice match the checks of replicas and disk space, which run every
	// few seconds.
	divergedAdvice = 2 * time.Second
	diskAdvice     = 5 * time.Second
)

// setRetryAfter sets Retry-After on a temporary refusal that has none yet: the time to drain the queue
// after an overload, or to elect a primary if there is none.
func (s *Server) setRetryAfter(p *api.Problem, f *localGroup) {
	if p.RetryAfter != 0 || !p.Passing() {
		return
	}
	switch p.Code {
	case "overloaded":
		if p.RetryAfter = s.heavy.backlog(); !p.Heavy && f != nil {
			p.RetryAfter = f.Backlog()
		}
		p.RetryAfter = min(p.RetryAfter, maxBacklogAdvice)
	case "no_primary", "no_quorum":
		p.RetryAfter = 2 * s.cfg.Election // the first election may have no winner
	case "diverged":
		p.RetryAfter = divergedAdvice
	case "disk_full":
		p.RetryAfter = diskAdvice
	}
	if p.RetryAfter == 0 {
		p.RetryAfter = laterAdvice
	}
	p.RetryAfter = max(p.RetryAfter, minAdvice)
}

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
