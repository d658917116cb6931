package router

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"strings"
	"sync"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/outcome"
	"lockstep/router/across/document"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/order"
	"lockstep/txlog/loglimit"
)

const (
	// auditWait bounds how long a request waits to be recorded before it is done.
	auditWait = 2 * time.Second
	// auditDetailBytes limits the recorded reason for a refusal.
	auditDetailBytes = 400
	// auditedRefusals is a caller's refusalBudget per hour at each node.
	auditedRefusals = 20
	// auditedRepeats limits the equal records of runs and imports per hour at each node. A program may
	// send each of its batches as an import without an id.
	auditedRepeats = 20
)

// AuditLog records administrative requests.
type AuditLog interface {
	// Begin records a request before it is executed, and returns its number.
	Begin(ctx context.Context, a *api.Action) (number int64, err error)
	// End records the result asynchronously. An action without a number is recorded in full.
	End(a api.Action)
}

// audited reports whether a request goes into the audit log. Changes to access rights always do;
// other administrative changes do if the caller is known.
func (s *Server) audited(rq *Request) bool {
	exempt := rq.reads() || rq.method.Needs == AnyCaller && !(rq.has(forOthers) && rq.HTTP.QueryArgs().Has("owner"))
	if rq.Forwarded || exempt && !rq.has(Audit) && !rq.inspects() {
		return false
	}
	return rq.has(ChangesRights) || s.cfg.Callers.Directory().On
}

func (rq *Request) action(name, target string) api.Action {
	who := rq.Caller.Who()
	if rq.inspects() { // the caller's name may have only a hash of it
		target = strings.TrimSpace(target + " as " + who.User().Name + " " + who.User().Claims)
	}
	return api.Action{
		Time: rq.Start.UTC(), Caller: who.Name, Token: who.WithoutUser(), From: rq.HTTP.RemoteIP().String(),
		Action: name, Group: callers.Redact(rq.Group), Target: callers.Redact(target),
		Request: callers.Redact(string(rq.HTTP.Response.Header.Peek(headerRequestID))),
	}
}

// record records a request, executes it, and records the result. If the catalog has no majority,
// the request still runs and is recorded later.
func (s *Server) record(rq *Request, do func(*Request) *api.Problem) *api.Problem {
	if s.audited(rq) {
		return s.recordAudited(rq, do)
	}
	p := do(rq)
	if rq.OverrulesPolicy {
		s.recordOverruling(rq, p)
	}
	return p
}

// overruled ends the target of a request that overrules the policies.
const overruled = " --overrule-policy"

// recordOverruling records a request that only its flag brings into the audit log. p is its problem.
func (s *Server) recordOverruling(rq *Request, p *api.Problem) {
	a := rq.action(strings.ToLower(string(rq.HTTP.Method()))+" "+rq.route.Name, strings.TrimSpace(cmp.Or(rq.About, rq.Arg)+overruled))
	a.Status = rq.HTTP.Response.StatusCode()
	if p != nil {
		a.Status, a.Detail = p.Status(), truncateDetail(p.Detail)
	}
	s.cfg.Audit.End(a)
}

// recordAudited is apart from record, because its 5 KiB of stack would stay with every waiting request.
func (s *Server) recordAudited(rq *Request, do func(*Request) *api.Problem) *api.Problem {
	a := rq.action(strings.ToLower(string(rq.HTTP.Method()))+" "+rq.route.Name, cmp.Or(rq.Arg, rq.route.Target))
	limited := (rq.method.Needs == AnyCaller || rq.method.Needs == MayWork) && rq.Require(callers.Operate, rq.Group) != nil && !rq.inspects()
	begun := !limited || s.refusals.take(access.TokenName(a.Caller), rq.Start)
	middle := rq.isMiddlePart()
	if begun && !middle {
		s.beginRecord(rq, &a)
	}
	var p *api.Problem
	if a.Number != 0 { // writing the record has brought this node up to date
		p = s.recheckCaller(rq)
	}
	if p == nil {
		p = do(rq)
	}
	if middle && (p == nil || repeatsPart(p)) {
		return p
	}
	if a.Status = rq.HTTP.Response.StatusCode(); p != nil {
		a.Status, a.Detail = p.Status(), truncateDetail(p.Detail)
	} else if a.Status/100 == 2 && rq.Flag(paramDryRun, false) {
		a.Detail = "dry run"
	}
	if rq.About != "" {
		a.Target = callers.Redact(rq.About)
	}
	if rq.OverrulesPolicy {
		a.Target = strings.TrimSpace(a.Target + overruled)
	}
	// A forwarded request has the other node's refusal in its body.
	switch refused := a.Status/100 == 4 || p != nil && p.NotApplied() || p == nil && a.Status/100 == 5 && isRefusal(rq.HTTP.Response.Body()); {
	case refused && !begun:
		s.log.Warn("a caller has too many refusals for the audit log", "action", a.Action, "group", a.Group, "target", a.Target, "caller", a.Caller, "from", a.From, "request", a.Request, "status", a.Status, "detail", a.Detail)
		return p
	case limited && begun && !refused:
		s.refusals.giveBack(access.TokenName(a.Caller))
	}
	s.cfg.Audit.End(a)
	return p
}

