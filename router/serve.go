package router

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"runtime/debug"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// handle serves one request and always responds.
func (s *Server) handle(ctx *fasthttp.RequestCtx, forwarded bool) {
	rq := s.newRequest(ctx, ctx.Time())
	if rq.Forwarded = forwarded; forwarded {
		rq.era = passedEra(&ctx.Request.Header)
	}
	s.metrics.inFlight.Add(1)
	defer s.finish(rq)
	if p := s.serve(rq); p != nil {
		s.refuse(rq, p)
	}
	if s.isStopping() { // send the client to another node, even if Shutdown didn't wait for it
		ctx.SetConnectionClose()
	}
}

// finish completes a request. It turns a panic into a problem, because fasthttp would let it end
// the process.
func (s *Server) finish(rq *Request) {
	if fault := recover(); fault != nil {
		s.log.Error("panic while serving a request", "path", string(rq.HTTP.Path()), "request", string(rq.HTTP.Response.Header.Peek(headerRequestID)), "fault", fault, "stack", string(debug.Stack()))
		rq.HTTP.Response.Reset()
		rq.HTTP.SetConnectionClose()
		rq.stream, rq.body = false, nil
		s.refuse(rq, &api.Problem{Code: "internal", Detail: "an internal error occurred; see the node's log"})
	}
	rq.parsing.release()
	rq.bodyShare.release()
	s.complete(rq)
	if !rq.stream {
		if end := rq.promiseEnd(); end != "" {
			rq.HTTP.Response.AppendBodyString(end)
		}
	}
	s.compressAnswer(rq)
	if rq.body != nil {
		s.putBuffer(rq.body)
	}
	s.metrics.inFlight.Add(-1)
	if !rq.stream {
		if rq.longBody() {
			setLinger(rq.HTTP.Conn(), true)
		}
		s.leave(rq)
		rq.route.series.observe(rq.HTTP.Response.StatusCode(), time.Since(rq.Start))
		rq.traced.end(rq.HTTP.Response.StatusCode())
	}
}

// serve routes, checks and executes a request.
func (s *Server) serve(rq *Request) *api.Problem {
	rq.locate()
	if s.cfg.Tracer != nil {
		s.trace(rq)
	}
	p := s.prepare(rq)
	if s.preflight(rq) {
		return nil
	}
	if p == nil {
		p = s.checkRequest(rq)
	}
	if p != nil {
		return unread(rq, p)
	}
	if p := s.enter(rq); p != nil {
		return p
	}
	return s.record(rq, s.answer)
}

// checkRequest runs the checks that don't need the body.
func (s *Server) checkRequest(rq *Request) *api.Problem {
	if p := s.awaitDirectory(rq); p != nil {
		return p
	}
	if p := s.checkOrigin(rq); p != nil {
		return p
	}
	if p := s.checkHost(rq); p != nil {
		return p
	}
	if p := s.identify(rq); p != nil && rq.method.Needs != Guest {
		return p
	}
	if p := rq.checkVerb(); p != nil {
		return p
	}
	if p := authorize(rq); p != nil {
		return p
	}
	if p := rq.parameters(); p != nil {
		return p
	}
	if p := rq.checkEncoding(); p != nil {
		return p
	}
	return rq.conditions()
}

// unknownPath is how every version refuses a path. Nodes recognize it in each other's answers.
const unknownPath = "there is nothing at this path"

// checkVerb refuses an unknown path, or a verb that its route lacks.
func (rq *Request) checkVerb() *api.Problem {
	if rq.route.verbs == 0 {
		return &api.Problem{Code: "not_found", Detail: unknownPath}
	}
	if rq.method.Serve == nil || rq.method.Verb == OPTIONS {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderAllow, rq.route.verbs.allow())
	}
	if rq.method.Serve == nil {
		return &api.Problem{Code: "method_not_allowed", Detail: "this path takes " + rq.route.verbs.allow()}
	}
	return nil
}

// dispatch finds the group of a request that has passed the checks, reads its body, and calls its handler.
func (s *Server) dispatch(rq *Request) *api.Problem {
	where, serve := rq.route.Where, rq.method.Serve
	if where != AnyNode {
		switch p := rq.CheckGroup(); {
		case p == nil:
		case p.Code == "unknown_group" && rq.method.WithoutGroup != nil:
			where, serve = AnyNode, rq.method.WithoutGroup
		default:
			return p
		}
	}
	if where == Replica || where == HandlerDecides {
		if p := rq.FindReplica(); p != nil {
			return p
		}
		if rq.local == nil && rq.Forwarded {
			return rq.noReplica()
		}
	}
	if limit := rq.method.Body; limit > 0 {
		if p := s.readDocument(rq, limit); p != nil {
			return p
		}
	}
	if rq.has(Fresh) {
		_ = rq.SyncCatalogBriefly()
	}
	if where == Replica {
		return rq.AtReplica(serve)
	}
	return serve(rq)
}

// CheckGroup refuses an unknown group. It catches up first, because this node may have just started, or
// the group may have just been created elsewhere.
func (rq *Request) CheckGroup() *api.Problem {
	if _, known := rq.srv.cfg.Cluster.Lookup(rq.Group); known {
		return nil
	}
	if err := rq.SyncCatalog(); err != nil {
		return ProblemOf(err)
	}
	if _, known := rq.srv.cfg.Cluster.Lookup(rq.Group); !known {
		return api.UnknownGroup(rq.Group)
	}
	return nil
}

