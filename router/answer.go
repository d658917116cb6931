package router

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/router/api"
	"lockstep/router/order"
)

// Header names in canonical form.
var (
	headerRevision  = []byte("Lockstep-Revision")
	headerLag       = []byte("Lockstep-Lag")
	headerMajority  = []byte("Lockstep-Majority")
	headerPrimary   = []byte("Lockstep-Primary")
	headerKeyWindow = []byte("Lockstep-Key-Window")

	headerCacheControl = []byte("Cache-Control")
	noStore            = []byte("no-store")

	typeJSON    = []byte("application/json")
	typeProblem = []byte("application/problem+json")
	typeLines   = []byte("application/x-ndjson")
	typeYAML    = []byte("application/yaml")

	typeRecording = []byte("application/vnd.lockstep.recording")
)

// complete adds the headers that every response has. Responses are not cacheable unless the handler
// says so.
func (s *Server) complete(rq *Request) {
	h := &rq.HTTP.Response.Header
	if len(h.PeekCanonical(headerCacheControl)) == 0 {
		h.SetCanonical(headerCacheControl, noStore)
	}
	s.setCORSHeaders(rq)
}

// Stamp sets the revision that a response reflects.
func (rq *Request) Stamp(revision uint64) {
	var b [20]byte
	rq.HTTP.Response.Header.SetCanonical(headerRevision, strconv.AppendUint(b[:0], revision, 10))
}

// stampLag sets the local replica's position on every response of a group. Stamp may replace the
// revision later.
func stampLag(rq *Request, f *localGroup) {
	var b [20]byte
	h := &rq.HTTP.Response.Header
	_, revision := f.Applied()
	h.SetCanonical(headerRevision, strconv.AppendUint(b[:0], revision, 10))
	h.SetCanonical(headerLag, strconv.AppendUint(b[:0], f.Lag(), 10))
	if !f.HasPrimary() {
		h.SetCanonical(headerMajority, noMajority)
	}
}

var noMajority = []byte("none")

// stampPrimary tells the client where its next transaction would save a hop.
func stampPrimary(rq *Request, f *localGroup) {
	if address := f.PrimaryAddress(); address != "" {
		rq.HTTP.Response.Header.SetCanonical(headerPrimary, []byte(address))
	}
}

// stampDistantPrimary is stampPrimary for transactions that this node forwards. Without it, a client would
// keep the extra hop, also after a copy has moved away from the node that it took for the primary.
func (s *Server) stampDistantPrimary(rq *Request) {
	if s.cfg.PrimaryAddress == nil || rq.viewer().strangerIn(rq.Group) {
		return
	}
	if address := s.cfg.PrimaryAddress(rq.Group); address != "" {
		rq.HTTP.Response.Header.SetCanonical(headerPrimary, []byte(address))
	}
}

// Answer responds with JSON. It is not meant for the hot path.
func (rq *Request) Answer(status int, doc any) *api.Problem {
	body, err := api.Marshal(doc)
	if err != nil {
		return &api.Problem{Code: "internal", Detail: err.Error()}
	}
	rq.HTTP.SetStatusCode(status)
	rq.HTTP.SetContentTypeBytes(typeJSON)
	rq.HTTP.SetBody(append(body, '\n'))
	return nil
}

// Reply answers with doc and the status 200, unless err is set.
func (rq *Request) Reply(doc any, err error) *api.Problem {
	if err != nil {
		return ProblemOf(err)
	}
	return rq.Answer(fasthttp.StatusOK, doc)
}

// AnswerAppended answers with the JSON that write appends to a pooled buffer.
func (rq *Request) AnswerAppended(write func(dst []byte) []byte) {
	out := rq.srv.getBuffer()
	out.b = write(out.b)
	rq.HTTP.SetStatusCode(fasthttp.StatusOK)
	rq.srv.answerJSON(rq, out)
}

// WantsYAML reports whether the client prefers YAML to JSON.
func (rq *Request) WantsYAML() bool {
	for part := range strings.SplitSeq(string(rq.HTTP.Request.Header.Peek(fasthttp.HeaderAccept)), ",") {
		kind, _, _ := strings.Cut(part, ";")
		switch strings.ToLower(strings.TrimSpace(kind)) {
		case "application/yaml", "application/x-yaml", "text/yaml", "text/x-yaml":
			return true
		case "application/json":
			return false
		}
	}
	return false
}

// AnswerYAML answers with a JSON document as YAML.
func (rq *Request) AnswerYAML(doc []byte) *api.Problem {
	text, err := tree.JSONToYAML(doc)
	if err != nil {
		return &api.Problem{Code: "internal", Detail: err.Error()}
	}
	rq.HTTP.SetContentTypeBytes(typeYAML)
	rq.HTTP.SetBody(text)
	return nil
}

// SetVersion sets the ETag of a document that a Conditional method changes. 0 means that it has none.
func (rq *Request) SetVersion(version uint64) {
	if version != 0 {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderETag, etag(version))
	}
}

// answerJSON responds with 200 and returns out to the pool.
func (s *Server) answerJSON(rq *Request, out *buffer) {
	rq.HTTP.SetContentTypeBytes(typeJSON)
	rq.HTTP.SetBody(out.b)
	s.putBuffer(out)
}

