package timers

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
	"lockstep/engine/timer"
	"lockstep/engine/value"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/timetable"
)

// maxCallPageBytes ends a page of delayed calls with large params early.
const maxCallPageBytes = 1 << 20

// timersStatus describes all timers of a group.
type timersStatus struct {
	Paused    bool             `json:"paused"`
	Schedules []scheduleStatus `json:"schedules"`
	Calls     struct {
		Pending int64  `json:"pending"`
		Failed  int64  `json:"failed"`
		Made    int64  `json:"made"`
		Next    string `json:"next,omitempty"`
	} `json:"calls"`
	Expiry struct {
		Removed int64           `json:"removed"`
		Tables  []expiringTable `json:"tables"`
	} `json:"expiry"`
}

type expiringTable struct {
	Name string `json:"name"`
	Next string `json:"next,omitempty"`
}

// scheduleStatus describes a schedule.
type scheduleStatus struct {
	Name          string      `json:"name"`
	Cron          string      `json:"cron,omitempty"`
	TimeZone      string      `json:"time_zone,omitempty"`
	Every         string      `json:"every,omitempty"`
	Procedure     string      `json:"procedure"`
	Over          string      `json:"over,omitempty"`
	MissedPolicy  string      `json:"missed_policy"`
	Paused        bool        `json:"paused"`
	AllPaused     bool        `json:"all_paused"`
	Next          string      `json:"next,omitempty"`
	Unreadable    string      `json:"unreadable,omitempty"`
	Committed     int64       `json:"committed"`
	Failed        int64       `json:"failed"`
	Missed        int64       `json:"missed"`
	Runs          []runStatus `json:"runs"`
	HasFailedRows bool        `json:"has_failed_rows,omitempty"`
}

// runStatus describes a run, or some that were missed one after the other.
type runStatus struct {
	Due      string `json:"due"`
	Outcome  string `json:"outcome"`
	Missed   int64  `json:"missed,omitempty"`
	Time     string `json:"time,omitempty"`
	Revision uint64 `json:"revision,omitempty"`
	attemptsStatus
	Manual bool        `json:"manual,omitempty"`
	Rows   *rowsStatus `json:"rows,omitempty"`
}

// rowsStatus is the progress of a run over a table.
type rowsStatus struct {
	Called  int64  `json:"called"`
	Waiting int64  `json:"waiting"`
	Failed  int64  `json:"failed"`
	Skipped int64  `json:"skipped"`
	LastKey string `json:"last_key,omitempty"`
}

// delayedStatus describes a delayed call.
type delayedStatus struct {
	ID        string          `json:"id"`
	Status    string          `json:"status"`
	Procedure string          `json:"procedure"`
	Schedule  string          `json:"schedule,omitempty"`
	Params    json.RawMessage `json:"params"`
	// ParamsHidden tells hidden params from a caller's own text that looks like them.
	ParamsHidden *bool  `json:"params_hidden,omitempty"`
	Due          string `json:"due"`
	Attempts     int    `json:"attempts"`
	Revision     uint64 `json:"revision"`
	Stored       []byte `json:"stored,omitempty"`
	attemptsStatus
}

type attemptsStatus struct {
	Next    string         `json:"next,omitempty"`
	Aborted int            `json:"aborted"`
	Error   *failureStatus `json:"error,omitempty"`
}

type failureStatus struct {
	Code    string            `json:"code"`
	Step    string            `json:"step,omitempty"`
	Message string            `json:"message,omitempty"`
	Source  []api.SourcePlace `json:"source,omitempty"`
}

type delayedPage struct {
	Calls []delayedStatus `json:"calls"`
	Next  string          `json:"next,omitempty"`
}

// reader reads the timers for one caller.
type reader struct {
	*timer.Reader
	readsAll bool // otherwise it is an operator, who sees no values of rows
}

// hiddenText replaces what the caller may not see.
const hiddenText = "(hidden)"

func (r reader) data(text string) string {
	if r.readsAll || text == "" {
		return text
	}
	return hiddenText
}

func (r reader) params(params value.Value) json.RawMessage {
	if names := params.Keys(); !r.readsAll && len(names) > 0 {
		params, _ = value.OfMap(slices.Clone(names), slices.Repeat([]value.Value{value.OfString(hiddenText)}, len(names)))
	}
	return value.AppendJSON(nil, params)
}

