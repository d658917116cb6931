package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
)

// Pool contains the workers of a run.
type Pool struct {
	load    documents
	servers *servers
	tally   *tally
	Gaps    *GapMeter
	fresh   *freshness // nil: the workload has no reads
	spread  *atomic.Int64
	workers []*worker
	used    int // number of workers that run
}

// newPool creates n workers, spread over the nodes.
func newPool(load documents, s *servers, n int) *Pool {
	p := &Pool{load: load, servers: s, tally: &tally{}, Gaps: NewGapMeter(), spread: &atomic.Int64{}, used: n}
	reading, _ := load.(reads)
	if reading != nil {
		p.fresh = &freshness{}
	}
	hears, _ := load.(listener)
	for i := range n {
		p.workers = append(p.workers, &worker{
			number: i, load: load, servers: s, node: i % len(s.hosts), spread: p.spread, tally: p.tally, gaps: p.Gaps,
			reads: reading, fresh: p.fresh, listener: hears,
		})
	}
	return p
}

// Run runs the workers in use until take returns 0.
func (p *Pool) Run(ctx context.Context, batch int, take func(most int) int) error {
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

// SendOne makes a worker send its next transaction, and reports whether it committed.
func (p *Pool) SendOne(ctx context.Context, worker int) (bool, error) {
	w := p.workers[worker]
	number := len(w.page)
	w.pending, w.page = append(w.pending[:0], waiting{number: number}), append(w.page, 0)
	if err := w.settle(ctx, time.Now(), false); err != nil {
		return false, err
	}
	return w.page[number].committed(), nil
}

// runUntil runs the workers until stop closes, with one transaction in each request.
func (p *Pool) runUntil(ctx context.Context, stop <-chan struct{}) error {
	return p.Run(ctx, 1, func(most int) int {
		if harness.Stopped(stop) {
			return 0
		}
		return most
	})
}

// During runs the workers as long as f runs, with one transaction in each request. The first error
// ends both. A node that ends by itself is an error.
func (p *Pool) During(ctx context.Context, c *cluster.Cluster, f func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if err := c.Watch(ctx); err != nil {
			cancel(err)
		}
	}()
	over := make(chan struct{})
	worked := make(chan error, 1)
	go func() {
		err := p.runUntil(ctx, over)
		if err != nil {
			cancel(err)
		}
		worked <- err
	}()
	err := f(ctx)
	if err != nil {
		cancel(err)
	}
	close(over)
	failed := <-worked
	if cause := context.Cause(ctx); cause != nil {
		return cause // the first error
	}
	return errors.Join(err, failed)
}

// RateWhile runs the workers as long as f runs, and returns how many transactions committed per second.
func (p *Pool) RateWhile(ctx context.Context, f func(context.Context) error) (rate float64, err error) {
	err = await.Beside(ctx, p.runUntil, func(ctx context.Context) error {
		began, before := time.Now(), p.Commits()
		err := f(ctx)
		rate = float64(p.Commits()-before) / time.Since(began).Seconds()
		return err
	})
	return rate, err
}

// FollowPrimary turns the shortcut on or off. The workers must not be running.
func (p *Pool) FollowPrimary(on bool) {
	for _, w := range p.workers {
		w.shortcut = shortcut{on: on}
	}
}

// StartAt sends all workers to one node. The workers must not be running.
func (p *Pool) StartAt(node int) {
	for _, w := range p.workers {
		w.node = node
	}
}

// Use makes later runs use only the first n workers.
func (p *Pool) Use(n int) { p.used = n }

// Yield makes the workers give up transactions that are rejected for overload.
func (p *Pool) Yield(r *Refusals) {
	for _, w := range p.workers {
		w.yields = r
	}
}

// ResetNodes sends all workers back to the nodes they started with. A worker leaves a node that
// fails. Without this, no worker would use the restarted node, and its next fault would have no
// visible effect.
func (p *Pool) ResetNodes() { p.spread.Add(1) }

// book returns the answers to all transactions. The workers must have ended.
func (p *Pool) book() book {
	b := make(book, len(p.workers))
	for i, w := range p.workers {
		b[i] = w.page
	}
	return b
}

// Commits returns the number of committed transactions.
func (p *Pool) Commits() int64 { return p.tally.committed.Load() }

// Acknowledged returns the number of transactions that have an outcome.
func (p *Pool) Acknowledged() int64 { return p.tally.acknowledged() }

// Counts are the answers that the workers of a pool have received.
type Counts struct {
	Committed, Aborted int64
	Retries            int64            // transactions sent again, counted each time
	Unknown            int64            // transactions whose outcome was unknown for a time
	Resolved           int64            // of these, transactions that got an outcome with the same id
	Aborts             map[string]int64 // aborted transactions, by code
	Errors             map[string]int64 // answers that were no outcome, by code
}

// Counts returns the answers so far.
func (p *Pool) Counts() Counts {
	t := p.tally
	return Counts{
		Committed: t.committed.Load(), Aborted: t.aborted.Load(), Retries: t.retries.Load(),
		Unknown: t.doubted.Load(), Resolved: t.resolved.Load(), Aborts: t.aborts(), Errors: t.errors(),
	}
}

// FirstProblems describes the first answers that were no outcome.
func (p *Pool) FirstProblems() []string {
	p.tally.mu.Lock()
	defer p.tally.mu.Unlock()
	return slices.Clone(p.tally.first)
}

// Budget hands out a number of transactions.
type Budget struct {
	left  atomic.Int64
	extra func() bool
}

// NewBudget returns a budget of count transactions. It goes on beyond them while extra returns
// true; nil: never.
func NewBudget(count int, extra func() bool) *Budget {
	b := &Budget{extra: extra}
	b.left.Store(int64(count))
	return b
}

// Take hands out up to `most` transactions; 0 when the budget is spent.
func (b *Budget) Take(most int) int {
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