// noteRefusal completes a problem that is about to be sent, and counts it.
func (s *Server) noteRefusal(group string, p *api.Problem) {
	if p.Passing() && p.RetryAfter == 0 {
		var f *localGroup
		if held, ok := s.localGroups.Load(group); ok {
			f = held.(*localGroup)
		}
		s.setRetryAfter(p, f)
	}
	s.metrics.refusals.WithLabelValues(p.Type()).Inc()
}

// refuse answers with a problem document.
func (s *Server) refuse(rq *Request, p *api.Problem) {
	if late := rq.checkEra(); late != nil && p.Code == "draining" { // the failover has closed the replica
		p.Code, p.Detail = late.Code, late.Detail
	}
	s.noteRefusal(rq.Group, p)
	out := s.getBuffer()
	out.b = rq.appendProblem(out.b, p)
	setProblemHeaders(&rq.HTTP.Response.Header, p)
	if p.Revision != 0 && (p.Part == nil || p.Group == rq.Group) { // the header is about the group in the path
		rq.Stamp(p.Revision)
	}
	rq.traced.refused(p)
	rq.HTTP.SetStatusCode(p.Status())
	rq.HTTP.SetContentTypeBytes(typeProblem)
	rq.HTTP.SetBody(out.b)
	s.putBuffer(out)
}

// appendProblem appends a problem as the caller is to see it: as a body, or as a line among transactions' answers.
func (rq *Request) appendProblem(dst []byte, p *api.Problem) []byte {
	if p.Group == "" {
		p.Group = rq.Group
	}
	rq.srv.explainFence(p)
	rq.hideNames(p)
	return p.WithGroupNamed().AppendJSON(dst)
}

// explainFence gives the real reason why a fenced node finds no primary or majority. The usual advice
// would be wrong there.
func (s *Server) explainFence(p *api.Problem) {
	if s.cfg.Fenced == nil || p.Code != "no_primary" && p.Code != "no_quorum" {
		return
	}
	if why := s.cfg.Fenced(p.Group); why != "" {
		p.Detail = why
	}
}

// setProblemHeaders sets the standard HTTP headers for a problem.
func setProblemHeaders(h *fasthttp.ResponseHeader, p *api.Problem) {
	if p.RetryAfter > 0 {
		h.Set(fasthttp.HeaderRetryAfter, strconv.FormatInt(retrySeconds(p), 10))
	}
	if p.Code == "unauthenticated" && !p.Aborted {
		h.Set(fasthttp.HeaderWWWAuthenticate, `Bearer realm="lockstep"`)
	}
}

// retrySeconds returns the value of Retry-After.
func retrySeconds(p *api.Problem) int64 { return int64((p.RetryAfter + time.Second - 1) / time.Second) }

// refused converts a parser's refusal to a problem.
func refused(r *program.Refusal) *api.Problem {
	return &api.Problem{Code: r.Code, Detail: r.Detail, Errors: r.Errors}
}

// ProblemOf converts an error from the orderer or the group to a problem.
func ProblemOf(err error) *api.Problem {
	var p *api.Problem
	if errors.As(err, &p) {
		found := *p
		return &found
	}
	p = &api.Problem{Detail: err.Error()}
	for _, known := range [...]struct {
		err  error
		code string
	}{
		{order.ErrOverloaded, "overloaded"},
		{order.ErrNoPrimary, "no_primary"},
		{order.ErrNoQuorum, "no_quorum"},
		{order.ErrDeadline, "deadline_exceeded"},
		{order.ErrDraining, "draining"},
		{order.ErrTooLarge, "too_large"},
		{order.ErrDiverged, "diverged"},
		{order.ErrDiskFull, "disk_full"},
		{order.ErrHeld, "held"},
		{order.ErrUnknownID, "invalid"},
		{order.ErrOutcomeUnknown, "outcome_unknown"},
		{context.DeadlineExceeded, "deadline_exceeded"},
		{context.Canceled, "outcome_unknown"}, // the node stops, and may have proposed something
	} {
		if errors.Is(err, known.err) {
			p.Code = known.code
			return p
		}
	}
	switch {
	case errors.Is(err, engine.ErrStopped): // the request's context has ended, perhaps after a proposal
		p.Code, p.Detail = "outcome_unknown", "the request ran out of time, or its node is stopping: send it again"
	case outlastedRewrite(err):
		p.Code = "unavailable"
	case ReplicaClosed(err):
		p.Code = "starting"
	default:
		p.Code = "internal"
	}
	return p
}

// outlastedRewrite reports whether an erasure has ended a long read. The replica goes on serving.
func outlastedRewrite(err error) bool {
	_, rewritten := errors.AsType[interface {
		error
		Rewritten()
	}](err)
	return rewritten
}

// ReplicaClosed reports whether an error says that the local replica serves nobody: it is starting,
// has stopped, or has diverged. Its problem says that nothing was applied, so code that may have
// proposed something must return order.ErrOutcomeUnknown instead.
func ReplicaClosed(err error) bool {
	_, closed := errors.AsType[interface {
		error
		Closed()
	}](err)
	return closed
}
