package reconcile

import (
	"context"
	"encoding/json"
	"fmt"

	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
)

// LeadCatalog does what the system group's leader does, whenever the catalog changes and
// every so often besides.
func (rc *Reconciler) LeadCatalog() {
	for rc.Self.Ctx.Err() == nil {
		sys := rc.Replicas.System()
		wait := reconcileEvery
		if sys.Log.IsLeader() && rc.Catalog.PendingRenewal() == nil {
			ctx, cancel := context.WithTimeout(rc.Self.Ctx, tendCatalogWait)
			err := rc.tend(ctx, sys)
			cancel()
			if err != nil && rc.Self.Ctx.Err() == nil {
				rc.Self.Log.Info("the cluster is not yet as the catalog says; trying again", "reason", err)
			}
			if err != nil || rc.Membership.Busy() {
				wait = timing.Poll
			}
		}
		ctx, cancel := context.WithTimeout(rc.Self.Ctx, wait)
		_ = sys.State.WaitRevision(ctx, rc.Catalog.Current().Revision+1)
		cancel()
	}
}

// tend is what the system group's leader does: the schema, the group's members, and
// nodes that drain or leave.
func (rc *Reconciler) tend(ctx context.Context, sys *replica.Replica) error {
	if err := rc.tendSchema(ctx, sys); err != nil {
		return err
	}
	if err := rc.Joiner.DecideToken(ctx, sys); err != nil {
		return err
	}
	if err := rc.Membership.ReconcileVoters(ctx, sys); err != nil {
		return err
	}
	if rc.Catalog.Current().Version < catalog.LifecycleVersion {
		return nil // its nodes can't be told to leave yet
	}
	return rc.Admin.ReconcileNodes(ctx, sys)
}

// tendSchema gives the catalog the schema of this program, where it has none or one
// of an earlier program. What takes long goes on in steps, and is joined again.
func (rc *Reconciler) tendSchema(ctx context.Context, sys *replica.Replica) error {
	if sys.State.Compiled() != nil {
		rc.Catalog.Refresh()
		if rc.Catalog.Current().Version >= rc.Self.Config.Overrides.CatalogVersion {
			return nil
		}
	} else if err := sys.RaiseFormat(ctx, rc.Self.Config.Overrides.NewestFormat); err != nil {
		return err // a new cluster begins with it
	}
	v, err := sys.PutSchema(ctx, router.SchemaPut{Document: rc.Self.Config.Overrides.CatalogSchema})
	if err != nil {
		return fmt.Errorf("apply the catalog's schema: %w", err)
	}
	doc, err := json.Marshal(map[string]any{
		"steps":  []any{map[string]any{"upsert": map[string]any{"table": "counters", "row": map[string]any{"name": "params.name", "next": "params.version"}}}},
		"params": map[string]any{"name": catalog.VersionCounter, "version": rc.Self.Config.Overrides.CatalogVersion},
	})
	if err != nil {
		return err
	}
	if _, err := sys.Execute(ctx, doc); err != nil {
		return fmt.Errorf("note the version of the catalog's schema: %w", err)
	}
	rc.Self.Log.Info("the catalog has the schema of this program", "version", rc.Self.Config.Overrides.CatalogVersion, "revision", v.Version)
	return nil
}
