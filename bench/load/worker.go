package load

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/stats"
	"lockstep/router/client"
)

const (
	// retryAfter is the shortest pause that a response about overload asks for (Retry-After).
	retryAfter = time.Second
	// FirstPause and LongestPause limit the pause between rounds of attempts. They are short,
	// because they are part of the gap that a client sees.
	FirstPause   = time.Millisecond
	LongestPause = 20 * time.Millisecond
	// MaxBatch is the most transactions in a request. The client writes a request completely before
	// it reads, so the socket buffers of both sides must have room for a batch.
	MaxBatch = 5000
)

// documents makes transactions. The same worker and number always give the same document with the
// same id.
type documents interface {
	appendID(dst []byte, worker, number int) []byte
	appendDocument(dst []byte, worker, number int) []byte
}

// worker is the client of one connection. It gives every transaction an id, and sends it again with
// the same id, to the next node, until the outcome is known.
type worker struct {
	number  int
	load    documents
	servers *servers
	node    int           // the next attempt's
	spread  *atomic.Int64 // increased when the worker must go back to its first node; nil: never
	spreads int64         // the last value seen
	tally   *tally
	gaps    *GapMeter // nil: don't measure gaps
	page    []answer  // by the transaction's number
	pending []waiting // transactions without an outcome

	shortcut shortcut
	shared   []*client.Client // send its single transactions, by node; nil: the worker has its own connection

	pace     *pace      // nil: a closed loop
	reads    reads      // nil: the workload has no reads
	op       int        // number of requests so far, including reads
	fresh    *freshness // of reads
	seen     uint64     // highest revision that this client was answered
	listener listener   // nil: the workload doesn't need the outcomes
	yields   *Refusals  // nil: send temporarily rejected transactions again until they are executed

	committed int64        // number of this worker's commits
	meter     *stats.Meter // nil: not measuring

	x       exchange
	body    []byte
	yielded bool // body was given up, so it is also the next transaction
}

// waiting is a transaction without an outcome.
type waiting struct {
	number  int
	sent    bool // at least once
	doubted bool // it may have been executed
	done    bool
}

// run sends transactions until take returns 0. It asks take for up to batch transactions, and sends
// them in one request.
func (w *worker) run(ctx context.Context, batch int, take func(most int) int) error {
	for {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		n := take(batch)
		if n == 0 {
			return nil
		}
		if w.spread != nil && w.spreads != w.spread.Load() {
			w.spreads, w.node = w.spread.Load(), w.number%len(w.servers.hosts)
		}
		began, more := w.pace.next()
		if !more {
			return nil
		}
		if w.reads != nil {
			w.op++
			if w.reads.isRead(w.number, w.op) {
				if err := w.read(ctx, began); err != nil {
					return err
				}
				continue
			}
		}
		w.pending = w.pending[:0]
		for range n {
			w.pending = append(w.pending, waiting{number: len(w.page)})
			w.page = append(w.page, 0)
		}
		if err := w.settle(ctx, began, batch > 1); err != nil {
			return err
		}
	}
}

