package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// maxBatchCalls is the nodes' limit. maxBatchBytes is below the default limits of common proxies.
	maxBatchCalls = 128
	maxBatchBytes = 256 << 10
	// maxBatchedBytes is the largest document in a batch. A larger one gains little, and would delay the others.
	maxBatchedBytes = 16 << 10

	// A queue waits until it has 1/queueShare as many calls as are in flight, but at most for queuePatience.
	// So a few callers never wait, and many share their requests even if they don't call at one moment.
	queueShare    = 4
	queuePatience = time.Millisecond

	// firstUnbatched and longestUnbatched limit the time without batches to a server after one has failed.
	firstUnbatched   = time.Second
	longestUnbatched = time.Minute
	// longestSilence is for how long batches may time out without an answer before their server has failed.
	longestSilence = time.Second
)

// batcher lets concurrent transactions or reads share requests. It only sees a call's first attempt, so after
// any failure the call goes on like a single one.
type batcher struct {
	off      bool
	readsOff bool
	patience time.Duration // of a queue
	readers  sync.Pool     // *bufio.Reader, for the answers of a usual batch
	timers   sync.Pool     // *time.Timer

	mu      sync.Mutex
	lanes   map[laneKey]*lane
	avoided avoidances[service]
	silent  map[service]time.Time // when the first batch left that has timed out since its last answer
}

// service is a server's batches of one kind. A server may take transactions in them, but no reads.
type service struct {
	server string
	reads  bool
}

// laneKey has all that the calls of a batch must share.
type laneKey struct {
	service
	group, header string
}

// lane has the calls of one laneKey. It exists while it has any.
type lane struct {
	key    laneKey
	queue  []*member
	sent   int           // calls in flight, alone or in a batch
	waking int           // calls that have their answer and haven't returned; their callers may call again at once
	ready  chan struct{} // tells the queue's goroutine that it may leave; nil if the queue has no goroutine
}

// member is a call in a lane.
type member struct {
	document []byte      // on one line; for a read, from lineOfRead
	key      string      // its Idempotency-Key
	added    http.Header // by Config.AddHeaders
	due      time.Time   // when the server must answer
	done     chan struct{}

	// The batcher's lock guards these until done is closed.
	state  memberState
	batch  *batch
	result result
}

type memberState int

const (
	queued memberState = iota
	batched
	single // it sends its own request
	waking
	gone
)

// result is what a member gets. Without an answer or an error, it must send its own request.
type result struct {
	answer *answer
	err    error
	doubt  bool // the batch may have been executed
}

// errUnsent wraps the error of a call that ended before it was sent.
var errUnsent = errors.New("it was not sent")

// seesEachCaller reports whether a transport may choose a proxy or a certificate by each request's context.
func seesEachCaller(t *http.Transport) bool {
	return t.DisableKeepAlives || t.Proxy != nil && reflect.ValueOf(t.Proxy).Pointer() != reflect.ValueOf(http.ProxyFromEnvironment).Pointer()
}

// configure turns batches off for an unknown transport. It may read each request's context, for
// example for a token, and a batch has no single caller's context.
func (b *batcher) configure(cfg *Config) {
	t, known := cfg.Transport.(*http.Transport)
	b.off, b.patience = !known || cfg.NoBatches, queuePatience
	b.readsOff = b.off || seesEachCaller(t)
	b.readers.New = func() any { return bufio.NewReaderSize(nil, 32<<10) }
	b.timers.New = func() any { return time.NewTimer(time.Hour) }
	b.silent = map[service]time.Time{}
	b.lanes, b.avoided = map[laneKey]*lane{}, newAvoidances[service](firstUnbatched, longestUnbatched)
}

// memberOf returns nil unless an attempt may be a line of a batch.
func (c *Client) memberOf(ctx context.Context, r *call, t *tries, end time.Time) *member {
	first := t.last == nil
	if !first || ctx.Err() != nil || !r.transaction && (r.readGroup == "" || c.batcher.readsOff) || c.batcher.off || len(r.body) > maxBatchedBytes || httptrace.ContextClientTrace(ctx) != nil {
		return nil
	}
	if c.cfg.AddHeaders != nil {
		attempt, cancel := context.WithDeadline(ctx, end)
		defer cancel()
		r.added = c.addedHeaders(attempt)
		r.authorization = authorizationOf(r.added)
		if attempt.Err() != nil {
			return nil // its headers may be missing, so it must not be sent
		}
	}
	m, ok := &member{key: r.key, added: r.added}, false
	if r.transaction {
		m.document, ok = oneLine(r.body)
	} else {
		m.document, ok = lineOfRead(r)
	}
	if ok && fitsLine(m) {
		return m
	}
	return nil
}

// checkedBy returns the result as that of a call's attempt.
func (got result) checkedBy(r *call) (*answer, error) {
	if got.err != nil {
		return nil, got.err
	}
	if p := r.unexpected(got.answer); p != nil {
		return nil, p
	}
	return got.answer, nil
}

// lineHeaders are the headers that each line of a batch has for itself, with their names in the line.
var lineHeaders = [...]struct{ header, member string }{{"X-Request-Id", "request_id"}, {"Traceparent", "traceparent"}, {"Tracestate", "tracestate"}}

// sharedPart returns the headers that belong to a whole batch.
func sharedPart(h http.Header) http.Header {
	shared := h.Clone()
	for _, own := range lineHeaders {
		delete(shared, own.header)
	}
	return shared
}

