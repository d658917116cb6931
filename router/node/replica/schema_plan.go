package replica

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/router/api"
)

// shownDependants limits the list in a plan. Nobody reads more.
const shownDependants = 1000

// planOf returns the plan of a rehearsal, as the request's caller may see it.
func (c *Replica) planOf(view *partition.View, r *engine.Rehearsal, put *api.SchemaPut) (api.SchemaPlan, error) {
	plan := api.SchemaPlan{Adds: r.Plan.Adds, Changes: r.Plan.Changes, Drops: r.Plan.Drops, Warnings: r.Plan.Warnings}
	for _, name := range r.Plan.Renames {
		plan.Renames = append(plan.Renames, api.SchemaRename(name))
	}
	for _, name := range r.Plan.Retires {
		plan.Retires = append(plan.Retires, api.SchemaRename(name))
	}
	for _, l := range r.Lost {
		plan.Lost = append(plan.Lost, api.SchemaLoss(l))
	}
	for _, p := range r.Passes {
		plan.Passes = append(plan.Passes, api.SchemaPass(p))
	}
	plan.Warnings = slices.Concat(plan.Warnings, c.roleWarnings(cmp.Or(r.Next, view.Compiled()), put.HideRoles))
	for i, text := range plan.Warnings {
		plan.Warnings[i] = api.NameGroup(text, c.Group)
	}
	known, err := c.dependants(view.View, r.Next, put.HideRoles)
	all := slices.Concat(known, r.Dependants)
	for _, d := range all[:min(len(all), shownDependants)] {
		d.Detail = api.NameGroup(d.Detail, c.Group)
		plan.Dependants = append(plan.Dependants, api.SchemaDependant(d))
	}
	plan.MoreDependants = len(all) - len(plan.Dependants)
	return plan, err
}

// objection returns the error for a plan that does what the request refuses, or nil. Both errors have
// the whole plan, so that a person needs to be asked only once.
func (c *Replica) objection(doc *rehearsal, put *api.SchemaPut, revision uint64) error {
	plan := &doc.plan
	breaks := put.RefuseBreaks && len(plan.Dependants) > 0
	if !breaks && (!put.RefuseDrops || len(plan.Lost) == 0) {
		return nil
	}
	p := c.dropsData(doc, revision)
	if breaks {
		p.Code, p.Detail = "breaks_dependants", plan.Dependants[0].Detail
		if more := len(plan.Dependants) - 1 + plan.MoreDependants; more > 0 {
			p.Detail += fmt.Sprintf(" (and %d more in the plan)", more)
		}
		p.Detail += "; to accept that, leave out breaks=refuse"
	}
	return p
}

// dropsData returns the error for a schema that would drop data. An entry applies only to the schema
// that it was rehearsed with (see precondition), so it never drops more than is listed here.
func (c *Replica) dropsData(doc *rehearsal, revision uint64) *api.Problem {
	var places, does []string
	kept, hint := c.State.Position().Format >= engine.FormatDrops, ""
	for _, l := range doc.plan.Lost {
		switch {
		case l.Deletes != "":
			kept, does = false, append(does, fmt.Sprintf("delete %s (%s)", l.Deletes, l.Place))
			continue
		case strings.HasPrefix(l.Place, "topics."):
			kept, hint = false, "; a topic is deleted at once, with its consumers"
		case hint == "":
			hint = "; to rename instead, add renamed_from: OLD_NAME under the new name"
		}
		places = append(places, l.Place)
	}
	if places != nil {
		does = slices.Insert(does, 0, "drop "+strings.Join(places, ", ")+" with all data")
	}
	first, err := c.Log.FirstEntry()
	return &api.Problem{
		Code: "drops_data", Group: c.Group, Plan: &doc.plan,
		Dropping: &api.Dropping{Schema: doc.base, Revision: revision, LogFromStart: err == nil && first <= 1, Kept: kept},
		Detail:   fmt.Sprintf("it would %s; without drops=refuse, and with the header If-Match: \"%d\", this and nothing else is dropped%s", strings.Join(does, ", and "), doc.base, hint),
	}
}

// rehearseWith plans a change that has no new document. base is the version that its entry names.
func (c *Replica) rehearseWith(ctx context.Context, put *api.SchemaPut, base uint64, rehearse func(*partition.View) engine.Rehearsal) (rehearsal, error) {
	doc := rehearsal{base: base}
	view, err := c.rehearsalView()
	if err != nil {
		return doc, err
	}
	defer view.Close()
	if present := view.Position().Schema; present != base {
		return doc, c.versionMismatch(base, present)
	}
	r := rehearse(view)
	switch {
	case r.Err != nil:
		return doc, cmp.Or(ctx.Err(), r.Err)
	case r.Problems != nil:
		refusal := program.RefuseSchema(r.Problems) // the request is well-formed, whatever the stored schema lacks
		return doc, &api.Problem{Code: engine.CodeInvalid, Group: c.Group, Detail: refusal.Detail, Errors: refusal.Errors}
	}
	if doc.plan, err = c.planOf(view, &r, put); err != nil {
		return doc, err
	}
	if r.Broken > 0 {
		return doc, c.brokenRows(r.First, r.Broken, r.Extent(), &doc.plan)
	}
	return doc, c.objection(&doc, put, view.Position().Revision)
}

// rehearsalView returns a view at the time that a new entry would get.
func (c *Replica) rehearsalView() (*partition.View, error) {
	view, err := c.State.View()
	if err == nil {
		view.ExpectTime(c.set.Self.Clock.Now().UnixMilli())
	}
	return view, err
}
