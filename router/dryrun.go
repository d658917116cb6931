package router

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"strings"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/engine/sql"
	"lockstep/router/across/document"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// A dry run has a path of its own, because the first release ignores unknown parameters and would
// commit. A request with dry_run=true gets that path before it can be forwarded.
const (
	routeDryRun = "dry_run"
	paramDryRun = "dry_run"
	paramTrace  = "trace"
)

const dryRunsAlone = "a dry run takes one transaction in one group: send each line or part by itself"

// dryRunView is the View of a replica.
type dryRunView interface {
	DryRun(*program.Typed, engine.DryRunOptions) (*engine.DryRun, *program.Refusal, error)
}

// withDryRun adds the parameters that turn a transaction into a dry run.
func withDryRun(more ...Param) []Param {
	dry, trace := Flag(paramDryRun), Flag(paramTrace)
	dry.fits = func(rq *Request) string {
		if rq.wantsDryRun() && rq.HasLines() {
			return dryRunsAlone
		}
		return ""
	}
	trace.fits = func(rq *Request) string {
		if rq.Flag(paramTrace, false) && !rq.wantsDryRun() {
			return "only a dry run has a trace: add dry_run=true"
		}
		return ""
	}
	return append(more, dry, trace)
}

func (rq *Request) wantsDryRun() bool {
	return len(rq.HTTP.URI().QueryString()) > 0 && rq.Flag(paramDryRun, false)
}

// transactOrTry serves the transaction in the body, or its dry run.
func (s *Server) transactOrTry(rq *Request) *api.Problem {
	if !rq.wantsDryRun() {
		return rq.AtReplica(s.transact)
	}
	rq.HTTP.URI().SetPath("/v1/groups/" + rq.Group + "/dry-run")
	rq.HTTP.QueryArgs().Del(paramDryRun)
	if p := s.becomeDryRun(rq); p != nil {
		return p
	}
	return rq.AtReplica(rq.method.Serve)
}

// becomeDryRun treats a request as a read. A caller without a role has got this far, because it might be retrying.
func (s *Server) becomeDryRun(rq *Request) *api.Problem {
	rq.route = s.routes.named(routeDryRun)
	rq.method = rq.route.method(POST)
	return authorize(rq)
}

// withReason adds a temporary refusal, which may be nil, to the reasons for which a real run would wait.
func withReason(p *api.Problem, held string) string {
	if p == nil {
		return held
	}
	return strings.TrimSuffix(p.Detail+"; "+held, "; ")
}

// dryRun executes a transaction on a snapshot.
func (s *Server) dryRun(rq *Request, f *localGroup, v View) (*api.Problem, bool) {
	if rq.HasLines() || document.Has(rq.body.b) {
		return api.Malformed(paramDryRun, dryRunsAlone), false
	}
	key, _, p := rq.Key()
	if p != nil {
		return p, false
	}
	typed, refusal := program.ParseTransaction(rq.body.b, v.Unguarded().Compiled())
	s.Spent(rq.Caller, typed.CompileCost)
	if refusal != nil {
		return refusedRead(refusal)
	}
	return s.answerDryRun(rq, f, v, &typed, cmp.Or(key, typed.Keyed, "dry-run"), nil)
}

// answerDryRun executes a typed transaction. batches is nil unless that is a batch of a statement.
func (s *Server) answerDryRun(rq *Request, f *localGroup, v View, typed *program.Typed, id string, batches *sql.Preview) (*api.Problem, bool) {
	if unfit := f.Judge(rq.Caller.Who(), typed).Unfit; unfit != nil { // the engine doesn't know what only nodes refuse
		return refusedRead(unfit)
	}
	o := engine.DryRunOptions{ID: id, Trace: rq.Flag(paramTrace, false), Restores: rq.restores()}
	o.ReadsSchema = rq.Require(callers.View, f.name) == nil
	_, _ = rand.Read(o.Seed[:]) // it never fails
	d, refusal, err := v.(dryRunView).DryRun(typed, o)
	switch {
	case err != nil:
		return ReadFailed(err), false
	case refusal != nil:
		return refusedRead(refusal)
	}
	s.usage.Spend(rq.Caller, pageCost+d.Cost, rq.Start)
	if d.Code == access.Code {
		return &api.Problem{Code: d.Code, Detail: d.Message, Step: d.Step, Group: f.name}, false
	}
	if w := f.Windows(); w != nil {
		d.Held = withReason(api.CheckUpdates(w, s.cfg.Now()), d.Held)
	}
	d.Held = withReason(s.cfg.Cluster.Refuses(f.name), d.Held)
	abort := api.Problem{Aborted: d.Status == engine.WouldAbort, Code: d.Code, Detail: d.Message, Step: d.Step, Revision: d.Revision}
	placeAbort(rq, &abort, f, rq.body.b)
	answer := struct {
		*engine.DryRun
		Source   []api.SourcePlace `json:"source,omitempty"`
		Warnings []string          `json:"warnings,omitempty"`
		Batches  *sql.Preview      `json:"batches,omitempty"`
	}{DryRun: d, Source: abort.Source, Batches: batches}
	for _, w := range program.CutTotalsOf(v.Unguarded().Compiled(), typed) {
		answer.Warnings = append(answer.Warnings, w.Pointer+": "+w.Detail)
	}
	rq.HTTP.SetContentTypeBytes(typeJSON)
	enc := json.NewEncoder(rq.HTTP)
	enc.SetEscapeHTML(false) // keep paths of steps readable
	if err := enc.Encode(answer); err != nil {
		return ProblemOf(err), false
	}
	return nil, false
}
