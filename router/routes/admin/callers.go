package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// Rights manages callers and roles.
type Rights interface {
	// Directory returns this node's view of callers and roles.
	Directory() *callers.Directory
	// RequireCallers turns authentication on or off on behalf of by.
	RequireCallers(ctx context.Context, required bool, by *callers.Token) (api.CallersResult, error)
	// LockedOutTasks returns the tasks that have no access while authentication is on.
	LockedOutTasks() []api.LockedOutTask
	// AddCaller creates a token, or registers a certificate name.
	AddCaller(ctx context.Context, spec api.CallerSpec) (api.NewCaller, error)
	// LimitCaller changes the limits of the tokens with this name or id.
	LimitCaller(ctx context.Context, name string, change api.LimitsChange) (api.CallersResult, error)
	// RevokeCaller revokes the tokens with this name or id.
	RevokeCaller(ctx context.Context, name string) (api.CallersResult, error)
	// RightsOf says what a token with these grants may do. The group needs a local replica.
	RightsOf(grants []callers.Grant, group string) (api.CallerRights, error)
	// PutRole stores a user-defined role, or only checks it.
	PutRole(ctx context.Context, put api.RolePut) (api.RoleResult, error)
	DeleteRole(ctx context.Context, name string, only api.Precondition) (api.CallersResult, error)
}

type callerHandlers struct {
	rights Rights
	now    func() time.Time
}

func callerRoutes(rights Rights, now func() time.Time) []router.Route {
	h := callerHandlers{rights, now}
	return []router.Route{
		{Name: "auth", Path: "/v1/auth", Methods: []router.Method{
			{Verb: router.GET, Needs: router.Guest, Serve: h.getMode},
			{Verb: router.PUT, Needs: router.MayAdminister, Body: router.MaxAdminBytes, Traits: router.ChangesRights | router.NoSession, Serve: early(h.setMode)},
		}},
		{Name: "auth_tokens", Path: "/v1/auth/tokens", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Traits: router.Fresh, Serve: h.list},
			{Verb: router.POST, Needs: router.MayAdminister, Body: router.MaxAdminBytes, Traits: router.ChangesRights | router.NoSession, Serve: early(h.add)},
		}},
		{Name: "auth_token", Path: "/v1/auth/tokens/{name}", Valid: access.IsName, Methods: []router.Method{
			{Verb: router.PUT, Needs: router.MayAdminister, Body: router.MaxAdminBytes, Traits: router.ChangesRights, Serve: early(h.limit)},
			{Verb: router.DELETE, Needs: router.MayAdminister, Traits: router.ChangesRights, Serve: early(h.revoke)},
		}},
		{Name: "rights", Path: "/v1/groups/{group}/rights", Feature: "lists of rights", Where: router.Replica, Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Params: []router.Param{router.Text("caller"), router.Text("role")}, Body: router.MaxAdminBytes, Serve: h.survey},
		}},
	}
}

func (h callerHandlers) getMode(rq *router.Request) *api.Problem { return h.answerMode(rq, authMode{}) }

// setMode turns authentication on or off.
func (h callerHandlers) setMode(ctx context.Context, rq *router.Request) *api.Problem {
	var o struct {
		Enabled *bool `json:"enabled"`
	}
	if p := rq.DecodeOptional(&o); p != nil {
		return p
	}
	if o.Enabled == nil {
		return api.Invalid("/enabled", "specify whether authentication is required: true or false")
	}
	result, err := h.rights.RequireCallers(ctx, *o.Enabled, rq.Caller)
	if err != nil {
		return router.ProblemOf(err)
	}
	doc := authMode{Pending: result.Pending}
	if *o.Enabled {
		doc.LockedOut = h.rights.LockedOutTasks()
	}
	return h.answerMode(rq, doc)
}

type authMode struct {
	Enabled   bool                `json:"enabled"`
	Caller    *api.CallerStatus   `json:"caller,omitempty"`
	User      string              `json:"user,omitempty"`   // of the caller's session
	Groups    []string            `json:"groups,omitempty"` // the names and patterns that the caller's roles are for
	Admins    []string            `json:"admins,omitempty"`
	Pending   []string            `json:"pending,omitempty"`
	LockedOut []api.LockedOutTask `json:"locked_out,omitempty"`
}

// answerMode reports whether authentication is on, and who the caller is.
func (h callerHandlers) answerMode(rq *router.Request, doc authMode) *api.Problem {
	d := h.rights.Directory()
	doc.Enabled = d.On
	if rq.Caller != nil {
		who := api.StatusOf(rq.Caller, h.now())
		doc.Caller, doc.User = &who, rq.Caller.Session.User.Name
		doc.Groups = d.GroupsOf(rq.Caller)
	}
	if rq.Caller.May(callers.Administer, "") {
		doc.Admins = d.Admins(h.now())
	}
	return rq.Answer(fasthttp.StatusOK, doc)
}

func (h callerHandlers) list(rq *router.Request) *api.Problem {
	d := h.rights.Directory()
	list := make([]api.CallerStatus, len(d.Tokens))
	for i := range d.Tokens {
		list[i] = api.StatusOf(&d.Tokens[i], h.now())
	}
	return rq.Answer(fasthttp.StatusOK, map[string]any{"enabled": d.On, "tokens": list})
}

