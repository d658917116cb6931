package router

import (
	"context"
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/engine/schema/tree"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// serveCallers serves the routes for authentication, tokens and roles.
func (s *Server) serveCallers(rq *Request) *api.Problem {
	if s.cfg.Callers == nil {
		return &api.Problem{Code: "not_implemented", Detail: "this node does not manage callers"}
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline.Add(-min(time.Until(rq.Deadline)/10, answerGrace)))
	defer cancel()
	method := methodOf(&rq.HTTP.Request.Header)
	switch rq.route {
	case routeAuth:
		return s.authentication(ctx, rq, method)
	case routeSession:
		return s.issueSession(ctx, rq)
	case routeCallers:
		if method == GET {
			return s.listCallers(rq)
		}
		return s.addCaller(ctx, rq)
	case routeCaller:
		if method == PUT {
			return s.limitCaller(ctx, rq)
		}
		done, err := s.cfg.Callers.RevokeCaller(ctx, rq.Arg)
		return s.answered(rq, done, err)
	case routeRoles:
		return s.listRoles(rq)
	}
	return s.role(ctx, rq, method)
}

func (s *Server) answered(rq *Request, doc any, err error) *api.Problem {
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, doc)
}

// authentication reports the authentication mode and the caller, or changes the mode.
func (s *Server) authentication(ctx context.Context, rq *Request, method Verb) *api.Problem {
	var result api.CallersResult
	if method == PUT {
		var o struct {
			Enabled *bool `json:"enabled"`
		}
		if p := s.adminBody(rq, &o); p != nil {
			return p
		}
		if o.Enabled == nil {
			return invalidAt("/enabled", "specify whether authentication is required: true or false")
		}
		var err error
		if result, err = s.cfg.Callers.RequireCallers(ctx, *o.Enabled, rq.Caller); err != nil {
			return ProblemOf(err)
		}
	}
	d := s.cfg.Callers.Directory()
	doc := struct {
		Enabled bool              `json:"enabled"`
		Caller  *api.CallerStatus `json:"caller,omitempty"`
		Admins  []string          `json:"admins,omitempty"`
		Pending []string          `json:"pending,omitempty"`
	}{Enabled: d.On, Pending: result.Pending}
	if rq.Caller != nil {
		who := api.StatusOf(rq.Caller, s.cfg.Now())
		doc.Caller = &who
	}
	if rq.Caller.May(callers.Administer, "") {
		doc.Admins = d.Admins(s.cfg.Now())
	}
	return s.answerDocument(rq, fasthttp.StatusOK, doc)
}

func (s *Server) listCallers(rq *Request) *api.Problem {
	d := s.cfg.Callers.Directory()
	list := make([]api.CallerStatus, len(d.Tokens))
	for i := range d.Tokens {
		list[i] = api.StatusOf(&d.Tokens[i], s.cfg.Now())
	}
	return s.answerDocument(rq, fasthttp.StatusOK, map[string]any{"enabled": d.On, "tokens": list})
}

func (s *Server) addCaller(ctx context.Context, rq *Request) *api.Problem {
	var spec api.CallerSpec
	if p := s.adminBody(rq, &spec); p != nil {
		return p
	}
	rq.About = spec.Name
	made, err := s.cfg.Callers.AddCaller(ctx, spec)
	if err != nil {
		return ProblemOf(err)
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/auth/tokens/"+url.PathEscape(made.ID))
	return s.answerDocument(rq, fasthttp.StatusCreated, made)
}

func (s *Server) limitCaller(ctx context.Context, rq *Request) *api.Problem {
	var change api.LimitsChange
	if p := s.adminBody(rq, &change); p != nil {
		return p
	}
	done, err := s.cfg.Callers.LimitCaller(ctx, rq.Arg, change)
	return s.answered(rq, done, err)
}

func (s *Server) listRoles(rq *Request) *api.Problem {
	list := []json.RawMessage{}
	for _, r := range s.cfg.Callers.Directory().Roles {
		list = append(list, json.RawMessage(r.Document))
	}
	doc := map[string]any{"builtin": s.cfg.Callers.Directory().Builtins(), "roles": list}
	if where, troubles := brokenRoles(rq, s.cfg.Cluster.Groups()); troubles != nil {
		doc["broken"], doc["troubles"] = where, troubles
	}
	return s.answerDocument(rq, fasthttp.StatusOK, doc)
}

func (s *Server) role(ctx context.Context, rq *Request, method Verb) *api.Problem {
	switch method {
	case GET:
		r, ok := s.cfg.Callers.Directory().Role(rq.Arg)
		if !ok {
			return &api.Problem{Code: "not_found", Detail: "there is no role " + strconv.Quote(rq.Arg)}
		}
		rq.HTTP.Response.Header.Set(fasthttp.HeaderETag, ETag(r.Version))
		if !wantsYAML(&rq.HTTP.Request.Header) {
			return s.answerDocument(rq, fasthttp.StatusOK, json.RawMessage(r.Document))
		}
		text, err := tree.JSONToYAML([]byte(r.Document))
		if err != nil {
			return &api.Problem{Code: "internal", Detail: err.Error()}
		}
		rq.HTTP.SetContentTypeBytes(typeYAML)
		rq.HTTP.SetBody(text)
		return nil
	case DELETE:
		done, err := s.cfg.Callers.DeleteRole(ctx, rq.Arg, rq.Precondition)
		return s.answered(rq, done, err)
	}
	if p := s.readBody(rq, access.MaxRoleBytes); p != nil {
		return p
	}
	result, err := s.cfg.Callers.PutRole(ctx, api.RolePut{
		Name: rq.Arg, Document: []byte(string(rq.body.b)), Only: rq.Precondition, DryRun: rq.Flag("dry_run", false), Rebind: rq.Flag("rebind", false),
	})
	if err != nil {
		return ProblemOf(err)
	}
	if result.Version != 0 {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderETag, ETag(result.Version))
	}
	if result.Created && !result.DryRun {
		return s.answerDocument(rq, fasthttp.StatusCreated, result)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, result)
}

// locateCallers resolves the paths for authentication, tokens and roles.
func locateCallers(path []byte) target {
	rest, _ := strings.CutPrefix(string(path), "/v1/")
	switch rest {
	case "auth":
		return target{route: routeAuth}
	case "auth/session":
		return target{route: routeSession}
	case "auth/tokens":
		return target{route: routeCallers}
	case "audit":
		return target{route: routeAudit}
	case "roles":
		return target{route: routeRoles}
	}
	for prefix, to := range map[string]route{"auth/tokens/": routeCaller, "roles/": routeRole} {
		if name, ok := strings.CutPrefix(rest, prefix); ok {
			if name, ok = unescape(name); ok && access.IsName(name) {
				return target{route: to, Arg: name}
			}
		}
	}
	return target{}
}
