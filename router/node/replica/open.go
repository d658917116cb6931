package replica

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/store"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
	"lockstep/router/order"
	"lockstep/txlog"
)

// ApplyTail applies what a replica's log has beyond its state.
func (rs *Set) ApplyTail(ctx context.Context, part *partition.Partition, r datadir.ReplicaID) error {
	return rs.Logs().ReadTail(ctx, r.Shard, r.Replica, part.Position().Index, func(e entry.Raw) error {
		if len(e.Cmd) == 0 {
			return nil
		}
		return part.Apply([]entry.Raw{{Index: e.Index, Cmd: slices.Clone(e.Cmd)}})
	})
}

// IsSeed tells whether a replica's state is what a group is begun anew with, and has
// not been moved yet.
func (rs *Set) IsSeed(cat *catalog.Catalog, r datadir.ReplicaID) bool {
	return slices.ContainsFunc(cat.Groups, func(g catalog.Group) bool {
		p, mine := cat.Replica(g.Name, rs.Self.ID)
		return mine && g.Origin != nil && g.Origin.NodeID == rs.Self.ID && g.Origin.Shard == r.Shard && g.Origin.Replica == r.Replica && p.ID == p.FirstID && !rs.Dir.Has(g.Shard, p.ID)
	})
}

// Start opens the copy and joins it to its group's log. Its router's session is a
// new one each time, for its orderer counts its ids and its batches from 1: under an
// earlier session's they would be taken for what was executed then.
func (rs *Set) Start(name string, cfg txlog.GroupConfig) (*Replica, error) {
	c := &Replica{Group: name, Opened: time.Now(), Shard: cfg.Shard, heardRevision: rs.Hooks.ReportedRevision, self: rs.Self.ID, session: process.NewSession(), queryBudget: rs.Self.Config.QueryBudget, Started: make(chan struct{})}
	defer close(c.Started)
	rs.timings.begin(name)
	c.times = &timetable{node: rs, group: name}
	c.together = func(f *engine.Fault) bool { return rs.Hooks.AllStopAt(name, f) }
	c.directory, c.Env, c.now = rs.Hooks.Directory, rs.Self.Env, rs.Self.Clock.Now
	c.knowFeed = func(ctx context.Context) bool { return rs.Hooks.AwaitFeedSupport(ctx, name) }
	c.clusterFormat = rs.Catalog.ClusterFormat
	c.begin = func(ctx context.Context) error { return rs.BeginGroup(ctx, c) }
	c.speaks = func(version uint32) error { return rs.Hooks.CheckLanguage(name, version) }
	replica, logged := datadir.ReplicaName(cfg.Shard, cfg.Replica), rs.host.HasData(cfg.Shard, cfg.Replica)
	empty := cfg.NonVoting && !logged
	prepare := rs.Dir.MarkStarting
	if logged {
		prepare = rs.Dir.MarkStarted
	}
	if err := prepare(replica); err != nil {
		return nil, fmt.Errorf("start the copy of group %s: %w", name, err)
	}
	dir, err := rs.Dir.OpenReplica(replica, logged)
	if err != nil {
		return nil, fmt.Errorf("start the copy of group %s: %w", name, err)
	}
	var trace func(*program.Trace)
	if rs.Self.Config.Overrides.Trace != nil {
		trace = rs.Self.Config.Overrides.Trace(name)
	}
	c.State = partition.New(partition.Config{
		Group: name,
		Store: store.Options{
			Dir: dir, Cache: rs.cache, Log: rs.Self.Log.With("group", name),
			MemTableBytes: max(rs.Self.Config.MemTableBytes/(config.ExpectedGroups*config.MemTablesPerStore*max(int(rs.serving.Load()), 1)), store.MinMemTableBytes),
		},
		Cores: engine.Cores{Many: rs.Self.Config.ApplyCores}, Memory: func() int { return max(config.RowMemory/rs.groups(), config.MinRowMemory) },
		Local: c.session, Env: rs.Self.Env, Log: rs.Self.Log, Fatal: rs.Self.Fatal,
		Applied: c.applied, Trace: trace, Spent: rs.Hooks.Spent,
		Pacer: rs.pacer, Known: rs.Dir.Compared(cfg.Shard, cfg.Replica),
		Compared: func(k partition.Compared) {
			if err := rs.Dir.SaveCompared(cfg.Shard, cfg.Replica, k); err != nil {
				rs.Self.Log.Warn("what is known of a copy's digests can't be noted", "group", name, "error", err)
			}
		},
		Diverged: func(f partition.Finding) { rs.quarantine(c, cfg.Replica, &f) },
	})
	if _, err := c.State.Open(nil); err != nil {
		rs.Self.Fatal(err) // trying again would not help
		return nil, err
	}
	cfg.StateMachine = logMachine{c.State, &c.transfer, rs.timings.apply.WithLabelValues(name), &c.began}
	if rs.Self.Config.Overrides.Plant != nil {
		cfg.StateMachine = rs.Self.Config.Overrides.Plant(name, cfg.StateMachine)
	}
	log, err := rs.host.StartGroup(cfg)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the copy of group %s: %w", name, err), c.State.Close())
	}
	rs.Self.Halted("opened " + name) // entries are applied already
	c.Log = log
	if err := rs.Dir.MarkStarted(replica); err != nil {
		return nil, errors.Join(fmt.Errorf("start the copy of group %s: %w", name, err), rs.host.StopGroup(context.Background(), cfg.Shard))
	}
	o, err := order.New(order.Config{
		Group: name, Self: uint64(rs.Self.ID), Session: c.session,
		Log: groupLog{log, rs.timings.commit.WithLabelValues(name)}, Peers: orderPeers{rs.Peers}, Logger: rs.Self.Log, Pipeline: pipelineOf(rs.Self.Config.Profile),
		Stamp: rs.Self.Clock.Now, Shut: c.shut, Began: func() time.Time { return time.Unix(0, c.began.Load()) },
		Lead: func(term uint64) *order.Request { return rs.Hooks.FirstEntry(c, term) },
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the orderer of group %s: %w", name, err), rs.host.StopGroup(context.Background(), cfg.Shard))
	}
	c.orderer.Store(o)
	rs.orders.Add(o)
	rs.Self.Go(func() { rs.endOrderer(c) })
	rs.Self.Go(func() { rs.driveChanges(c) })
	rs.Hooks.ReplicaOpened(c)
	if c.fed.Store(!empty); empty {
		rs.Self.Go(func() { rs.awaitCaughtUp(c) })
	}
	return c, nil
}

