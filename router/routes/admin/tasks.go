package admin

import (
	"cmp"
	"context"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/client"
	"lockstep/router/jobs"
	"lockstep/router/push"
	"lockstep/router/tasks"
)

// Tasks manages tasks.
type Tasks interface {
	// TaskGroup finds the group of an application's task, as far as this node knows.
	TaskGroup(name string) (group string, known bool)
	// Task returns a task's status. If after is set, it first waits for an assignment with a later
	// epoch, or until ctx ends.
	Task(ctx context.Context, group, name string, after *uint64) (api.TaskStatus, error)
	// AllTasks lists the tasks of one or all groups, sorted by group and name.
	AllTasks(ctx context.Context, group string) ([]api.TaskStatus, error)
	// PutTask defines a task. It is idempotent.
	PutTask(ctx context.Context, put api.TaskPut) (status api.TaskStatus, created bool, err error)
	// DeleteTask deletes a task.
	DeleteTask(ctx context.Context, name string, only api.Precondition, by api.TaskAuthor) error
	// ReleaseTask releases a task that is held under epoch.
	ReleaseTask(ctx context.Context, group, name string, epoch uint64) (api.TaskStatus, error)
	// RunTask starts verify or backup unless it is running. With wait, it waits until the run or
	// ctx ends.
	RunTask(ctx context.Context, group, name string, wait bool) (api.TaskRun, error)
	// TaskVersions lists the versions that a group has of a task, even if that is not defined.
	TaskVersions(ctx context.Context, group, name string) (api.TaskVersions, error)
	// TaskLogs fetches the latest output of a task's command from its holder.
	TaskLogs(ctx context.Context, group, name string) (api.TaskLogs, error)
	// VerifyMirror compares a mirror with its group.
	VerifyMirror(ctx context.Context, group, name string) (client.MirrorReport, error)
	// ServesTask reports whether this node's own command of the task is running and healthy.
	ServesTask(name string) bool
}

type taskHandlers struct{ tasks Tasks }

// taskRoutes has no compressed answers, because definitions and output may have secrets.
func taskRoutes(all Tasks) []router.Route {
	h, group := taskHandlers{all}, router.Text("group")
	return []router.Route{
		{Name: "tasks", Path: "/v1/tasks", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Params: []router.Param{group}, Body: router.MaxAdminBytes, Traits: router.Fresh, Serve: waiting(h.list)},
		}},
		{Name: "task", Path: "/v1/tasks/{task}", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Params: []router.Param{group, router.Number("after_epoch", 0, math.MaxInt64)}, Body: router.MaxAdminBytes, Serve: waiting(h.get)},
			// The right depends on the definition, so the handlers check it.
			{Verb: router.PUT, Needs: router.AnyCaller, Body: router.MaxAdminBytes, Traits: router.Conditional | router.Audit, Serve: waiting(h.put)},
			{Verb: router.DELETE, Needs: router.AnyCaller, Body: router.MaxAdminBytes, Traits: router.Conditional | router.Audit, Serve: waiting(h.delete)},
		}},
		{Name: "task_release", Path: "/v1/tasks/{task}/release", Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayWork, Params: []router.Param{group}, Body: router.MaxAdminBytes, Serve: waiting(h.release)},
		}},
		{Name: "task_logs", Path: "/v1/tasks/{task}/logs", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayOperate, Params: []router.Param{group}, Body: router.MaxAdminBytes, Serve: waiting(h.logs)},
		}},
		{Name: "task_health", Path: "/v1/tasks/{task}/health", Methods: router.HealthCheck(h.health)},
		{Name: "task_versions", Path: "/v1/tasks/{task}/versions", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Params: []router.Param{group}, Body: router.MaxAdminBytes, Serve: waiting(h.versions)},
		}},
		{Name: "task_verify", Path: "/v1/tasks/{task}/verify", Methods: []router.Method{
			// Its answer has keys of rows, which operators must not see.
			{Verb: router.POST, Needs: router.MayAdminister, Params: []router.Param{group}, Body: router.MaxAdminBytes, Serve: waiting(h.verify)},
		}},
		{Name: "task_run", Path: "/v1/tasks/{task}/run", Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayOperate, Params: []router.Param{group, router.Flag("wait")}, Body: router.MaxAdminBytes, Serve: waiting(h.run)},
		}},
	}
}

func (h taskHandlers) logs(ctx context.Context, rq *router.Request) *api.Problem {
	if p := h.findGroup(rq, tasks.SlotOf(rq.Arg)); p != nil { // each holder has its own output
		return p
	}
	return rq.Reply(h.tasks.TaskLogs(ctx, rq.Group, rq.Arg))
}

func (h taskHandlers) verify(ctx context.Context, rq *router.Request) *api.Problem {
	if p := h.findGroup(rq, rq.Arg); p != nil {
		return p
	}
	return rq.Reply(h.tasks.VerifyMirror(ctx, rq.Group, rq.Arg))
}

