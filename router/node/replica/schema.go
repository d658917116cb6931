package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/router/api"
	"lockstep/router/order"
	"lockstep/router/timetable"
)

// rehearsedRows is how many rows are checked before a change starts. That takes about 20 ms on
// the node that was asked, and blocks nobody else.
const rehearsedRows = 20_000

// schemaAttempts limits the retries if another change comes between the rehearsal and the log.
const schemaAttempts = 8

// PutSchema replaces the schema through the log, or does a dry run on this replica. The entry names
// the schema that it was checked against and the number of earlier changes. So a late or repeated
// entry can't undo another change or restart an abandoned one.
func (c *Replica) PutSchema(ctx context.Context, put api.SchemaPut) (api.SchemaResult, error) {
	if put.Restore.Name != "" {
		return c.restoreDrop(ctx, put)
	}
	if put.Language != 0 {
		return c.switchLanguage(ctx, put)
	}
	return c.replaceSchema(ctx, put)
}

func (c *Replica) replaceSchema(ctx context.Context, put api.SchemaPut) (api.SchemaResult, error) {
	doubt := error(nil) // an attempt may have been applied
	var first rehearsal
	for attempt := 0; ; attempt++ {
		doc, err := c.rehearse(ctx, put)
		switch {
		case err != nil && doubt != nil:
			return api.SchemaResult{}, doubt
		case err != nil || put.DryRun:
			return doc.result(doc.base), err
		case doc.underWay != 0:
			return c.awaitChange(ctx, &doc, doc.underWay)
		case doubt != nil && doc.ended(&first) != nil:
			return c.changeEnded(ctx, &first, doc.ended(&first))
		case !doc.changed:
			if err := c.move(ctx, &doc); err != nil {
				return api.SchemaResult{}, cmp.Or(doubt, err)
			}
			r := doc.result(doc.base)
			r.Changed, r.Created = doubt != nil, doc.base == 0 || doubt != nil && first.base == 0
			return r, nil
		case doubt != nil && doc.base != first.base:
			return api.SchemaResult{}, doubt // ours may have been applied, and another after it
		}
		first = doc
		if doc.base == 0 && !c.State.Position().Feed && c.set.Hooks.AwaitFeedSupport(ctx, c.Group) {
			c.EnableFeed(ctx) // before the first row changes
		}
		if doc.base == 0 {
			// A group begins in the cluster's format, with the language that belongs to it.
			if err := errors.Join(c.RaiseFormat(ctx, c.set.Catalog.ClusterFormat()), c.set.BeginGroup(ctx, c)); err != nil {
				return api.SchemaResult{}, cmp.Or(doubt, err)
			}
		}
		v, err := c.Order(ctx, &order.Request{Command: doc.entry()})
		again := attempt < schemaAttempts && ctx.Err() == nil
		switch {
		case errors.Is(err, order.ErrOutcomeUnknown) && again:
			doubt = err
		case err != nil:
			return api.SchemaResult{}, cmp.Or(doubt, err)
		case engine.Begun(&v.Outcome) != 0:
			return c.awaitChange(ctx, &doc, engine.Begun(&v.Outcome))
		case v.Outcome.Committed:
			return c.schemaApplied(ctx, &doc, v.Outcome.Revision)
		case v.Outcome.Code != engine.CodeChanged || put.IfMatch != 0 || !again:
			return api.SchemaResult{}, cmp.Or(doubt, c.refused(&v.Outcome))
		}
	}
}

// precondition returns the If-Match of an entry that was checked against a version.
func precondition(base uint64) uint64 {
	return cmp.Or(base, entry.NoSchema)
}

// schemaApplied returns the result after this replica has the new schema, because the client may
// ask this node next.
func (c *Replica) schemaApplied(ctx context.Context, doc *rehearsal, revision uint64) (api.SchemaResult, error) {
	if err := c.State.WaitRevision(ctx, revision); err != nil {
		return api.SchemaResult{}, &api.Problem{Code: "outcome_unknown", Group: c.Group, Detail: fmt.Sprintf("the schema was changed at revision %d, which this node has not reached", revision)}
	}
	r := doc.result(revision)
	r.Changed = doc.base != revision
	return r, nil
}

