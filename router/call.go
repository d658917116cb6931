package router

import (
	"errors"
	"net"
	"sync"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/order"
	"lockstep/router/windows"
)

const (
	// retryPauseMin and retryPauseMax bound the backoff of a stream line that finds the queue full.
	retryPauseMin = 2 * time.Millisecond
	retryPauseMax = 100 * time.Millisecond
)

// call tracks one transaction from parsing to response, for a single request or a line of a stream or batch.
// Calls are pooled.
type call struct {
	srv         *Server
	group       *localGroup
	raw         []byte     // the document, parsed again if the schema changes
	op          *Operation // if set, there is no document
	own         []byte     // buffer for raw if the call must own it
	key         string     // from the Idempotency-Key header, if any
	who         access.Who
	spare       string // fallback id; if empty, the orderer generates one
	deadline    time.Time
	sent        time.Time // by its sender's clock; zero: the age of its id isn't checked
	heldSince   time.Time // when it first met a held row
	since       uint64    // the replica's revision when a caller first submitted it
	keyed       bool      // the client supplied the id
	caughtUp    bool      // the replica has already caught up for this call
	begun       bool      // submitted at least once
	retryIfFull bool      // retry if the queue is full (stream lines)
	waiting     bool      // a goroutine waits on answered; otherwise done settles the call
	abandoned   bool      // never answered, so the orderer owns it forever
	restores    bool      // see Request.restores
	cleared     bool      // its caller was found to be allowed to see the outcome

	audited *api.AuditedBatch // usually nil
	from    net.Addr
	payer   *callers.Token // of compiling the document; may be nil
	parsing *memoryShare   // of the document

	canonical value.Canonicalizer // its buffers are reused

	req      order.Request
	answer   order.Answer
	answered chan struct{} // signals the orderer's answer; capacity 1
	timer    *time.Timer

	// A stream's writer may give up on the call while others still work on it, so it reads a copy of the id.
	naming sync.Mutex
	name   entry.ID

	problem *api.Problem  // set if the transaction was refused
	settled chan struct{} // signals a stream line's final result; capacity 1
	cost    int           // bytes charged to the stream's window

	line     *batchLine  // if set, it is reported as done instead of signalling settled
	together *submission // set during start
}

// submission collects the lines that have arrived together. If the first one went to the orderer at
// once, it would start an entry alone, and the others would wait for that entry.
type submission struct{ requests []*order.Request }

// send submits what was collected. It must be called before anything waits.
func (s *submission) send(f *localGroup) {
	if len(s.requests) > 0 {
		f.SubmitAll(s.requests)
		clear(s.requests)
		s.requests = s.requests[:0]
	}
}

func newCall(s *Server) *call {
	c := &call{srv: s, answered: make(chan struct{}, 1), settled: make(chan struct{}, 1)}
	c.timer = time.NewTimer(time.Hour)
	c.timer.Stop()
	c.req.Done, c.req.Named, c.req.Patience = c.done, c.named, s.cfg.ReadPatience
	return c
}

// getCall returns a pooled call. The caller still owns raw.
func (s *Server) getCall(f *localGroup, raw []byte, deadline time.Time) *call {
	c := s.calls.Get().(*call)
	c.group, c.raw, c.deadline = f, raw, deadline
	return c
}

// putCall returns a finished call to the pool.
func (s *Server) putCall(c *call) {
	if c.abandoned {
		return
	}
	if cap(c.own) > maxKeptBytes {
		c.own = nil
	}
	c.group, c.raw, c.key, c.spare, c.problem, c.who = nil, nil, "", "", nil, access.Who{}
	c.keyed, c.caughtUp, c.begun, c.retryIfFull, c.waiting, c.cost = false, false, false, false, false, 0
	c.op, c.answer, c.heldSince, c.since, c.cleared, c.line = nil, order.Answer{}, time.Time{}, 0, false, nil
	c.req.Item, c.req.SchemaVersion, c.req.Attempted, c.req.Trace = entry.Item{}, 0, false, nil
	c.name, c.audited, c.from, c.restores = entry.ID{}, nil, nil, false
	c.payer, c.parsing, c.sent = nil, nil, time.Time{}
	s.calls.Put(c)
}

// step is the state of a call.
type step int

const (
	ended       step = iota // problem or answer is final
	ordering                // done will be called
	mustCatchUp             // the refusal depends on the group's state, so the replica must catch up first
)

