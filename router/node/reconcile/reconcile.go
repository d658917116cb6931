package reconcile

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// reconcileEvery is how often failed steps are retried if the catalog does not change.
const reconcileEvery = 500 * time.Millisecond

// Run reconciles this node periodically and at each catalog change, until the node stops.
func (rc *Reconciler) Run() {
	for rc.Self.Ctx.Err() == nil {
		sys := rc.Replicas.System()
		seen := sys.State.Position().Revision
		err := rc.reconcile(rc.Self.Ctx, sys)
		if errors.Is(err, datadir.ErrLost) {
			rc.Self.Fatal(err)
			return
		}
		if err != nil && rc.Self.Ctx.Err() == nil {
			rc.Self.Log.Info("this node does not match the catalog yet; retrying", "reason", err)
		}
		wait := reconcileEvery
		if !rc.isReady() || rc.Catalog.IsDraining(rc.Self.ID) {
			wait = timing.Poll
		}
		rc.awaitChange(sys, seen, wait)
	}
}

// awaitChange waits for the next revision of the catalog, at most for the given time. seen is the
// revision from before the round. A round that didn't read it would otherwise be repeated without a pause.
func (rc *Reconciler) awaitChange(sys *replica.Replica, seen uint64, wait time.Duration) {
	ctx, cancel := context.WithTimeout(rc.Self.Ctx, wait)
	defer cancel()
	if sys.State.WaitRevision(ctx, max(seen, rc.Catalog.Current().Revision)+1) != nil && rc.Replicas.System() == sys {
		process.Sleep(ctx, timing.Poll) // a closed replica fails at once
	}
}

// reconcile takes the steps that are missing. Each can be repeated.
func (rc *Reconciler) reconcile(ctx context.Context, sys *replica.Replica) error {
	ctx, cancel := context.WithTimeout(ctx, timing.CatalogWait)
	defer cancel()
	if rc.leave(ctx, sys) {
		return nil
	}
	if err := rc.renewCatalog(ctx); err != nil {
		return err
	}
	if !rc.caughtUp {
		// Ask whether the catalog was rebuilt without this node. Nodes that missed the rebuild
		// could form a majority of the old catalog.
		rc.Catalog.Refresh()
		if rc.ledger().Groups == nil && !rc.catalogRebuilt { // after an upgrade, only this catalog may know the groups' names
			if _, err := rc.basis(); err != nil {
				return err
			}
		}
		rc.Monitor.AskAll(rc.Catalog.Current(), func(txlog.NodeID) bool { return true })
	}
	// This comes before reading the catalog, because a replica that was removed may be closed.
	if err := rc.rejoinSystem(ctx); err != nil {
		return err
	}
	if knows, err := rc.knowsCatalog(ctx); err != nil || !knows {
		return err
	}
	if err := rc.Catalog.Reload(); err != nil {
		return err // don't act on a stale or empty catalog
	}
	cat, err := rc.basis()
	if err != nil {
		return err
	}
	if _, removed := cat.Removed[rc.Self.ID]; removed {
		rc.Monitor.NoteEntitlement(monitor.Entitlement{Removed: true})
		rc.leave(ctx, sys)
		return nil
	}
	rc.Monitor.NoteEntitlement(rc.Monitor.EntitlementOf(rc.Self.ID))
	if err := rc.rejoinSystem(ctx); err != nil || !rc.caughtUp {
		return err
	}
	sys = rc.Replicas.System()
	rc.Leadership.HandOverIfDraining(ctx)
	if err := rc.Replicas.ReplaceDiverged(ctx); err != nil && ctx.Err() == nil {
		rc.Self.Log.Info("a diverged copy is not replaced yet; retrying", "reason", err)
	}
	if err := rc.rebuildGroups(ctx); err != nil && ctx.Err() == nil {
		rc.Self.Log.Warn("a group is not rebuilt from this node's copy yet; retrying", "reason", err)
	}
	if err := rc.wipeRemoved(ctx); err != nil && ctx.Err() == nil {
		rc.Self.Log.Info("a removed copy is not wiped yet; retrying", "reason", err)
	}
	if err := rc.Backup.SweepRestores(ctx); err != nil && ctx.Err() == nil {
		rc.Self.Log.Info("an interrupted restore is not cleaned up yet; retrying", "reason", err)
	}
	err = rc.startMissing(ctx)
	rc.opening.Do(func() { close(rc.opened) })
	// Other groups need the next steps, so only a loss of data, which stops the node, skips them.
	if errors.Is(err, datadir.ErrLost) {
		return err
	}
	if err = errors.Join(err, rc.startWitnesses()); errors.Is(err, datadir.ErrLost) {
		return err
	}
	rc.Replicas.ClearReplaced(ctx)
	if err := rc.settleFormer(ctx); err != nil && ctx.Err() == nil {
		rc.Self.Log.Info("a former copy is not compared or deleted yet; retrying", "reason", err)
	}
	if err = errors.Join(err, rc.requireCallersIfExposed(ctx, sys), rc.Joiner.UpdateSelf(ctx, sys)); err != nil {
		return err
	}
	// Until the catalog has a leader, the node may still be searching for peers that moved.
	if _, _, led := sys.Log.Leader(); led && !rc.isReady() && len(rc.Unready()) == 0 {
		close(rc.ready)
	}
	return nil
}

