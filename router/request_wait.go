package router

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"lockstep/router/api"
	"lockstep/txlog/sleep"
)

// stopGrace is how long a stopping server waits for a change, such as that of a schema. Small changes
// finish by then; large ones may take hours.
const stopGrace = 500 * time.Millisecond

// Context returns a context that ends at the deadline.
func (rq *Request) Context() (context.Context, context.CancelFunc) {
	return context.WithDeadline(rq.srv.ctx, rq.Deadline)
}

// EarlyContext returns a context that ends just before the deadline, so that there is time to answer.
func (rq *Request) EarlyContext() (context.Context, context.CancelFunc) {
	return context.WithDeadline(rq.srv.ctx, rq.due())
}

func (rq *Request) due() time.Time {
	return rq.Deadline.Add(-min(time.Until(rq.Deadline)/10, answerGrace))
}

// CancelOnStop calls cancel soon after the server begins to stop. It is for waits whose work goes on
// without this node. It returns when ctx ends.
func (rq *Request) CancelOnStop(ctx context.Context, cancel context.CancelFunc) {
	select {
	case <-rq.srv.stopping:
	case <-ctx.Done():
		return
	}
	if sleep.For(ctx, stopGrace) {
		cancel()
	}
}

// LongPoll returns the context of a wait beyond the deadline. It ends at until, when the client hangs
// up, or when the caller loses its right. The handler must call end before it returns.
func (rq *Request) LongPoll(until time.Time) (ctx context.Context, end func()) {
	allowed, release := rq.WhileAllowed(rq.srv.ctx)
	ctx, cancel := context.WithDeadline(allowed, until)
	stop := rq.cancelOnHangUp(cancel)
	return ctx, func() {
		stop()
		cancel()
		release()
	}
}

// cancelOnHangUp calls cancel when the client hangs up. Its result prepares the connection for the next request.
func (rq *Request) cancelOnHangUp(cancel func()) (end func()) {
	stop := onHangUp(rq.HTTP.Conn(), cancel)
	return func() {
		if discarded := stop(); discarded {
			rq.HTTP.SetConnectionClose()
		}
		_ = rq.HTTP.Conn().SetReadDeadline(time.Time{})
	}
}

// presence cancels a long request when its client hangs up. Listening for that takes a goroutine, which is a
// sixth of an idle request's memory. So such a request only checks now and then.
type presence struct {
	rq        *Request
	cancel    context.CancelCauseFunc
	listening atomic.Bool
	stop      func()
}

// listen notices a hang-up at once, until check or end is called.
func (p *presence) listen() {
	if !p.rq.Forwarded && !p.listening.Swap(true) {
		p.stop = p.rq.cancelOnHangUp(func() {
			if p.listening.Load() {
				p.cancel(clientGone())
			}
		})
	}
}

// check stops listening, and notices an earlier hang-up.
func (p *presence) check() {
	if p.end(); p.rq.Forwarded {
		return
	}
	conn := p.rq.HTTP.Conn()
	_ = conn.SetReadDeadline(time.Now().Add(time.Millisecond)) // a read after its deadline wouldn't look
	n, err := conn.Read(make([]byte, 1))
	_ = conn.SetReadDeadline(time.Time{})
	if err != nil && !isTimeout(err) {
		p.cancel(clientGone())
	} else if n > 0 { // a byte of the next request is lost
		p.rq.HTTP.SetConnectionClose()
		p.listen()
	}
}

func (p *presence) end() {
	if p.listening.Swap(false) {
		p.stop()
	}
}

// Stopping reports whether the server has begun to stop.
func (rq *Request) Stopping() bool { return rq.srv.isStopping() }

// Replica returns the group's local replica, or nil. It is set for the routes that need one.
func (rq *Request) Replica() Group {
	if rq.local == nil {
		return nil
	}
	return rq.local.Group
}

// FindReplica looks for the local replica again. Replicas come and go while a request waits.
func (rq *Request) FindReplica() (p *api.Problem) {
	if rq.local, p = rq.srv.find(rq.Group); rq.era > rq.srv.era() {
		rq.local, p = nil, nil // the sender knows of a failover, so this replica is outdated
	}
	return cmp.Or(rq.checkEra(), p) // only now, because the replica may be of a new era
}

// CatchUp waits until the local replica has everything that was acknowledged before the call.
func (rq *Request) CatchUp() *api.Problem {
	return rq.srv.linearize(rq.local, rq.Deadline, rq.srv.patience(rq.Deadline))
}

// Reach waits until the local replica has a revision.
func (rq *Request) Reach(revision uint64) *api.Problem {
	return rq.srv.reachRevision(rq.local, revision, rq.Deadline)
}

// Inspect calls read with a snapshot of the local replica as it is now.
func (rq *Request) Inspect(read func(View) *api.Problem) *api.Problem {
	v, err := rq.local.View(rq.Caller.Who())
	if err != nil {
		return ReadFailed(err)
	}
	defer v.Close()
	return read(v)
}

// InspectAfter is Inspect for the answer to an operation that has committed at a revision. A failure
// doesn't undo that, so its outcome is unknown.
func (rq *Request) InspectAfter(revision uint64, read func(View) *api.Problem) *api.Problem {
	p := rq.Reach(revision)
	if p == nil {
		p = rq.Inspect(read)
	}
	if p != nil {
		p.Unknown = true
	}
	return p
}

// AwaitPrimary waits as long as a read does if the local replica knows no primary. Without it, an
// administrative request would wait for a lost majority until its deadline.
func (rq *Request) AwaitPrimary() *api.Problem {
	f, p := rq.srv.find(rq.Group)
	if f == nil {
		return p
	}
	if f.HasPrimary() {
		return nil
	}
	return rq.srv.linearize(f, rq.Deadline, rq.srv.patience(rq.Deadline))
}
