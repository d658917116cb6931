package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/node/recovery"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
	"lockstep/txlog/system"
)

// maySalvage reports whether the node is known to be the only one of its cluster.
func (c *Checker) maySalvage() bool {
	peers := c.members()
	return peers != nil && len(peers) == 0 && len(c.cfg.Join) == 0
}

// members returns the other nodes, or nil if it isn't known whether there are any. It works before the
// folder is open, and changes none of its files.
func (c *Checker) members() map[txlog.NodeID]datadir.Peer {
	if peers := c.knownPeers(); peers != nil {
		return peers
	}
	f, err := datadir.Peek(c.cfg.Data, c.cfg.Name)
	if err != nil {
		return nil
	}
	peers := maps.Clone(f.Runs().Peers)
	if peers == nil { // an earlier format, or lost runs
		cat, err := c.peekCatalog(f)
		if err != nil {
			c.cfg.Log.Warn("the catalog can't tell whether the cluster has other nodes", "error", err)
			return nil
		}
		peers = withMembers(nil, cat, f.NodeID())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.peers == nil {
		c.peers = peers
	}
	return maps.Clone(c.peers)
}

// peekCatalog reads a copy of the catalog's state, because a store that opens changes its files.
func (c *Checker) peekCatalog(f *datadir.Dir) (*catalog.Catalog, error) {
	env, err := lang.NewEnv()
	if err != nil {
		return nil, err
	}
	scratch, err := system.MkdirTemp(f.Path, datadir.ScratchPrefix)
	if err != nil {
		return nil, err
	}
	defer func() { _ = system.RemoveAll(scratch) }()
	if err := datadir.Copy(filepath.Join(f.Path, datadir.GroupsDir, datadir.ReplicaName(catalog.SystemShardOf(&f.Identity), f.Identity.System)), scratch); err != nil {
		return nil, err
	}
	part := partition.New(partition.Config{
		Group: catalog.SystemGroup, Store: store.Options{Dir: scratch, MemTableBytes: store.MinMemTableBytes}, Env: env,
		Fatal: func(error) {}, Applied: func([]engine.Applied) {}, Diverged: func(partition.Finding) {},
	})
	if _, err := part.Open(nil); err != nil {
		return nil, err
	}
	defer part.Close()
	return catalog.Read(part)
}

// empty keeps the folder itself, which may be a link or a mount point.
func empty(dir string) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if e.Name() != "lost+found" {
			err = errors.Join(err, system.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// salvage brings each state as far as its log can be read. It then begins new logs, at first only the catalog's.
// The operator's code is used up only after RecoverGroups, so a crash repeats all this.
func (c *Checker) salvage(ctx context.Context) error {
	logs := filepath.Join(c.dir.Path, datadir.RaftDir)
	index, err := c.completeStates(ctx, logs)
	if err != nil {
		return err
	}
	c.saving.Lock()
	if r := c.dir.Runs(); r.Identity != nil { // an earlier format has no runs
		err = c.dir.SaveRuns(datadir.Runs{Peers: r.Peers}) // the new logs have no seal, and lost files are given up
	}
	if c.saving.Unlock(); err == nil {
		err = empty(logs)
	}
	if err == nil {
		err = c.Replicas.OpenLogs()
	}
	if err != nil {
		return err
	}
	return c.Replicas.Logs().Begin(catalog.SystemShardOf(&c.dir.Identity), c.dir.Identity.System, index, 1)
}

// completeStates returns the last entry in the catalog's state.
func (c *Checker) completeStates(ctx context.Context, logs string) (index uint64, err error) {
	old, err := txlog.Open(txlog.Config{Dir: logs, NodeID: c.Self.ID, Peers: c.Peers, Log: c.Self.Log, Salvage: true})
	switch {
	case err == nil:
		defer old.Close()
	case errors.Is(err, txlog.ErrDamaged) || errors.Is(err, txlog.ErrForeignData):
		c.Self.Log.Warn("the logs can't be read, so the groups continue from their states", "error", err)
	default:
		return 0, err
	}
	var cat *catalog.Catalog
	sys := datadir.ReplicaID{Shard: catalog.SystemShardOf(&c.dir.Identity), Replica: c.dir.Identity.System}
	err = c.complete(ctx, old, catalog.SystemGroup, sys, func(p *partition.Partition) (err error) {
		index = p.Position().Index
		if cat, err = catalog.Read(p); err == nil && len(cat.Nodes) > 1 { // only the log knew of a node that had just joined
			return unusable(c.replace(), "--accept-loss salvages only the single node of a cluster, and this one has %d", len(cat.Nodes))
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	if len(cat.Nodes) == 0 {
		return 0, unusable("Move the folder aside, and keep it; start the node with an empty one, and restore your backups with lockstep cluster restore", "neither the state nor the log of the catalog can be read")
	}
	c.revisions = map[string]uint64{}
	for _, g := range cat.Groups {
		p, _ := cat.Replica(g.Name, c.Self.ID)
		if g.Origin != nil && !c.dir.Has(g.Shard, p.ID) && c.dir.Has(g.Origin.Shard, g.Origin.Replica) {
			continue // an interrupted recovery continues by itself
		}
		if err := c.complete(ctx, old, g.Name, datadir.ReplicaID{Shard: g.Shard, Replica: p.ID}, func(p *partition.Partition) error {
			c.revisions[g.Name] = p.Position().Revision
			return nil
		}); err != nil {
			return 0, err
		}
	}
	return index, nil
}

// complete applies the rest of a log to a state. A damaged state begins again, which helps if the log has all
// entries. look is called before and after the log is applied.
func (c *Checker) complete(ctx context.Context, old *txlog.Host, group string, r datadir.ReplicaID, look func(*partition.Partition) error) (err error) {
	log, dir := loglimit.Exempt(c.Self.Log).With("group", group), filepath.Join(c.dir.Path, datadir.GroupsDir, datadir.ReplicaName(r.Shard, r.Replica))
	log.Info("salvaging a group")
	if err := readAll(ctx, dir); errors.Is(err, store.ErrCorrupt) {
		log.Warn("the state is damaged, and is made again from the log", "error", err)
		if err := empty(dir); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	part, err := c.Replicas.OpenOffline(ctx, group, dir, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, part.Flush(), part.Close()) }()
	if err := look(part); err != nil || old == nil {
		return err
	}
	part.TolerateVerdicts(func(f partition.Finding) {
		log.Warn("the salvaged state differs from what its log expects: check its rows, or restore a backup", "reason", f.String())
	})
	var failed error
	if err := old.ReadTail(ctx, r.Shard, r.Replica, part.Position().Index, func(e entry.Raw) error {
		failed = part.ApplyStored(e)
		return failed
	}); err != nil {
		log.Warn("the rest of the log can't be applied", "error", err)
	}
	return errors.Join(failed, ctx.Err(), part.Flush(), look(part))
}

// readAll reads a whole state, because damage shows only in the blocks that are read.
func readAll(ctx context.Context, dir string) error {
	s, err := store.Open(store.Options{Dir: dir})
	if err != nil {
		return err
	}
	rows := s.NewIter(nil, nil)
	for ok := rows.First(); ok && ctx.Err() == nil; ok = rows.Next() {
	}
	return errors.Join(rows.Err(), rows.Close(), ctx.Err(), s.Close())
}

// RecoverGroups ends a salvage, once the catalog runs. It orders the recovery of each group from its state.
// A group without one stays unavailable, so that it can't pass for empty.
func (c *Checker) RecoverGroups(ctx context.Context) error {
	if c.kept == "" {
		return nil
	}
	sys, log := c.Replicas.System(), loglimit.Exempt(c.Self.Log)
	if _, err := process.Await(ctx, c.Self, func() (_ struct{}, leads bool) { return struct{}{}, sys.Log.IsLeader() }); err != nil {
		return err
	}
	if err := c.Catalog.Reload(); err != nil {
		return err
	}
	cat := c.Catalog.Current()
	for _, g := range cat.Groups {
		revision, ok := c.revisions[g.Name]
		if !ok {
			continue
		}
		p, _ := cat.Replica(g.Name, c.Self.ID)
		plan := api.RecoveryPlan{Group: g.Name, Token: c.cfg.AcceptLoss, Node: c.cfg.Name, Revision: revision}
		doc, err := recovery.Rebuild(cat, g, recovery.Source{RecoveryPlan: plan, Shard: g.Shard, At: c.Self.ID, Replica: p.ID}, recovery.Decision{By: "accept-loss", Time: time.Now()})
		if err == nil {
			_, err = sys.Execute(ctx, doc)
		}
		if err != nil {
			return fmt.Errorf("recover group %s: %w", g.Name, err)
		}
		if revision == 0 {
			log.Error("nothing of a group can be read: delete it with lockstep group delete, and restore its backup", "group", g.Name)
		} else {
			log.Warn("a group continues with what could be read", "group", g.Name, "revision", revision)
		}
	}
	log.Warn("salvaged the data folder; if the catalog has lost its latest changes, revoked tokens may work again: see lockstep token list", "former_files", c.kept)
	if err := errors.Join(sys.State.Flush(), c.step(true)); err != nil {
		return err
	}
	c.knowsPast.Store(true)
	return c.dir.WithdrawLoss()
}
