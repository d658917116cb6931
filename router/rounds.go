package router

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// maxConcurrentRounds limits a group's read-index rounds in flight. A lost round must not block
	// others, and lost rounds must not pile up.
	maxConcurrentRounds = 4
	// roundTicks is how long a round may be unanswered before another starts.
	roundTicks = 10
	// roundTime is the timeout of a round.
	roundTime = 3 * time.Second
)

// errNoRound says that no read-index round was answered in time.
var errNoRound = errors.New("no majority confirmed the group's primary in time")

// rounds shares read-index rounds among a group's waiting reads. Any round that started after a
// read arrived can serve it. Reads that arrive during a round wait for the next. If a round takes
// ten ticks or the leader changes, another starts in parallel. The first to finish serves all reads
// that arrived before it started.
type rounds struct {
	source func(context.Context) (uint64, error)
	tick   time.Duration
	count  func() // counts rounds for the metrics

	ctx      context.Context // ends when the server closes
	mu       sync.Mutex
	wait     []*reader   // in the order of arrival
	arrived  uint64      // total arrivals
	inFlight int         // rounds in flight
	next     uint64      // number of the newest round
	busy     bool        // the newest round is in flight
	late     *time.Timer // begins another round
	last     served
}

// Invariant: while a read waits, the newest round is in flight or late is set.

// served is a completed round. index covers everything that was acknowledged before began.
type served struct {
	began time.Time
	index uint64
}

// reader is one read that waits for a round. Readers are reused.
type reader struct {
	arrived uint64
	index   uint64
	ready   chan struct{} // capacity 1
	timer   *time.Timer
}

// newRounds returns a group's rounds, which run until ctx ends.
func newRounds(ctx context.Context, source func(context.Context) (uint64, error), tick time.Duration, count func()) *rounds {
	r := &rounds{ctx: ctx, source: source, tick: tick, count: count}
	r.late = time.AfterFunc(time.Hour, r.overdue)
	r.late.Stop()
	return r
}

func newReader() *reader {
	r := &reader{ready: make(chan struct{}, 1), timer: time.NewTimer(time.Hour)}
	r.timer.Stop()
	return r
}

// index waits for a round that begins after this call.
func (r *rounds) index(w *reader, deadline time.Time) (uint64, error) {
	r.mu.Lock()
	r.arrived++
	w.arrived = r.arrived
	r.wait = append(r.wait, w)
	if len(r.wait) == 1 && !r.busy {
		r.begin()
	}
	r.mu.Unlock()
	w.timer.Reset(time.Until(deadline))
	select {
	case <-w.ready:
		w.timer.Stop()
		return w.index, nil
	case <-w.timer.C:
	case <-r.ctx.Done():
		w.timer.Stop()
	}
	r.mu.Lock()
	at := slices.Index(r.wait, w)
	if at >= 0 {
		r.wait = slices.Delete(r.wait, at, at+1)
	}
	r.mu.Unlock()
	if at < 0 { // served in the last moment
		<-w.ready
		return w.index, nil
	}
	return 0, errNoRound
}

// recent returns the index of a round that started at most lag ago.
func (r *rounds) recent(lag time.Duration) (uint64, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last.index, !r.last.began.IsZero() && time.Since(r.last.began) <= lag
}

// begin starts a round for all waiting reads. The caller holds the lock.
func (r *rounds) begin() {
	r.inFlight++
	r.next++
	r.busy = true
	r.late.Reset(roundTicks * r.tick)
	r.count()
	go r.run(r.next, r.arrived, time.Now())
}

// run performs a round for the reads numbered up to arrived.
func (r *rounds) run(number, arrived uint64, began time.Time) {
	ctx, cancel := context.WithTimeout(r.ctx, roundTime)
	index, err := r.source(ctx)
	cancel()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inFlight--
	if err == nil {
		r.serve(arrived, served{began: began, index: index})
	}
	if number != r.next {
		return // the newest round serves the remaining reads
	}
	r.busy = false
	switch {
	case len(r.wait) == 0:
		r.late.Stop()
	case err == nil:
		r.begin()
	default: // no primary, for example: retry after a tick or a change of leader
		r.late.Reset(r.tick)
	}
}

// serve releases the reads that arrived before the round started. The caller holds the lock.
func (r *rounds) serve(arrived uint64, by served) {
	n := 0
	for n < len(r.wait) && r.wait[n].arrived <= arrived {
		r.wait[n].index = by.index
		r.wait[n].ready <- struct{}{}
		n++
	}
	r.wait = slices.Delete(r.wait, 0, n)
	if by.began.After(r.last.began) {
		r.last = by
	}
}

// overdue starts another round if the newest is still unanswered.
func (r *rounds) overdue() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.wait) == 0 || r.ctx.Err() != nil {
		return
	}
	if r.inFlight < maxConcurrentRounds {
		r.begin()
	} else {
		r.late.Reset(roundTicks * r.tick)
	}
}
