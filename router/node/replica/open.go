package replica

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/engine/file"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/store"
	"lockstep/router/internal/calls"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/order"
	"lockstep/txlog"
)

// wanPipeline is how many entries of a group may be in flight in the wan profile. With 50 ms each
// way, 16 clients get 1.4 times the throughput of a single entry.
const wanPipeline = 8

// OpenLogs opens the host of all logs. Call it before Start.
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
		Disk:   diskGuard{rs.Self.Meter, rs},
		Sealed: rs.Dir.Runs().Last().Step,
		Wrote:  func(took time.Duration) { rs.timings.write.Observe(took.Seconds()) },
	})
	if err != nil {
		return fmt.Errorf("open the logs: %w", err)
	}
	return rs.Dir.MarkLogsOpened()
}

// Start opens a replica and joins it to its group's log. It always uses a new session, because the
// orderer numbers ids and batches from 1. In an old session they would look like duplicates.
func (rs *Set) Start(name string, cfg txlog.GroupConfig) (*Replica, error) {
	c := &Replica{Group: name, Opened: time.Now(), Shard: cfg.Shard, Env: rs.Self.Env, set: rs, session: process.NewSession(), Started: make(chan struct{})}
	defer close(c.Started)
	c.calls = calls.New(rs.Self.Clock.Now)
	rs.timings.begin(name)
	replica, logged := datadir.ReplicaName(cfg.Shard, cfg.Replica), rs.host.HasData(cfg.Shard, cfg.Replica)
	empty := cfg.NonVoting && !logged
	reused := logged && rs.Dir.Flagged(datadir.ReplicaID{Shard: cfg.Shard, Replica: cfg.Replica}, datadir.Unverified)
	c.unverified.Store(reused)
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
	c.State = partition.New(partition.Config{
		Group: name,
		Store: store.Options{
			Dir: dir, Cache: rs.cache, Log: rs.Self.Log.With("group", name),
			MemTableBytes: rs.memTableBytes(), Disk: rs.Self.Meter,
		},
		Cores: engine.Cores{Many: rs.Self.Config.ApplyCores}, Memory: func() int { return int(rs.rowShare.Load()) },
		Local: c.session, Env: rs.Self.Env, Log: rs.Self.Log, Fatal: rs.Self.Fatal,
		Applied: c.applied, Waiting: c.hurry, Trace: rs.traceOf(name), Spent: rs.Hooks.Spent, Conflict: c.conflicts.Add, Observer: c.calls,
		Pacer: rs.pacer, Known: rs.Dir.Compared(cfg.Shard, cfg.Replica),
		Compared: func(k partition.Compared) {
			if err := rs.Dir.SaveCompared(cfg.Shard, cfg.Replica, k); err != nil {
				rs.Self.Log.Warn("the result of comparing a copy's digests can't be saved", "group", name, "error", err)
			}
		},
		Diverged: func(f partition.Finding) { rs.quarantine(c, cfg.Replica, &f) }, Unverified: c.Unverified,
		Voter: func() (uint64, bool) {
			p, _ := rs.Catalog.Current().Replica(name, rs.Self.ID)
			return cfg.Replica, p.Kind != catalog.KindStandby && (!empty && !reused || c.CaughtUp())
		},
	})
	if _, err := c.State.Open(nil); err != nil {
		if errors.Is(err, store.ErrLocked) { // the replica before this one may still be closing
			rs.Self.Log.Warn("a copy's folder is locked", "group", name, "error", err)
		} else {
			rs.Self.Fatal(err) // trying again would not help
		}
		return nil, err
	}
	cfg.StateMachine = logMachine{c.State, &c.transfer, rs.timings.apply.WithLabelValues(name), &c.began, func() bool { return rs.Guard == nil || rs.Guard.MayReplace(c) }}
	if rs.Self.Config.Overrides.Plant != nil {
		cfg.StateMachine = rs.Self.Config.Overrides.Plant(name, cfg.StateMachine)
	}
	cfg.Applied = func() uint64 { return c.State.Position().Index }
	cfg.LargeApart = func() bool { return c.State.Position().Format >= engine.FormatUpkeep }
	if logged {
		c.Committed, _ = rs.host.LastCommitted(cfg.Shard, cfg.Replica) // StartGroup reports a log that can't be read
	}
	log, err := rs.host.StartGroup(cfg)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the copy of group %s: %w", name, err), c.State.Close())
	}
	rs.Self.Halted("opened " + name) // entries are applied already
	c.Log = log
	log.Watch(func(e txlog.LeaderEvent) { c.followed.CompareAndSwap(false, e.Replica != 0) })
	if err := rs.Dir.MarkStarted(replica); err != nil {
		return nil, errors.Join(fmt.Errorf("start the copy of group %s: %w", name, err), rs.host.StopGroup(context.Background(), cfg.Shard))
	}
	o, err := order.New(order.Config{
		Group: name, Self: uint64(rs.Self.ID), Session: c.session,
		Log: groupLog{log, rs.timings.commit.WithLabelValues(name)}, Peers: orderPeers{rs.Peers}, Logger: rs.Self.Log, Pipeline: pipelineOf(rs.Self.Config.Profile),
		Stamp: rs.Self.Clock.Now, Shut: c.checkWritable, FreesSpace: file.OnlyRemoves,
		Began: func() time.Time { return time.Unix(0, c.began.Load()) },
		Lead:  func(term uint64) *order.Request { return rs.Hooks.FirstEntry(c, term) },
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the orderer of group %s: %w", name, err), rs.host.StopGroup(context.Background(), cfg.Shard))
	}
	c.orderer.Store(o)
	rs.orders.Add(o)
	rs.Self.Go(func() { rs.closeOrderer(c) })
	rs.Self.Go(func() { rs.driveChanges(c) })
	c.caughtUp.Store(!empty && !reused)
	rs.Hooks.ReplicaOpened(c)
	if empty {
		rs.Self.Go(func() { rs.awaitCaughtUp(c) })
	}
	return c, nil
}