// sharedHeader returns a text that is equal for headers with the same shared part.
func sharedHeader(h http.Header) string {
	if len(h) == 0 {
		return ""
	}
	var fields []string
	for name, values := range sharedPart(h) {
		fields = append(fields, fmt.Sprintf("%q%q", name, values))
	}
	slices.Sort(fields)
	return strings.Join(fields, "")
}

// join adds m to its lane. alone means that it must send its own request at once.
func (c *Client) join(key laneKey, m *member) (l *lane, alone bool) {
	b := &c.batcher
	b.mu.Lock()
	defer b.mu.Unlock()
	if l = b.lanes[key]; l == nil {
		l = &lane{key: key}
		b.lanes[key] = l
	}
	if l.idle() || b.avoided.has(key.service) {
		m.state = single
		l.sent++
		return l, true
	}
	m.done = make(chan struct{})
	l.queue = append(l.queue, m)
	c.tend(l)
	return l, false
}

func (l *lane) idle() bool {
	return l.sent == 0 && l.waking == 0 && len(l.queue) == 0 && l.ready == nil
}

// tend gives a queue its goroutine. The caller holds the lock.
func (c *Client) tend(l *lane) {
	if l.ready == nil && len(l.queue) > 0 {
		l.ready = make(chan struct{}, 1)
		go c.dispatch(l, l.ready, time.NewTimer(c.batcher.patience))
	}
	l.nudge()
}

// nudge lets the queue leave if waiting would gain little. The caller holds the lock.
func (l *lane) nudge() {
	if n := len(l.queue); n == 0 || n >= maxBatchCalls || l.waking == 0 && n*queueShare >= l.sent {
		select {
		case l.ready <- struct{}{}:
		default:
		}
	}
}

// dispatch waits until a queue may leave, and sends it.
func (c *Client) dispatch(l *lane, ready <-chan struct{}, patience *time.Timer) {
	select {
	case <-ready:
	case <-patience.C:
	}
	patience.Stop()
	runtime.Gosched() // for callers that can run and are about to call
	if batch := c.take(l); batch != nil {
		c.sendBatch(batch)
	}
}

// take makes a batch from the queue, or returns nil if the queue has no two calls.
func (c *Client) take(l *lane) *batch {
	b := &c.batcher
	b.mu.Lock()
	defer b.mu.Unlock()
	n := 0
	for size := 0; n < min(len(l.queue), maxBatchCalls); n++ {
		if size += l.queue[n].lineBytes(); n > 0 && size > maxBatchBytes {
			break
		}
	}
	members := l.queue[:n:n]
	l.queue, l.ready = l.queue[n:], nil
	l.sent += n
	c.tend(l)
	b.forgetIdle(l)
	if n > 1 {
		return newBatch(l, members)
	}
	for _, m := range members {
		m.state = single
		close(m.done)
	}
	return nil
}

// await waits for a member's result, or for the end of its attempt.
func (b *batcher) await(ctx context.Context, l *lane, m *member, end time.Time) result {
	limit := b.timers.Get().(*time.Timer)
	limit.Reset(time.Until(end))
	defer b.timers.Put(limit)
	defer limit.Stop()
	select {
	case <-m.done:
		return m.result
	case <-ctx.Done():
	case <-limit.C:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if m.state == waking || m.state == single {
		return m.result
	}
	err := ownError(ctx, cmp.Or(context.Cause(ctx), context.DeadlineExceeded))
	if m.state == queued {
		err = fmt.Errorf("%w: %w", errUnsent, err)
	}
	l.remove(m) // now, or it could still be sent
	return result{err: fmt.Errorf("POST %s: %w", l.key.server+groupPath(l.key.group, "batch"), err)}
}

// leave ends a member's attempt.
func (b *batcher) leave(l *lane, m *member) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l.remove(m)
	l.nudge()
	b.forgetIdle(l)
}

// remove takes m out of all counts. The caller holds the lock.
func (l *lane) remove(m *member) {
	switch m.state {
	case queued:
		l.queue = slices.DeleteFunc(l.queue, func(other *member) bool { return other == m })
	case batched:
		l.sent--
		m.batch.release(false)
	case single:
		l.sent--
	case waking:
		l.waking--
	}
	m.state = gone
}

func (b *batcher) forgetIdle(l *lane) {
	if l.idle() && b.lanes[l.key] == l {
		delete(b.lanes, l.key)
	}
}

// tried records whether a server has served a batch.
func (b *batcher) tried(server service, works bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.avoided.tried(server, works)
}

// timedOut records that a batch's time ran out. Only a long silence is a failure, because a healthy
// server misses short deadlines too.
func (b *batcher) timedOut(server service, sent time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, ok := b.silent[server]; !ok {
		b.silent[server] = sent
	}
	if time.Since(b.silent[server]) >= longestSilence {
		b.avoided.tried(server, false)
	}
}

// heard ends a server's silence.
func (b *batcher) heard(server service) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.silent, server)
}

// delivery is a member's result.
type delivery struct {
	to *member
	result
}

// deliver gives members their results, unless they have left.
func (b *batcher) deliver(l *lane, all []delivery) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, d := range all {
		m := d.to
		if m.state != batched {
			continue
		}
		if m.result, m.state = d.result, single; d.answer != nil || d.err != nil {
			m.state = waking
			l.sent--
			l.waking++
		}
		m.batch.release(true)
		close(m.done)
	}
}
