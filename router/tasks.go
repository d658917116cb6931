package router

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/router/api"
	"lockstep/router/jobs"
	"lockstep/router/push"
	"lockstep/router/tasks"
)

// Tasks manages tasks. Refusals are a *Problem.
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
	DeleteTask(ctx context.Context, name string, only api.Precondition) error
	// ReleaseTask releases a task that is held under epoch.
	ReleaseTask(ctx context.Context, group, name string, epoch uint64) (api.TaskStatus, error)
	// RunTask starts verify or backup unless it is running. With wait, it waits until the run or
	// ctx ends.
	RunTask(ctx context.Context, group, name string, wait bool) (api.TaskRun, error)
	// TaskLogs fetches the latest output of a task's command from its holder.
	TaskLogs(ctx context.Context, group, name string) (api.TaskLogs, error)
}

// locateTask finds the target of a path below /v1/tasks.
func locateTask(path string) target {
	segments := strings.Split(path, "/")
	for i, s := range segments {
		text, ok := unescape(s)
		if !ok || text == "" {
			return target{}
		}
		segments[i] = text
	}
	t := target{Arg: segments[0]}
	switch {
	case len(segments) == 1:
		t.route = routeTask
	case len(segments) == 2 && segments[1] == "release":
		t.route = routeTaskRelease
	case len(segments) == 2 && segments[1] == "logs":
		t.route = routeTaskLogs
	case len(segments) == 2 && segments[1] == "run":
		t.route = routeTaskRun
	}
	return t
}

func (s *Server) serveTasks(rq *Request) *api.Problem {
	if s.cfg.Tasks == nil {
		return &api.Problem{Code: "not_implemented", Detail: "this node does not serve tasks"}
	}
	if p := s.readBody(rq, maxAdminBytes); p != nil {
		return p
	}
	// End a long poll early enough to return the current state before the deadline.
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline.Add(-min(time.Until(rq.Deadline)/10, answerGrace)))
	defer cancel()
	go s.cancelOnStop(ctx, cancel)
	method := methodOf(&rq.HTTP.Request.Header)
	switch {
	case rq.route == routeTasks:
		return s.listTasks(ctx, rq)
	case rq.route == routeTask && method == PUT:
		return s.putTask(ctx, rq)
	case rq.route == routeTask && method == DELETE:
		return s.deleteTask(ctx, rq)
	}
	if p := s.findTask(ctx, rq); p != nil {
		return p
	}
	switch rq.route {
	case routeTaskRelease:
		return s.releaseTask(ctx, rq)
	case routeTaskRun:
		return s.runTask(ctx, rq)
	case routeTaskLogs:
		logs, err := s.cfg.Tasks.TaskLogs(ctx, rq.Group, rq.Arg)
		if err != nil {
			return ProblemOf(err)
		}
		return s.answerDocument(rq, fasthttp.StatusOK, logs)
	}
	return s.getTask(ctx, rq)
}

// findTask finds the group of the task that a request names.
func (s *Server) findTask(ctx context.Context, rq *Request) *api.Problem {
	group := string(rq.HTTP.QueryArgs().Peek("group"))
	if push.IsTask(rq.Arg) && group == "" {
		return &api.Problem{Code: "ambiguous", Detail: "any group may have a task " + strconv.Quote(rq.Arg) + ": say which with ?group="}
	}
	if tasks.BuiltIn(rq.Arg) || push.IsTask(rq.Arg) {
		if group == "" {
			return &api.Problem{Code: "ambiguous", Detail: "every group has a task " + rq.Arg + ": say which with ?group="}
		}
		rq.Group = group
		return s.exists(rq)
	}
	err := s.catchUp(ctx)
	name := rq.Arg
	if rq.route == routeTaskLogs {
		name = tasks.SlotOf(name) // each holder has its own output
	}
	owner, known := s.cfg.Tasks.TaskGroup(name)
	if !known && err != nil {
		return ProblemOf(err)
	}
	if !known || group != "" && group != owner {
		return noTask(rq.Arg, group)
	}
	rq.Group = owner
	return nil
}

// catchUp waits briefly until this node knows all task changes from before the call.
func (s *Server) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, localPatience)
	defer cancel()
	return s.cfg.Cluster.CatchUp(ctx)
}

func noTask(name, group string) *api.Problem {
	p := &api.Problem{Code: "not_found", Detail: "there is no task " + strconv.Quote(name), Group: group}
	if group != "" {
		p.Detail += " of group " + strconv.Quote(group)
	}
	return p
}

