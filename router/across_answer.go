package router

import (
	"encoding/json"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/router/api"
)

// acrossOutcome is the state of a transaction across groups.
type acrossOutcome struct {
	ID      string        `json:"id"`
	Group   string        `json:"group"` // the coordinator
	Status  string        `json:"status"`
	Expires time.Time     `json:"expires,omitzero"`
	Code    string        `json:"code,omitempty"`
	Message string        `json:"message,omitempty"`
	Part    *int          `json:"part,omitempty"`
	Step    string        `json:"step,omitempty"`
	Parts   []partOutcome `json:"parts,omitempty"`
}

type partOutcome struct {
	Group    string          `json:"group"`
	As       string          `json:"as,omitempty"`
	Revision uint64          `json:"revision,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`
}

// answer responds with a record.
func (a *acrossRequest) answer(r *coordinator.Record) *api.Problem {
	o, status := acrossOutcome{ID: a.id.Key, Group: a.Group, Status: r.Status.String()}, fasthttp.StatusOK
	for _, part := range r.Parts {
		shown := partOutcome{Group: part.Group.Name, As: part.As}
		if r.Status != coordinator.Aborted {
			shown.Revision, shown.Result = part.Revision, part.Result
		}
		if shown.Group == a.Group && shown.Revision != 0 {
			a.Stamp(shown.Revision)
		}
		o.Parts = append(o.Parts, shown)
	}
	switch r.Status {
	case coordinator.Prepared:
		o.Expires = time.UnixMilli(r.DeadlineMillis).UTC()
		if a.sent {
			status = fasthttp.StatusAccepted
		}
	case coordinator.Aborted:
		p := failureOf(r)
		o.Code, o.Message, o.Part, o.Step = p.Code, p.Detail, p.Part, p.Step
	}
	a.srv.stampPrimary(a.Request, a.local)
	a.HTTP.SetStatusCode(status)
	a.HTTP.SetContentTypeBytes(typeJSON)
	enc := json.NewEncoder(a.HTTP)
	enc.SetEscapeHTML(false) // results read as in any other outcome
	if err := enc.Encode(o); err != nil {
		return ProblemOf(err)
	}
	return nil
}

// failureOf is an aborted transaction as a problem.
func failureOf(r *coordinator.Record) *api.Problem {
	f := r.Failure
	p := &api.Problem{Aborted: f.Code != access.Code, Code: f.Code, Detail: f.Message, Step: f.Step}
	if f.Part >= 0 {
		part := &r.Parts[f.Part]
		p.Group, p.Revision, p.Part = part.Group.Name, part.PreparedAt, &f.Part
	}
	return p
}
