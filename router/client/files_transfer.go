package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"lockstep/txlog/sleep"
)

// errStalled ends an attempt during which no data has moved for too long.
var errStalled = fmt.Errorf("no data has moved for too long: %w", context.DeadlineExceeded)

// transfer chooses the servers and pauses for the requests about one file. It has the rules of
// Client.do, but its timeouts limit the time without progress.
type transfer struct {
	tries
	client *Client
	key    string
	way    itinerary
	turn   int // how often the server has changed
	server int

	moved   time.Time // when the present attempt began, or last moved data
	stalled time.Time // moved of the first failure since the last progress; zero if there is none
	pause   time.Duration
}

func (c *Client) newTransfer(key string) *transfer { return c.transferOf(key, &call{write: true}) }

// transferOf returns a transfer that chooses its servers as r does.
func (c *Client) transferOf(key string, r *call) *transfer {
	way := c.itineraryOf(r)
	return &transfer{client: c, key: key, way: way, server: way.at(0), pause: firstPause}
}

// progressed forgets the failures so far, except that one of them may have been applied.
func (t *transfer) progressed() {
	t.tries, t.stalled, t.pause = tries{ambiguous: t.ambiguous, reached: true}, time.Time{}, firstPause
	t.way.answered(t.server, nil)
}

// left returns the time until the transfer gives up, unless there is progress.
func (t *transfer) left() time.Duration {
	if t.stalled.IsZero() {
		return t.client.cfg.Timeout
	}
	return t.client.cfg.Timeout - time.Since(t.stalled)
}

// failed notes a failed attempt. It returns nil when the next may begin, or else the final error.
func (t *transfer) failed(ctx context.Context, r *call, err error) error {
	c := t.client
	if t.attempts++; t.stalled.IsZero() {
		t.stalled = t.moved
	}
	if !c.mayRepeat(ctx, &t.tries, r, err) {
		return t.refused(t.problem, r.write)
	}
	if ctx.Err() == nil {
		t.way.failed(ctx, t.server, err)
	}
	var wait time.Duration
	if t.attempts%len(c.servers) == 0 {
		wait, t.pause, t.wait = max(jitter(t.pause), t.wait), min(2*t.pause, longestPause), 0
	}
	since := time.Since(t.stalled)
	deadline, limited := ctx.Deadline()
	if ctx.Err() != nil || wait >= t.left() || limited && wait > time.Until(deadline) || c.hopeless(&t.tries, since) || c.lacksQuorum(&t.tries, since) {
		return t.abandoned(ctx)
	}
	c.reportRetry(t.server, err)
	t.turn++
	if t.server = t.way.at(t.turn); !sleep.For(ctx, wait) {
		return t.abandoned(ctx)
	}
	return nil
}

// refused returns a final problem with the outcome of the whole transfer. changes means that the
// refused request could change the file.
func (t *transfer) refused(p *Problem, changes bool) error {
	q := *p
	q.ID = cmp.Or(t.key, q.ID)
	switch recorded := p.Revision != 0 && p.Outcome == NotApplied; {
	case recorded: // it is the outcome of all attempts with the key
	case t.ambiguous && p.Outcome != Unknown:
		return p.doubted(t.key)
	case !t.ambiguous && !changes:
		q.Outcome = NotApplied
	}
	return &q
}

// abandoned returns the error of a transfer whose time is up.
func (t *transfer) abandoned(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.Canceled) || t.last == nil {
		t.last, t.problem = ctx.Err(), nil
	}
	err := t.failure(t.client, &call{id: t.key})
	if p, ok := err.(*Problem); ok {
		return t.refused(p, false)
	}
	return err
}

// watchdog ends an attempt that makes no progress.
type watchdog struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	timer  *time.Timer
	limit  time.Duration
}

func (w *watchdog) restart() { w.timer.Reset(w.limit + answerGrace) }

func (w *watchdog) release() {
	w.timer.Stop()
	w.cancel(nil)
}

// begin returns the request for an attempt, and its running watchdog.
func (t *transfer) begin(ctx context.Context, r *call) (*http.Request, *watchdog, error) {
	c := t.client
	w := &watchdog{limit: max(t.left(), time.Millisecond)}
	if len(c.servers) > 1 {
		w.limit = min(w.limit, c.cfg.AttemptTimeout)
	}
	t.moved = time.Now()
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	req, err := c.request(w.ctx, c.servers[t.server], r)
	if err != nil {
		w.cancel(nil)
		return nil, nil, fileProblem(http.StatusBadRequest, "malformed", "%v", err)
	}
	req.Header.Set("Request-Timeout", seconds(w.limit))
	w.timer = time.AfterFunc(w.limit+answerGrace, func() { w.cancel(errStalled) })
	return req, w, nil
}

// exchange sends a request once and checks its answer with r.read. sent, if set, learns how much of
// the body is on its way.
func (t *transfer) exchange(ctx context.Context, r *call, sent func(n int64)) error {
	req, w, err := t.begin(ctx, r)
	if err != nil {
		return err
	}
	defer w.release()
	server := t.client.servers[t.server]
	if err := r.unsent(w.ctx, server); err != nil {
		return err
	}
	if size := req.ContentLength; size > 0 {
		body := &countedBody{from: req.Body, moved: func(n int64) {
			w.restart()
			t.moved = time.Now()
			sent(n * int64(len(r.body)) / size) // the body may be compressed
		}}
		req.Body, req.GetBody = body, nil
		defer body.Close()
	}
	resp, err := t.client.send(req)
	if err != nil {
		return fmt.Errorf("%s %s: %w", r.method, server+r.path, err)
	}
	defer resp.Body.Close()
	body, err := t.client.readAnswer(server, req, resp)
	if err != nil {
		return err
	}
	if err := r.read(&answer{server: server, status: resp.StatusCode, header: resp.Header, body: body}); err != nil {
		return t.unexpected(req, resp, err)
	}
	return nil
}

// unexpected returns the problem for a 2xx answer that no node wrote.
func (t *transfer) unexpected(req *http.Request, resp *http.Response, err error) error {
	return &Problem{Status: resp.StatusCode, Code: codeUnexpected, Outcome: Unknown, Retryable: true,
		Server: t.client.servers[t.server], Detail: err.Error() + t.client.through(req)}
}

// countedBody reports how much of a body was read. net/http may go on reading after an early
// answer, so Close takes the data away from it.
type countedBody struct {
	mu    sync.Mutex
	from  io.Reader
	read  int64
	moved func(read int64)
}

func (b *countedBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.from == nil {
		return 0, http.ErrBodyReadAfterClose
	}
	n, err := b.from.Read(p)
	b.read += int64(n)
	b.moved(b.read)
	return n, err
}

func (b *countedBody) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.from = nil
	return nil
}