// health answers anybody, so an unknown task looks like one that runs elsewhere. Most nodes answer 503
// all the time. That is no problem document, because it must not count as a refusal.
func (h taskHandlers) health(rq *router.Request) *api.Problem {
	if !h.tasks.ServesTask(rq.Arg) {
		return rq.Answer(fasthttp.StatusServiceUnavailable, map[string]string{"status": "not_serving"})
	}
	return rq.Answer(fasthttp.StatusOK, map[string]string{"status": "serving"})
}

// findGroup sets the group of the task that a request names, if the caller may see that group. name is
// that of its definition.
func (h taskHandlers) findGroup(rq *router.Request, name string) *api.Problem {
	group := rq.Text("group")
	if push.IsTask(rq.Arg) && group == "" {
		return &api.Problem{Code: "ambiguous", Detail: "any group may have a task " + strconv.Quote(rq.Arg) + ": say which with ?group="}
	}
	if tasks.BuiltIn(rq.Arg) || push.IsTask(rq.Arg) {
		if group == "" {
			return &api.Problem{Code: "ambiguous", Detail: "every group has a task " + rq.Arg + ": say which with ?group="}
		}
		return useGroup(rq, group)
	}
	if p := rq.Require(callers.View, group); p != nil { // before it learns whether the task exists
		return p
	}
	err := rq.SyncCatalogBriefly()
	owner, known := h.tasks.TaskGroup(name)
	if !known && err != nil {
		return router.ProblemOf(err)
	}
	if !known || group != "" && group != owner {
		return noTask(rq.Arg, group)
	}
	rq.Group = owner
	return rq.Require(callers.View, owner)
}

// useGroup sets the group that a parameter names. The router checks rights only for a group in the path.
func useGroup(rq *router.Request, group string) *api.Problem {
	rq.Group = group
	if p := rq.Require(callers.View, group); p != nil {
		return p
	}
	return rq.CheckGroup()
}

func noTask(name, group string) *api.Problem {
	p := &api.Problem{Code: "not_found", Detail: "there is no task " + strconv.Quote(name), Group: group}
	if group != "" {
		p.Detail += " of group " + strconv.Quote(group)
	}
	return p
}

func (h taskHandlers) list(ctx context.Context, rq *router.Request) *api.Problem {
	if group := rq.Text("group"); group != "" {
		if p := useGroup(rq, group); p != nil {
			return p
		}
	}
	list, err := h.tasks.AllTasks(ctx, rq.Group)
	if err != nil {
		return router.ProblemOf(err)
	}
	list = slices.DeleteFunc(list, func(s api.TaskStatus) bool { return hidden(rq, s.Group) })
	for i := range list {
		list[i] = visibleTask(rq, list[i])
	}
	return rq.Answer(fasthttp.StatusOK, map[string]any{"tasks": list})
}

func (h taskHandlers) get(ctx context.Context, rq *router.Request) *api.Problem {
	if p := h.findGroup(rq, rq.Arg); p != nil {
		return p
	}
	var after *uint64
	if text := rq.HTTP.QueryArgs().Peek("after_epoch"); text != nil {
		n, err := strconv.ParseUint(string(text), 10, 63)
		if err != nil {
			return &api.Problem{Code: "malformed", Detail: "after_epoch: write an epoch, a whole number; 0 waits for the first assignment"}
		}
		after = &n
	}
	ctx, cancel := rq.WhileAllowed(ctx)
	defer cancel()
	status, err := h.tasks.Task(ctx, rq.Group, rq.Arg, after)
	if p := router.RevocationCause(ctx); p != nil {
		return p
	}
	if err != nil {
		return router.ProblemOf(err)
	}
	return answerTask(rq, fasthttp.StatusOK, status)
}

func answerTask(rq *router.Request, code int, status api.TaskStatus) *api.Problem {
	rq.SetVersion(status.Version)
	if status.History == nil {
		status.History = []api.TaskAssignment{}
	}
	return rq.Answer(code, visibleTask(rq, status))
}

func (h taskHandlers) put(ctx context.Context, rq *router.Request) *api.Problem {
	d, wrong := definitionOf(rq)
	if p := cmp.Or(requireOperator(rq, d), wrong); p != nil {
		return p
	}
	put := api.TaskPut{Name: rq.Arg, Definition: d, Only: rq.Precondition, By: authorOf(rq)}
	rq.Group = put.Definition.Group
	if p := rq.CheckGroup(); p != nil {
		return p
	}
	status, created, err := h.tasks.PutTask(ctx, put)
	if err != nil {
		return router.ProblemOf(err)
	}
	return answerTask(rq, storedStatus(created), status)
}

func definitionOf(rq *router.Request) (*tasks.Definition, *api.Problem) {
	if err := tasks.ValidName(rq.Arg); err != nil {
		return nil, &api.Problem{Code: "invalid", Detail: err.Error()}
	}
	raw, p := jsonOf(rq.Body())
	if p != nil {
		return nil, p
	}
	d, err := tasks.Parse(raw)
	if err != nil {
		return nil, invalidTask(err)
	}
	return d, nil
}

