package reconcile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
)

const (
	// voteCheckWait limits a removed node's check whether it still votes. leaveWait is how long it
	// stays if nobody answers, which gives the others time to remove it.
	voteCheckWait = time.Second
	leaveWait     = 5 * time.Second
)

// StartSystem opens this node's replica of the catalog.
func (rc *Reconciler) StartSystem() error {
	if err := rc.moveCatalog(rc.Self.Ctx); err != nil {
		return err
	}
	if err := rc.adoptEntitlement(); err != nil {
		return err
	}
	id := &rc.Dir.Identity
	first := id.First && id.System == 1 && id.Catalog == 0 // the first node may have a new replica id by now
	cfg := txlog.GroupConfig{Shard: catalog.SystemShardOf(id), Replica: id.System, Join: !first, NonVoting: !first}
	if first {
		cfg.Members = map[uint64]txlog.NodeID{id.System: rc.Self.ID}
	}
	c, err := rc.Replicas.Start(catalog.SystemGroup, cfg)
	if err != nil {
		return err
	}
	rc.Replicas.SetSystem(c)
	return nil
}

// renewCatalog carries out a pending rebuild of the catalog. It stops the replica, moves its state
// to a new shard and records the rebuild. Only then does the catalog accept changes. The order
// stays in the folder's identity until all steps are done.
func (rc *Reconciler) renewCatalog(ctx context.Context) error {
	r, id := rc.Catalog.PendingRenewal(), &rc.Dir.Identity
	if r == nil {
		return nil
	}
	if f := rc.Hooks.LastFailover(); r.Shard != f.Shard && r.Catalog <= f.Catalog {
		return rc.abandonRenewal(r) // its shard is fenced for good
	}
	if id.Renewal == nil {
		id.Renewal = r
		if err := rc.Dir.Save(); err != nil {
			id.Renewal = nil
			return err
		}
	}
	if id.Catalog < r.Catalog {
		if err := rc.stopSystem(ctx, true); err != nil {
			return err
		}
		if err := rc.moveCatalog(ctx); err != nil {
			return err
		}
		if err := rc.StartSystem(); err != nil {
			rc.Self.Fatal(err) // no catalog is open now; a restart continues from here
			return err
		}
	}
	if err := rc.recordRenewal(ctx, r); err != nil {
		return fmt.Errorf("record the rebuild of the catalog: %w", err)
	}
	if r.Era > 0 {
		if err := rc.Hooks.CompleteFailover(ctx, rc.Replicas.System(), r); err != nil {
			return fmt.Errorf("record the failover: %w", err)
		}
	}
	id.Renewal = nil
	if err := rc.Dir.Save(); err != nil {
		id.Renewal = r
		return err
	}
	rc.Catalog.EndRenewal()
	rc.Catalog.Refresh()
	loglimit.Exempt(rc.Self.Log).Warn("rebuilt the catalog from this node's copy", "incarnation", r.Catalog, "by", r.By)
	return nil
}

// abandonRenewal gives up an order that a failover has overtaken.
func (rc *Reconciler) abandonRenewal(r *datadir.Renewal) error {
	rc.Dir.Identity.Renewal = nil
	if err := rc.Dir.Save(); err != nil {
		return err
	}
	rc.Catalog.EndRenewal()
	rc.Self.Log.Warn("a later failover replaces the rebuild of the catalog from this node's copy", "incarnation", r.Catalog)
	return nil
}

// moveCatalog moves the catalog's state to its new shard if that is pending. The system group's
// replica must be stopped.
func (rc *Reconciler) moveCatalog(ctx context.Context) error {
	id := &rc.Dir.Identity
	r := id.Renewal
	if r == nil || id.Catalog >= r.Catalog {
		return nil
	}
	if !rc.Dir.Has(r.Shard, r.Replica) {
		g := catalog.Group{Name: catalog.SystemGroup, Shard: r.Shard, Incarnation: r.Catalog, Origin: &catalog.Origin{Shard: catalog.SystemShardOf(id), Replica: r.Replica}}
		home := func(at engine.Position) *engine.Home {
			if r.Era == 0 {
				return nil
			}
			return &engine.Home{Revision: r.Era * catalog.EraGap, Epoch: r.Era * catalog.EraGap, Catalog: at.Settings, KeyRetentionMillis: at.KeyRetentionMillis}
		}
		if err := rc.moveToShard(ctx, g, r.Replica, home); err != nil {
			return fmt.Errorf("rebuild the catalog: %w", err)
		}
	}
	id.Catalog, id.Shard, id.System = r.Catalog, r.Shard, r.Replica
	return rc.Dir.Save()
}

