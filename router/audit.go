package router

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/txlog/loglimit"
)

// Audit is the node's audit log.
type Audit interface {
	// Begin records a request before it is executed, and returns its number.
	Begin(ctx context.Context, a *api.Action) (number int64, err error)
	// End records the result asynchronously. An action without a number is recorded in full.
	End(a api.Action)
	// Actions returns the last actions, oldest first. Refusals are a *Problem.
	Actions(ctx context.Context, last int) ([]api.Action, error)
}

// audited reports whether a request goes into the audit log. Changes to access rights always do;
// other administrative changes do if the caller is known.
func (s *Server) audited(rq *Request) bool {
	method := methodOf(&rq.HTTP.Request.Header)
	data := needs(rq.route, method) == needsCaller && !rq.route.managesConsumer()
	if s.cfg.Audit == nil || s.cfg.Callers == nil || method.reads() || rq.Forwarded || data || rq.route == routeExplain {
		return false
	}
	switch rq.route {
	case routeAuth, routeCallers, routeCaller, routeRole:
		return true
	}
	return s.cfg.Callers.Directory().On
}

// record records a request, executes it, and records the result. If the catalog has no majority,
// the request still runs and is recorded later.
func (s *Server) record(rq *Request, do func(*Request) *api.Problem) *api.Problem {
	if !s.audited(rq) {
		return do(rq)
	}
	who := rq.Caller.Who()
	a := api.Action{
		Time: rq.Start.UTC(), Caller: who.Name, Token: who.Token, From: rq.HTTP.RemoteIP().String(),
		Action: strings.ToLower(string(rq.HTTP.Method())) + " " + routeTable[rq.route].name, Group: rq.Group, Target: rq.Arg,
		Request: string(rq.HTTP.Response.Header.Peek(headerRequestID)),
	}
	ctx, cancel := context.WithDeadline(s.ctx, earlier(rq.Deadline, time.Now().Add(auditWait)))
	number, err := s.cfg.Audit.Begin(ctx, &a)
	cancel()
	if err != nil {
		loglimit.Exempt(s.log).Warn("can't write the audit log now; the request will be recorded later", "action", a.Action, "group", a.Group, "target", a.Target, "caller", a.Caller, "from", a.From, "request", a.Request, "reason", err)
	}
	a.Number = number
	p := do(rq)
	if a.Status = rq.HTTP.Response.StatusCode(); p != nil {
		a.Status, a.Detail = p.Rule().Status, truncateDetail(p.Detail)
	}
	if rq.About != "" {
		a.Target = rq.About
	}
	s.cfg.Audit.End(a)
	return p
}

// truncateDetail shortens a detail for the audit log.
func truncateDetail(text string) string {
	if len(text) > auditDetailBytes {
		return strings.ToValidUTF8(text[:auditDetailBytes], "") + "…"
	}
	return text
}

// audit responds with the last actions, or with all of them as JSON lines.
func (s *Server) audit(rq *Request) *api.Problem {
	if s.cfg.Audit == nil {
		return &api.Problem{Code: "not_implemented", Detail: "this node has no audit log"}
	}
	lines := strings.Contains(string(rq.HTTP.Request.Header.Peek(fasthttp.HeaderAccept)), string(typeLines))
	last := 0 // all
	if !lines || rq.HTTP.QueryArgs().Has("limit") {
		last = pageLimit(rq.HTTP.QueryArgs())
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	ask := last
	if last > 0 {
		ask++ // one more shows whether the list is truncated
	}
	list, err := s.cfg.Audit.Actions(ctx, ask)
	if err != nil {
		return ProblemOf(err)
	}
	more := last > 0 && len(list) > last
	if more {
		list = list[1:]
	}
	if !lines {
		doc := map[string]any{"actions": list}
		if more {
			doc["truncated"] = []string{"actions"}
		}
		return s.answerDocument(rq, fasthttp.StatusOK, doc)
	}
	var out []byte
	for i := range list {
		line, err := json.Marshal(&list[i])
		if err != nil {
			return &api.Problem{Code: "internal", Detail: err.Error()}
		}
		out = append(append(out, line...), '\n')
	}
	rq.HTTP.SetContentTypeBytes(typeLines)
	rq.HTTP.SetBody(out)
	return nil
}