// basis returns the catalog by which a step creates, rebuilds or wipes replicas. The catalog may change between
// any two steps, so each of them first records what the node must not forget of it.
func (rc *Reconciler) basis() (*catalog.Catalog, error) {
	cat := rc.Catalog.Current() // first, so that the catalog's state is not older
	if cat == rc.recorded && len(rc.ledger().In(former.Doubted)) == 0 {
		return cat, nil
	}
	found, err := rc.findOutvotedCatalog()
	if err != nil {
		return nil, err
	}
	if found {
		cat, rc.recorded = rc.Catalog.Current(), nil
	}
	if cat != rc.recorded {
		if err := errors.Join(rc.saveFormers(cat), rc.follow(cat)); err != nil {
			return nil, err
		}
		rc.recorded = cat
	}
	return cat, nil
}

// Opened is closed when the node has tried to open its replicas for the first time.
func (rc *Reconciler) Opened() <-chan struct{} { return rc.opened }

// knowsCatalog reports whether the catalog has caught up since the start, or the wait has timed
// out. The catalog on disk may list replaced replicas, and those must not form a majority of a
// group that was rebuilt.
func (rc *Reconciler) knowsCatalog(ctx context.Context) (bool, error) {
	if rc.caughtUp {
		return true, nil
	}
	if rc.begun.IsZero() {
		rc.begun = time.Now()
	}
	ctx, cancel := context.WithTimeout(ctx, timing.CatalogPatience)
	defer cancel()
	err := rc.Catalog.CatchUp(ctx)
	if unreadable := rc.Catalog.Reload(); unreadable != nil {
		return false, unreadable
	}
	rc.caughtUp = err == nil || !rc.catalogRebuilt && time.Since(rc.begun) >= timing.CatalogPatience
	if err != nil && rc.caughtUp {
		rc.Self.Log.Warn("opening the copies from the last known catalog", "reason", rc.Catalog.Unavailable().Detail)
	}
	if rc.caughtUp {
		rc.Monitor.AwaitClocks()
	}
	return rc.caughtUp, nil
}

