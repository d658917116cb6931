package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"lockstep/txlog/sleep"
)

// run makes attempts, each with one connection to one server, until every line is answered and no
// more will be sent.
func (s *Stream) run() {
	defer close(s.stopped)
	defer s.cancel()
	pause, began := firstPause, time.Now()
	var t tries
	for s.next() {
		n := (int(s.c.current.Load()) + t.attempts) % len(s.c.servers)
		answered, err := s.attempt(s.c.servers[n])
		if answered > 0 {
			s.c.current.Store(int64(n))
			pause, t = firstPause, tries{reached: true, ambiguous: true}
		}
		if err == nil || s.shrinks(err) {
			sleep.For(s.ctx, s.pauseHeld())
			continue
		}
		t.attempts++
		t.ambiguous = t.ambiguous || s.inDoubt()
		again := s.c.mayRepeat(s.ctx, &t, &s.call, err)
		if !again || s.overdue() || s.c.hopeless(&t, time.Since(began)) {
			s.abandon(t.failure(s.c, &call{write: true}))
			return
		}
		if s.ctx.Err() == nil {
			s.c.reportRetry(n, err)
		}
		if t.attempts%len(s.c.servers) == 0 {
			sleep.For(s.ctx, max(jitter(pause), min(t.wait, s.c.cfg.Timeout)))
			pause, t.wait = min(2*pause, longestPause), 0
		}
	}
}

// shrinks reports whether a proxy has refused a request, and one with fewer lines may pass.
func (s *Stream) shrinks(err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !OverProxyLimit(err) || s.lines < 2 {
		return false
	}
	s.most = s.sent / 2
	return true
}

// noteHead records that the head of the answer has arrived, or is late.
func (s *Stream) noteHead(arrived bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.duplex = s.duplex || arrived; !s.duplex {
		s.buffered = time.Now().Add(bufferedTime)
	}
	s.changed.Broadcast()
}

// inDoubt reports whether an unanswered line may have been applied, whatever another line's refusal says.
// An ordered stream proposes nothing after a refusal.
func (s *Stream) inDoubt() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.o.Ordered && (len(s.flight) > 0 || slices.ContainsFunc(s.unanswered(), func(it *item) bool { return it.doubt }))
}

// overdue reports whether lines have waited for Config.Timeout and none got a final answer.
func (s *Stream) overdue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open > 0 && time.Since(s.final) > s.c.cfg.Timeout
}

// abandon ends the stream permanently, unless its owner has already ended it.
func (s *Stream) abandon(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() == nil {
		s.fail(err)
	}
}

// pauseHeld returns how long to wait before the next connection if this one left temporarily
// refused lines.
func (s *Stream) pauseHeld() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.held) == 0 {
		return 0
	}
	return max(s.refusal.RetryAfter, jitter(heldPause))
}

// next waits until there is something to send, and queues everything unanswered for a new
// connection. It returns false if the stream is over.
func (s *Stream) next() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		s.todo = s.unanswered()
		for _, it := range s.flight {
			it.doubt = true
		}
		s.flight, s.held = nil, nil
		s.duplex, s.sent, s.lines = false, 0, 0
		if s.ctx.Err() != nil || s.ended || s.err != nil || s.closing && len(s.todo) == 0 {
			return false
		}
		if len(s.todo) > 0 {
			s.moved = time.Now()
			return true
		}
		s.changed.Wait()
	}
}

// attempt runs one connection until it ends, and returns the number of final answers. err is nil if
// everything was answered.
func (s *Stream) attempt(server string) (answered int, err error) {
	ctx, cancel := context.WithCancelCause(s.ctx)
	defer cancel(nil)
	body, pipe := io.Pipe()
	defer body.Close()
	req, err := s.request(ctx, server, body)
	if err != nil {
		return 0, err
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		pipe.CloseWithError(s.c.compressor.stream(pipe, func(w io.Writer) error { return s.write(ctx, w) }))
	}()
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		s.watch(ctx, cancel, req)
	}()
	unread := false // the server certainly executed no line
	defer func() {
		cancel(nil)
		body.CloseWithError(io.ErrClosedPipe)
		s.wake()
		<-written
		<-watched
		if unread {
			s.recall()
		}
	}()

	late := time.AfterFunc(min(headPatience, s.o.Stall/4, s.c.cfg.Timeout/4), func() { s.noteHead(false) })
	resp, err := s.c.send(req)
	late.Stop()
	if err != nil {
		unread = neverSent(err)
		return 0, fmt.Errorf("stream to %s: %w", server, s.causeOr(ctx, req, err))
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		_, err := s.c.readAnswer(server, req, resp)
		var p *Problem
		unread = errors.As(err, &p) && p.Outcome == NotApplied
		return 0, err
	}
	s.noteHead(true)
	answered, err = s.read(server, resp.Body)
	if err != nil {
		return answered, fmt.Errorf("stream to %s: %w", server, s.causeOr(ctx, req, err))
	}
	if s.overdue() { // watch doesn't look at a short connection
		s.abandon(s.lateness(req))
	}
	return answered, nil
}

