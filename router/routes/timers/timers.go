package timers

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/router"
	"lockstep/router/api"
)

// Catalog is what these routes need from a router.Catalog. A group without a schema has none.
type Catalog interface {
	// CheckTimers returns an *api.Problem if the cluster's format has no timers.
	CheckTimers() error
}

// View is what these routes need from a snapshot. Every replica of a node must supply it.
type View interface {
	router.View
	// Timers returns a reader that checks no rights.
	Timers() *timer.Reader
	// Expiries returns when the next row of each table expires.
	Expiries() ([]timer.Expiry, error)
	// ReadsAll reports whether the caller may read all rows of all tables.
	ReadsAll() bool
}

// Routes returns the routes of a group's schedules and delayed calls.
func Routes() []router.Route {
	const all, schedule, later = "/v1/groups/{group}/timers", "/v1/groups/{group}/schedules/{schedule}", "/v1/groups/{group}/later"
	page := []router.Param{router.Flag("failed"), router.Text("after"), router.Number("limit", 1, router.MaxPageRows)}
	return []router.Route{
		{Name: "timers", Path: all, Where: router.Replica, Methods: []router.Method{show(describeAll, router.Compress)}},
		{Name: "timers_pause", Path: all + "/pause", Target: "pause", Where: router.Replica, Methods: []router.Method{change(router.POST, pauser(describeAll))}},
		{Name: "timers_resume", Path: all + "/resume", Target: "resume", Where: router.Replica, Methods: []router.Method{change(router.POST, resumer(describeAll))}},

		{Name: "schedule", Path: schedule, Where: router.Replica, Methods: []router.Method{show(findSchedule, 0)}},
		{Name: "schedule_pause", Path: schedule + "/pause", Where: router.Replica, Methods: []router.Method{change(router.POST, pauser(findSchedule))}},
		{Name: "schedule_resume", Path: schedule + "/resume", Where: router.Replica, Methods: []router.Method{change(router.POST, resumer(findSchedule))}},
		{Name: "schedule_retry", Path: schedule + "/retry", Where: router.Replica, Methods: []router.Method{change(router.POST, scheduleChanger(timer.Rerun))}},
		{Name: "schedule_run", Path: schedule + "/run", Feature: "runs of schedules on demand", Where: router.Replica, Methods: []router.Method{change(router.POST, scheduleChanger(timer.Start))}},

		{Name: "later", Path: later, Where: router.Replica, Methods: []router.Method{show(listCalls, router.Compress, page...)}},
		{Name: "later_call", Path: later + "/{call}", Where: router.Replica, Methods: []router.Method{
			show(findCall, 0, router.Flag("stored")), putMethod(), forgetMethod(),
		}},
		{Name: "later_retry", Path: later + "/{call}/retry", Where: router.Replica, Methods: []router.Method{change(router.POST, callChanger(timer.Retry, "pending"))}},
	}
}

// show returns a GET that answers with a description.
func show(d describer, traits router.Traits, params ...router.Param) router.Method {
	return router.Method{Verb: router.GET, Needs: router.AnyCaller, Params: params, Body: router.MaxDocumentBytes, Traits: traits, Serve: func(rq *router.Request) *api.Problem {
		return rq.Read(d.answer(rq))
	}}
}

// change returns a method that runs an operation. The log takes these operations as the group's own,
// so Needs is the only check of the caller.
func change(verb router.Verb, serve router.Handler) router.Method {
	return router.Method{Verb: verb, Needs: router.MayOperate, Body: router.MaxDocumentBytes, Traits: router.Keyed, Serve: serve}
}

// pauser pauses the schedule in the path, or else all timers.
func pauser(d describer) router.Handler {
	return func(rq *router.Request) *api.Problem {
		if p := cmp.Or(rq.Decode(&struct{}{}), checkScheduleName(rq.Arg)); p != nil {
			return p
		}
		return executeAndDescribe(rq, timer.Pause(rq.Arg), d)
	}
}

