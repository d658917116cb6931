package router

import (
	"cmp"
	"fmt"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/router/api"
)

// TimerCatalog is a Catalog of a group that can have timers.
type TimerCatalog interface {
	// CheckTimers returns a *Problem if the cluster's format has no timers.
	CheckTimers() error
}

// TimerView is a View with timers.
type TimerView interface {
	View
	// Timers returns a reader that checks no rights.
	Timers() *timer.Reader
	// Expiries returns when the next row of each table expires.
	Expiries() ([]timer.Expiry, error)
	// ReadsAll reports whether the caller may read all rows of all tables.
	ReadsAll() bool
}

// isTimer reports whether a route is about a group's timers.
func (r route) isTimer() bool { return r >= routeTimers && r <= routeLaterRetry }

// routeWithinTimers finds a route of timers below a group.
func routeWithinTimers(segments []string) route {
	var path [3]string
	if copy(path[:], segments) < len(segments) {
		return routeUnknown
	}
	if path[0] != "timers" && path[1] != "" {
		path[1] = "*"
	}
	return timerRoutes[path]
}

// timerRoutes has * in place of a name or an id. It is read-only.
var timerRoutes = map[[3]string]route{
	{"timers"}:                   routeTimers,
	{"timers", "pause"}:          routeTimersPause,
	{"timers", "resume"}:         routeTimersResume,
	{"schedules", "*"}:           routeSchedule,
	{"schedules", "*", "pause"}:  routeSchedulePause,
	{"schedules", "*", "resume"}: routeScheduleResume,
	{"schedules", "*", "retry"}:  routeScheduleRetry,
	{"later"}:                    routeLater,
	{"later", "*"}:               routeLaterCall,
	{"later", "*", "retry"}:      routeLaterRetry,
}

// timerRequest is a request about the timers of a group that has a local replica.
type timerRequest struct {
	*Request
	srv   *Server
	local *localGroup
}

// serveTimers serves all routes of timers.
func (s *Server) serveTimers(rq *Request, f *localGroup) *api.Problem {
	t := timerRequest{rq, s, f}
	if methodOf(&rq.HTTP.Request.Header) == GET {
		return s.read(rq, f, t.describe)
	}
	// The log takes these operations as the group's own, so only authorize has checked the caller.
	typed, p := t.change()
	if p != nil {
		return p
	}
	revision, p := t.execute(typed)
	if p != nil {
		return p
	}
	switch t.route {
	case routeLaterCall:
		return s.answerDocument(rq, fasthttp.StatusOK, map[string]any{"status": "forgotten", "revision": revision})
	case routeLaterRetry: // the call may be gone by now
		return s.answerDocument(rq, fasthttp.StatusOK, map[string]any{"status": "pending", "revision": revision})
	}
	if p = t.describeAfter(revision); p != nil {
		p.Unknown = true // the failure doesn't undo the operation
	}
	return p
}

// change returns the operation that the request asks for.
func (t timerRequest) change() (program.Typed, *api.Problem) {
	var resume struct {
		SkipMissed bool `json:"skip_missed"`
	}
	var body any = &struct{}{}
	if t.route == routeTimersResume || t.route == routeScheduleResume {
		body = &resume
	}
	if p := cmp.Or(t.Decode(body), t.checkName()); p != nil {
		return program.Typed{}, p
	}
	switch t.route {
	case routeTimersPause:
		return timer.Pause(""), nil
	case routeTimersResume:
		return timer.Resume("", resume.SkipMissed), nil
	case routeSchedulePause:
		return timer.Pause(t.Arg), nil
	case routeScheduleResume:
		return timer.Resume(t.Arg, resume.SkipMissed), nil
	case routeScheduleRetry:
		return timer.Rerun(t.Arg), nil
	case routeLaterRetry:
		return timer.Retry(t.Arg), nil
	}
	return timer.Forget(t.Arg), nil
}

// checkName keeps names and ids that can't exist out of the log and out of messages.
func (t timerRequest) checkName() *api.Problem {
	what, most := "the name of a schedule", schema.MaxNameBytes
	if t.route >= routeLater {
		what, most = "the id of a delayed call", program.MaxCallIDBytes
	}
	if len(t.Arg) > most || !utf8.ValidString(t.Arg) {
		return &api.Problem{Code: "malformed", Detail: fmt.Sprintf("%s is UTF-8 text of at most %d bytes", what, most)}
	}
	return nil
}

// execute runs an operation once.
func (t timerRequest) execute(typed program.Typed) (revision uint64, p *api.Problem) {
	key, _, p := checkedKey(t.Request)
	if p != nil {
		return 0, p
	}
	// The path can't identify the request: its normal form is the same for the ids a/b and a//b.
	op := &Operation{Key: key, Fingerprint: typed.Fingerprint(), Build: func(c Catalog) (program.Typed, *api.Problem) {
		timers, ok := c.(TimerCatalog)
		if !ok {
			return typed, &api.Problem{Code: program.CodeInvalid, Detail: "the group has no schema yet: apply one first"}
		}
		if err := timers.CheckTimers(); err != nil {
			return typed, ProblemOf(err)
		}
		return typed, nil
	}}
	op.AnyTime = true // timers keep running in a closed window, so operators must be able to stop them
	return t.srv.operate(t.Request, t.local, op, nil)
}

// describeAfter answers with the state after an operation.
func (t timerRequest) describeAfter(revision uint64) *api.Problem {
	if p := t.srv.reachRevision(t.local, revision, t.Deadline); p != nil {
		return p
	}
	v, err := t.local.View(t.Caller.Who())
	if err != nil {
		return replicaClosed(err)
	}
	defer v.Close()
	p, _ := t.describe(t.Request, t.local, v)
	return p
}
