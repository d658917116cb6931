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
func (s *Server) audited(rq *request) bool {
	method := methodOf(&rq.ctx.Request.Header)
	data := needs(rq.route, method) == needsCaller && !rq.route.managesConsumer()
	if s.cfg.Audit == nil || s.cfg.Callers == nil || method.reads() || rq.forwarded || data || rq.route == routeExplain {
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
func (s *Server) record(rq *request, do func(*request) *api.Problem) *api.Problem {
	if !s.audited(rq) {
		return do(rq)
	}
	who := rq.caller.Who()
	a := api.Action{
		Time: rq.start.UTC(), Caller: who.Name, Token: who.Token, From: rq.ctx.RemoteIP().String(),
		Action: strings.ToLower(string(rq.ctx.Method())) + " " + routeTable[rq.route].name, Group: rq.group, Target: rq.arg,
		Request: string(rq.ctx.Response.Header.Peek(headerRequestID)),
	}
	ctx, cancel := context.WithDeadline(s.ctx, earlier(rq.deadline, time.Now().Add(auditWait)))
	number, err := s.cfg.Audit.Begin(ctx, &a)
	cancel()
	if err != nil {
		loglimit.Exempt(s.log).Warn("can't write the audit log now; the request will be recorded later", "action", a.Action, "group", a.Group, "target", a.Target, "caller", a.Caller, "from", a.From, "request", a.Request, "reason", err)
	}
	a.Number = number
	p := do(rq)
	if a.Status = rq.ctx.Response.StatusCode(); p != nil {
		a.Status, a.Detail = p.Rule().Status, truncateDetail(p.Detail)
	}
	if rq.about != "" {
		a.Target = rq.about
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
func (s *Server) audit(rq *request) *api.Problem {
	if s.cfg.Audit == nil {
		return &api.Problem{Code: "not_implemented", Detail: "this node has no audit log"}
	}
	lines := strings.Contains(string(rq.ctx.Request.Header.Peek(fasthttp.HeaderAccept)), string(typeLines))
	last := 0 // all
	if !lines || rq.ctx.QueryArgs().Has("limit") {
		last = pageLimit(rq.ctx.QueryArgs())
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.deadline)
	defer cancel()
	ask := last
	if last > 0 {
		ask++ // one more shows whether the list is truncated
	}
	list, err := s.cfg.Audit.Actions(ctx, ask)
	if err != nil {
		return problemOf(err)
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
	rq.ctx.SetContentTypeBytes(typeLines)
	rq.ctx.SetBody(out)
	return nil
}