// recall takes back the lines of a connection that executed none, so that next doesn't doubt them.
func (s *Stream) recall() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flight = nil
}

func (s *Stream) request(ctx context.Context, server string, body io.Reader) (*http.Request, error) {
	target := server + groupPath(s.group, "transactions")
	if s.o.Ordered {
		target += "?ordered=true"
	}
	req, err := s.c.newRequest(ctx, &s.call, target, body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", typeNDJSON)
	if s.c.cfg.Compression != "" {
		req.Header.Set("Content-Encoding", s.c.cfg.Compression)
	}
	return req, nil
}

// causeOr returns the reason why this client ended the connection, if it did, and otherwise err.
// Both name the proxy.
func (s *Stream) causeOr(ctx context.Context, req *http.Request, err error) error {
	if cause := sound(context.Cause(ctx)); cause != nil && !errors.Is(cause, context.Canceled) {
		err = cause
	}
	return s.c.withProxy(req, err)
}

// wake makes all goroutines check the stream's state.
func (s *Stream) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed.Broadcast()
}

// write sends the queued lines, several at once, and returns after the last one.
func (s *Stream) write(ctx context.Context, w io.Writer) error {
	var chunk []byte
	for {
		chunk = s.take(ctx, chunk[:0])
		if len(chunk) == 0 {
			return nil
		}
		if _, err := w.Write(chunk); err != nil {
			return err
		}
	}
}

// take waits for lines and moves them to flight. It returns nothing if no more will be sent on this
// connection.
func (s *Stream) take(ctx context.Context, chunk []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	fits := func() bool {
		return len(s.todo) > 0 && (s.duplex || s.sent == 0 || s.sent+len(s.todo[0].line) <= s.most)
	}
	for !fits() {
		over := s.closing && len(s.todo)+len(s.held) == 0 || !s.duplex && time.Now().Before(s.buffered)
		if over || ctx.Err() != nil || s.ended || s.err != nil {
			return nil
		}
		s.changed.Wait()
	}
	if len(s.flight) == 0 {
		s.moved = time.Now()
	}
	for fits() && len(chunk) < chunkBytes {
		it := s.todo[0]
		s.todo = s.todo[1:]
		s.flight = append(s.flight, it)
		chunk = append(chunk, it.line...)
		s.sent, s.lines = s.sent+len(it.line), s.lines+1
	}
	return chunk
}

// watch ends a connection that has unanswered lines but returns no answers.
func (s *Stream) watch(ctx context.Context, cancel context.CancelCauseFunc, req *http.Request) {
	tick := time.NewTicker(s.o.Stall / 4)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			s.wake()
			return
		case <-tick.C:
		}
		switch {
		case s.overdue():
			s.abandon(s.lateness(req))
		case s.stalled():
			cancel(fmt.Errorf("no answer for %v", s.o.Stall))
		default:
			continue
		}
		s.wake()
		return
	}
}

// stalled reports whether there are unanswered lines but no answers arrive.
func (s *Stream) stalled() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.flight) > 0 && time.Since(s.moved) > s.o.Stall
}

// lateness returns the error of a stream whose lines are only refused temporarily or not answered.
func (s *Stream) lateness(req *http.Request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refusal != nil {
		p := *s.refusal
		p.Outcome = Unknown
		return &p
	}
	return &Unavailable{Servers: s.c.Servers(), Attempts: 1, Outcome: Unknown,
		Last: fmt.Errorf("no line of the stream was answered for %v%s", s.c.cfg.Timeout, s.c.through(req))}
}

