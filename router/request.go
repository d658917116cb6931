package router

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/compress"
)

const (
	// maxRequestIDBytes is the longest X-Request-Id that is echoed; a longer one
	// is replaced.
	maxRequestIDBytes = 128
	// answerGrace is how long to wait for the orderer after a deadline. The orderer enforces the
	// deadline itself, and may know more than "unknown".
	answerGrace = 250 * time.Millisecond
	// maxTimeout is the longest deadline that a client may ask for.
	maxTimeout = 10 * time.Minute
	// maxStreamTimeout replaces it for a streamed SQL result. It only prevents an overflow.
	maxStreamTimeout = 365 * 24 * time.Hour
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
	// OverrulesPolicy is set by the handler of a request with overrule_policy. The audit log then records it, even if
	// the cluster doesn't know its callers.
	OverrulesPolicy bool

	Start    time.Time
	Deadline time.Time
	Timeout  time.Duration

	Directory    *callers.Directory // the access rights when it arrived; nil for a Public method
	Caller       *callers.Token     // nil if anonymous
	Precondition api.Precondition   // of a Conditional method
	Forwarded    bool               // sent by another node, so it isn't forwarded again

	era      uint64            // in which it began, perhaps at another node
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
	bodyShare *memoryShare  // for keeping its body
	parsing   *memoryShare  // for parsing it
	batchConn uint64        // the id of its batch's connection, if it is a read in one
	traced    *traced       // nil if not traced
}

// newRequest returns a request whose route is still unknown.
func (s *Server) newRequest(ctx *fasthttp.RequestCtx, start time.Time) *Request {
	return &Request{HTTP: ctx, Start: start, era: s.era(), srv: s, route: s.routes.unknown, method: &s.routes.unknown.refusal}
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