// resumer undoes pauser.
func resumer(d describer) router.Handler {
	return func(rq *router.Request) *api.Problem {
		var body struct {
			SkipMissed bool `json:"skip_missed"`
		}
		if p := cmp.Or(rq.Decode(&body), checkScheduleName(rq.Arg)); p != nil {
			return p
		}
		return executeAndDescribe(rq, timer.Resume(rq.Arg, body.SkipMissed), d)
	}
}

// scheduleChanger runs an operation on the schedule in the path.
func scheduleChanger(operation func(name string) program.Typed) router.Handler {
	return func(rq *router.Request) *api.Problem {
		if p := cmp.Or(rq.Decode(&struct{}{}), checkScheduleName(rq.Arg)); p != nil {
			return p
		}
		return executeAndDescribe(rq, operation(rq.Arg), findSchedule)
	}
}

// callChanger changes a delayed call. It answers only with a status, because the call may be gone by then.
func callChanger(operation func(id string) program.Typed, status string) router.Handler {
	return func(rq *router.Request) *api.Problem {
		if p := cmp.Or(rq.Decode(&struct{}{}), checkCallID(rq.Arg)); p != nil {
			return p
		}
		revision, p := execute(rq, operation(rq.Arg))
		if p != nil {
			return p
		}
		return rq.Answer(fasthttp.StatusOK, map[string]any{"status": status, "revision": revision})
	}
}

// forgetMethod deletes a delayed call, with if_revision only the one that the caller has read.
func forgetMethod() router.Method {
	const condition = "if_revision"
	m := change(router.DELETE, func(rq *router.Request) *api.Problem {
		operation := timer.Forget
		if revision, err := strconv.ParseUint(rq.Text(condition), 10, 64); err == nil { // the router has refused other values
			operation = func(id string) program.Typed { return timer.ForgetIf(id, revision) }
		}
		return callChanger(operation, "forgotten")(rq)
	})
	m.Params = []router.Param{router.Number(condition, 1, math.MaxUint64)}
	return m
}

func checkScheduleName(name string) *api.Problem {
	return checkText(name, "the name of a schedule", schema.MaxNameBytes)
}

func checkCallID(id string) *api.Problem {
	return checkText(id, "the id of a delayed call", program.MaxCallIDBytes)
}

// checkText keeps names and ids that can't exist out of the log and out of messages.
func checkText(text, what string, most int) *api.Problem {
	if len(text) > most || !utf8.ValidString(text) {
		return &api.Problem{Code: "malformed", Detail: fmt.Sprintf("%s is UTF-8 text of at most %d bytes", what, most)}
	}
	return nil
}

// execute runs an operation once.
func execute(rq *router.Request, typed program.Typed) (revision uint64, p *api.Problem) {
	key, _, p := rq.Key()
	if p != nil {
		return 0, p
	}
	// Recorded outcomes have this fingerprint, so it can't become that of NewOperation.
	op := &router.Operation{Key: key, Fingerprint: typed.Fingerprint(), Build: func(c router.Catalog) (program.Typed, *api.Problem) {
		timers, ok := c.(Catalog)
		if !ok {
			return typed, &api.Problem{Code: program.CodeInvalid, Detail: "the group has no schema yet: apply one first"}
		}
		if err := timers.CheckTimers(); err != nil {
			return typed, router.ProblemOf(err)
		}
		return typed, nil
	}}
	op.AnyTime = true // timers keep running in a closed window, so operators must be able to stop them
	return rq.Operate(op, nil)
}

// executeAndDescribe answers with the state after an operation.
func executeAndDescribe(rq *router.Request, typed program.Typed, d describer) *api.Problem {
	revision, p := execute(rq, typed)
	if p != nil {
		return p
	}
	return rq.InspectAfter(revision, d.answer(rq))
}
