package replica

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/router"
	"lockstep/router/order"
)

// schemaAttempts bounds how often a change is tried on top of another one that
// came between looking and ordering.
const schemaAttempts = 8

// PutSchema replaces the schema through the log, or tries it on the copy. What is
// logged names the schema that it was found to fit, and how many changes there
// were before, so that a change that is ordered late, or twice, can't undo
// another, and does not begin anew what was given up.
func (c *Replica) PutSchema(ctx context.Context, put router.SchemaPut) (router.SchemaResult, error) {
	if put.Language != 0 {
		return c.switchLanguage(ctx, put)
	}
	doubt := error(nil) // an attempt may have been applied
	var first rehearsed
	for attempt := 0; ; attempt++ {
		doc, err := c.rehearse(ctx, put)
		switch {
		case err != nil && doubt != nil:
			return router.SchemaResult{}, doubt
		case err != nil || put.DryRun:
			return doc.result(doc.base), err
		case doc.underWay != 0:
			return c.awaitChange(ctx, &doc, doc.underWay)
		case doubt != nil && doc.ended(&first) != nil:
			return c.changeEnded(ctx, &first, doc.ended(&first))
		case !doc.changed:
			r := doc.result(doc.base)
			r.Changed, r.Created = doubt != nil, doc.base == 0 || doubt != nil && first.base == 0
			return r, nil
		case doubt != nil && doc.base != first.base:
			return router.SchemaResult{}, doubt // ours may have been, and another after it
		}
		first = doc
		if doc.base == 0 && !c.State.Position().Feed && c.knowFeed(ctx) {
			c.EnableFeed(ctx) // before there is anything to tell
		}
		if doc.base == 0 {
			// A group begins in the cluster's format, with the language that belongs to it.
			if err := errors.Join(c.RaiseFormat(ctx, c.clusterFormat()), c.begin(ctx)); err != nil {
				return router.SchemaResult{}, err
			}
		}
		v, err := c.Order(ctx, &order.Request{Schema: &entry.Schema{Document: doc.canonical, IfMatch: precondition(doc.base), IfBegun: doc.begun + 1}})
		again := attempt < schemaAttempts && ctx.Err() == nil
		switch {
		case errors.Is(err, order.ErrOutcomeUnknown) && again:
			doubt = err
		case err != nil:
			return router.SchemaResult{}, err
		case engine.Begun(&v.Outcome) != 0:
			return c.awaitChange(ctx, &doc, engine.Begun(&v.Outcome))
		case v.Outcome.Committed:
			return c.schemaApplied(ctx, &doc, v.Outcome.Revision)
		case v.Outcome.Code != engine.CodeChanged || put.IfMatch != 0 || !again:
			return router.SchemaResult{}, c.refused(&v.Outcome)
		}
	}
}

// precondition is the If-Match of an entry that was found to fit a version.
func precondition(base uint64) uint64 {
	if base == 0 {
		return entry.NoSchema
	}
	return base
}

// schemaApplied answers for a change at a revision. Whoever is answered may ask
// this node next: it must know the schema.
func (c *Replica) schemaApplied(ctx context.Context, doc *rehearsed, revision uint64) (router.SchemaResult, error) {
	if err := c.State.WaitRevision(ctx, revision); err != nil {
		return router.SchemaResult{}, &router.Problem{Code: "outcome_unknown", Group: c.Group, Detail: fmt.Sprintf("the schema was changed at revision %d, which this node has not reached", revision)}
	}
	r := doc.result(revision)
	r.Changed = doc.base != revision
	return r, nil
}

// awaitChange waits for the end of a change in steps.
func (c *Replica) awaitChange(ctx context.Context, doc *rehearsed, id uint64) (router.SchemaResult, error) {
	end, err := c.State.WaitChangeEnd(ctx, id)
	if err == nil && end != nil {
		return c.changeEnded(ctx, doc, end)
	}
	p := &router.Problem{Code: "outcome_unknown", Group: c.Group, Change: c.SchemaChange()}
	switch {
	case err == nil:
		p.Detail = "the change has ended, but how is no longer known here: read the schema"
	case p.Change != nil:
		p.Detail = fmt.Sprintf("the change goes on: %s; ask again with the same document to wait for its end", rowsText(p.Change))
	default:
		p.Detail = "the change goes on; ask again with the same document to wait for its end"
	}
	return router.SchemaResult{}, p
}

// changeEnded answers for a change in steps.
func (c *Replica) changeEnded(ctx context.Context, doc *rehearsed, end *engine.ChangeEnd) (router.SchemaResult, error) {
	if end.Version == 0 {
		return router.SchemaResult{}, c.broken(end.First, end.Broken, fmt.Sprintf("as far as %d rows have been looked at", end.Rows), &doc.plan)
	}
	return c.schemaApplied(ctx, doc, end.Version)
}