// startMissing starts the replicas that should run here. It catches up before it creates one,
// because a stale catalog may list a replica that was wiped. One that fails doesn't keep the others closed.
func (rc *Reconciler) startMissing(ctx context.Context) (failed error) {
	cat, err := rc.basis()
	if err != nil {
		return err
	}
	for _, g := range cat.Groups {
		if rc.Replicas.Get(g.Name) != nil || rc.isFormer(g.Shard) {
			continue
		}
		cfg, mine := rc.groupConfig(cat, g)
		if mine && !rc.Replicas.Logs().HasData(cfg.Shard, cfg.Replica) {
			if err := rc.Catalog.CatchUp(ctx); err != nil {
				failed = errors.Join(failed, err)
				continue
			}
			if fresh := rc.Catalog.Current(); fresh.Revision != cat.Revision {
				return rc.startMissing(ctx)
			}
		}
		if !mine || rc.awaitsRebuild(cat, g) {
			continue // rebuildGroups comes first
		}
		if p, _ := cat.Replica(g.Name, rc.Self.ID); rc.holdsBack(cat, p) {
			continue
		}
		if rc.Replicas.MustNotOpen(g.Name, cfg.Shard, cfg.Replica) || rc.waitsForWipe(cfg.Shard) || rc.awaitsHandover(datadir.ReplicaID{Shard: cfg.Shard, Replica: cfg.Replica}) {
			continue
		}
		c, err := rc.Replicas.Start(g.Name, cfg)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		if !rc.Replicas.Add(c, cfg.Replica) {
			continue // it diverged while opening; its successor starts after it stops
		}
		rc.Self.Log.Info("the copy of a group is open", "group", g.Name, "revision", c.State.Position().Revision)
	}
	return failed
}

// groupConfig returns the log configuration of this node's replica. mine is false if the node
// should have none.
func (rc *Reconciler) groupConfig(cat *catalog.Catalog, g catalog.Group) (cfg txlog.GroupConfig, mine bool) {
	p, mine := cat.Replica(g.Name, rc.Self.ID)
	if !mine || p.Away || p.Kind == catalog.KindWitness {
		return cfg, false
	}
	cfg = txlog.GroupConfig{Shard: g.Shard, Replica: p.ID, Members: g.FirstMembers}
	if p.ID != p.FirstID {
		cfg.Members, cfg.Join, cfg.NonVoting = nil, true, true
	}
	return cfg, true
}

// startWitnesses starts the witnesses that should be here and are not. One that fails doesn't stop the rest.
func (rc *Reconciler) startWitnesses() (failed error) {
	cat, err := rc.basis()
	if err != nil {
		return err
	}
	running := map[string]*txlog.Group{}
	for _, p := range cat.AllReplicas {
		g, ok := cat.Group(p.Group)
		if !ok || p.Node != rc.Self.ID || p.Kind != catalog.KindWitness || p.Leaving && !rc.Replicas.Logs().HasData(g.Shard, p.ID) || rc.waitsForWipe(g.Shard) || rc.isFormer(g.Shard) {
			continue
		}
		if have, ok := rc.Replicas.Logs().Group(g.Shard); ok {
			if have.Replica() == p.ID {
				running[p.Group] = have
			}
			continue
		}
		w, err := rc.startWitness(g.Shard, p.ID)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("start the witness of group %s: %w", p.Group, err))
			continue
		}
		running[p.Group] = w
		rc.Self.Log.Info("started a witness", "group", p.Group, "replica", p.ID)
	}
	rc.Replicas.SetWitnesses(running)
	return failed
}

func (rc *Reconciler) startWitness(shard, id uint64) (*txlog.Group, error) {
	logged := rc.Replicas.Logs().HasData(shard, id)
	if !logged {
		// After a crash the node must know about its witness, even if the catalog has no
		// majority then.
		if err := rc.Replicas.System().State.Flush(); err != nil {
			return nil, err
		}
	}
	// The empty folder marks that the witness was here. Its votes are in the log.
	if _, err := rc.Dir.OpenReplica(datadir.ReplicaName(shard, id), logged); err != nil {
		return nil, err
	}
	return rc.Replicas.Logs().StartGroup(txlog.GroupConfig{Shard: shard, Replica: id, Join: true, Witness: true})
}
