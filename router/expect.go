package router

import (
	"context"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// handleExpect handles Expect: 100-continue. It checks the headers, so that a refused client never
// sends the body.
func (s *Server) handleExpect(ctx *fasthttp.RequestCtx) (status int) {
	rq := &Request{HTTP: ctx, Start: time.Now(), target: locate(ctx.URI().PathOriginal())}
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
	if p == nil && rq.route == routeRestore {
		p = s.checkRestore(rq)
	}
	if p == nil && rq.route == routeFile && methodOf(&ctx.Request.Header) == PUT {
		_, p = s.newUploader(rq)
	}
	if p != nil {
		s.refuse(rq, p)
		return ctx.Response.StatusCode()
	}
	ctx.Response.Reset()
	return fasthttp.StatusContinue
}

// checkRestore refuses a restore that would fail after the upload.
func (s *Server) checkRestore(rq *Request) *api.Problem {
	spec, _, p := s.restoreSpec(rq)
	if p != nil {
		return p
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.ReadPatience)
	defer cancel()
	if err := s.cfg.Cluster.MayRestore(ctx, spec); err != nil {
		return ProblemOf(err)
	}
	return nil
}
