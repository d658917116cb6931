package admin

import (
	"context"
	"encoding/json"
	"errors"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/plan"
	"lockstep/router/node/process"
)

// changeAttempts limits how often Change tries if the catalog keeps changing.
const changeAttempts = 5

// Change checks a change against the current catalog and commits it. If the catalog changes in
// between, it checks again. decide returns the transaction, or nil if there is nothing to do.
func (adm *Admin) Change(ctx context.Context, decide func(cat *catalog.Catalog) (doc map[string]any, err error)) (changed bool, err error) {
	if err := adm.Catalog.CatchUp(ctx); err != nil {
		return false, err
	}
	adm.Monitor.AskSilent(adm.Catalog.Current())
	for range changeAttempts {
		cat := adm.Catalog.Current()
		doc, err := decide(cat)
		if err != nil || doc == nil {
			return false, problemOf(err)
		}
		raw, err := json.Marshal(doc)
		if err != nil {
			return false, err
		}
		_, err = adm.Catalog.Execute(ctx, cat, raw)
		adm.Catalog.Refresh()
		var p *api.Problem
		switch {
		case err == nil:
			return true, nil
		case !errors.As(err, &p) || p.Code != catalog.CodeStale && p.Code != "not_found" && p.Code != "already_exists":
			return false, err
		}
	}
	return false, &api.Problem{Code: plan.InProgress, Detail: "other requests keep changing the same nodes and copies: try again"}
}

// changer returns changeWhenFree for a caller that waits, and Change for others.
func (adm *Admin) changer(wait bool) func(context.Context, func(*catalog.Catalog) (map[string]any, error)) (bool, error) {
	if wait {
		return adm.changeWhenFree
	}
	return adm.Change
}

// changeWhenFree is like Change, but waits for conflicting changes to finish until ctx ends.
func (adm *Admin) changeWhenFree(ctx context.Context, decide func(cat *catalog.Catalog) (doc map[string]any, err error)) (changed bool, err error) {
	var refused error
	_, _ = process.Await(ctx, adm.Self, func() (struct{}, bool) {
		proposed := false
		changed, err = adm.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
			doc, err := decide(cat)
			proposed = proposed || doc != nil
			return doc, err
		})
		if err != nil && !proposed && ctx.Err() != nil && refused != nil {
			err = refused // more useful than a timeout during the last check
		}
		var p *api.Problem
		busy := errors.As(err, &p) && p.Code == plan.InProgress
		if busy {
			refused = err
		}
		return struct{}{}, !busy
	})
	return changed, err
}

// problemOf converts a plan.Refusal to an API problem.
func problemOf(err error) error {
	if r, ok := errors.AsType[*plan.Refusal](err); ok {
		return &api.Problem{Code: r.Code, Detail: r.Detail}
	}
	return err
}

// orNil avoids a non-nil error that holds a nil *Refusal.
func orNil(r *plan.Refusal) error {
	if r == nil {
		return nil
	}
	return r
}