// begin type-checks and submits the document.
func (c *call) begin() step {
	if v := c.viewer(); v.strangerIn(c.group.name) {
		return c.refuseStranger(v)
	}
	if c.op != nil && c.op.stranger != nil {
		return c.refuseStranger(*c.op.stranger)
	}
	catalog := c.group.catalog()
	typed, refusal := c.parse(catalog)
	if typed.CompileCost > 0 {
		c.srv.Spent(c.payer, typed.CompileCost)
	}
	if refusal != nil {
		return c.refuseBySchema(refusal)
	}
	if c.req.Item.ID.IsZero() {
		id, p := c.identify(typed.Keyed)
		if p != nil {
			return c.refuse(p)
		}
		if p := c.checkRouterID(id); p != nil {
			if !c.caughtUp {
				return mustCatchUp
			}
			return c.refuse(p)
		}
		c.req.Item.ID = id
	}
	c.req.Item.Proc, c.req.Item.Params, c.req.Item.Source = int32(typed.Proc), typed.Params, typed.Source
	c.req.SchemaVersion, c.req.Deadline = catalog.Version(), c.deadline
	if at, stop := c.checkRights(&typed); stop {
		return at
	}
	if !c.begun && c.who.Name != "" {
		_, c.since = c.group.Applied()
	}
	if w := c.group.Windows(); w != nil && !c.begun && !(c.op != nil && c.op.AnyTime) {
		now := c.srv.cfg.Now()
		if closure, closed := w.Closed(windows.Updates, now); closed {
			return c.refuseByWindow(&closure, now)
		}
	}
	return c.submit()
}

// identify returns the transaction's id, or zero if the orderer should generate one. It also
// records the document's fingerprint, so that reusing any id with another document is refused.
func (c *call) identify(inDocument string) (entry.ID, *api.Problem) {
	text := c.key
	if text == "" {
		text = inDocument
	} else if inDocument != "" && inDocument != text {
		return entry.ID{}, badKey("the id in the document differs from the Idempotency-Key")
	}
	if text == "" {
		text = c.spare
	}
	if text != "" {
		if wrong := entry.CheckKey(text); wrong != "" {
			return entry.ID{}, badKey(wrong)
		}
		c.keyed = true
	}
	print, err := c.fingerprint()
	if err != nil {
		return entry.ID{}, &api.Problem{Code: "malformed", Detail: err.Error()}
	}
	c.req.Item.Fingerprint = print
	if text == "" {
		return entry.ID{}, nil
	}
	return entry.ParseID(text), nil
}

// checkRouterID refuses an id in the routers' format unless it is known to have been issued. A made-up id
// could collide with another client's transaction.
func (c *call) checkRouterID(id entry.ID) *api.Problem {
	if id.Session == 0 {
		return nil
	}
	given, err := c.group.Given(id)
	switch {
	case err != nil:
		return ProblemOf(err)
	case given:
		return nil
	}
	return &api.Problem{Code: "invalid", Unknown: true, Group: c.group.name, ID: id.String(),
		Detail: "ids that begin with ls- are issued by routers, and this one is unknown: send the document again to the node that issued the id, or use an id of your own"}
}

func (c *call) refuse(p *api.Problem) step {
	p.Unknown = p.Unknown || c.req.Attempted
	c.problem = p
	return ended
}

// done receives the orderer's answer. It runs on the orderer's goroutine and must not block.
func (c *call) done(a order.Answer) {
	if c.answer = a; c.audited != nil {
		c.recordBatch(&c.answer)
	}
	switch {
	case c.waiting:
		c.answered <- struct{}{}
	case c.unsettled(), c.line != nil && a.Reply.Kind == outcome.Duplicate:
		go c.settle(ended)
	default:
		c.report()
	}
}

// report tells the stream or batch that its line has a final result.
func (c *call) report() {
	if c.line != nil {
		c.line.done <- c.line
	} else {
		c.settled <- struct{}{}
	}
}

// unsettled reports whether the answer requires another attempt or a lookup.
func (c *call) unsettled() bool {
	if c.answer.Err != nil {
		return c.retryIfFull && errors.Is(c.answer.Err, order.ErrOverloaded) || c.keyed && isPermanent(c.answer.Err)
	}
	return c.answer.Reply.Kind == outcome.StaleSchema || c.answer.Reply.Kind == outcome.Held
}

// run completes the call on the caller's goroutine.
func (c *call) run() {
	c.waiting = true
	c.follow(c.begin())
}

// follow completes the call from the given step.
func (c *call) follow(at step) {
	pause := retryPauseMin
	for {
		switch at {
		case mustCatchUp:
			if p := c.catchUp(); p != nil {
				c.problem = p
				return
			}
			at = c.begin()
		case ordering:
			if !c.await() {
				return
			}
			if c.op != nil && c.op.replied != nil && c.answer.Err == nil {
				c.op.replied(c.req.Item.ID, &c.answer.Reply)
			}
			at = ended
		case ended:
			if c.problem != nil || !c.unsettled() {
				return
			}
			switch {
			case isPermanent(c.answer.Err):
				c.refusePermanently()
				return
			case c.answer.Err != nil:
				pause = c.backOff(pause)
			case c.answer.Reply.Kind == outcome.Held && c.outcome().Code == outcome.CodeStale && c.op != nil && c.op.again != nil:
				if c.problem = c.op.again(c.outcome()); c.problem != nil {
					return
				}
			case c.answer.Reply.Kind == outcome.Held:
				if c.problem = c.awaitRelease(); c.problem != nil {
					return
				}
			default:
				if c.problem = c.awaitNewSchema(); c.problem != nil {
					return
				}
			}
			if !time.Now().Before(c.deadline) {
				c.giveUp()
				return
			}
			c.answer = order.Answer{}
			at = c.begin()
		}
	}
}

