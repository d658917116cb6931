package admin

import (
	"context"

	"github.com/valyala/fasthttp"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/tasks"
)

// hiddenValue replaces the values of a task's variables for those who may not read its logs.
const hiddenValue = "(hidden)"

// versions needs no task if the request names the group, because forks and restored groups have none.
func (h taskHandlers) versions(ctx context.Context, rq *router.Request) *api.Problem {
	if err := tasks.ValidName(rq.Arg); err != nil {
		return &api.Problem{Code: "invalid", Detail: "only tasks of applications have versions: " + err.Error()}
	}
	if group := rq.Text("group"); group != "" {
		if p := useGroup(rq, group); p != nil {
			return p
		}
		_ = rq.SyncCatalogBriefly() // on failure, use the local view
	} else if p := h.findGroup(rq, rq.Arg); p != nil {
		if p.Code == "not_found" {
			p.Detail += ": name a group to list the versions that it has stored (?group=)"
		}
		return p
	}
	list, err := h.tasks.TaskVersions(ctx, rq.Group, rq.Arg)
	if err != nil {
		return router.ProblemOf(err)
	}
	if rq.Require(callers.Operate, rq.Group) != nil {
		for i, v := range list.Versions {
			list.Versions[i].Definition = withoutValues(v.Definition, false)
		}
	}
	return rq.Answer(fasthttp.StatusOK, list)
}

// visibleTask returns what the caller may see of a task. Variables and output may contain secrets.
func visibleTask(rq *router.Request, s api.TaskStatus) api.TaskStatus {
	if rq.Require(callers.Operate, s.Group) == nil {
		return s
	}
	s.Definition = withoutValues(s.Definition, rq.Caller.May(callers.ReadConfig, s.Group))
	if s.Rollout != nil {
		r := *s.Rollout
		r.Output, s.Rollout = nil, &r
	}
	return s
}

// withoutValues returns a copy, because the catalog shares its definitions.
func withoutValues(d *tasks.Definition, fingerprints bool) *tasks.Definition {
	if d == nil || len(d.Env) == 0 {
		return d
	}
	shown := *d
	shown.Env = map[string]string{}
	for name, value := range d.Env {
		shown.Env[name] = hiddenValue
		if fingerprints && !api.LooksSecret(name, value) {
			shown.Env[name] = api.Fingerprint(value)
		}
	}
	return &shown
}