// awaitChange waits for the end of a multi-step change.
func (c *Replica) awaitChange(ctx context.Context, doc *rehearsal, id uint64) (api.SchemaResult, error) {
	end, err := c.State.WaitChangeEnd(ctx, id)
	if err == nil && end != nil {
		return c.changeEnded(ctx, doc, end)
	}
	p := &api.Problem{Code: "outcome_unknown", Group: c.Group, Change: c.SchemaChange()}
	switch {
	case err == nil:
		p.Detail = "the change has ended, but this node no longer knows its result: read the schema"
	case p.Change != nil:
		p.Detail = fmt.Sprintf("the change is still running: %s; ask again with the same document to wait for its end", rowsText(p.Change))
	default:
		p.Detail = "the change is still running; ask again with the same document to wait for its end"
	}
	return api.SchemaResult{}, p
}

// changeEnded returns the result of a multi-step change.
func (c *Replica) changeEnded(ctx context.Context, doc *rehearsal, end *engine.ChangeEnd) (api.SchemaResult, error) {
	if end.Version == 0 && len(end.First) > 0 && end.First[0] == engine.QuotaViolation() {
		return api.SchemaResult{}, &api.Problem{Code: outcome.CodeFull, Group: c.Group, Detail: end.First[0].Detail}
	}
	if end.Version == 0 {
		return api.SchemaResult{}, c.brokenRows(end.First, end.Broken, fmt.Sprintf("as far as %d rows have been looked at", end.Rows), &doc.plan)
	}
	return c.schemaApplied(ctx, doc, end.Version)
}

// rehearsal is the result of checking a document before it is proposed.
type rehearsal struct {
	parsed   *schema.Document
	annexed  bool   // the group's format stores zones and lines
	moved    bool   // only its files or lines differ from the current schema
	changed  bool   // it differs from the current schema
	base     uint64 // the current schema's version, or 0
	language uint32 // that the group will have
	begun    uint64 // the number of multi-step changes so far
	underWay uint64 // the change in progress, if it has the same document
	ends     []engine.ChangeEnd
	plan     api.SchemaPlan
	held     string // only in a dry run
}

func (r *rehearsal) result(version uint64) api.SchemaResult {
	return api.SchemaResult{Version: version, Created: r.base == 0, Changed: r.changed, Moved: r.moved, Plan: r.plan, Held: r.held}
}

// ended returns the end of the change that an attempt with an unknown outcome started, or nil.
func (r *rehearsal) ended(attempt *rehearsal) *engine.ChangeEnd {
	for i := range r.ends {
		if e := &r.ends[i]; e.ID == attempt.begun+1 && e.Hash == attempt.parsed.Hash() {
			return e
		}
	}
	return nil
}

