package router

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router/across/document"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/order"
)

// Across runs transactions across groups; see driver.Driver.
type Across interface {
	Run(ctx context.Context, t *driver.Transaction) (*coordinator.Record, error)
	Decide(ctx context.Context, group string, id entry.ID, d driver.Decision) (*coordinator.Record, error)
	Status(ctx context.Context, group string, id entry.ID) (*coordinator.Record, error)
}

// Covers asks a group how far a caller's rights cover a document.
type Covers interface {
	Cover(ctx context.Context, g coordinator.Group, who access.Who, document []byte) (api.Cover, error)
}

// ResultTyper is a Covers that gives the recorded result of a document its types again.
type ResultTyper interface {
	TypedResult(ctx context.Context, g coordinator.Group, document, result []byte) ([]byte, error)
}

// acrossRequest is a request about a transaction that a local group coordinates.
type acrossRequest struct {
	*Request
	id entry.ID
	// sent means that the request has the document, and not just the id.
	sent     bool
	warnings []string
}

// callersID returns the id that a key has for the request's caller.
func (rq *Request) callersID(key string) entry.ID {
	return entry.ID{Key: key, Caller: rq.Caller.Who().Name}
}

// serveAcross calls one of acrossRequest's handlers.
func (s *Server) serveAcross(rq *Request, id entry.ID, handle func(*acrossRequest, context.Context) *api.Problem) *api.Problem {
	ctx, cancel := rq.Context()
	defer cancel()
	stampKeyWindow(rq, rq.local)
	a := &acrossRequest{Request: rq, id: id}
	p := handle(a, ctx)
	if p != nil {
		p.ID = a.id.Key
	}
	return p
}

// run executes the transaction in the body.
func (a *acrossRequest) run(ctx context.Context) (p *api.Problem) {
	a.sent = true
	doc, refusal := a.srv.parts.Parse(a.body.b)
	if refusal != nil {
		return refused(refusal)
	}
	fingerprint, p := a.identify(doc.ID)
	if p != nil {
		return p
	}
	if p := a.missingRight(doc); p != nil {
		return a.refuseUnlessRecorded(ctx, doc, fingerprint, p)
	}
	if doc.Misread != nil {
		return a.refuseUnlessRecorded(ctx, doc, fingerprint, refused(doc.Misread))
	}
	if a.local.isLate(a.id.Key, a.senderClock()) {
		return a.refuseUnlessRecorded(ctx, doc, fingerprint, idExpired(a.id.Key))
	}
	defer func() { a.recordBarriers(doc, p) }()
	t := &driver.Transaction{Coordinator: a.Group, ID: a.id, Fingerprint: fingerprint, Who: a.Caller.Who(), Hold: doc.Hold}
	for _, part := range doc.Parts {
		t.Parts = append(t.Parts, driver.Part{Group: part.Group, As: part.As, Needs: part.Needs, Barrier: part.Barrier, Document: part.Document})
	}
	t.Admit = func(ctx context.Context) error { return a.checkSharing(ctx, doc) }
	a.parsing.release()
	r, err := a.srv.cfg.Across.Run(ctx, t)
	if errors.Is(err, driver.ErrKeyReused) {
		return keyReused(t.Who)
	}
	if err != nil {
		return locateInParts(acrossProblem(err), doc)
	}
	a.warnings = doc.Warnings()
	return a.answerSent(ctx, doc, r)
}

// answerSent answers a document with its record, which an earlier request may have made.
func (a *acrossRequest) answerSent(ctx context.Context, doc *document.Document, r *coordinator.Record) *api.Problem {
	if !a.sees(r) {
		cover, err := a.cover(ctx, doc, r)
		if err != nil {
			return &api.Problem{Code: "outcome_unknown", Detail: "the rights to the recorded outcome can't be checked: " + err.Error()}
		}
		if !a.viewer().sees(sentAcross(r), cover) {
			return withheld(r.Status == coordinator.Committed, cover)
		}
	}
	a.observe(r)
	if r.Status == coordinator.Aborted {
		p := failureOf(r)
		a.srv.placePart(a.Request, p, doc)
		return p
	}
	return a.answer(r)
}

// sees reports whether the caller may see and decide a transaction by its id alone.
func (a *acrossRequest) sees(r *coordinator.Record) bool {
	return a.viewer().sees(sentAcross(r), api.CoversNothing)
}