// message hides the message of a failure, unless it is a constant of the schema, which operators may read.
func (r reader) message(procedure string, a *timer.Attempts) string {
	if r.readsAll || a.Code == program.CodeUnknownProcedure && a.Step == "call" {
		return a.Message
	}
	if places := program.SplitStep(a.Step); len(places) > 1 {
		procedure = places[len(places)-1].Procedure
	}
	quoted := "'" + a.Message + "'"
	var has func(*tree.Node) bool
	has = func(n *tree.Node) bool {
		at := slices.Index(n.Keys, "message")
		return at >= 0 && n.Items[at].Text == quoted || a.Message == prose.NotTrue+n.Text || slices.ContainsFunc(n.Items, has)
	}
	if at := r.Schema.Doc.Cursor(new(tree.Problems)).Field("procedures").Field(procedure); at.Here() && has(at.Node) {
		return a.Message
	}
	return r.data(a.Message)
}

// describer returns the document for what a request names.
type describer func(rq *router.Request, v View, r reader) (any, *api.Problem)

// answer returns a function that answers from a snapshot, if the caller may see the timers.
func (describe describer) answer(rq *router.Request) func(router.View) *api.Problem {
	return func(view router.View) *api.Problem {
		v := view.(View)
		// Ids may quote any row. Operators need them to retry and forget calls.
		if rq.Require(callers.Operate, rq.Group) != nil && !v.ReadsAll() {
			return &api.Problem{Code: "forbidden", Detail: rq.Caller.Name + " may not see the timers: it needs a role that may read all tables, or the role operator"}
		}
		r := reader{v.Timers(), v.ReadsAll()}
		doc, p := describe(rq, v, r)
		if err := r.Err(); err != nil {
			return router.ReadFailed(err)
		}
		if p != nil {
			return p
		}
		return rq.Answer(fasthttp.StatusOK, doc)
	}
}

func findSchedule(rq *router.Request, _ View, r reader) (any, *api.Problem) {
	if p := checkScheduleName(rq.Arg); p != nil {
		return nil, p
	}
	if s := r.Schedule(rq.Arg); s != nil {
		return describeSchedule(rq, r, s, r.Summary().Paused), nil
	}
	return nil, &api.Problem{Code: timer.CodeUnknownSchedule, Detail: fmt.Sprintf("the schema has no schedule %q; lockstep schedule list shows those that it has", rq.Arg)}
}

func findCall(rq *router.Request, v View, r reader) (any, *api.Problem) {
	if p := checkCallID(rq.Arg); p != nil {
		return nil, p
	}
	exports := rq.Flag("stored", false)
	if exports {
		if p := checkExport(rq, v); p != nil {
			return nil, p
		}
	}
	if d := r.Call(rq.Arg); d != nil {
		out := describeCall(rq, r, d)
		if exports && d.Row == nil {
			out.Stored = timer.Export(&d.Call)
		}
		return out, nil
	}
	return nil, &api.Problem{Code: timer.CodeUnknownCall, Detail: fmt.Sprintf("there is no delayed call %q; it may have run, or been forgotten", rq.Arg)}
}

func describeAll(rq *router.Request, v View, r reader) (any, *api.Problem) {
	var out timersStatus
	sum := r.Summary()
	out.Paused, out.Schedules = sum.Paused, []scheduleStatus{}
	for _, s := range r.Schedules() {
		out.Schedules = append(out.Schedules, describeSchedule(rq, r, s, sum.Paused))
	}
	_, next := r.Due(0, 0)
	out.Calls.Pending, out.Calls.Failed, out.Calls.Made, out.Calls.Next = sum.Pending, sum.Failed, sum.Made, api.OptionalTime(next)
	out.Expiry.Removed, out.Expiry.Tables = sum.Expired, []expiringTable{}
	if r.Schema == nil {
		return out, nil
	}
	expiries, err := v.Expiries()
	if err != nil {
		return out, router.ReadFailed(err)
	}
	first := map[string]int64{}
	for _, e := range expiries {
		first[e.Table] = e.AtMillis
	}
	for _, table := range r.Schema.Tables {
		if table.Expiry != nil {
			out.Expiry.Tables = append(out.Expiry.Tables, expiringTable{table.Name, api.OptionalTime(first[table.Name])})
		}
	}
	return out, nil
}