// rehearse checks a document before it is proposed. A dry run checks all affected rows. A real
// change checks only some, which rejects most bad changes early.
func (c *Replica) rehearse(ctx context.Context, put api.SchemaPut) (rehearsal, error) {
	if _, err := c.Log.ReadIndex(ctx); err != nil {
		return rehearsal{}, &api.Problem{Code: "no_quorum", Group: c.Group, Detail: "no majority of the group's copies answers"}
	}
	view, err := c.rehearsalView()
	if err != nil {
		return rehearsal{}, err
	}
	defer view.Close()
	defer chargeCheck(&put, time.Now())
	doc := rehearsal{base: view.Position().Schema, language: cmp.Or(put.Language, view.Position().Language)}
	if doc.base == 0 {
		view.ExpectFormat(c.set.Catalog.ClusterFormat())
	}
	if doc.begun, doc.ends, err = view.ChangeEnds(); err != nil {
		return doc, err
	}
	var current *schema.Document
	if compiled := view.Compiled(); compiled != nil {
		current = compiled.Doc
	}
	doc.annexed = view.Position().Format >= engine.FormatGuards
	if !put.DryRun {
		status, present, err := view.Change()
		if err != nil {
			return doc, err
		}
		if status != nil {
			if err := c.join(&doc, put, status, present); err != nil {
				return doc, err
			}
			// The client that started the change accepted its plan. This one may not know of it.
			r := doc.tryIn(ctx, view, rehearsedRows)
			if r.Err != nil {
				return doc, cmp.Or(ctx.Err(), r.Err)
			}
			if doc.plan, err = c.planOf(view, &r, &put); err != nil {
				return doc, err
			}
			return doc, c.objection(&doc, &put, view.Position().Revision)
		}
	}
	limit := uint64(rehearsedRows)
	if put.DryRun {
		limit = 0
	}
	if doc.parsed, err = c.parseSchema(&put, current); err != nil {
		return doc, err
	}
	r := doc.tryIn(ctx, view, limit)
	if r.Err == nil && r.Problems == nil {
		kept, err := c.review(view.Compiled(), r.Next, &put)
		if err != nil {
			return doc, err
		}
		r.Plan.Warnings = append(r.Plan.Warnings, kept...)
	}
	doc.changed, doc.moved = r.Changed, !r.Changed && doc.annexed && current != nil && current.Moved(doc.parsed)
	if doc.plan, err = c.planOf(view, &r, &put); err != nil {
		return doc, err
	}
	if put.DryRun {
		if doc.held, err = c.schemaHeld(view, put, r.Changed); err != nil {
			return doc, err
		}
	}
	r.Problems = append(r.Problems, timetable.Check(r.Schedules)...) // the engine can't read cron
	switch {
	case errors.Is(r.Err, engine.ErrStopped) && ctx.Err() != nil:
		return doc, fmt.Errorf("the request ended while its schema was compiled and checked, so allow more time (timeout=): %w", ctx.Err())
	case r.Err != nil:
		return doc, r.Err
	case len(r.Problems) > 0:
		return doc, c.invalidSchema(doc.parsed.Locate(r.Problems))
	case r.Changed && put.IfMatch != 0 && put.IfMatch != precondition(doc.base):
		return doc, c.versionMismatch(put.IfMatch, doc.base)
	case r.Broken > 0:
		return doc, c.brokenRows(r.First, r.Broken, r.Extent(), &doc.plan)
	}
	return doc, c.objection(&doc, &put, view.Position().Revision)
}

// chargeCheck reports the time of a check to the request.
func chargeCheck(put *api.SchemaPut, began time.Time) {
	if put.Worked != nil {
		put.Worked(time.Since(began))
	}
}

// tryIn rehearses the parsed document, with the switch of the language if there is one.
func (r *rehearsal) tryIn(ctx context.Context, view *partition.View, rows uint64) engine.Rehearsal {
	if present := view.Compiled(); present != nil && r.language != present.Language {
		return view.RehearseSwitch(r.parsed, r.language, rows, ctx.Done())
	}
	return view.Rehearse(r.parsed, rows, ctx.Done())
}

// join accepts the document of the change in progress and rejects any other.
func (c *Replica) join(doc *rehearsal, put api.SchemaPut, status *engine.ChangeStatus, present []byte) error {
	coming, err := schema.Reparse(present)
	if err != nil {
		return err
	}
	parsed, err := c.parseSchema(&put, coming)
	switch {
	case err != nil:
		return err
	case put.IfMatch != 0 && put.IfMatch != precondition(doc.base):
		return c.versionMismatch(put.IfMatch, doc.base)
	case !parsed.Same(coming), put.Language != 0 && !c.changesTo(put.Language):
		return &api.Problem{Code: engine.CodeInProgress, Group: c.Group, Detail: status.Sentence(), Change: c.changeOf(status)}
	}
	doc.parsed, doc.changed, doc.underWay = parsed, true, status.ID
	return nil
}

// changesTo reports whether the group has a language once the change in progress has ended.
func (c *Replica) changesTo(language uint32) bool {
	if change, _ := c.State.Change(); change != nil {
		return change.Language == language
	}
	return c.State.Position().Language == language
}

func (c *Replica) invalidSchema(problems []schema.Problem) error {
	schema.HintFormat(problems, c.set.Catalog.ClusterFormat())
	refusal := program.RefuseSchema(problems)
	return &api.Problem{Code: refusal.Code, Group: c.Group, Detail: refusal.Detail, Errors: refusal.Errors}
}