// recordRenewal runs the first transaction of a rebuilt catalog. It records the operator and the
// plan, and skips counter values that lost replicas may have used.
func (rc *Reconciler) recordRenewal(ctx context.Context, r *datadir.Renewal) error {
	type step map[string]any
	if rc.Self.Halted("record of " + catalog.SystemGroup) {
		return errors.New("halted")
	}
	sys := rc.Replicas.System()
	steps := []step{ // the log's own time tells later tokens from earlier ones
		{"get": step{"table": "recoveries", "key": []string{"'" + catalog.SystemGroup + "'", "params.shard"}, "as": "known", "optional": true}},
		{"require": step{"expr": "known == null", "code": catalog.CodeStale}},
		{"insert": step{"table": "recoveries", "row": step{
			"group": "'" + catalog.SystemGroup + "'", "shard": "params.shard", "node": "params.node", "by": "params.by", "time": "tx.now", "plan": "params.plan"}}},
	}
	params := map[string]any{"shard": r.Shard, "node": rc.Self.ID.String(), "by": r.By, "plan": r.Plan}
	v, err := sys.State.View()
	if err != nil {
		return err
	}
	counters := map[string]uint64{}
	err = catalog.EachRow(v, "counters", func(row value.Value) error {
		counters[catalog.Text(row, "name")] = uint64(catalog.Number(row, "next"))
		return nil
	})
	v.Close()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(counters)) {
		skip := catalog.SkippedInRenewal(name, counters[name], counters[catalog.EraCounter], r.Era)
		if name == "shard" && r.Era == 0 {
			skip += apartFromRivals(r)
		}
		if skip > 0 {
			param := fmt.Sprintf("counter%d", len(steps))
			params[param] = name
			steps = append(steps, step{"update": step{"table": "counters", "key": []string{"params." + param}, "set": step{"next": fmt.Sprintf("row.next + %d", skip)}}})
		}
	}
	if _, hadGroups := counters["shard"]; !hadGroups && r.Era == 0 {
		first := catalog.SystemShard + catalog.CountersSkip + apartFromRivals(r)
		steps = append(steps, step{"insert": step{"table": "counters", "row": step{"name": "'shard'", "next": fmt.Sprint(first)}}})
	}
	doc, err := json.Marshal(map[string]any{"steps": steps, "params": params})
	if err != nil {
		return err
	}
	_, err = sys.Execute(ctx, doc)
	if refused, ok := errors.AsType[*api.Problem](err); ok && refused.Code == catalog.CodeStale {
		return nil // it was written before a crash
	}
	return err
}

// apartFromRivals returns a random number of shards to skip. Another node may be recovering the catalog too, and must
// give its groups other shards.
func apartFromRivals(r *datadir.Renewal) uint64 {
	const ranges, shardsPerRange = 100_000, 1000
	return r.Shard % ranges * shardsPerRange
}

// stopSystem stops this node's replica of the catalog, so that another can start.
func (rc *Reconciler) stopSystem(ctx context.Context, rebuilt bool) error {
	sys := rc.Replicas.System()
	rc.endRequests(ctx, sys, timing.StopWait/2, rebuilt)
	ctx, stop := context.WithTimeout(ctx, timing.StopWait)
	defer stop()
	if err := rc.Replicas.Logs().StopGroup(ctx, sys.Shard); err != nil && !errors.Is(err, txlog.ErrNoGroup) {
		return fmt.Errorf("stop the catalog's copy: %w", err)
	}
	return nil
}