func describeSchedule(rq *router.Request, timers reader, s *timer.Schedule, allPaused bool) scheduleStatus {
	out := scheduleStatus{
		Name: s.Name, Cron: s.Cron, TimeZone: s.TimeZone, Procedure: s.Procedure(), MissedPolicy: string(s.Schedule.Missed),
		Paused: s.Paused, AllPaused: allPaused,
		Committed: s.Committed, Failed: s.Failed, Missed: s.Missed, Runs: make([]runStatus, len(s.Runs)),
	}
	if next, err := timetable.Upcoming(s); err != nil {
		out.Unreadable = err.Error()
	} else {
		out.Next = api.OptionalTime(next)
	}
	if s.EveryMillis > 0 {
		out.Every = api.FormatMillis(s.EveryMillis)
	}
	for i, r := range s.Runs {
		attempts := describeAttempts(rq, timers, s.Procedure(), r.Revision, &r.Attempts)
		out.Runs[i] = runStatus{api.OptionalTime(r.DueMillis), outcomeOfRun(&r), r.Missed, api.OptionalTime(r.TimeMillis), r.Revision, attempts, r.Manual, nil}
		if p := &r.Rows; r.OverTable() {
			out.Runs[i].Rows = &rowsStatus{p.Called, p.Waiting, p.Failed, p.Skipped, timers.data(p.LastKey)}
		}
	}
	if s.Over != nil {
		out.Over, out.HasFailedRows = s.Over.Table.Name, timers.HasFailedRows(s.Name)
	}
	return out
}

func outcomeOfRun(r *timer.Run) string {
	switch {
	case r.Missed > 0:
		return "missed"
	case r.Code != "":
	case r.OverTable() && r.AtMillis != 0:
		return "running"
	case r.Rows.Waiting > 0:
		return "retrying"
	case r.Rows.Failed > 0:
		return "failed"
	case r.AtMillis == 0:
		return "committed"
	}
	return stateOfAttempts(&r.Attempts)
}

// stateOfAttempts is the state of a call that has not committed.
func stateOfAttempts(a *timer.Attempts) string {
	switch {
	case a.AtMillis == 0:
		return "failed"
	case a.Code != "":
		return "retrying"
	}
	return "pending"
}

// describeAttempts describes the attempts to call a procedure. The last one was at a revision, or later.
func describeAttempts(rq *router.Request, r reader, procedure string, revision uint64, a *timer.Attempts) attemptsStatus {
	out := attemptsStatus{Next: api.OptionalTime(a.AtMillis), Aborted: a.Aborted}
	if a.Code != "" {
		places := rq.PlacesOfCall(r.Schema, revision, procedure, &program.Abort{Code: a.Code, Step: a.Step, Message: a.Message})
		out.Error = &failureStatus{a.Code, a.Step, r.message(procedure, a), places}
	}
	return out
}

func describeCall(rq *router.Request, r reader, d *timer.Delayed) delayedStatus {
	out := delayedStatus{
		ID: d.ID, Status: stateOfAttempts(&d.Attempts), Procedure: d.Procedure, Params: r.params(d.Params),
		Due: string(outcome.AppendTime(nil, d.DueMillis)), Attempts: d.Retry.Attempts, Revision: d.Revision,
		attemptsStatus: describeAttempts(rq, r, d.Procedure, d.Revision, &d.Attempts),
	}
	if bytes.Contains(out.Params, []byte(hiddenText)) {
		out.ParamsHidden = new(!r.readsAll)
	}
	if d.Row != nil {
		out.Schedule = d.Row.Schedule
	}
	return out
}

func listCalls(rq *router.Request, _ View, r reader) (any, *api.Problem) {
	page, size, limit := delayedPage{Calls: []delayedStatus{}}, 0, rq.PageLimit()
	for i, d := range r.Calls(rq.Text("after"), limit+1, rq.Flag("failed", false)) {
		if i == limit || size > maxCallPageBytes {
			page.Next = page.Calls[i-1].ID
			break
		}
		page.Calls = append(page.Calls, describeCall(rq, r, d))
		size += len(page.Calls[i].Params)
	}
	return page, nil
}