func (h callerHandlers) add(ctx context.Context, rq *router.Request) *api.Problem {
	var spec api.CallerSpec
	if p := rq.DecodeOptional(&spec); p != nil {
		return p
	}
	rq.About = spec.Name
	made, err := h.rights.AddCaller(ctx, spec)
	if err != nil {
		return router.ProblemOf(err)
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/auth/tokens/"+url.PathEscape(made.ID))
	return rq.Answer(fasthttp.StatusCreated, made)
}

func (h callerHandlers) limit(ctx context.Context, rq *router.Request) *api.Problem {
	var change api.LimitsChange
	if p := rq.DecodeOptional(&change); p != nil {
		return p
	}
	return rq.Reply(h.rights.LimitCaller(ctx, rq.Arg, change))
}

func (h callerHandlers) revoke(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(h.rights.RevokeCaller(ctx, rq.Arg))
}

// spreadingRights are Rights that know which groups don't have the latest ones yet.
type spreadingRights interface {
	PendingGroups() []string
}

type roleHandlers struct {
	rights Rights
	groups Groups
}

func roleRoutes(rights Rights, groups Groups) []router.Route {
	h := roleHandlers{rights, groups}
	return []router.Route{
		{Name: "roles", Path: "/v1/roles", Methods: []router.Method{{Verb: router.GET, Needs: router.MayReadConfig, Traits: router.Fresh, Serve: h.list}}},
		{Name: "role", Path: "/v1/roles/{name}", Valid: access.IsName, Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayReadConfig, Traits: router.Fresh, Serve: h.get},
			{Verb: router.PUT, Needs: router.MayAdminister, Params: []router.Param{router.Flag("dry_run"), router.Flag("rebind")}, Body: access.MaxRoleBytes, Traits: router.ChangesRights | router.Conditional, Serve: early(h.put)},
			{Verb: router.DELETE, Needs: router.MayAdminister, Traits: router.ChangesRights | router.Conditional, Serve: early(h.delete)},
		}},
	}
}

func (h roleHandlers) list(rq *router.Request) *api.Problem {
	list := []json.RawMessage{}
	for _, r := range h.rights.Directory().Roles {
		list = append(list, json.RawMessage(r.Document))
	}
	doc := map[string]any{"builtin": h.rights.Directory().Builtins(), "roles": list}
	if where, troubles := brokenRoles(rq, h.groups.Groups()); troubles != nil {
		doc["broken"], doc["troubles"] = where, troubles
	}
	if rights, ok := h.rights.(spreadingRights); ok {
		if pending := rights.PendingGroups(); pending != nil {
			doc["pending"] = pending
		}
	}
	return rq.Answer(fasthttp.StatusOK, doc)
}

func (h roleHandlers) get(rq *router.Request) *api.Problem {
	r, ok := h.rights.Directory().Role(rq.Arg)
	if !ok {
		return &api.Problem{Code: "not_found", Detail: callers.NoDocument(rq.Arg)}
	}
	rq.SetVersion(r.Version)
	if rq.WantsYAML() {
		return rq.AnswerYAML([]byte(r.Document))
	}
	return rq.Answer(fasthttp.StatusOK, json.RawMessage(r.Document))
}

func (h roleHandlers) put(ctx context.Context, rq *router.Request) *api.Problem {
	result, err := h.rights.PutRole(ctx, api.RolePut{
		Name: rq.Arg, Document: bytes.Clone(rq.Body()), Only: rq.Precondition, DryRun: rq.Flag("dry_run", false), Rebind: rq.Flag("rebind", false),
	})
	if err != nil {
		return router.ProblemOf(err)
	}
	rq.SetVersion(result.Version)
	return rq.Answer(storedStatus(result.Created && !result.DryRun), result)
}

func (h roleHandlers) delete(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(h.rights.DeleteRole(ctx, rq.Arg, rq.Precondition))
}

// Actions reads the audit log.
type Actions interface {
	// Actions returns the last actions, oldest first.
	Actions(ctx context.Context, last int) ([]api.Action, error)
}

func auditRoutes(log Actions) []router.Route {
	list := func(ctx context.Context, rq *router.Request) *api.Problem { return listActions(ctx, rq, log) }
	return []router.Route{{Name: "audit", Path: "/v1/audit", Methods: []router.Method{
		{Verb: router.GET, Needs: router.MayAdminister, Params: []router.Param{router.Number("limit", 1, api.MaxActions)}, Traits: router.Compress, Serve: timed(list)},
	}}}
}

// listActions responds with the last actions, or with all of them as JSON lines.
func listActions(ctx context.Context, rq *router.Request, log Actions) *api.Problem {
	lines := strings.Contains(string(rq.HTTP.Request.Header.Peek(fasthttp.HeaderAccept)), linesType)
	last := 0 // all
	if !lines || rq.HTTP.QueryArgs().Has("limit") {
		last = rq.PageLimit()
	}
	ask := last
	if last > 0 {
		ask++ // one more shows whether the list is truncated
	}
	list, err := log.Actions(ctx, ask)
	if err != nil {
		return router.ProblemOf(err)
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
		return rq.Answer(fasthttp.StatusOK, doc)
	}
	var out []byte
	for i := range list {
		line, err := api.Marshal(&list[i])
		if err != nil {
			return &api.Problem{Code: "internal", Detail: err.Error()}
		}
		out = append(append(out, line...), '\n')
	}
	rq.HTTP.SetContentType(linesType)
	rq.HTTP.SetBody(out)
	return nil
}