// rehearsed is what was found of a document before anything was proposed.
type rehearsed struct {
	canonical []byte
	changed   bool   // it is another document than the present one
	base      uint64 // version of the present one; 0: there is none
	begun     uint64 // changes in steps begun so far
	underWay  uint64 // the change that the same document is made by already
	ends      []engine.ChangeEnd
	plan      router.SchemaPlan
}

func (r *rehearsed) result(version uint64) router.SchemaResult {
	return router.SchemaResult{Version: version, Created: r.base == 0, Changed: r.changed, Plan: r.plan}
}

// ended is the end of the change that an attempt in doubt has begun, if it has.
func (r *rehearsed) ended(attempt *rehearsed) *engine.ChangeEnd {
	for i := range r.ends {
		if e := &r.ends[i]; e.ID == attempt.begun+1 && e.Hash == sha256.Sum256(attempt.canonical) {
			return e
		}
	}
	return nil
}

// rehearse finds what is wrong with a document before anything is proposed. Of
// the rows that it would have to look at, a dry run looks at all, a change at a
// few: that spares most of those that fail any trouble.
func (c *Replica) rehearse(ctx context.Context, put router.SchemaPut) (rehearsed, error) {
	if _, err := c.Log.ReadIndex(ctx); err != nil {
		return rehearsed{}, &router.Problem{Code: "no_quorum", Group: c.Group, Detail: "no majority of the group's copies answers"}
	}
	view, err := c.State.View()
	if err != nil {
		return rehearsed{}, err
	}
	defer view.Close()
	doc := rehearsed{base: view.Position().Schema}
	if doc.begun, doc.ends, err = view.ChangeEnds(); err != nil {
		return doc, err
	}
	if !put.DryRun {
		status, present, err := view.Change()
		if err != nil {
			return doc, err
		}
		if status != nil {
			if err := c.join(&doc, put, status, present); err != nil || !put.RefuseDrops {
				return doc, err
			}
			// Whoever began it wanted the drops; who waits with it may not know of them.
			if r := view.Rehearse(put.Document, 1, ctx.Done()); len(r.Lost) > 0 {
				doc.plan = planOf(&r)
				return doc, c.drops(&doc, view.Position().Revision)
			}
			return doc, nil
		}
	}
	limit := uint64(rehearsedRows)
	if put.DryRun {
		limit = 0
	}
	r := view.Rehearse(put.Document, limit, ctx.Done())
	doc.canonical, doc.changed, doc.plan = r.Canonical, r.Changed, planOf(&r)
	switch {
	case errors.Is(r.Err, engine.ErrStopped) && ctx.Err() != nil:
		return doc, ctx.Err()
	case r.Err != nil:
		return doc, r.Err
	case len(r.Problems) > 0:
		return doc, c.wrong(r.Problems)
	case r.Changed && put.IfMatch != 0 && put.IfMatch != precondition(doc.base):
		return doc, c.another(put.IfMatch, doc.base)
	case r.Broken > 0:
		return doc, c.broken(r.First, r.Broken, r.Extent(), &doc.plan)
	case put.RefuseDrops && len(r.Lost) > 0:
		return doc, c.drops(&doc, view.Position().Revision)
	}
	return doc, nil
}

// join finds out whether a document is that of the change under way, and refuses
// any other.
func (c *Replica) join(doc *rehearsed, put router.SchemaPut, status *engine.ChangeStatus, present []byte) error {
	parsed, problems := schema.Parse(put.Document)
	switch {
	case problems != nil:
		return c.wrong(problems)
	case put.IfMatch != 0 && put.IfMatch != precondition(doc.base):
		return c.another(put.IfMatch, doc.base)
	case string(parsed.Canonical()) != string(present):
		return &router.Problem{Code: engine.CodeInProgress, Group: c.Group, Detail: status.Sentence(), Change: c.changeOf(status)}
	}
	doc.canonical, doc.changed, doc.underWay = parsed.Canonical(), true, status.ID
	return nil
}

func (c *Replica) wrong(problems []schema.Problem) error {
	refusal := program.RefuseSchema(problems)
	return &router.Problem{Code: refusal.Code, Group: c.Group, Detail: refusal.Detail, Errors: refusal.Errors}
}