// settle sends the pending transactions until each has an outcome. began is the intended start.
func (w *worker) settle(ctx context.Context, began time.Time, lines bool) error {
	before, progress := w.committed, time.Now()
	for r := newRounds(); len(w.pending) > 0; {
		open := len(w.pending)
		direct := w.shortcut.known
		err := w.attempt(ctx, lines)
		var fatal *fatalError
		if errors.As(err, &fatal) {
			return err
		}
		if len(w.pending) < open {
			r, progress = newRounds(), time.Now()
		}
		if len(w.pending) == 0 {
			break
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if time.Since(progress) > cluster.Patience {
			return fmt.Errorf("no outcome within %v: %w", cluster.Patience, err)
		}
		if direct {
			continue // the usual node wasn't asked yet
		}
		if err := w.nextNode(ctx, &r); err != nil {
			return err
		}
	}
	w.meter.Record(began, time.Now(), w.committed-before)
	if w.gaps != nil {
		w.gaps.took(time.Since(began))
	}
	return nil
}

// rounds counts the failed attempts of a request.
type rounds struct {
	failed int
	pause  time.Duration // after the next round of all nodes
}

func newRounds() rounds { return rounds{pause: FirstPause} }

// nextNode selects the next node, and pauses if all nodes have failed.
func (w *worker) nextNode(ctx context.Context, r *rounds) error {
	w.node = (w.node + 1) % len(w.servers.hosts)
	if w.yields != nil && !await.Sleep(ctx, retryAfter) {
		return context.Cause(ctx)
	}
	if r.failed++; r.failed%len(w.servers.hosts) == 0 {
		if !await.Sleep(ctx, r.pause) {
			return context.Cause(ctx)
		}
		r.pause = min(2*r.pause, LongestPause)
	}
	return nil
}

// fatalError reports an answer that a correct client never gets.
type fatalError struct{ text string }

func (e *fatalError) Error() string { return e.text }

// attempt sends all pending transactions once. The error is the reason why some are still pending.
func (w *worker) attempt(ctx context.Context, lines bool) (err error) {
	for i := range w.pending {
		if w.pending[i].sent {
			w.tally.retries.Add(1)
		}
		w.pending[i].sent = true
	}
	defer w.sweep()
	switch {
	case lines:
		return w.attemptLines()
	case w.shared != nil:
		return w.attemptShared(ctx, &w.pending[0])
	}
	return w.attemptOne(&w.pending[0])
}

// attemptOne sends one transaction in its own request.
func (w *worker) attemptOne(p *waiting) error {
	if !w.yielded {
		w.body = w.load.appendDocument(w.body[:0], w.number, p.number)
	}
	w.yielded = false
	_, w.x.sql = w.load.(sqlTransfers)
	w.x.id = w.load.appendID(w.x.id[:0], w.number, p.number)
	r, sent, err := w.x.one(w.servers, w.shortcut.or(w.node), w.body, w.x.id)
	w.shortcut.learn(w.servers, &w.x, err == nil && r.definite())
	if err != nil {
		return w.broken(w.pending[:1], sent, err)
	}
	return w.take(p, r, w.x.resp.Body())
}

// attemptLines sends all pending transactions as lines of one request.
func (w *worker) attemptLines() error {
	w.body = w.body[:0]
	for i := range w.pending {
		w.body = append(w.load.appendDocument(w.body, w.number, w.pending[i].number), '\n')
	}
	next := 0
	var last error
	sent, err := w.x.many(w.servers, w.node, w.body, func(i int, line []byte) error {
		if i == wholeRequest {
			return w.takeAll(line)
		}
		if i >= len(w.pending) {
			return &fatalError{fmt.Sprintf("%d transactions were sent, but there were more answers: %.200q", len(w.pending), line)}
		}
		p := &w.pending[i]
		next = i + 1
		w.x.id = w.load.appendID(w.x.id[:0], w.number, p.number)
		r, err := readReply(line, w.x.id)
		if err != nil {
			return &fatalError{err.Error()}
		}
		if err := w.take(p, r, line); err != nil {
			last = err
		}
		var fatal *fatalError
		if errors.As(last, &fatal) {
			return last
		}
		return nil
	})
	var whole *wholeError
	switch {
	case errors.As(err, &whole):
		return err
	case err == nil && next < len(w.pending):
		err = errors.New("the answers ended early")
	case err == nil:
		return last
	}
	return w.broken(w.pending[next:], sent, err)
}

// wholeError is a problem that applies to a whole request.
type wholeError struct{ err error }

func (e *wholeError) Error() string { return e.err.Error() }
func (e *wholeError) Unwrap() error { return e.err }

// takeAll handles a problem that applies to every line.
func (w *worker) takeAll(doc []byte) error {
	r, err := readReply(doc, nil)
	if err != nil {
		return &fatalError{err.Error()}
	}
	for i := range w.pending {
		if err = w.take(&w.pending[i], r, doc); err == nil {
			return &fatalError{fmt.Sprintf("a batch got the answer of a single transaction: %.200q", doc)}
		}
	}
	return &wholeError{err}
}

// take handles the answer to one transaction. The error is the reason why the transaction is still
// pending.
func (w *worker) take(p *waiting, r reply, doc []byte) error {
	switch r.kind {
	case committed:
		w.tally.committed.Add(1)
		w.committed++
		if w.yields != nil {
			w.yields.took(w.x.sent, true)
		}
		if w.gaps != nil {
			w.gaps.Commit(w.x.sent)
		}
	case aborted:
		w.tally.abort(r.code)
	case unknown:
		w.tally.problem(r, w.servers.hosts[w.shortcut.or(w.node)].Addr, w.x.sent)
		w.doubt(p)
		return fmt.Errorf("%s: %s", r.code, r.detail)
	case later:
		w.tally.problem(r, w.servers.hosts[w.shortcut.or(w.node)].Addr, w.x.sent)
		if w.yields != nil && !p.doubted && r.code == "overloaded" {
			w.yields.took(w.x.sent, false)
			p.done, w.yielded, w.page = true, true, w.page[:p.number]
			return nil
		}
		return fmt.Errorf("%s: %s", r.code, r.detail)
	case refused:
		return &fatalError{fmt.Sprintf("%s was rejected: %s: %s", w.load.appendID(nil, w.number, p.number), r.code, r.detail)}
	}
	p.done = true
	w.page[p.number] = answerOf(r)
	if w.fresh != nil {
		w.saw(r.revision)
	}
	if w.listener != nil {
		w.listener.heard(w.number, p.number, doc, r.kind == committed)
	}
	if p.doubted {
		w.tally.resolved.Add(1)
	}
	return nil
}

// broken handles a broken connection: transactions that were sent but not answered may have been
// executed.
func (w *worker) broken(open []waiting, sent bool, err error) error {
	var fatal *fatalError
	if errors.As(err, &fatal) {
		return err
	}
	if !sent {
		w.tally.error("connection_refused")
		return err
	}
	w.tally.error("connection_broken")
	for i := range open {
		w.doubt(&open[i])
	}
	return err
}

func (w *worker) doubt(p *waiting) {
	if !p.doubted {
		p.doubted = true
		w.tally.doubted.Add(1)
	}
}

// sweep removes the transactions that have an outcome from pending.
func (w *worker) sweep() {
	open := w.pending[:0]
	for _, p := range w.pending {
		if !p.done {
			open = append(open, p)
		}
	}
	w.pending = open
}