// recordBatch records a batch of a run or an import that may have changed rows. It doesn't block.
func (c *call) recordBatch(answer *order.Answer) {
	a := api.Action{Caller: c.who.Name, Token: c.who.WithoutUser(), Action: c.audited.Action, Group: c.group.name, Target: c.audited.Target, Status: 200}
	if answer.Err != nil {
		p := ProblemOf(answer.Err)
		if a.Status = p.Status(); p.NotApplied() {
			return
		}
	} else if r := &answer.Reply; !r.Outcome.Committed || r.Kind != outcome.Executed && r.Kind != outcome.Duplicate {
		return
	}
	ends := endsJob(answer.Reply.Outcome.Result, c.audited.Last)
	if now := time.Now(); c.srv.recorded.first(recordedJob{a, c.req.SchemaVersion}, now, answer.Reply.Kind == outcome.Executed, ends) {
		if from, ok := c.from.(*net.TCPAddr); ok && !from.IP.IsUnspecified() {
			a.From = from.IP.String()
		}
		a.Time = now.UTC()
		c.srv.cfg.Audit.End(a)
	}
}

// endsJob reports whether a batch with this result has ended its run or import. last marks the last
// batch of an import, which is sent again if it has rejected rows.
func endsJob(result []byte, last bool) bool {
	var r struct {
		Done     bool
		Rejected []struct{}
	}
	return json.Unmarshal(result, &r) == nil && (r.Done || last && len(r.Rejected) == 0)
}

// recordedJobs gives all batches of a run or an import one record an hour. There can be more of them
// than the audit log keeps.
type recordedJobs struct {
	mu    sync.Mutex
	since time.Time
	seen  map[recordedJob]jobRecords
}

type jobRecords struct {
	count int
	ended bool // so a new batch begins another job of this name
}

type recordedJob struct {
	api.Action
	schema uint64 // a new table of the same name counts its runs from 1 again
}

// first reports whether a batch needs a record. fresh is false for a retry.
func (r *recordedJobs) first(job recordedJob, now time.Time, fresh, ends bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil || now.Sub(r.since) >= time.Hour || len(r.seen) >= api.MaxActions {
		r.since, r.seen = now, map[recordedJob]jobRecords{}
	}
	seen := r.seen[job]
	first := seen.count == 0 || fresh && seen.ended && seen.count < auditedRepeats
	if first {
		seen.count++
	}
	r.seen[job] = jobRecords{seen.count, ends || seen.ended && !fresh}
	return first
}

// recordBarriers records the groups whose writes an admin's transaction has tried to stop. p is its problem.
func (a *acrossRequest) recordBarriers(doc *document.Document, p *api.Problem) {
	var groups []string
	for _, part := range doc.Parts {
		if part.Barrier {
			groups = append(groups, part.Group)
		}
	}
	if groups == nil || !a.Directory.On {
		return
	}
	record := a.action("post barrier", truncateDetail(strings.Join(groups, ", ")))
	if record.Status = a.HTTP.Response.StatusCode(); p != nil {
		record.Status, record.Detail = p.Status(), truncateDetail(p.Detail)
	}
	a.srv.cfg.Audit.End(record)
}

// refusalBudget limits the refusals in the audit log of each caller that isn't an operator. That log is
// short, so they could push out the rest. A request counts until it turns out not to be refused.
type refusalBudget struct {
	mu    sync.Mutex
	since time.Time
	used  map[string]int
}

func (b *refusalBudget) take(caller string, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used == nil || now.Sub(b.since) >= time.Hour {
		b.since, b.used = now, map[string]int{}
	}
	if b.used[caller] >= auditedRefusals {
		return false
	}
	b.used[caller]++
	return true
}

func (b *refusalBudget) giveBack(caller string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used[caller] = max(b.used[caller]-1, 0)
}

// beginRecord records an action before it is executed, and gives it its number.
func (s *Server) beginRecord(rq *Request, a *api.Action) {
	ctx, cancel := context.WithDeadline(s.ctx, earlier(rq.Deadline, time.Now().Add(auditWait)))
	defer cancel()
	number, err := s.cfg.Audit.Begin(ctx, a)
	if err != nil {
		loglimit.Exempt(s.log).Warn("can't write the audit log now; the request will be recorded later", "action", a.Action, "group", a.Group, "target", a.Target, "caller", a.Caller, "from", a.From, "request", a.Request, "reason", err)
	}
	a.Number = number
}

// truncateDetail prepares a detail for the audit log.
func truncateDetail(text string) string {
	text = callers.Redact(text)
	if len(text) > auditDetailBytes {
		return strings.ToValidUTF8(text[:auditDetailBytes], "") + "…"
	}
	return text
}
