package bench

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// workerPool contains the workers of a run.
type workerPool struct {
	load    documents
	servers *servers
	tally   *tally
	gaps    *gapMeter
	fresh   *freshness // nil: the workload has no reads
	spread  *atomic.Int64
	workers []*worker
	used    int // number of workers that run
}

// newWorkerPool creates n workers, spread over the nodes.
func newWorkerPool(load documents, s *servers, n int) *workerPool {
	p := &workerPool{load: load, servers: s, tally: &tally{}, gaps: newGapMeter(), spread: &atomic.Int64{}, used: n}
	reading, _ := load.(reads)
	if reading != nil {
		p.fresh = &freshness{}
	}
	hears, _ := load.(listener)
	for i := range n {
		p.workers = append(p.workers, &worker{
			number: i, load: load, servers: s, node: i % len(s.hosts), spread: p.spread, tally: p.tally, gaps: p.gaps,
			reads: reading, fresh: p.fresh, listener: hears,
		})
	}
	return p
}

// run runs all workers until take returns 0.
func (p *workerPool) run(ctx context.Context, batch int, take func(most int) int) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, w := range p.workers[:p.used] {
		g.Go(func() error {
			if err := w.run(ctx, batch, take); err != nil {
				return fmt.Errorf("connection %d: %w", w.number, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// resetNodes sends all workers back to the nodes they started with. A worker leaves a node that
// fails. Without this, no worker would use the restarted node, and its next fault would have no
// visible effect.
func (p *workerPool) resetNodes() { p.spread.Add(1) }

// book returns the answers to all transactions. The workers must have ended.
func (p *workerPool) book() book {
	b := make(book, len(p.workers))
	for i, w := range p.workers {
		b[i] = w.page
	}
	return b
}

// budget hands out a number of transactions.
type budget struct {
	left  atomic.Int64
	extra func() bool
}

// newBudget returns a budget of count transactions. It goes on beyond them while extra returns
// true; nil: never.
func newBudget(count int, extra func() bool) *budget {
	b := &budget{extra: extra}
	b.left.Store(int64(count))
	return b
}

// take hands out up to `most` transactions; 0 when the budget is spent.
func (b *budget) take(most int) int {
	for {
		left := b.left.Load()
		if left <= 0 {
			if b.extra != nil && b.extra() {
				return most
			}
			return 0
		}
		n := min(left, int64(most))
		if b.left.CompareAndSwap(left, left-n) {
			return int(n)
		}
	}
}

// sendOne makes a worker send its next transaction, and reports whether it committed.
func (p *workerPool) sendOne(ctx context.Context, worker int) (bool, error) {
	w := p.workers[worker]
	number := len(w.page)
	w.pending, w.page = append(w.pending[:0], waiting{number: number}), append(w.page, 0)
	if err := w.settle(ctx, time.Now(), false); err != nil {
		return false, err
	}
	return w.page[number].committed(), nil
}

// use makes later runs use only the first n workers.
func (p *workerPool) use(n int) { p.used = n }

// yield makes the workers give up transactions that are rejected for overload.
func (p *workerPool) yield(r *refusals) {
	for _, w := range p.workers {
		w.yields = r
	}
}

// commits returns the number of committed transactions.
func (p *workerPool) commits() int64 { return p.tally.committed.Load() }

// acknowledged returns the number of transactions that have an outcome.
func (p *workerPool) acknowledged() int64 { return p.tally.acknowledged() }

// Counts are the answers that the workers of a pool have received.
type Counts struct {
	Committed, Aborted int64
	Retries            int64            // transactions sent again, counted each time
	Unknown            int64            // transactions whose outcome was unknown for a time
	Resolved           int64            // of these, transactions that got an outcome with the same id
	Aborts             map[string]int64 // aborted transactions, by code
	Errors             map[string]int64 // answers that were no outcome, by code
}

// counts returns the answers so far.
func (p *workerPool) counts() Counts {
	t := p.tally
	return Counts{
		Committed: t.committed.Load(), Aborted: t.aborted.Load(), Retries: t.retries.Load(),
		Unknown: t.doubted.Load(), Resolved: t.resolved.Load(), Aborts: t.aborts(), Errors: t.errors(),
	}
}
