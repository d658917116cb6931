package router

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"io"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/compress"
)

// headerRequestID names a request in logs, on all nodes that it passes.
const headerRequestID = "X-Request-Id"

// Request is a request that is being served. It is valid until its answer is complete.
type Request struct {
	HTTP *fasthttp.RequestCtx
	// Group, Arg and SubArg are the unescaped parameters of the path: see Route.Path. A handler
	// sets Group if the request names its group elsewhere.
	Group, Arg, SubArg string
	// About replaces Arg in the audit log, if the handler sets it.
	About string

	Start    time.Time
	Deadline time.Time
	Timeout  time.Duration

	Directory    *callers.Directory // the access rights when it arrived
	Caller       *callers.Token     // nil if anonymous
	Precondition api.Precondition   // of a Conditional method
	Forwarded    bool               // sent by another node, so it isn't forwarded again

	entered  bool              // it counts towards its caller's limits until leave
	stream   bool              // the answer is still being written when the handler returns
	encoding compress.Encoding // of the body

	srv       *Server
	route     *servedRoute
	method    *Method
	local     *localGroup   // nil without a local replica, or if the route needs none
	requested time.Duration // the client's timeout, even above maxTimeout; 0 if it gave none
	sql       *sqlRequest   // nil on other routes
	body      *buffer       // read by readBody, returned to the pool after the answer
	traced    *traced       // nil if not traced
}

// newRequest returns a request whose route is still unknown.
func (s *Server) newRequest(ctx *fasthttp.RequestCtx, start time.Time) *Request {
	return &Request{HTTP: ctx, Start: start, srv: s, route: s.routes.unknown, method: &s.routes.unknown.refusal}
}

// locate finds the request's route and method.
func (rq *Request) locate() {
	m := rq.srv.routes.find(string(rq.HTTP.URI().PathOriginal()))
	rq.route, rq.method = m.route, m.route.method(verbOf(&rq.HTTP.Request.Header))
	rq.Group, rq.Arg, rq.SubArg = m.group, m.args[0], m.args[1]
}

// buffer is a body's bytes, kept for the next request unless it grew large.
type buffer struct{ b []byte }

// maxKeptBytes is the largest buffer that returns to the pool.
const maxKeptBytes = 64 << 10

func (s *Server) getBuffer() *buffer {
	return s.buffers.Get().(*buffer)
}

func (s *Server) putBuffer(b *buffer) {
	if b != nil && cap(b.b) <= maxKeptBytes {
		b.b = b.b[:0]
		s.buffers.Put(b)
	}
}

// prepare reads what every request may carry: its id and its deadline.
func (s *Server) prepare(rq *Request) *api.Problem {
	h := &rq.HTTP.Request.Header
	id := h.Peek(headerRequestID)
	if !echoable(id) {
		id = s.makeRequestID()
	}
	rq.HTTP.Response.Header.SetBytesV(headerRequestID, id)

	rq.Timeout = s.cfg.Timeout
	rq.Deadline = rq.Start.Add(rq.Timeout)
	if p := rq.timeLimit("Request-Timeout", h.Peek("Request-Timeout")); p != nil {
		return p
	}
	if len(rq.HTTP.URI().QueryString()) > 0 {
		return rq.timeLimit(paramTimeout, rq.HTTP.QueryArgs().Peek(paramTimeout)) // overrides the header
	}
	return nil
}

// timeLimit applies the client's timeout, if any.
func (rq *Request) timeLimit(name string, text []byte) *api.Problem {
	if text == nil {
		return nil
	}
	timeout, ok := parseTimeout(string(text), maxStreamTimeout)
	if !ok {
		return &api.Problem{Code: "malformed", Detail: name + ": write a positive number of seconds, such as 2.5"}
	}
	rq.requested, rq.Timeout = timeout, min(timeout, maxTimeout)
	rq.Deadline = rq.Start.Add(rq.Timeout)
	return nil
}

// parseTimeout reads seconds ("2.5") or a duration with its unit ("250ms").
func parseTimeout(text string, limit time.Duration) (time.Duration, bool) {
	seconds, err := strconv.ParseFloat(text, 64)
	if err != nil {
		d, err := time.ParseDuration(text)
		return min(d, limit), err == nil && d > 0
	}
	if math.IsNaN(seconds) || seconds <= 0 {
		return 0, false
	}
	if seconds >= limit.Seconds() {
		return limit, true
	}
	return max(time.Duration(seconds*float64(time.Second)), 1), true
}

// echoable reports whether a client's request id is safe to send back.
func echoable(id []byte) bool {
	if len(id) == 0 || len(id) > maxRequestIDBytes {
		return false
	}
	for _, c := range id {
		if c < 0x21 || c > 0x7e {
			return false
		}
	}
	return true
}

// makeRequestID returns a cluster-wide unique id: a random prefix per process and a counter.
func (s *Server) makeRequestID() []byte {
	id := append(make([]byte, 0, 32), s.idPrefix...)
	return strconv.AppendUint(append(id, '-'), s.requests.Add(1), 36)
}

// randomHex is n random bytes in hexadecimal.
func randomHex(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails (crypto/rand)
	return hex.EncodeToString(b)
}

