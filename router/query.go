package router

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/windows"
)

const (
	// defaultPageRows is the page size if the client sets no limit.
	defaultPageRows = 100
	// MaxPageRows is the largest page.
	MaxPageRows = 1000
	// rowCost and pageCost are charged per row and per page of a direct read. They approximate the
	// cost of an equivalent query.
	rowCost  = 50
	pageCost = 3000
)

// query answers a read-only document.
func (s *Server) query(rq *Request, f *localGroup, v View) (*api.Problem, bool) {
	result, p, schemaBound := s.runQuery(rq, f, v)
	if p != nil {
		return p, schemaBound
	}
	s.answerJSON(rq, result.document)
	return nil, false
}

// runQuery runs the read-only document in a request's body, and sends nothing. Live queries use it too, so
// checks and limits belong here. A problem comes as a readFunc returns it.
func (s *Server) runQuery(rq *Request, f *localGroup, v View) (_ queryResult, p *api.Problem, schemaBound bool) {
	o := queryOptions(rq)
	if rq.Flag("commit_revisions", false) {
		v.Unguarded().ShowCommitRevisions()
	}
	turn := s.beginQuery(rq, f, v)
	defer turn.end()
	o.Poll = turn.poll
	o.Compiled = func(cost uint64) { s.Spent(rq.Caller, cost) }
	began := time.Now()
	a, refusal, err := v.Query(rq.body.b, o)
	turn.spend(a.Cost)
	switch {
	case err != nil:
		return queryResult{}, ReadFailed(err), false
	case refusal != nil:
		p, schemaBound = refusedRead(refusal)
		return queryResult{}, p, schemaBound
	}
	var explained []byte
	if a.Trace != nil {
		if explained, err = explanation(a.Trace, time.Since(began)); err != nil {
			return queryResult{}, &api.Problem{Code: "internal", Detail: err.Error()}, false
		}
	}
	if a.Abort != nil {
		p = abortOf(a.Abort, f.name, v.Revision())
		p.Explained = explained
		placeAbort(rq, p, f, rq.body.b)
		return queryResult{}, p, false
	}
	return s.encodeAnswer(v.Revision(), &a, explained), nil, false
}

// encodeAnswer returns the result of a query that has succeeded. explained may be nil.
func (s *Server) encodeAnswer(revision uint64, a *api.QueryAnswer, explained []byte) queryResult {
	result := s.beginResult(revision)
	out := result.document
	out.b = value.AppendJSON(append(out.b, `"result":`...), a.Result)
	if a.Next != "" {
		out.b = value.AppendJSONString(append(out.b, `,"next":`...), a.Next)
	}
	for i, step := range a.Truncated {
		if i == 0 {
			out.b = append(out.b, `,"truncated":[`...)
		}
		out.b = value.AppendJSONString(comma(out.b, i), step)
	}
	if len(a.Truncated) > 0 {
		out.b = append(out.b, ']')
	}
	if explained != nil {
		out.b = append(append(out.b, `,"explain":`...), explained...)
	}
	out.b = append(out.b, '}')
	return result
}

// queryOptions parses the parameters other than consistency.
func queryOptions(rq *Request) (o api.QueryOptions) {
	o.Request = rq.HTTP.Response.Header.Peek(headerRequestID)
	args := rq.HTTP.QueryArgs()
	o.Explain, o.After = rq.Flag("explain", false), string(args.Peek("after"))
	if args.Has("limit") || o.After != "" {
		o.Limit = rq.PageLimit()
	}
	return o
}

// PageLimit returns the parameter limit, or the usual size of a page.
func (rq *Request) PageLimit() int {
	if n, err := rq.HTTP.QueryArgs().GetUint("limit"); err == nil {
		return n
	}
	return defaultPageRows
}

// explanation encodes a query's trace and duration.
func explanation(t *program.Trace, took time.Duration) ([]byte, error) {
	doc := struct {
		*program.Trace
		Millis float64 `json:"time_ms"`
	}{t, float64(took.Microseconds()) / 1000}
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false) // keep conditions readable
	if err := enc.Encode(doc); err != nil {
		return nil, fmt.Errorf("write an explanation: %w", err)
	}
	return bytes.TrimSpace(text.Bytes()), nil
}

