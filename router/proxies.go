package router

import (
	"bytes"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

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
