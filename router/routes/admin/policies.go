package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// Policies manages placement policies.
type Policies interface {
	// History returns a group's recorded status and assignments as JSON lines (package
	// policy/history). A zero since selects everything. The records of missing nodes, which didn't
	// answer, are omitted.
	History(ctx context.Context, group string, since time.Time) (lines []byte, missing []string, err error)
	// AllPolicies lists user-defined policies in order of precedence. Those that this version can't
	// compile come last.
	AllPolicies(ctx context.Context) ([]api.PolicyStatus, error)
	// Policy finds a policy.
	Policy(ctx context.Context, name string) (api.PolicyStatus, error)
	// PutPolicy stores a policy, or only checks it. It is idempotent.
	PutPolicy(ctx context.Context, put api.PolicyPut) (api.PolicyResult, error)
	// DeletePolicy deletes a policy.
	DeletePolicy(ctx context.Context, name string, only api.Precondition, lifts api.Consent) error
	// ChangeGroupLabels changes the labels by which policies know a group.
	ChangeGroupLabels(ctx context.Context, change api.LabelChange) (api.GroupLabels, error)
	// Explain answers a question in JSON or YAML (policy.Question) with the explanation
	// as JSON, as the group's primary sees it. check may refuse the question's group.
	Explain(ctx context.Context, question []byte, check func(group string) *api.Problem) (json.RawMessage, error)
}

type policyHandlers struct{ policies Policies }

func policyRoutes(policies Policies) []router.Route {
	h := policyHandlers{policies}
	lifts := []router.Param{router.Consent(liftsParam)}
	dryRunAndLifts := []router.Param{router.Flag("dry_run"), router.Consent(liftsParam)}
	return []router.Route{
		{Name: "policies", Path: "/v1/policies", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Body: router.MaxAdminBytes, Traits: router.Compress, Serve: waiting(h.list)},
		}},
		{Name: "policy", Path: "/v1/policies/{name}", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Body: router.MaxAdminBytes, Serve: waiting(h.get)},
			{Verb: router.PUT, Needs: router.MayOperate, Params: dryRunAndLifts, Body: router.MaxAdminBytes, Traits: router.Conditional, Serve: waiting(h.put)},
			{Verb: router.DELETE, Needs: router.MayOperate, Params: lifts, Body: router.MaxAdminBytes, Traits: router.Conditional, Serve: waiting(h.delete)},
		}},
		{Name: "labels", Path: "/v1/groups/{group}/labels", Where: router.KnownGroup, Methods: []router.Method{
			{Verb: router.PUT, Needs: router.MayAdminister, Params: dryRunAndLifts, Body: router.MaxAdminBytes, Serve: waiting(h.changeLabels)},
		}},
		{Name: "explain", Path: "/v1/placements/explain", Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayView, Body: router.MaxAdminBytes, Traits: router.Compress | router.OnlyReads | router.IgnoresKey, Serve: waiting(h.explain)},
		}},
		{Name: "history", Path: "/v1/groups/{group}/history", Where: router.KnownGroup, Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Params: []router.Param{router.Text("since")}, Traits: router.Compress, Serve: waiting(h.history)},
		}},
	}
}

// list responds with every policy's document and status.
func (h policyHandlers) list(ctx context.Context, rq *router.Request) *api.Problem {
	list, err := h.policies.AllPolicies(ctx)
	if err != nil {
		return router.ProblemOf(err)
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
	return rq.Answer(fasthttp.StatusOK, doc)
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
	tail, err := api.Marshal(more)
	if err != nil {
		return json.RawMessage(doc)
	}
	return json.RawMessage(doc[:len(doc)-1] + "," + string(tail[1:]))
}

// get responds with only the document, as JSON or YAML. PUT accepts both.
func (h policyHandlers) get(ctx context.Context, rq *router.Request) *api.Problem {
	status, err := h.policies.Policy(ctx, rq.Arg)
	if err != nil {
		return router.ProblemOf(err)
	}
	rq.SetVersion(status.Version)
	rq.HTTP.Response.Header.Set(fasthttp.HeaderVary, fasthttp.HeaderAccept)
	if !rq.WantsYAML() {
		rq.HTTP.SetContentType(jsonType)
		rq.HTTP.SetBody(append(status.Document, '\n'))
		return nil
	}
	return rq.AnswerYAML(status.Document)
}

func (h policyHandlers) put(ctx context.Context, rq *router.Request) *api.Problem {
	change := api.PolicyPut{Name: rq.Arg, Document: bytes.Clone(rq.Body()), DryRun: rq.Flag("dry_run", false), Only: rq.Precondition}
	change.Lifts = api.Consent(rq.Text(liftsParam))
	noteConsent(rq, rq.Arg)
	result, err := h.policies.PutPolicy(ctx, change)
	if err != nil {
		return router.ProblemOf(err)
	}
	rq.SetVersion(result.Version)
	if result.Created && !result.DryRun {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/policies/"+result.Policy)
		return rq.Answer(fasthttp.StatusCreated, result)
	}
	return rq.Answer(fasthttp.StatusOK, result)
}

// explain answers who would hold a task, and why.
func (h policyHandlers) explain(ctx context.Context, rq *router.Request) *api.Problem {
	doc, err := h.policies.Explain(ctx, bytes.Clone(rq.Body()), func(group string) *api.Problem { return rq.Require(callers.View, group) })
	if err != nil {
		return router.ProblemOf(err)
	}
	rq.HTTP.SetContentType(jsonType)
	rq.HTTP.SetBody(append(doc, '\n'))
	return nil
}

func (h policyHandlers) delete(ctx context.Context, rq *router.Request) *api.Problem {
	noteConsent(rq, rq.Arg)
	err := h.policies.DeletePolicy(ctx, rq.Arg, rq.Precondition, api.Consent(rq.Text(liftsParam)))
	return rq.Reply(map[string]any{"policy": rq.Arg, "deleted": true}, err)
}

// headerMissing names the nodes whose part of an answer is left out.
const headerMissing = "Lockstep-Missing"

func (h policyHandlers) history(ctx context.Context, rq *router.Request) *api.Problem {
	since, p := sinceOf(rq, time.Now())
	if p != nil {
		return p
	}
	lines, missing, err := h.policies.History(ctx, rq.Group, since)
	if err != nil {
		return router.ProblemOf(err)
	}
	if len(missing) > 0 {
		rq.HTTP.Response.Header.Set(headerMissing, strings.Join(missing, ","))
	}
	rq.HTTP.SetContentType(linesType)
	rq.HTTP.SetBody(lines)
	return nil
}

// sinceOf parses ?since=, which is a time or an age.
func sinceOf(rq *router.Request, now time.Time) (time.Time, *api.Problem) {
	text := rq.Text("since")
	if text == "" {
		return time.Time{}, nil
	}
	if back, err := time.ParseDuration(text); err == nil && back >= 0 {
		return now.Add(-back), nil
	}
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || at.Year() < 1970 {
		return time.Time{}, &api.Problem{Code: "malformed", Detail: "since: write a time, such as 2026-01-01T10:00:00Z, or an age, such as 1h30m"}
	}
	return at, nil
}