// cover returns the least cover of the parts that a record tells something about.
func (a *acrossRequest) cover(ctx context.Context, doc *document.Document, r *coordinator.Record) (api.Cover, error) {
	if len(doc.Parts) != len(r.Parts) || a.missingRight(doc) != nil {
		return api.CoversNothing, nil
	}
	least, results := api.CoversAll, make([][]byte, len(r.Parts))
	for i, part := range doc.Parts {
		results[i] = r.Parts[i].Result
		if f := r.Failure; part.Barrier || f != nil && f.Part >= 0 && f.Part != i {
			continue
		}
		document := r.Parts[i].Document // a finished record has none
		if document == nil {
			var err error
			if document, err = part.Document(results); err != nil {
				return api.CoversNothing, nil
			}
		}
		cover, err := a.srv.cfg.Covers.Cover(ctx, r.Parts[i].Group, a.Caller.Who(), document)
		if typer, ok := a.srv.cfg.Covers.(ResultTyper); ok && err == nil && part.As != "" && r.Finished {
			results[i], err = typer.TypedResult(ctx, r.Parts[i].Group, document, results[i])
		}
		if err != nil && !errors.Is(err, driver.ErrGone) {
			return api.CoversNothing, err
		}
		least = min(least, cover)
	}
	return least, nil
}

// identify sets the id by the same rules as for any transaction.
func (a *acrossRequest) identify(inDocument string) (entry.Fingerprint, *api.Problem) {
	c := a.srv.getCall(a.local, a.body.b, a.Deadline)
	defer a.srv.putCall(c)
	c.key, c.spare = a.id.Key, newID(a.senderClock())
	id, p := c.identify(inDocument)
	if id.Session != 0 {
		p = api.Invalid("/id", "ids that begin with ls- belong to transactions in one group: use an id of your own")
	}
	a.id = a.callersID(id.Key)
	return c.req.Item.Fingerprint, p
}

// refuseUnlessRecorded refuses a document, unless it was sent while the caller had the right,
// before authentication, or to a release that accepted its text.
func (a *acrossRequest) refuseUnlessRecorded(ctx context.Context, doc *document.Document, fingerprint entry.Fingerprint, refusal *api.Problem) *api.Problem {
	r, err := a.srv.cfg.Across.Status(ctx, a.Group, a.id)
	if r == nil && err == nil {
		r, err = a.srv.cfg.Across.Status(ctx, a.Group, entry.ID{Key: a.id.Key})
	}
	switch {
	case err != nil:
		return acrossProblem(err)
	case r == nil || !r.Fingerprint.Matches(fingerprint):
		return refusal
	case access.ClaimsDiffer(r.Sender().Claims, a.viewer().user.ClaimsDigest()):
		return keyReused(a.Caller.Who())
	case r.Status == coordinator.Preparing:
		return ProblemOf(order.ErrOutcomeUnknown)
	}
	return a.answerSent(ctx, doc, r)
}

// missingRight checks the rights that no group checks. It keeps a caller from storing outcomes in a
// group where it has no role or learning its schema, and from blocking the writers of a group that
// it may only read.
func (a *acrossRequest) missingRight(doc *document.Document) (p *api.Problem) {
	for i, part := range doc.Parts {
		if p = outsideOfTask(a.Caller, part.Group); p != nil {
			p.Group, p.Part = part.Group, &i
			return p
		}
	}
	v := a.viewer()
	if !v.restricted() {
		return nil
	}
	if v.strangerIn(a.Group) {
		return &api.Problem{Code: "forbidden", Detail: a.Caller.Name + " has no role in the group " + a.Group + ": send the transaction to the group of one of its parts"}
	}
	for i, part := range doc.Parts {
		switch {
		case doc.Hold > 0 && !a.Directory.MayHold(a.Caller, part.Group):
			p = &api.Problem{Code: "forbidden", Detail: a.Caller.Name + " may not hold rows in the group " + part.Group + ": a hold needs a role that writes or calls procedures there"}
			if a.Caller.Session.User.Name != "" {
				p.Detail += ", and for users also holds: true"
			}
		case part.Barrier:
			p = permitted(a.Caller, callers.Administer, part.Group)
		case v.strangerIn(part.Group):
			p = v.noRole(part.Group)
		}
		if p != nil {
			p.Group, p.Part = part.Group, &i
			return p
		}
	}
	return nil
}

// checkDecision checks the form of a request that ends a hold.
func (a *acrossRequest) checkDecision() *api.Problem {
	if wrong := entry.CheckKey(a.id.Key); wrong != "" {
		return badKey(wrong)
	}
	if body := strings.Join(strings.Fields(string(a.body.b)), ""); body != "" && body != "{}" {
		return &api.Problem{Code: "malformed", Detail: "this request takes no body"}
	}
	return nil
}

// decider returns the handler that commits, or else aborts, the caller's transaction with a hold.
func (s *Server) decider(commit bool) Handler {
	return func(rq *Request) *api.Problem {
		return s.serveAcross(rq, rq.callersID(rq.Arg), func(a *acrossRequest, ctx context.Context) *api.Problem { return a.decide(ctx, commit) })
	}
}

