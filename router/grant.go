package router

import (
	"context"
	"sync/atomic"
	"time"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// grantCheckInterval is how often a long response rechecks its caller's rights.
const grantCheckInterval = time.Second

// grant records how a request was authorized. A long response rechecks it regularly, and ends if
// the token has expired or was revoked, the caller has lost a role or its task, or authentication was
// turned on.
type grant struct {
	srv   *Server
	by    credentials
	needs Need
	group string
	// leased is set if the request ends with the node's lease on the rights.
	leased bool
	// leaseGroup can confirm the rights while the catalog can't.
	leaseGroup string
	// holder is the caller if the request ends with its epoch. The log refuses each line of a stream instead.
	holder *callers.Token
	// settled is a directory that allows the request for as long as it is current.
	settled atomic.Pointer[callers.Directory]
}

// grantOf must be called from the handler. Its result is safe for concurrent use.
func (s *Server) grantOf(rq *Request) *grant {
	st := &grant{srv: s, by: credentialsOf(rq), needs: rq.method.Needs, group: rq.Group, leased: rq.needsLease(), leaseGroup: rq.leaseGroup()}
	if rq.Caller.IsTask() && !rq.has(recalls) {
		st.holder = rq.Caller
	}
	return st
}

// check returns why the request would be refused now, or nil.
func (st *grant) check() *api.Problem {
	if st.needs == Public || st.needs == Guest {
		return nil
	}
	if p := st.srv.formerHolder(st.holder); p != nil {
		return p
	}
	d := st.srv.cfg.Callers.Directory()
	if d == nil {
		return nil
	}
	if st.leased {
		if p := st.srv.checkLease(d, st.leaseGroup); p != nil {
			return p
		}
	}
	if d == st.settled.Load() {
		return nil
	}
	who, err := st.srv.authenticate(st.by, d)
	if err != nil && st.by.mustBeValid(d) {
		return api.Unauthenticated(err.Error())
	}
	restricted := d.RestrictsToken(who)
	if restricted {
		if p := st.needs.check(who, st.group); p != nil {
			return p
		}
	}
	if !restricted || who.Expires == 0 && st.by.certificate == "" {
		st.settled.Store(d)
	}
	return nil
}

// while returns a context that ends when the caller loses its rights, with an *api.Problem as the cause.
func (st *grant) while(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		tick := time.NewTicker(grantCheckInterval)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if p := st.check(); p != nil {
				cancel(p)
				return
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// WhileAllowed returns a context that also ends when the caller loses its right to the request.
func (rq *Request) WhileAllowed(ctx context.Context) (context.Context, context.CancelFunc) {
	return rq.srv.grantOf(rq).while(ctx)
}

// RevocationCause returns the problem that canceled a context from WhileAllowed or LongPoll, or nil.
func RevocationCause(ctx context.Context) *api.Problem {
	if p, ok := context.Cause(ctx).(*api.Problem); ok {
		return p
	}
	return nil
}

// answer executes a request. It withholds the result of a slow read if the caller has lost its
// rights meanwhile. The result of a write is always returned.
func (s *Server) answer(rq *Request) *api.Problem {
	p := s.dispatch(rq)
	if p != nil || rq.stream || !rq.reads() {
		return p
	}
	return s.stillAllowed(rq)
}

// stillAllowed checks the caller's rights after a read.
func (s *Server) stillAllowed(rq *Request) *api.Problem {
	if time.Since(rq.Start) < grantCheckInterval {
		return rq.confineTask() // the replica may have learned of a failover as it caught up for the read
	}
	return s.grantOf(rq).check()
}