// settle completes a line on its own goroutine. It handles the rare cases: the replica must
// catch up, the schema changed, a row is held, or the queue is full.
func (c *call) settle(at step) {
	defer c.srv.recoverPanic("a transaction of a stream")
	c.waiting = true
	c.follow(at)
	c.end() // it may wait for the replica after a duplicate, and other lines must not
	c.report()
}

// start starts a line, which reports its result later. Its first attempt waits for together to be sent.
func (c *call) start(together *submission) {
	c.together = together
	at := c.begin()
	c.together = nil
	switch at {
	case ended:
		c.report()
	case mustCatchUp:
		go c.settle(at)
	}
}

// await waits for the orderer's answer. If the orderer misses the deadline, the call is abandoned.
func (c *call) await() bool {
	c.timer.Reset(time.Until(c.deadline) + answerGrace)
	select {
	case <-c.answered:
		c.timer.Stop()
		return true
	case <-c.timer.C:
		c.abandoned, c.problem = true, c.unanswered()
		return false
	}
}

// named publishes the call's id.
func (c *call) named() {
	c.naming.Lock()
	defer c.naming.Unlock()
	c.name = c.req.Item.ID
}

// unanswered returns the problem for a call that the orderer never answered.
func (c *call) unanswered() *api.Problem {
	c.naming.Lock()
	defer c.naming.Unlock()
	p := &api.Problem{Code: "outcome_unknown", Detail: "no answer came", Group: c.group.name}
	if c.name.IsZero() {
		p.Detail += ", and the transaction has no id yet, so a repetition may run twice: give transactions ids of your own"
	} else {
		p.ID = c.name.String()
	}
	return p
}

// catchUp waits until the local replica has everything that was acknowledged so far. If that fails
// and an attempt may have been proposed, the outcome is unknown.
func (c *call) catchUp() *api.Problem {
	c.caughtUp = true
	p := c.srv.linearize(c.group, c.deadline, c.srv.patience(c.deadline))
	if p != nil && c.req.Attempted {
		return ProblemOf(order.ErrOutcomeUnknown)
	}
	return p
}

// awaitNewSchema waits for a newer schema after the log reported that the document's was stale.
func (c *call) awaitNewSchema() *api.Problem {
	if c.group.catalog().Version() > c.req.SchemaVersion {
		return nil
	}
	return c.catchUp()
}

// backOff pauses before a full queue is tried again, and returns the next pause.
func (c *call) backOff(pause time.Duration) time.Duration {
	c.timer.Reset(min(pause, time.Until(c.deadline)))
	<-c.timer.C
	return min(2*pause, retryPauseMax)
}

// giveUp ends a call whose deadline passed between two attempts.
func (c *call) giveUp() {
	if c.answer.Err != nil {
		return // report the overload
	}
	if c.req.Attempted {
		c.answer = order.Answer{Err: order.ErrOutcomeUnknown}
		return
	}
	c.answer = order.Answer{Err: order.ErrDeadline}
}

// end returns the call's final problem, or nil if it has an outcome. Its answer never changes: an
// ordered stream asks once to decide whether it goes on, and again to write the line.
func (c *call) end() *api.Problem {
	p := c.problem
	switch {
	case c.abandoned:
		return p
	case c.cleared:
		return nil
	case p != nil:
	case c.answer.Err != nil:
		p = ProblemOf(c.answer.Err)
	case c.answer.Reply.Kind == outcome.KeyReused:
		p = keyReused(c.who)
	case c.answer.Reply.Kind == outcome.Used:
		p = idUsed()
	case c.answer.Reply.Kind == outcome.Fenced:
		p = api.Fenced(c.group.name, c.who)
	case c.answer.Reply.Kind == outcome.Expired:
		p = idExpired(c.req.Item.ID.Key)
	default:
		if p = c.checkSender(); p == nil {
			c.cleared = true
			return nil
		}
		c.problem = p
	}
	p.Group = c.group.name
	c.srv.setRetryAfter(p, c.group)
	if p.ID == "" && !c.req.Item.ID.IsZero() {
		p.ID = c.req.Item.ID.String()
	}
	return p
}

// outcome returns the recorded outcome. It is valid if end returns nil.
func (c *call) outcome() *outcome.Outcome { return &c.answer.Reply.Outcome }