func (s *Server) listTasks(ctx context.Context, rq *Request) *api.Problem {
	if rq.Group = string(rq.HTTP.QueryArgs().Peek("group")); rq.Group != "" {
		if p := s.exists(rq); p != nil {
			return p
		}
	}
	_ = s.catchUp(ctx) // on failure, use the local view
	list, err := s.cfg.Tasks.AllTasks(ctx, rq.Group)
	if err != nil {
		return ProblemOf(err)
	}
	if list == nil {
		list = []api.TaskStatus{}
	}
	return s.answerDocument(rq, fasthttp.StatusOK, map[string]any{"tasks": list})
}

func (s *Server) getTask(ctx context.Context, rq *Request) *api.Problem {
	var after *uint64
	if text := rq.HTTP.QueryArgs().Peek("after_epoch"); text != nil {
		n, err := strconv.ParseUint(string(text), 10, 63)
		if err != nil {
			return &api.Problem{Code: "malformed", Detail: "after_epoch: write an epoch, a whole number; 0 waits for the first assignment"}
		}
		after = &n
	}
	ctx, cancel := s.grantOf(rq).while(ctx)
	defer cancel()
	status, err := s.cfg.Tasks.Task(ctx, rq.Group, rq.Arg, after)
	if p := RevocationCause(ctx); p != nil {
		return p
	}
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerTask(rq, fasthttp.StatusOK, status)
}

func (s *Server) answerTask(rq *Request, code int, status api.TaskStatus) *api.Problem {
	if status.Version != 0 {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderETag, ETag(status.Version))
	}
	if status.History == nil {
		status.History = []api.TaskAssignment{}
	}
	return s.answerDocument(rq, code, status)
}

func (s *Server) putTask(ctx context.Context, rq *Request) *api.Problem {
	if err := tasks.ValidName(rq.Arg); err != nil {
		return &api.Problem{Code: "invalid", Detail: err.Error()}
	}
	raw, p := jsonOf(rq.body.b)
	if p != nil {
		return p
	}
	put := api.TaskPut{Name: rq.Arg, Only: rq.Precondition}
	var err error
	if put.Definition, err = tasks.Parse(raw); err != nil {
		return invalidTask(err)
	}
	rq.Group = put.Definition.Group
	if p := s.exists(rq); p != nil {
		return p
	}
	status, created, err := s.cfg.Tasks.PutTask(ctx, put)
	if err != nil {
		return ProblemOf(err)
	}
	if created {
		return s.answerTask(rq, fasthttp.StatusCreated, status)
	}
	return s.answerTask(rq, fasthttp.StatusOK, status)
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

func (s *Server) deleteTask(ctx context.Context, rq *Request) *api.Problem {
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
	if err := s.cfg.Tasks.DeleteTask(ctx, rq.Arg, rq.Precondition); err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, map[string]any{"task": rq.Arg, "deleted": true})
}

// runTask runs verify or backup. If the deadline passes, the run continues and the response is 202.
func (s *Server) runTask(ctx context.Context, rq *Request) *api.Problem {
	if rq.Arg != "verify" && rq.Arg != "backup" {
		return &api.Problem{Code: "invalid", Group: rq.Group, Detail: "only verify and backup can be run on request"}
	}
	// The catalog records every run. A backup needs only one of the group's copies.
	if err := s.syncCatalog(rq); err != nil {
		return ProblemOf(err)
	}
	if rq.Arg == "verify" {
		if p := s.awaitPrimary(rq); p != nil {
			return p
		}
	}
	run, err := s.cfg.Tasks.RunTask(ctx, rq.Group, rq.Arg, rq.Flag("wait", true))
	if err != nil {
		return ProblemOf(err)
	}
	if run.Status == jobs.Running {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/tasks/"+rq.Arg+"?group="+url.QueryEscape(rq.Group))
		return s.answerDocument(rq, fasthttp.StatusAccepted, run)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, run)
}

func (s *Server) releaseTask(ctx context.Context, rq *Request) *api.Problem {
	var ask struct {
		Epoch uint64 `json:"epoch"`
	}
	if p := DecodeJSON(rq.body.b, &ask); p != nil {
		return p
	}
	if ask.Epoch == 0 {
		return invalidAt("/epoch", "give the epoch under which the task is held, from GET /v1/tasks/"+rq.Arg)
	}
	if rq.Arg == "primary" {
		return &api.Problem{Code: "invalid", Group: rq.Group, Detail: "the holder of primary is the group's leader: hand over to another node (POST /v1/groups/" + rq.Group + "/primary)"}
	}
	status, err := s.cfg.Tasks.ReleaseTask(ctx, rq.Group, rq.Arg, ask.Epoch)
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerTask(rq, fasthttp.StatusOK, status)
}