// readBody reads the whole body, at most limit bytes, into rq.body.
func (s *Server) readBody(rq *Request, all int) *api.Problem {
	limit := rq.sizeLimit(all)
	rq.body = s.getBuffer()
	if rq.encoding != compress.Identity {
		return s.readCompressed(rq, all)
	}
	stream := rq.bodyStream()
	if stream == nil { // forwarded, or without a body
		if rq.Forwarded {
			rq.body.b = append(rq.body.b, rq.HTTP.Request.Body()...)
		}
		if len(rq.body.b) > limit {
			return s.tooLarge(rq, "the body", all)
		}
		return nil
	}
	length := rq.HTTP.Request.Header.ContentLength()
	if length > limit {
		rq.HTTP.SetConnectionClose()
		return s.tooLarge(rq, "the body", all)
	}
	if length > prefetchedBytes || length < 0 {
		// The rest of the body must also arrive before the request's deadline.
		_ = rq.HTTP.SetReadDeadline(earlier(rq.Deadline, rq.Start.Add(s.cfg.ReadTimeout)))
	}
	var err error
	rq.body.b, err = readUpTo(stream, rq.body.b, limit, length)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errOverLimit):
		rq.HTTP.SetConnectionClose()
		return s.tooLarge(rq, "the body", all)
	}
	return brokenBody(rq, err)
}

// brokenBody returns the problem of a body that couldn't be read.
func brokenBody(rq *Request, err error) *api.Problem {
	rq.HTTP.SetConnectionClose()
	if isTimeout(err) {
		return &api.Problem{Code: "deadline_exceeded", Detail: "the body did not arrive in time"}
	}
	if isCorrupt(err) {
		return &api.Problem{Code: "malformed", Detail: "the body can't be decompressed: " + err.Error()}
	}
	return &api.Problem{Code: "malformed", Detail: "the body broke off: " + err.Error()}
}

// prefetchedBytes of a body are read by the server before the handler runs.
const prefetchedBytes = 8 << 10

var errOverLimit = errors.New("over the limit")

// readUpTo appends what the reader has, at most limit bytes.
func readUpTo(r io.Reader, dst []byte, limit, length int) ([]byte, error) {
	if length > cap(dst) {
		dst = append(make([]byte, 0, length+1), dst...)
	}
	for {
		if len(dst) == cap(dst) {
			dst = append(dst, 0)[:len(dst)]
		}
		n, err := r.Read(dst[len(dst):cap(dst)])
		dst = dst[:len(dst)+n]
		if len(dst) > limit {
			return dst, errOverLimit
		}
		if err == io.EOF {
			return dst, nil
		}
		if err != nil {
			return dst, err
		}
		if len(dst) == length {
			return dst, nil
		}
	}
}

// longBody reports whether a part of the body may still have been on its way when the handler began.
func (rq *Request) longBody() bool {
	length := rq.HTTP.Request.Header.ContentLength()
	return length == -1 || length > prefetchedBytes // -1: in chunks
}

// unread returns the refusal of a request whose body won't be read.
func (s *Server) unread(rq *Request, p *api.Problem) *api.Problem {
	if !rq.longBody() {
		return p
	}
	rq.HTTP.SetConnectionClose()
	if rq.has(drains) && p.Code != "unauthenticated" && p.Code != "forbidden" {
		s.drainAll(rq, rq.bodyStream())
	}
	return p
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// idempotencyKey parses the header, bare or quoted as in the IETF draft. present reports whether
// the header exists.
func idempotencyKey(h *fasthttp.RequestHeader) (key string, present bool, problem *api.Problem) {
	raw := h.Peek("Idempotency-Key")
	if raw == nil {
		return "", false, nil
	}
	if len(h.PeekAll("Idempotency-Key")) > 1 {
		return "", true, badKey("Idempotency-Key: it is given more than once, but a transaction has only one key")
	}
	raw = bytes.TrimSpace(raw)
	if len(raw) > 0 && raw[0] == '"' {
		text, ok := unquote(raw)
		if !ok {
			return "", true, badKey("Idempotency-Key: the closing quote is missing, or text follows it")
		}
		raw = text
	}
	return string(raw), true, nil
}

func badKey(detail string) *api.Problem { return &api.Problem{Code: "malformed", Detail: detail} }

// unquote reads a structured field's string (RFC 8941): \" and \\ are its only
// escapes.
func unquote(raw []byte) ([]byte, bool) {
	var out []byte
	for i := 1; i < len(raw); i++ {
		switch raw[i] {
		case '\\':
			i++
			if i >= len(raw) || (raw[i] != '"' && raw[i] != '\\') {
				return nil, false
			}
			out = append(out, raw[i])
		case '"':
			return out, i == len(raw)-1
		default:
			out = append(out, raw[i])
		}
	}
	return nil, false
}

func isTimeout(err error) bool {
	var ne net.Error
	return errors.As(err, &ne) && ne.Timeout()
}

// refused converts a parser's refusal to a problem.
func refused(r *program.Refusal) *api.Problem {
	return &api.Problem{Code: r.Code, Detail: r.Detail, Errors: r.Errors}
}

// setProblemHeaders sets the standard HTTP headers for a problem.
func setProblemHeaders(h *fasthttp.ResponseHeader, p *api.Problem) {
	if p.RetryAfter > 0 {
		h.Set(fasthttp.HeaderRetryAfter, strconv.FormatInt(int64((p.RetryAfter+time.Second-1)/time.Second), 10))
	}
	if p.Code == "unauthenticated" && !p.Aborted {
		h.Set(fasthttp.HeaderWWWAuthenticate, `Bearer realm="lockstep"`)
	}
}