// read reads answers until the body ends. It returns no error if nothing was left unanswered.
func (s *Stream) read(server string, body io.Reader) (answered int, err error) {
	lines := bufio.NewScanner(body)
	lines.Buffer(make([]byte, 64<<10), maxLineBytes)
	for lines.Scan() {
		if len(lines.Bytes()) == 0 {
			continue // an empty line keeps the connection alive
		}
		final, err := s.accept(server, append([]byte(nil), lines.Bytes()...))
		if err != nil {
			return answered, err
		}
		if final {
			answered++
		}
	}
	if err := lines.Err(); err != nil {
		return answered, fmt.Errorf("reading answers: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.flight); n > 0 && !s.ended {
		return answered, fmt.Errorf("the server ended the stream with %d lines unanswered", n)
	}
	return answered, nil
}

// accept assigns an answer to the oldest unanswered line.
func (s *Stream) accept(server string, raw []byte) (final bool, err error) {
	l, err := parseLine(server, raw)
	if err != nil {
		return false, err
	}
	renewed := l.Problem != nil && !l.Problem.Recorded() && s.c.renews(s.ctx, s.call.authorization, l.Problem)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.flight) == 0 {
		return false, fmt.Errorf("an answer to no line: %s", excerpt(raw))
	}
	it := s.flight[0]
	if l.ID != "" && it.id != "" && l.ID != it.id {
		return false, fmt.Errorf("an answer for %s where one for %s was due", l.ID, it.id)
	}
	l.ID = it.id
	s.flight = s.flight[1:]
	s.moved = time.Now()
	p := l.Problem
	if p == nil || p.Recorded() {
		s.finish(it, l)
		return true, nil
	}
	p.Retryable = p.Retryable || renewed
	if p.Retryable && !s.closedBeyond(p) {
		it.doubt = it.doubt || p.Outcome != NotApplied
		s.refusal = p
		if s.o.Ordered || renewed || cutOff(p) {
			return false, p // this connection ends; the next one begins with this line
		}
		s.hold(it, p.RetryAfter)
		return false, nil
	}
	if it.doubt && p.Outcome != Unknown {
		l.Problem = p.doubted(it.id)
		l.Raw = l.Problem.Raw
	}
	s.finish(it, l)
	return true, nil
}

// cutOff reports whether a refusal may be true only of its server, which is isolated or fenced.
func cutOff(p *Problem) bool { return p.Code == "no_quorum" || p.Code == "no_primary" }

// closedBeyond reports whether the group accepts no updates for longer than the stream waits for an
// answer.
func (s *Stream) closedBeyond(p *Problem) bool {
	var held struct {
		Opens time.Time `json:"opens_at"`
	}
	return p.Code == codeHeld && p.Outcome == NotApplied &&
		json.Unmarshal(p.Raw, &held) == nil && time.Until(held.Opens) > s.c.cfg.Timeout
}

// hold keeps a temporarily refused line, and sends all such lines again after a pause. The caller
// holds the lock.
func (s *Stream) hold(it *item, wait time.Duration) {
	s.held = append(s.held, it)
	if len(s.held) > 1 {
		return
	}
	time.AfterFunc(max(wait, jitter(heldPause)), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.todo = append(s.todo, s.held...)
		s.held = nil
		s.changed.Broadcast()
	})
}

// parseLine reads an outcome, whose status is a string, or a problem, whose status is a number.
func parseLine(server string, raw []byte) (*Line, error) {
	var head struct {
		ID     string          `json:"id"`
		Status json.RawMessage `json:"status"`
	}
	if err := json.Unmarshal(raw, &head); err != nil {
		return nil, fmt.Errorf("an answer that can't be read: %w: %s", err, excerpt(raw))
	}
	l := &Line{ID: head.ID, Raw: raw}
	if len(head.Status) > 0 && head.Status[0] == '"' {
		l.Outcome = &Outcome{Raw: raw}
		if err := json.Unmarshal(raw, l.Outcome); err != nil {
			return nil, fmt.Errorf("an outcome that can't be read: %w: %s", err, excerpt(raw))
		}
		return l, nil
	}
	l.Problem = &Problem{Raw: raw, Server: server}
	if err := json.Unmarshal(raw, l.Problem); err != nil || l.Problem.Code == "" {
		return nil, fmt.Errorf("an answer that is neither an outcome nor a problem: %s", excerpt(raw))
	}
	return l, nil
}
