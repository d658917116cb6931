package reconcile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockstep/engine/value"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// renewCatalog takes the steps of an order to begin the catalog anew that are missing:
// the copy stops; its state goes on under a shard of its own, as that of a group does
// (beginanew.go); and the record is written, with which the catalog takes changes again.
func (rc *Reconciler) renewCatalog(ctx context.Context) error {
	r, id := rc.Catalog.PendingRenewal(), &rc.Dir.Identity
	if r == nil {
		return nil
	}
	if id.Renewal == nil {
		id.Renewal = r
		if err := rc.Dir.Save(); err != nil {
			id.Renewal = nil
			return err
		}
	}
	if id.Catalog < r.Catalog {
		if err := rc.stopSystem(ctx); err != nil {
			return err
		}
		if err := rc.moveCatalog(ctx); err != nil {
			return err
		}
		if err := rc.StartSystem(); err != nil {
			rc.Self.Fatal(err) // it has no copy of the catalog now; started again it goes on
			return err
		}
	}
	if err := rc.recordRenewal(ctx, r); err != nil {
		return fmt.Errorf("record that the catalog was begun anew: %w", err)
	}
	id.Renewal = nil
	if err := rc.Dir.Save(); err != nil {
		id.Renewal = r
		return err
	}
	rc.Catalog.EndRenewal()
	rc.Catalog.Refresh()
	rc.Self.Log.Warn("the catalog was begun anew with the copy of this node", "incarnation", r.Catalog, "by", r.By)
	return nil
}

// moveCatalog gives the catalog's state on disk its new shard, where that was ordered and
// is not done. No copy of the system group runs.
func (rc *Reconciler) moveCatalog(ctx context.Context) error {
	id := &rc.Dir.Identity
	r := id.Renewal
	if r == nil || id.Catalog >= r.Catalog {
		return nil
	}
	if !rc.Dir.Has(r.Shard, r.Replica) {
		g := catalog.Group{Name: catalog.SystemGroup, Shard: r.Shard, Incarnation: r.Catalog, Origin: &catalog.Origin{Shard: catalog.SystemShardOf(id), Replica: r.Replica}}
		if err := rc.moveToShard(ctx, g, r.Replica); err != nil {
			return fmt.Errorf("begin the catalog anew: %w", err)
		}
	}
	id.Catalog, id.Shard, id.System = r.Catalog, r.Shard, r.Replica
	return rc.Dir.Save()
}

// recordRenewal is the first transaction of the catalog that was begun anew: who decided
// it and by which plan, and counters that skip what others may have counted.
func (rc *Reconciler) recordRenewal(ctx context.Context, r *datadir.Renewal) error {
	type step map[string]any
	if rc.Self.Halted("record of " + catalog.SystemGroup) {
		return errors.New("halted")
	}
	sys := rc.Replicas.System()
	steps := []step{
		{"get": step{"table": "recoveries", "key": []string{"'" + catalog.SystemGroup + "'", "params.shard"}, "as": "known", "optional": true}},
		{"require": step{"expr": "known == null", "code": catalog.CodeStale}},
		{"insert": step{"table": "recoveries", "row": step{
			"group": "'" + catalog.SystemGroup + "'", "shard": "params.shard", "node": "params.node", "by": "params.by", "time": "timestamp(params.time)", "plan": "params.plan"}}},
	}
	params := map[string]any{"shard": r.Shard, "node": rc.Self.ID.String(), "by": r.By, "time": r.Time.Format(time.RFC3339Nano), "plan": r.Plan}
	v, err := sys.State.View()
	if err != nil {
		return err
	}
	err = catalog.EachRow(v, "counters", func(row value.Value) error {
		if name := catalog.Text(row, "name"); name == "shard" || name == "system_replica" || strings.HasPrefix(name, "replica/") {
			param := fmt.Sprintf("counter%d", len(steps))
			params[param] = name
			steps = append(steps, step{"update": step{"table": "counters", "key": []string{"params." + param}, "set": step{"next": fmt.Sprintf("row.next + %d", catalog.CountersSkip)}}})
		}
		return nil
	})
	v.Close()
	if err != nil {
		return err
	}
	doc, err := json.Marshal(map[string]any{"steps": steps, "params": params})
	if err != nil {
		return err
	}
	_, err = sys.Execute(ctx, doc)
	var refused *router.Problem
	if errors.As(err, &refused) && refused.Code == catalog.CodeStale {
		return nil // it was written before a crash
	}
	return err
}

// stopSystem stops this node's copy of the catalog, to start another in its place.
func (rc *Reconciler) stopSystem(ctx context.Context) error {
	sys := rc.Replicas.System()
	closing, cancel := context.WithTimeout(ctx, timing.StopWait/2)
	defer cancel()
	if err := sys.Orderer().Close(closing); err != nil {
		rc.Self.Log.Info("some requests were not answered before the catalog's copy was replaced", "reason", err)
	}
	ctx, stop := context.WithTimeout(ctx, timing.StopWait)
	defer stop()
	if err := rc.Replicas.Logs().StopGroup(ctx, sys.Shard); err != nil && !errors.Is(err, txlog.ErrNoGroup) {
		return fmt.Errorf("stop the catalog's copy: %w", err)
	}
	return nil
}

// leave ends this node where it was removed for good. As long as it has a vote in the
// system group it stays for that: of two members, the other can take it out only with
// its help. Who can't tell any more, for nobody answers, is out, or will be.
func (rc *Reconciler) leave(ctx context.Context, sys *replica.Replica) (leaving bool) {
	since := rc.Monitor.RemovedSince()
	if since == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, leaveLook)
	defer cancel()
	members, err := sys.Log.Members(ctx)
	if m, in := members.Find(sys.Log.Replica()); err == nil && in && m.Voting || err != nil && time.Since(time.Unix(0, since)) < leaveWait {
		return true
	}
	rc.Self.Fatal(rc.Monitor.RemovedError())
	return true
}

// reenter has this node follow the system group as the replica that it is entitled to:
// the one it was is taken out of the group. The data of that is wiped when the node has
// caught up.
func (rc *Reconciler) reenter(ctx context.Context) error {
	if !rc.Monitor.Entitlement().After(monitor.EntitlementIn(&rc.Dir.Identity)) {
		return nil
	}
	if err := rc.stopSystem(ctx); err != nil {
		return err
	}
	if err := rc.StartSystem(); err != nil {
		rc.Self.Fatal(err) // it has no copy of the catalog now; started again it goes on
		return err
	}
	return nil
}

// follow takes on the replica of the system group that this node is entitled to, before
// its copy is started.
func (rc *Reconciler) follow() error {
	t, id := rc.Monitor.Entitlement(), &rc.Dir.Identity
	if !t.After(monitor.EntitlementIn(id)) {
		return nil
	}
	if t.Catalog > id.Catalog {
		rc.caughtUp, rc.begun, rc.anew = false, time.Time{}, true
	}
	id.System, id.Catalog, id.Shard = t.Replica, t.Catalog, t.Shard
	if err := rc.Dir.Save(); err != nil {
		return err
	}
	rc.Self.Log.Info("this node follows the system group as another replica", "replica", id.System, "incarnation", id.Catalog)
	return nil
}

// StartSystem opens this node's copy of the catalog.
func (rc *Reconciler) StartSystem() error {
	if err := rc.moveCatalog(rc.Self.Ctx); err != nil {
		return err
	}
	if err := rc.follow(); err != nil {
		return err
	}
	id := &rc.Dir.Identity
	first := id.First && id.System == 1 && id.Catalog == 0 // it may have been given another since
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