// SyncCatalog waits until this node knows all catalog changes from before the request.
func (rq *Request) SyncCatalog() error {
	ctx, cancel := context.WithDeadline(rq.srv.ctx, rq.srv.patience(rq.Deadline))
	defer cancel()
	return rq.srv.cfg.Cluster.CatchUp(ctx)
}

// briefSync limits the wait of a request that can do with what this node knows.
const briefSync = time.Second

// SyncCatalogBriefly is SyncCatalog for a request that must also be answered while the catalog has no majority.
func (rq *Request) SyncCatalogBriefly() error {
	ctx, cancel := rq.EarlyContext()
	defer cancel()
	ctx, stop := context.WithTimeout(ctx, briefSync)
	defer stop()
	return rq.srv.cfg.Cluster.CatchUp(ctx)
}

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
	s.renewWriteDeadline(ctx)
	return fasthttp.StatusContinue
}

// renewWriteDeadline is for what fasthttp writes before a handler has run. It would use the deadline of
// the connection's last answer.
func (s *Server) renewWriteDeadline(ctx *fasthttp.RequestCtx) {
	_ = ctx.Conn().SetWriteDeadline(time.Now().Add(s.cfg.WriteTimeout))
}

// brokenRequest responds to input that can't be read as HTTP.
func (s *Server) brokenRequest(ctx *fasthttp.RequestCtx, err error) {
	if _, bare := err.(net.Error); bare { // fasthttp wraps errors that occur inside the headers
		// No request arrived, so close without a response. Browsers and proxies open connections in
		// advance, and would mistake it for the response to their next request. A client that sends
		// no body after 100 Continue looks the same.
		_ = ctx.Conn().SetWriteDeadline(time.Unix(1, 0))
		return
	}
	p := &api.Problem{Code: "malformed", Detail: "this is not a valid HTTP request: " + malformedAdvice(err)}
	var small *fasthttp.ErrSmallBuffer
	switch {
	case errors.As(err, &small):
		p = &api.Problem{Code: "header_too_large", Detail: "the request headers are over " + strconv.Itoa(s.cfg.HeaderBytes) + " bytes"}
	case isTimeout(err):
		p = &api.Problem{Code: "deadline_exceeded", Detail: "the request did not arrive in time"}
	}
	s.renewWriteDeadline(ctx)
	setLinger(ctx.Conn(), !isTimeout(err)) // a slow client has had its time
	rq := s.newRequest(ctx, ctx.Time())
	s.refuse(rq, p)
	s.complete(rq)
	rq.route.series.observe(ctx.Response.StatusCode(), 0)
}

// malformedAdvice says how to fix a request that fasthttp has refused.
func malformedAdvice(err error) string {
	switch {
	case errors.Is(err, fasthttp.ErrMissingRequestMethod), errors.Is(err, fasthttp.ErrUnsupportedRequestMethod):
		return "begin it with a method such as GET, and use TLS only if the node has a certificate"
	case errors.Is(err, fasthttp.ErrorInvalidURI):
		return "send a valid URL and Host header, with no user or password"
	}
	// The library tells most other causes apart only by their text.
	return "end its lines with CRLF, and leave no line break in a token or another header; " +
		"send one Host header, and Content-Type and Content-Length only once"
}

// handleClient serves a request that wasn't forwarded by another node.
func (s *Server) handleClient(ctx *fasthttp.RequestCtx) {
	s.handle(ctx, false)
	if !ctx.Request.Header.IsHTTP11() {
		s.answerHTTP10(ctx)
	}
}

// answerHTTP10 sends a streamed answer to a client of HTTP/1.0, and ends it by closing the
// connection. fasthttp would send chunks, which that version doesn't have.
func (s *Server) answerHTTP10(ctx *fasthttp.RequestCtx) {
	defer s.recoverPanic("answering in HTTP/1.0")
	// With a deadline fasthttp flushes each answer, so that a stream can't overtake an earlier one.
	_ = ctx.SetWriteDeadline(time.Now().Add(s.cfg.WriteTimeout))
	body, streamed := ctx.Response.BodyStream().(io.WriterTo)
	if !streamed {
		return
	}
	defer ctx.Response.ResetBody() // closes body
	ctx.HijackSetNoResponse(true)
	ctx.Hijack(func(net.Conn) {})
	ctx.Response.Header.Del(fasthttp.HeaderTransferEncoding)
	ctx.SetConnectionClose()
	if _, err := ctx.Response.Header.WriteTo(ctx.Conn()); err == nil && !ctx.IsHead() {
		_, _ = body.WriteTo(ctx.Conn()) // the connection ends either way
	}
}

// halfDuplex reports whether a stream's lines must all be read before the first answer. nginx stops
// sending a body when the answer begins. Other proxies don't, so their longer streams are served as
// they come.
func halfDuplex(h *fasthttp.RequestHeader) bool {
	n := h.ContentLength()
	return !h.IsHTTP11() || n >= 0 && n <= maxStreamBytes && h.Peek(fasthttp.HeaderXForwardedFor) != nil
}

// readAhead reads all lines of a stream into memory.
func (s *Server) readAhead(rq *Request, body io.Reader) (io.Reader, *api.Problem) {
	if rq.HTTP.Request.Header.ContentLength() > maxStreamBytes {
		return nil, &api.Problem{Code: "too_large", Detail: "a stream of transactions over HTTP/1.0 has at most 8 MiB: divide it, or send it to a node with HTTP/1.1"}
	}
	_ = rq.HTTP.SetReadDeadline(rq.Start.Add(s.cfg.ReadTimeout))
	all, err := readUpTo(body, nil, maxStreamBytes, -1)
	if err != nil {
		return nil, brokenBody(rq, err)
	}
	return bytes.NewReader(all), nil
}
