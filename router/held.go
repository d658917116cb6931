package router

import (
	"cmp"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/router/api"
	"lockstep/router/order"
	"lockstep/router/windows"
)

const (
	// heldPatience is how long a transaction waits for rows that a prepared part holds.
	heldPatience = time.Second
	// Each attempt goes through the log, so the pauses between them grow.
	heldPauseMin = time.Millisecond
	heldPauseMax = 100 * time.Millisecond
)

func rowHeld() *api.Problem {
	return &api.Problem{Code: "row_held", RetryAfter: heldPauseMax,
		Detail: "a transaction across groups holds rows that this one needs: send it again; lockstep status lists the transactions in doubt"}
}

// awaitRelease pauses before a held transaction is tried again, or returns why it gives up.
func (c *call) awaitRelease() *api.Problem {
	if reply := &c.answer.Reply; reply.IsFull() {
		return &api.Problem{Code: outcome.CodeFull, Detail: reply.Outcome.Message, Unknown: c.req.Attempted}
	}
	if c.heldSince.IsZero() {
		c.heldSince = time.Now()
	}
	waited := time.Since(c.heldSince)
	pause := min(max(waited/2, heldPauseMin), heldPauseMax)
	// An attempt just before the deadline would turn a definite answer into an unknown outcome.
	if waited+pause > heldPatience || time.Until(c.deadline) < pause+heldPauseMax {
		p := rowHeld()
		p.Detail, p.Unknown = cmp.Or(c.answer.Reply.Outcome.Message, p.Detail), c.req.Attempted
		return p
	}
	c.backOff(pause)
	return nil
}

// awaitBarrier waits as long as a transaction would, and reports whether the way is free.
func (s *Server) awaitBarrier(rq *Request, f *localGroup) bool {
	for began, pause := time.Now(), heldPauseMin; f.HasOpenBarrier(); pause = min(2*pause, heldPauseMax) {
		if time.Since(began) > heldPatience || time.Until(rq.Deadline) < pause+heldPauseMax || !s.rest(pause) {
			return false
		}
	}
	return true
}

// refuseByBarrier refuses an operation, unless it is a retry of one that has an outcome.
func (s *Server) refuseByBarrier(rq *Request, f *localGroup, op *Operation, result any) (revision uint64, p *api.Problem) {
	held := rowHeld()
	held.Detail = "a transaction across groups holds the group: send it again; lockstep status lists the transactions in doubt"
	if op.Key == "" {
		return 0, held
	}
	id := entry.ParseID(op.Key)
	id.Caller = rq.Caller.Who().Name
	held.Unknown = f.Pending(id)
	if p := s.linearize(f, rq.Deadline, s.patience(rq.Deadline)); p != nil {
		return 0, p
	}
	if revision, p = rq.Recall(op, result); revision == 0 && p == nil {
		p = held
	}
	return revision, p
}

// refuseByWindow refuses a transaction during a closed window, unless it is already in flight or has an
// outcome. The replica must catch up first to find that outcome.
func (c *call) refuseByWindow(closure *windows.Closure, now time.Time) step {
	id := c.req.Item.ID
	if !c.keyed || c.group.Pending(id) {
		if c.keyed {
			return c.submit() // it joins the attempt in flight, or gets its outcome
		}
		return c.refuse(api.WindowClosed(closure, windows.Updates, now))
	}
	if !c.caughtUp {
		return mustCatchUp
	}
	found, p := c.recorded()
	switch {
	case p != nil:
		return c.refuse(p)
	case found:
		return ended
	}
	return c.refuse(api.WindowClosed(closure, windows.Updates, now))
}

// submit passes the call to the orderer. Windows no longer apply after that.
func (c *call) submit() step {
	if c.isLate() {
		return c.answerLate()
	}
	c.parsing.release()
	c.begun = true
	c.named()
	if c.req.Trace != nil {
		*c.req.Trace = order.Trace{Handed: time.Now()}
	}
	if c.together != nil {
		c.together.requests = append(c.together.requests, &c.req)
	} else {
		c.group.Submit(&c.req)
	}
	return ordering
}
