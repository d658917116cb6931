package reconcile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
)

// leaderRoundWait limits one round of LeadCatalog, so that a lost request is retried soon.
const leaderRoundWait = 2 * time.Second

// LeadCatalog does the work of the system group's leader, periodically and at each catalog change.
func (rc *Reconciler) LeadCatalog() {
	for rc.Self.Ctx.Err() == nil {
		sys := rc.Replicas.System()
		seen, wait := sys.State.Position().Revision, reconcileEvery
		if !rc.Self.Halted("lead the catalog") && sys.Log.IsLeader() && rc.Catalog.PendingRenewal() == nil {
			ctx, cancel := context.WithTimeout(rc.Self.Ctx, leaderRoundWait)
			err := rc.reconcileCluster(ctx, sys)
			cancel()
			if err != nil && rc.Self.Ctx.Err() == nil {
				rc.Self.Log.Info("the cluster does not match the catalog yet; retrying", "reason", err)
			}
			if err != nil || rc.Membership.Busy() {
				wait = timing.Poll
			}
		}
		rc.awaitChange(sys, seen, wait)
	}
}

// reconcileCluster updates the catalog's schema, its voters, and nodes that drain or leave.
func (rc *Reconciler) reconcileCluster(ctx context.Context, sys *replica.Replica) error {
	if err := rc.upgradeSchema(ctx, sys); err != nil {
		return err
	}
	if err := rc.Joiner.DecideToken(ctx, sys); err != nil {
		return err
	}
	if err := rc.Membership.ReconcileVoters(ctx, sys); err != nil {
		return err
	}
	if rc.Catalog.Current().Version < catalog.LifecycleVersion {
		return nil // this schema has no leaving nodes
	}
	return errors.Join(rc.Admin.ReconcileNodes(ctx, sys), rc.Admin.ReconcileSites(ctx, sys))
}

// upgradeSchema installs this version's schema if the catalog has none or an older one. Older nodes
// keep working with it. A long change runs in steps, and the next call joins it.
func (rc *Reconciler) upgradeSchema(ctx context.Context, sys *replica.Replica) error {
	own, isNew := rc.Self.Config.Overrides, sys.State.Compiled() == nil
	if isNew {
		if err := sys.RaiseFormat(ctx, own.NewestFormat); err != nil {
			return err // a new cluster must start with the newest format
		}
	}
	rc.Catalog.Refresh()
	schema, version := catalog.SchemaForFormat(own.CatalogSchema, own.CatalogVersion, sys.State.Position().Format)
	if !isNew && rc.Catalog.Current().Version >= version {
		return nil
	}
	v, err := sys.PutSchema(ctx, api.SchemaPut{Document: schema, Drops: api.ConsentAllow, Breaks: api.ConsentAllow})
	if err != nil {
		return fmt.Errorf("apply the catalog's schema: %w", err)
	}
	steps := []any{setCounter(catalog.VersionCounter, version)}
	if rc.Catalog.Current().Version == 0 { // unlike isNew, this also holds after a crash between the two transactions
		steps = append(steps, setCounter(catalog.BeganOpenCounter, 1))
	}
	doc, err := json.Marshal(map[string]any{"steps": steps})
	if err != nil {
		return err
	}
	if _, err := sys.Execute(ctx, doc); err != nil {
		return fmt.Errorf("record the version of the catalog's schema: %w", err)
	}
	rc.Self.Log.Info("updated the catalog's schema", "version", version, "revision", v.Version)
	return nil
}
