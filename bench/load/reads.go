package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
)

// reads is implemented by workloads that also read. It determines which of a worker's requests are
// reads, and of what. Like documents, this is a function of the worker and the request's number.
type reads interface {
	isRead(worker, op int) bool
	// consistency returns one of Consistencies.
	consistency() string
	// appendRead appends the path and query to read, relative to the group's address. If it returns
	// a body, the request is a query.
	appendRead(path, body []byte, worker, op int) (p, b []byte)
	// checkRead checks the answer; nil: the row doesn't exist.
	checkRead(answer []byte, worker, op int) error
}

// Consistencies returns the consistency levels of reads.
func Consistencies() []string { return []string{"linearizable", "session", "bounded", "local"} }

// BoundedLag is the allowed staleness of bounded reads.
const BoundedLag = 100 * time.Millisecond

// freshness finds reads that are older than their consistency level allows. Each answer has the
// revision that it reflects. A linearizable read must reflect everything that any client was
// answered before the read began, a session read everything that its own client was answered.
type freshness struct {
	newest atomic.Uint64 // highest revision that any client was answered
	reads  atomic.Int64

	mu    sync.Mutex
	stale check.Finding
}

// saw records a revision that a client was answered.
func (f *freshness) saw(revision uint64) {
	for {
		newest := f.newest.Load()
		if revision <= newest || f.newest.CompareAndSwap(newest, revision) {
			return
		}
	}
}

// saw records a revision that this client was answered.
func (w *worker) saw(revision uint64) {
	w.seen = max(w.seen, revision)
	w.fresh.saw(revision)
}

// found records a read that was too old.
func (f *freshness) found(format string, args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stale.Add(format, args...)
}

// check returns the result of the check.
func (f *freshness) check(level string) check.Result {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.stale.Result("reads_fresh", "%d %s reads", f.reads.Load(), level)
}

// read sends the worker's current request, a read, until it is answered. began is its intended
// start.
func (w *worker) read(ctx context.Context, began time.Time) error {
	first, r := time.Now(), newRounds()
	level := w.reads.consistency()
	least := w.seen
	if level == "linearizable" {
		least = w.fresh.newest.Load()
	}
	for {
		revision, err := w.readOnce(ctx, level)
		if err == nil {
			w.fresh.reads.Add(1)
			if revision < least && (level == "linearizable" || level == "session") {
				w.fresh.found("request %d of connection %d reflects revision %d, and %d was known before it began", w.op, w.number, revision, least)
			}
			w.saw(revision)
			w.meter.Read(began, time.Now())
			return nil
		}
		var fatal *fatalError
		if errors.As(err, &fatal) {
			return err
		}
		if time.Since(first) > cluster.Patience {
			return fmt.Errorf("no answer to a read within %v: %w", cluster.Patience, err)
		}
		if err := w.nextNode(ctx, &r); err != nil {
			return err
		}
	}
}

// readOnce makes one attempt and returns the revision that the answer reflects.
func (w *worker) readOnce(ctx context.Context, level string) (uint64, error) {
	if r, ok := w.reads.(rowReads); ok && w.shared != nil {
		return w.readShared(ctx, r)
	}
	x, host := &w.x, w.servers.hosts[w.node]
	x.prepare(w.servers, "application/json")
	x.path, w.body = w.reads.appendRead(append(x.path[:0], w.servers.group...), w.body[:0], w.number, w.op)
	x.path = append(append(x.path, "&consistency="...), level...)
	switch level {
	case "session":
		x.path = strconv.AppendUint(append(x.path, "&min_revision="...), w.seen, 10)
	case "bounded":
		x.path = strconv.AppendInt(append(x.path, "&max_lag_ms="...), BoundedLag.Milliseconds(), 10)
	}
	x.req.SetRequestURIBytes(x.path)
	if x.req.SetBodyRaw(w.body); len(w.body) == 0 {
		x.req.Header.SetMethod(fasthttp.MethodGet)
	}
	if err := host.DoDeadline(&x.req, &x.resp, time.Now().Add(attemptTime+attemptGrace)); err != nil {
		w.tally.error("connection_broken")
		return 0, fmt.Errorf("%s: %w", host.Addr, err)
	}
	answer := x.resp.Body()
	if x.resp.StatusCode() != fasthttp.StatusOK {
		var p answerForm
		if err := json.Unmarshal(answer, &p); err != nil {
			return 0, &fatalError{fmt.Sprintf("the answer to a read is not valid JSON: %v: %.200q", err, answer)}
		}
		switch {
		case p.Code == "not_found":
			answer = nil
		case p.Retryable:
			w.tally.error(p.Code)
			return 0, fmt.Errorf("%s: %s", p.Code, p.Detail)
		default:
			return 0, &fatalError{fmt.Sprintf("the read %s was rejected: %s: %s", x.path, p.Code, p.Detail)}
		}
	}
	if err := w.reads.checkRead(answer, w.number, w.op); err != nil {
		return 0, &fatalError{fmt.Sprintf("the read %s: %v", x.path, err)}
	}
	revision, err := strconv.ParseUint(string(x.resp.Header.Peek("Lockstep-Revision")), 10, 64)
	if err != nil && answer != nil {
		return 0, &fatalError{fmt.Sprintf("the read %s was answered without a revision: %v", x.path, err)}
	}
	return revision, nil
}