func (c *Replica) versionMismatch(want, present uint64) error {
	p := &api.Problem{Code: engine.CodeChanged, Group: c.Group, Revision: present, Detail: fmt.Sprintf("the schema is at version %d, not %d; read it and try again", present, want)}
	if want == entry.NoSchema {
		p.Detail = fmt.Sprintf("there is a schema already, at version %d, and If-None-Match wants none", present)
	}
	return p
}

// brokenRows returns the error for a schema that existing rows violate.
func (c *Replica) brokenRows(first []engine.Violation, count uint64, extent string, plan *api.SchemaPlan) error {
	p := &api.Problem{Code: engine.CodeInvalid, Group: c.Group, Broken: count, Plan: plan}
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

func (c *Replica) refused(o *outcome.Outcome) error {
	p := &api.Problem{Code: o.Code, Group: c.Group, Detail: o.Message}
	if o.Code == engine.CodeInProgress {
		p.Change = c.SchemaChange()
	} else {
		p.Revision = o.Revision
	}
	return p
}

// switchLanguage changes the group's language version. Before lang.SafetyVersion, the schema must stay
// the same. It fails if a replica's node is silent or lacks the version, because that
// replica would stop at the switch.
func (c *Replica) switchLanguage(ctx context.Context, put api.SchemaPut) (api.SchemaResult, error) {
	none := api.SchemaResult{}
	invalid := func(detail string) error { return &api.Problem{Code: "invalid", Group: c.Group, Detail: detail} }
	if _, err := c.Log.ReadIndex(ctx); err != nil {
		return none, &api.Problem{Code: "no_quorum", Group: c.Group, Detail: "no majority of the group's copies answers"}
	}
	doc, problems := schema.ParseFile(put.File, put.Document)
	change, _ := c.State.Change() // first, so that a switch that ends now shows in the position
	present, at := c.State.Compiled(), c.State.Position()
	switchesAway := change != nil && change.Language != put.Language
	switch {
	case problems != nil:
		return none, c.invalidSchema(problems)
	case switchesInOneStep(&put, doc, present):
		if err := c.set.Hooks.CheckLanguage(c.Group, put.Language); err != nil {
			return none, invalid(err.Error())
		}
		return c.replaceSchema(ctx, put)
	case put.DryRun:
		return none, invalid("language: the group has no schema yet, and its first one gets the language of new groups")
	case put.IfMatch != 0 && put.IfMatch != precondition(at.Schema):
		return none, c.versionMismatch(put.IfMatch, at.Schema)
	case present == nil || string(doc.Canonical()) != string(present.Doc.Canonical()):
		return none, invalid("language: the document is not the group's present schema; switch the language with the schema as it is, and change it afterwards")
	case at.Language == put.Language && switchesAway:
		return none, &api.Problem{Code: engine.CodeInProgress, Group: c.Group, Change: c.changeOf(change),
			Detail: fmt.Sprintf("the group is switching to language %d; wait for the end of that change, and then switch back", change.Language)}
	case at.Language == put.Language:
		return api.SchemaResult{Version: present.Version}, nil
	}
	if err := c.set.Hooks.CheckLanguage(c.Group, put.Language); err != nil {
		return none, invalid(err.Error())
	}
	planned, err := c.rehearseWith(ctx, &put, present.Version, func(v *partition.View) engine.Rehearsal {
		r := v.RehearseLanguage(put.Language, ctx.Done())
		if r.Err == nil && r.Next != nil && put.Language >= lang.SafetyVersion {
			_, r.Err = c.review(present, r.Next, &put)
		}
		return r
	})
	if err != nil {
		return none, err
	}
	for doubt := error(nil); ; {
		v, err := c.Order(ctx, &order.Request{Command: &entry.Language{Version: put.Language, IfMatch: present.Version}})
		switch {
		case errors.Is(err, order.ErrOutcomeUnknown) && ctx.Err() == nil:
			doubt = err
			continue // the switch is idempotent
		case err != nil:
			return none, cmp.Or(doubt, err)
		case !v.Outcome.Committed:
			return none, cmp.Or(doubt, c.refused(&v.Outcome))
		case engine.Begun(&v.Outcome) != 0:
			return c.awaitChange(ctx, &planned, engine.Begun(&v.Outcome))
		}
		return c.schemaApplied(ctx, &planned, v.Outcome.Revision)
	}
}