// requireOperator refuses a caller that may change no task, and names the role that would help. d is the
// new definition, if there is one.
func requireOperator(rq *router.Request, d *tasks.Definition) *api.Problem {
	p := rq.Require(callers.Operate, "")
	switch {
	case p == nil:
	case d != nil && d.Privileged():
		p.Detail = api.TaskNeedsAdmin
	default:
		p.Detail += "; changing a task needs an operator, or admin if the task has a role, env, secrets or a program"
	}
	return p
}

// authorOf describes the caller. Whether it needs to be an admin depends on the stored task, so the
// node decides that.
func authorOf(rq *router.Request) api.TaskAuthor {
	who := rq.Caller.Who()
	return api.TaskAuthor{
		Name: who.Name, Token: who.WithoutUser(), Admin: rq.Caller.May(callers.Administer, ""),
		Session: rq.Caller != nil && rq.Caller.Session.ExpiresMillis != 0,
	}
}

// jsonOf converts a YAML or JSON document to JSON.
func jsonOf(raw []byte) ([]byte, *api.Problem) {
	if text := strings.TrimLeft(string(raw), " \t\r\n"); text == "" || text[0] == '{' {
		return raw, nil
	}
	out, p := tree.YAMLToJSON(raw, tree.Limits{Bytes: 1 << 20, Depth: 128, Nodes: 100_000})
	if p != nil {
		return nil, &api.Problem{Code: "malformed", Detail: p.Err().Error()}
	}
	return out, nil
}

func invalidTask(err error) *api.Problem {
	w, ok := err.(*tasks.Wrong)
	if !ok {
		return &api.Problem{Code: "invalid", Detail: err.Error()}
	}
	p := &api.Problem{Code: "invalid", Detail: w.Error(), Errors: []program.PointerDetail{{Pointer: w.Pointer, Detail: w.Detail}}}
	if w.Shape {
		p.Code = "malformed"
	}
	return p
}

func (h taskHandlers) delete(ctx context.Context, rq *router.Request) *api.Problem {
	if p := requireOperator(rq, nil); p != nil {
		return p
	}
	if push.IsTask(rq.Arg) {
		return &api.Problem{Code: "invalid", Detail: "a push task ends with its consumer: pause or delete that (lockstep consumer)"}
	}
	if tasks.BuiltIn(rq.Arg) {
		detail := rq.Arg + " is a task that every group has, and can't be deleted: "
		if rq.Arg == "verify" || rq.Arg == "backup" {
			detail += "it only runs on request (lockstep task run) or on a policy's schedule; to stop scheduled runs, store that policy without its schedule, or delete it (lockstep policy list)"
		} else {
			detail += "policies decide which node holds it"
		}
		return &api.Problem{Code: "invalid", Detail: detail}
	}
	err := h.tasks.DeleteTask(ctx, rq.Arg, rq.Precondition, authorOf(rq))
	return rq.Reply(map[string]any{"task": rq.Arg, "deleted": true}, err)
}

// run runs verify or backup. If the deadline passes, the run continues and the response is 202.
func (h taskHandlers) run(ctx context.Context, rq *router.Request) *api.Problem {
	if p := h.findGroup(rq, rq.Arg); p != nil {
		return p
	}
	if rq.Arg != "verify" && rq.Arg != "backup" {
		return &api.Problem{Code: "invalid", Group: rq.Group, Detail: "only verify and backup can be run on request"}
	}
	// The catalog records every run. A backup needs only one of the group's copies.
	if err := rq.SyncCatalog(); err != nil {
		return router.ProblemOf(err)
	}
	if rq.Arg == "verify" {
		if p := rq.AwaitPrimary(); p != nil {
			return p
		}
	}
	run, err := h.tasks.RunTask(ctx, rq.Group, rq.Arg, rq.Flag("wait", true))
	if err != nil {
		return router.ProblemOf(err)
	}
	if run.Status == jobs.Running {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/tasks/"+rq.Arg+"?group="+url.QueryEscape(rq.Group))
		return rq.Answer(fasthttp.StatusAccepted, run)
	}
	return rq.Answer(fasthttp.StatusOK, run)
}

func (h taskHandlers) release(ctx context.Context, rq *router.Request) *api.Problem {
	if p := h.findGroup(rq, rq.Arg); p != nil {
		return p
	}
	var ask struct {
		Epoch uint64 `json:"epoch"`
	}
	if p := router.DecodeJSON(rq.Body(), &ask); p != nil {
		return p
	}
	if ask.Epoch == 0 {
		return api.Invalid("/epoch", "give the epoch under which the task is held, from GET /v1/tasks/"+rq.Arg)
	}
	if rq.Arg == "primary" {
		return &api.Problem{Code: "invalid", Group: rq.Group, Detail: "the holder of primary is the group's leader: hand over to another node (POST /v1/groups/" + rq.Group + "/primary)"}
	}
	status, err := h.tasks.ReleaseTask(ctx, rq.Group, rq.Arg, ask.Epoch)
	if err != nil {
		return router.ProblemOf(err)
	}
	return answerTask(rq, fasthttp.StatusOK, status)
}