// page answers rows in the order of the key, or of an index.
func (s *Server) page(rq *Request, f *localGroup, v View) (*api.Problem, bool) {
	defer s.beginQuery(rq, f, v).end()
	args := rq.HTTP.QueryArgs()
	rows, next, refusal, err := v.Page(rq.Arg, api.PageOptions{
		Index: string(args.Peek("index")), Prefix: texts(args, "prefix"), Limit: rq.PageLimit(), After: string(args.Peek("after")),
	})
	if err != nil {
		return ReadFailed(err), false
	}
	if refusal != nil {
		return refusedRead(refusal)
	}
	s.usage.Spend(rq.Caller, pageCost+rowCost*uint64(len(rows)), rq.Start)
	out := s.getBuffer()
	out.b = appendRevisionMember(out.b, v.Revision())
	out.b = append(out.b, `"rows":[`...)
	for i, row := range rows {
		out.b = value.AppendJSON(comma(out.b, i), row)
	}
	out.b = append(out.b, ']')
	if next != "" {
		out.b = value.AppendJSONString(append(out.b, `,"next":`...), next)
	}
	out.b = append(out.b, '}')
	s.answerJSON(rq, out)
	return nil, false
}

// runningQuery enforces the limits of one running query.
type runningQuery struct {
	srv      *Server
	rq       *Request
	caller   *callers.Token
	group    string
	spent    uint64 // cost already charged to the caller
	hidden   uint64 // the same for rows that the caller may not see
	deadline time.Time
	windows  *windows.Windows
	looked   time.Time // last check of the caller's rights
	heavy    bool      // it holds a slot of the heavyGate
	since    time.Time
}

// HidingView is a View whose scans may pass over any number of hidden rows.
type HidingView interface {
	PollHidden(poll func(cost uint64) error)
}

// beginQuery puts a query or a page under its limits, until end.
func (s *Server) beginQuery(rq *Request, f *localGroup, v View) *runningQuery {
	t := &runningQuery{srv: s, rq: rq, caller: rq.Caller, group: f.name, deadline: rq.Deadline, windows: f.Windows(), looked: rq.Start}
	if hiding, ok := v.(HidingView); ok {
		hiding.PollHidden(t.pollHidden)
	}
	return t
}

// pollHidden counts hidden rows towards all limits but the query's own budget.
func (t *runningQuery) pollHidden(cost uint64) error {
	now := time.Now()
	if !now.Before(t.deadline) {
		return tooLate("the deadline passed during the search for the caller's rows: give a prefix of the key or of an index, or allow more time (timeout=)")
	}
	t.hidden += cost
	t.srv.usage.Spend(t.caller, cost, now)
	return t.poll(t.spent)
}

func (t *runningQuery) poll(used uint64) error {
	t.spend(used)
	now := time.Now()
	if !now.Before(t.deadline) {
		return tooLate("the deadline passed while the query ran: narrow what it reads, read in pages (limit=), or allow more time (timeout=)")
	}
	if t.srv.ctx.Err() != nil {
		return &api.Problem{Code: "draining", Detail: "this node is stopping"}
	}
	if now.Sub(t.looked) >= grantCheckInterval {
		t.looked = now
		if p := t.srv.grantOf(t.rq).check(); p != nil {
			return p
		}
	}
	if t.heavy || used+t.hidden <= program.CostLimit {
		return nil
	}
	if p := t.srv.heavyWindow(t.windows); p != nil {
		return p
	}
	t.rq.parsing.release() // the heavyGate takes over
	ctx, cancel := context.WithDeadline(t.srv.ctx, t.deadline)
	defer cancel()
	if p := t.srv.heavy.enter(ctx, t.group+" "+t.caller.Who().Name); p != nil {
		return p
	}
	t.heavy, t.since = true, time.Now()
	return nil
}

// heavyWindow refuses a heavy query if the group allows none at this time.
func (s *Server) heavyWindow(w *windows.Windows) *api.Problem {
	if w == nil {
		return nil
	}
	agreed := s.cfg.Now()
	if closure, closed := w.Closed(windows.HeavyQueries, agreed); closed {
		return api.WindowClosed(&closure, windows.HeavyQueries, agreed)
	}
	return nil
}

// spend charges the query's cost so far to its caller.
func (t *runningQuery) spend(used uint64) {
	if used > t.spent {
		t.srv.usage.Spend(t.caller, used-t.spent, time.Now())
		t.spent = used
	}
}

func (t *runningQuery) end() {
	if t.heavy {
		t.srv.heavy.leave(time.Since(t.since))
	}
}

func tooLate(detail string) *api.Problem {
	return &api.Problem{Code: "deadline_exceeded", Detail: detail}
}