func (c *Replica) another(want, present uint64) error {
	p := &router.Problem{Code: engine.CodeChanged, Group: c.Group, Revision: present, Detail: fmt.Sprintf("the schema is at version %d, not %d; read it and try again", present, want)}
	if want == entry.NoSchema {
		p.Detail = fmt.Sprintf("there is a schema already, at version %d, and If-None-Match wants none", present)
	}
	return p
}

// broken is the refusal of a schema that existing rows break.
func (c *Replica) broken(first []engine.Violation, count uint64, extent string, plan *router.SchemaPlan) error {
	p := &router.Problem{Code: engine.CodeInvalid, Group: c.Group, Broken: count, Plan: plan}
	for _, v := range first {
		p.Errors = append(p.Errors, program.PointerDetail{Pointer: tree.PointerTo(v.Place), Detail: v.String()})
	}
	p.Detail = "a row breaks it"
	if count > 1 {
		p.Detail = fmt.Sprintf("%d rows break it", count)
	}
	p.Detail += ", " + extent
	if len(first) > 0 {
		p.Detail += ": " + first[0].String()
	}
	return p
}

// drops is the refusal of a schema that would drop data. What is logged of a change holds for the schema that it was
// rehearsed with alone (precondition): so nothing else is dropped than was found here.
func (c *Replica) drops(doc *rehearsed, revision uint64) error {
	var places []string
	for _, l := range doc.plan.Lost {
		places = append(places, l.Place)
	}
	first, err := c.Log.FirstEntry()
	return &router.Problem{
		Code: "drops_data", Group: c.Group, Plan: &doc.plan,
		Dropping: &router.Dropping{Schema: doc.base, Revision: revision, LogFromStart: err == nil && first <= 1},
		Detail:   fmt.Sprintf("it would drop %s with all data; without drops=refuse, and with the header If-Match: \"%d\", this and nothing else is dropped", strings.Join(places, ", "), doc.base),
	}
}

func planOf(r *engine.Rehearsal) router.SchemaPlan {
	plan := router.SchemaPlan{Adds: r.Plan.Adds, Changes: r.Plan.Changes, Drops: r.Plan.Drops}
	for _, l := range r.Lost {
		plan.Lost = append(plan.Lost, router.SchemaLoss{Place: l.Place, Rows: l.Rows, All: l.All})
	}
	for _, p := range r.Passes {
		plan.Passes = append(plan.Passes, router.SchemaPass{Table: p.Table, For: p.For, Rows: p.Rows, All: p.All})
	}
	return plan
}

func (c *Replica) refused(o *outcome.Outcome) error {
	p := &router.Problem{Code: o.Code, Group: c.Group, Detail: o.Message}
	if o.Code == engine.CodeInProgress {
		p.Change = c.SchemaChange()
	} else {
		p.Revision = o.Revision
	}
	return p
}

// switchLanguage has the group go on in another version of the language, with the
// schema that it has: one thing at a time, so that it happens or does not. It is
// refused while a node with a copy runs a program that does not know the version,
// or is not heard: such a copy would stop at the switch.
func (c *Replica) switchLanguage(ctx context.Context, put router.SchemaPut) (router.SchemaResult, error) {
	none := router.SchemaResult{}
	invalid := func(detail string) error { return &router.Problem{Code: "invalid", Group: c.Group, Detail: detail} }
	if _, err := c.Log.ReadIndex(ctx); err != nil {
		return none, &router.Problem{Code: "no_quorum", Group: c.Group, Detail: "no majority of the group's copies answers"}
	}
	doc, problems := schema.Parse(put.Document)
	present, at := c.State.Compiled(), c.State.Position()
	switch {
	case problems != nil:
		return none, c.wrong(problems)
	case put.IfMatch != 0 && put.IfMatch != precondition(at.Schema):
		return none, c.another(put.IfMatch, at.Schema)
	case present == nil || string(doc.Canonical()) != string(present.Doc.Canonical()):
		return none, invalid("language: the document is not the group's present schema; switch the language with the schema as it is, and change it afterwards")
	case at.Language == put.Language:
		return router.SchemaResult{Version: present.Version}, nil
	}
	if err := c.speaks(put.Language); err != nil {
		return none, invalid(err.Error())
	}
	for {
		v, err := c.Order(ctx, &order.Request{Language: &entry.Language{Version: put.Language, IfMatch: present.Version}})
		switch {
		case errors.Is(err, order.ErrOutcomeUnknown) && ctx.Err() == nil:
			continue // switching twice is switching once
		case err != nil:
			return none, err
		case !v.Outcome.Committed:
			return none, c.refused(&v.Outcome)
		}
		return router.SchemaResult{Version: v.Outcome.Revision, Changed: true}, c.State.WaitRevision(ctx, v.Outcome.Revision)
	}
}
