package router

import (
	"time"

	"github.com/valyala/fasthttp"
)

// handleExpect handles Expect: 100-continue. It checks the headers, so that a refused client never
// sends the body.
func (s *Server) handleExpect(ctx *fasthttp.RequestCtx) (status int) {
	rq := s.newRequest(ctx, time.Now())
	rq.locate()
	defer func() {
		if status != fasthttp.StatusContinue { // also after a panic
			s.metrics.inFlight.Add(1)
			s.finish(rq)
			status = ctx.Response.StatusCode()
		}
	}()
	p := s.prepare(rq)
	if p == nil {
		p = s.checkRequest(rq)
	}
	if p == nil && rq.method.Precheck != nil {
		p = rq.method.Precheck(rq)
	}
	if p != nil {
		s.refuse(rq, p)
		return ctx.Response.StatusCode()
	}
	ctx.Response.Reset()
	return fasthttp.StatusContinue
}