// closeOrderer closes the orderer after the replica or the node has stopped. Normally it was closed
// before, to answer the requests in progress. But nobody else knows a replica that opens while the
// node stops, or that diverges before it is added to the set.
func (rs *Set) closeOrderer(c *Replica) {
	select {
	case <-c.State.Closed():
	case <-rs.Self.Ctx.Done():
	}
	o := c.orderer.Load()
	over, cancel := context.WithCancel(context.Background())
	cancel()
	_ = o.Close(over) // there is nothing left to wait for
	rs.orders.Remove(o)
}

// pipelineOf returns how many entries of a group may be in flight, or 0 for the default.
func pipelineOf(profile string) int {
	if profile == "wan" {
		return wanPipeline
	}
	return 0
}

// OpenOffline opens a stored state without its log. diverged is nil for data that no replica will
// run on. If that is damaged, its calls fail and the node continues.
func (rs *Set) OpenOffline(ctx context.Context, group, dir string, diverged func(partition.Finding)) (*partition.Partition, error) {
	if _, err := os.Stat(dir); err != nil { // the store would create an empty state
		return nil, err
	}
	var part *partition.Partition
	fatal := rs.Self.Fatal
	if diverged == nil {
		diverged = func(partition.Finding) {}
		fatal = func(err error) {
			rs.Self.Log.Warn("set-aside data can't be used", "folder", dir, "error", err)
			go func() { _ = part.Close() }() // a failed Apply returns its error only after this
		}
	}
	part = partition.New(partition.Config{
		Group: group,
		Store: store.Options{
			Dir: dir, Cache: rs.cache, Log: rs.Self.Log.With("group", group),
			MemTableBytes: store.MinMemTableBytes,
		},
		Env: rs.Self.Env, Log: rs.Self.Log, Fatal: fatal, Applied: func([]engine.Applied) {}, Pacer: rs.pacer, Diverged: diverged,
		Trace: rs.traceOf(group),
	})
	if _, err := part.Open(ctx.Done()); err != nil {
		return nil, err
	}
	return part, nil
}

// traceOf returns nil, unless a test injects a defect.
func (rs *Set) traceOf(group string) func(*program.Trace) {
	if of := rs.Self.Config.Overrides.Trace; of != nil {
		return of(group)
	}
	return nil
}

// ApplyTail applies the entries of a replica's log that its state lacks.
func (rs *Set) ApplyTail(ctx context.Context, part *partition.Partition, r datadir.ReplicaID) error {
	return rs.Logs().ReadTail(ctx, r.Shard, r.Replica, part.Position().Index, part.ApplyStored)
}

// IsSeed reports whether a recovered group will start from this state, which has not been moved
// yet.
func (rs *Set) IsSeed(cat *catalog.Catalog, r datadir.ReplicaID) bool {
	return slices.ContainsFunc(cat.Groups, func(g catalog.Group) bool {
		p, mine := cat.Replica(g.Name, rs.Self.ID)
		return mine && g.Origin != nil && g.Origin.NodeID == rs.Self.ID && g.Origin.Shard == r.Shard && g.Origin.Replica == r.Replica && p.ID == p.FirstID && !rs.Dir.Has(g.Shard, p.ID)
	})
}
