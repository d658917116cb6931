package router

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/schema/tree"
	"lockstep/router/api"
)

// Policies manages placement policies. Refusals are a *Problem.
type Policies interface {
	Histories
	// AllPolicies lists user-defined policies in order of precedence. Those that this version can't
	// compile come last.
	AllPolicies(ctx context.Context) ([]api.PolicyStatus, error)
	// Policy finds a policy.
	Policy(ctx context.Context, name string) (api.PolicyStatus, error)
	// PutPolicy stores a policy, or only checks it. It is idempotent.
	PutPolicy(ctx context.Context, put api.PolicyPut) (api.PolicyResult, error)
	// DeletePolicy deletes a policy.
	DeletePolicy(ctx context.Context, name string, only api.Precondition) error
	// Explain answers a question in JSON or YAML (policy.Question) with the explanation
	// as JSON, as the group's primary sees it.
	Explain(ctx context.Context, question []byte) (json.RawMessage, error)
}

// locatePolicy finds the target of a path below /v1/policies.
func locatePolicy(path string) target {
	name, ok := unescape(path)
	if !ok || name == "" || strings.Contains(path, "/") {
		return target{}
	}
	return target{route: routePolicy, Arg: name}
}

func (s *Server) servePolicies(rq *Request) *api.Problem {
	if s.cfg.Policies == nil {
		return &api.Problem{Code: "not_implemented", Detail: "this node does not serve policies"}
	}
	if p := s.readBody(rq, maxAdminBytes); p != nil {
		return p
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline.Add(-min(time.Until(rq.Deadline)/10, answerGrace)))
	defer cancel()
	go s.cancelOnStop(ctx, cancel)
	switch method := methodOf(&rq.HTTP.Request.Header); {
	case rq.route == routeExplain:
		return s.explainPlacement(ctx, rq)
	case rq.route == routePolicies:
		return s.listPolicies(ctx, rq)
	case method == PUT:
		return s.putPolicy(ctx, rq)
	case method == DELETE:
		return s.deletePolicy(ctx, rq)
	}
	return s.getPolicy(ctx, rq)
}

// listPolicies responds with every policy's document and status.
func (s *Server) listPolicies(ctx context.Context, rq *Request) *api.Problem {
	list, err := s.cfg.Policies.AllPolicies(ctx)
	if err != nil {
		return ProblemOf(err)
	}
	stale := false
	out := make([]json.RawMessage, len(list))
	for i := range list {
		stale = stale || list[i].Stale
		out[i] = listedPolicy(&list[i])
	}
	doc := map[string]any{"policies": out}
	if stale {
		doc["stale"] = true
	}
	return s.answerDocument(rq, fasthttp.StatusOK, doc)
}

// listedPolicy merges a policy's document and status into one object.
func listedPolicy(p *api.PolicyStatus) json.RawMessage {
	more := struct {
		Version  uint64   `json:"version"`
		Warnings []string `json:"warnings,omitempty"`
		Problem  string   `json:"problem,omitempty"`
	}{p.Version, p.Warnings, p.Problem}
	doc := strings.TrimSpace(string(p.Document))
	if len(doc) < 3 || doc[0] != '{' || !json.Valid(p.Document) {
		doc = `{"policy":` + strconv.Quote(p.Name) + `}` // the document is unusable
	}
	tail, err := json.Marshal(more)
	if err != nil {
		return json.RawMessage(doc)
	}
	return json.RawMessage(doc[:len(doc)-1] + "," + string(tail[1:]))
}

// getPolicy responds with only the document, as JSON or YAML. PUT accepts both.
func (s *Server) getPolicy(ctx context.Context, rq *Request) *api.Problem {
	status, err := s.cfg.Policies.Policy(ctx, rq.Arg)
	if err != nil {
		return ProblemOf(err)
	}
	h := &rq.HTTP.Response.Header
	h.Set(fasthttp.HeaderETag, ETag(status.Version))
	h.Set(fasthttp.HeaderVary, fasthttp.HeaderAccept)
	if !wantsYAML(&rq.HTTP.Request.Header) {
		rq.HTTP.SetContentTypeBytes(typeJSON)
		rq.HTTP.SetBody(append(status.Document, '\n'))
		return nil
	}
	text, err := tree.JSONToYAML(status.Document)
	if err != nil {
		return &api.Problem{Code: "internal", Detail: err.Error()}
	}
	rq.HTTP.SetContentTypeBytes(typeYAML)
	rq.HTTP.SetBody(text)
	return nil
}

func (s *Server) putPolicy(ctx context.Context, rq *Request) *api.Problem {
	change := api.PolicyPut{Name: rq.Arg, Document: []byte(string(rq.body.b)), DryRun: rq.Flag("dry_run", false), Only: rq.Precondition}
	result, err := s.cfg.Policies.PutPolicy(ctx, change)
	if err != nil {
		return ProblemOf(err)
	}
	if result.Version != 0 {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderETag, ETag(result.Version))
	}
	if result.Created && !result.DryRun {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/policies/"+result.Policy)
		return s.answerDocument(rq, fasthttp.StatusCreated, result)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, result)
}

// explainPlacement answers who would hold a task, and why.
func (s *Server) explainPlacement(ctx context.Context, rq *Request) *api.Problem {
	doc, err := s.cfg.Policies.Explain(ctx, []byte(string(rq.body.b)))
	if err != nil {
		return ProblemOf(err)
	}
	rq.HTTP.SetContentTypeBytes(typeJSON)
	rq.HTTP.SetBody(append(doc, '\n'))
	return nil
}

func (s *Server) deletePolicy(ctx context.Context, rq *Request) *api.Problem {
	if err := s.cfg.Policies.DeletePolicy(ctx, rq.Arg, rq.Precondition); err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, map[string]any{"policy": rq.Arg, "deleted": true})
}