// decide commits or aborts a transaction with a hold.
func (a *acrossRequest) decide(ctx context.Context, commit bool) *api.Problem {
	if p := a.checkDecision(); p != nil {
		return p
	}
	decision := driver.ByCaller(commit)
	decision.Only, decision.By = a.sees, a.Caller.Who()
	r, err := a.srv.cfg.Across.Decide(ctx, a.Group, a.id, decision)
	if errors.Is(err, driver.ErrUnknown) && a.id.Caller != "" { // it may predate authentication
		r, err = a.srv.cfg.Across.Decide(ctx, a.Group, entry.ID{Key: a.id.Key}, decision)
	}
	if err != nil {
		p := a.lookupProblem(err)
		if errors.Is(err, driver.ErrUnknown) && !commit && a.Require(callers.Operate, a.Group) == nil {
			p.Detail += "; to end another caller's hold, run lockstep hold abort " + a.Group + " ID --owner NAME"
		}
		return p
	}
	a.observe(r)
	switch {
	case commit && r.Status == coordinator.Aborted:
		return failureOf(r)
	case !commit && r.Status == coordinator.Committed:
		return alreadyCommitted()
	}
	return a.answer(r)
}

func alreadyCommitted() *api.Problem {
	return &api.Problem{Code: "already_committed", Detail: "the transaction has committed: only another transaction can undo it"}
}

// status reports how far the transaction is.
func (a *acrossRequest) status(ctx context.Context) *api.Problem {
	r, err := a.srv.cfg.Across.Status(ctx, a.Group, a.id)
	if err == nil && (r == nil || !a.sees(r)) { // the attempt has just ended without an outcome
		err = driver.ErrUnknown
	}
	if err != nil {
		return a.lookupProblem(err)
	}
	return a.answer(r)
}

// lookupProblem is like acrossProblem, and says whose id is unknown.
func (a *acrossRequest) lookupProblem(err error) *api.Problem {
	p := acrossProblem(err)
	switch caller := a.Caller.Who().Name; {
	case !errors.Is(err, driver.ErrUnknown):
	case a.SubArg != "":
		return noOutcome(a.Request)
	case caller != "":
		p.Detail = "this group coordinates no transaction with this id of the caller " + caller + "; " + onlyIfSentBy(caller) +
			"ask the group that it was sent to, or send the same document there again"
	}
	return p
}

func (a *acrossRequest) observe(r *coordinator.Record) {
	a.srv.metrics.across.WithLabelValues(r.Status.String()).Observe(time.Since(a.Start).Seconds())
}

// acrossRecord returns the record of an id, or nil if no transaction across groups has it.
func acrossRecord(v View, id entry.ID) (*coordinator.Record, error) {
	if id.Key == "" {
		return nil, nil
	}
	return v.Across(id)
}

// acrossProblem converts an error of Across.
func acrossProblem(err error) (p *api.Problem) {
	var part *driver.PartError
	var refusal *program.Refusal
	var full driver.FullError
	switch {
	case errors.As(err, &part):
		p = acrossProblem(part.Err)
		p.Group, p.Part = part.Group, &part.Part
		return p
	case errors.As(err, &refusal):
		return refused(refusal)
	case errors.As(err, &full):
		return &api.Problem{Code: "group_full", Detail: full.Error()}
	case errors.Is(err, driver.ErrRowHeld):
		p = rowHeld()
		var held interface{ WhatHolds() string }
		if errors.As(err, &held) {
			p.Detail = held.WhatHolds()
		}
		return p
	case errors.Is(err, driver.ErrGone):
		return &api.Problem{Code: "unknown_group", Detail: err.Error()}
	case errors.Is(err, driver.ErrKeyReused):
		return keyReused(access.Who{})
	case errors.Is(err, driver.ErrIDUsed):
		return idUsed()
	case errors.Is(err, driver.ErrUnknown):
		return &api.Problem{Code: "unknown_transaction", Detail: "this group coordinates no transaction of yours with this id; ask the group that you sent it to, or send the same document there again"}
	case errors.Is(err, driver.ErrNotPrepared):
		return &api.Problem{Code: "change_in_progress", Detail: "the transaction is still preparing: commit it when it is prepared"}
	}
	return ProblemOf(err)
}

// locateInParts makes the pointers in a part's problem refer to what the client sent.
func locateInParts(p *api.Problem, doc *document.Document) *api.Problem {
	if p.Part == nil || len(p.Errors) == 0 {
		return p
	}
	detail, own := strings.TrimPrefix(p.Detail, p.Errors[0].Pointer+": "), p.Errors
	p.Errors = nil
	for _, e := range own {
		e.Pointer = doc.Locate(*p.Part, e.Pointer)
		p.Errors = append(p.Errors, e)
	}
	p.Detail = p.Errors[0].Pointer + ": " + detail
	return p
}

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

	Warnings []string `json:"warnings,omitempty"`
}

type partOutcome struct {
	Group    string          `json:"group"`
	As       string          `json:"as,omitempty"`
	Revision uint64          `json:"revision,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`
}

// answer responds with a record.
func (a *acrossRequest) answer(r *coordinator.Record) *api.Problem {
	o, status := acrossOutcome{ID: a.id.Key, Group: a.Group, Status: r.Status.String(), Warnings: a.warnings}, fasthttp.StatusOK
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
	stampPrimary(a.Request, a.local)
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