// leave stops the node if it was removed. The node stays while it votes in the system group,
// because one of two members can't remove the other alone. If nobody answers, it stops after
// leaveWait.
func (rc *Reconciler) leave(ctx context.Context, sys *replica.Replica) (leaving bool) {
	since := rc.Monitor.RemovedSince()
	if since == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, voteCheckWait)
	defer cancel()
	members, err := sys.Log.Members(ctx)
	if m, in := members.Find(sys.Log.Replica()); err == nil && in && m.Voting || err != nil && time.Since(time.Unix(0, since)) < leaveWait {
		return true
	}
	rc.Self.Fatal(rc.Monitor.RemovedError())
	return true
}

// rejoinSystem restarts the system group if this node was given a new replica id. The old replica's
// data is wiped after the node has caught up.
func (rc *Reconciler) rejoinSystem(ctx context.Context) error {
	if rc.Catalog.PendingRenewal() != nil {
		return nil // its source is the present replica, and the next round begins with it
	}
	returns := rc.waitsInVain()
	if !returns && !rc.Monitor.Entitlement().After(monitor.EntitlementIn(&rc.Dir.Identity)) || rc.Self.Halted("rejoin") {
		return nil
	}
	err := rc.stopSystem(ctx, returns || rc.Monitor.Entitlement().Catalog > rc.Dir.Identity.Catalog)
	if err != nil {
		return err
	}
	if returns {
		err = rc.returnToFormer()
	}
	if err == nil {
		err = rc.StartSystem()
	}
	if err != nil {
		rc.Self.Fatal(err) // no catalog is open now; a restart continues from here
	}
	return err
}

// waitsInVain reports whether this node has left its catalog in a failover, and the new one doesn't come.
// The node that rebuilt it may be lost, and another failover needs the former one.
func (rc *Reconciler) waitsInVain() bool {
	sys, id := rc.Replicas.System(), &rc.Dir.Identity
	leader, _, led := sys.Log.Leader() // a replica without a vote never forgets its leader
	return id.Former != nil && sys.State.Position().Revision == 0 && (!led || !rc.Monitor.Reachable(leader)) && time.Since(sys.Opened) > timing.CatalogPatience &&
		rc.Dir.Has(catalog.SystemShardOf(&datadir.Identity{Shard: id.Former.Shard}), id.Former.Replica)
}

// returnToFormer lets the former replica of the catalog start again. It stays fenced, and any node that
// has a newer catalog ends this.
func (rc *Reconciler) returnToFormer() error {
	id := &rc.Dir.Identity
	id.Catalog, id.Shard, id.System, id.Former = id.Former.Catalog, id.Former.Shard, id.Former.Replica, nil
	rc.catalogRebuilt = false
	rc.Monitor.ResetEntitlement()
	rc.Self.Log.Warn("the node with the failover's catalog doesn't answer: start it, or repeat lockstep site failover")
	return rc.Dir.Save()
}

// adoptEntitlement stores this node's new replica id in the system group, before the replica starts.
func (rc *Reconciler) adoptEntitlement() error {
	t, id := rc.Monitor.Entitlement(), &rc.Dir.Identity
	if !t.After(monitor.EntitlementIn(id)) {
		return nil
	}
	if t.Catalog > id.Catalog || rc.ledger().OutvotedCatalog.Shard != 0 {
		rc.caughtUp, rc.begun, rc.catalogRebuilt = false, time.Time{}, true
	}
	if sys := rc.Replicas.System(); sys != nil && sys.State.Position().Revision > 0 {
		id.Former = nil
		if id.Catalog < rc.Hooks.LastFailover().Catalog && id.Catalog < t.Catalog {
			id.Former = &datadir.FormerCatalog{Catalog: id.Catalog, Shard: id.Shard, Replica: id.System}
		}
	}
	id.System, id.Catalog, id.Shard = t.Replica, t.Catalog, t.Shard
	if err := rc.Dir.Save(); err != nil {
		return err
	}
	rc.Self.Log.Info("this node follows the system group as another replica", "replica", id.System, "incarnation", id.Catalog)
	return nil
}