// endOrderer closes a copy's orderer when the copy or the node has ended. Whoever ends
// them closes it first, to have what is under way answered; but a copy may be opened
// while the node stops, or be found to differ before it has its place, and then nobody
// else knows of it.
func (rs *Set) endOrderer(c *Replica) {
	select {
	case <-c.State.Closed():
	case <-rs.Self.Ctx.Done():
	}
	o := c.orderer.Load()
	over, cancel := context.WithCancel(context.Background())
	cancel()
	_ = o.Close(over) // nothing can be waited for any more
	rs.orders.Remove(o)
}

// awaitCaughtUp waits until a copy that joined with nothing has all that its group had. What it
// was asked before would wait for that, which may take long, or for its being let in.
func (rs *Set) awaitCaughtUp(c *Replica) {
	for rs.Self.Ctx.Err() == nil && !process.Closed(c.State.Closed()) {
		ctx, cancel := context.WithTimeout(rs.Self.Ctx, timing.MembersWait)
		_, err := c.Log.ReadIndex(ctx)
		cancel()
		if err == nil {
			c.fed.Store(true)
			return
		}
		if errors.Is(err, txlog.ErrClosed) {
			return
		}
	}
}

// pipelineOf is how many entries of a group may be in flight in a profile; 0: the usual number.
func pipelineOf(profile string) int {
	if profile == "wan" {
		return farPipeline
	}
	return 0
}

func (rs *Set) OpenLogs() error {
	profile, err := rs.Self.Config.RaftProfile()
	if err == nil {
		err = rs.Dir.CheckLogs()
	}
	if err != nil {
		return err
	}
	rs.host, err = txlog.Open(txlog.Config{
		Dir: filepath.Join(rs.Dir.Path, datadir.RaftDir), NodeID: rs.Self.ID, Peers: rs.Peers,
		Profile: profile, Log: rs.Self.Log, OnFatal: rs.Self.LogFailed, SnapshotEntries: rs.Self.Config.Overrides.SnapshotEntries,
		Wrote: func(took time.Duration) { rs.timings.write.Observe(took.Seconds()) },
	})
	if err != nil {
		return fmt.Errorf("open the logs: %w", err)
	}
	return rs.Dir.MarkLogsOpened()
}

// OfflineState is a state on disk, to be opened beside the log.
func (rs *Set) OfflineState(group, dir string, diverged func(partition.Finding)) *partition.Partition {
	if diverged == nil {
		diverged = func(partition.Finding) {}
	}
	return partition.New(partition.Config{
		Group: group,
		Store: store.Options{
			Dir: dir, Cache: rs.cache, Log: rs.Self.Log.With("group", group),
			MemTableBytes: store.MinMemTableBytes,
		},
		Env: rs.Self.Env, Log: rs.Self.Log, Fatal: rs.Self.Fatal, Applied: func([]engine.Applied) {}, Pacer: rs.pacer, Diverged: diverged,
	})
}
