package txlog

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/statemachine"
)

// Host is a node's part in all its groups.
type Host struct {
	fence atomic.Pointer[func(shard uint64) bool] // see Fence

	cfg       Config
	registry  *registry
	unlock    func()
	nh        *dragonboat.NodeHost
	transport *transport
	store     *logStore
	events    *eventQueueOf
	withheld  *withholding
	grace     *electionGrace
	catchUp   *catchUp

	mu     sync.RWMutex
	groups map[uint64]*Group
	closed bool

	scrubs   chan struct{} // full during a Scrub
	removals atomic.Uint64

	listingSnapshots sync.RWMutex // held shared while a replica starts or is removed, see unlessListing

	closing sync.Map // by shard, the stopped groups whose state machines may still be open

	reading sync.RWMutex // held shared while the log store is read outside the library
	unread  bool         // the log store is closed
}

// Open opens the directory. StartGroup can then be called. ErrInUse, ErrForeignData and ErrDamaged
// are the reasons why a directory can't be used.
func Open(cfg Config) (*Host, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.defaults()
	if errStraySettings != nil {
		return nil, errStraySettings
	}
	routeLibraryLog(cfg.Log, cfg.OnFatal)
	unlock, err := lockDir(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("txlog: opening %s: %w", cfg.Dir, err)
	}
	if err := prepareStores(cfg); err != nil {
		unlock()
		return nil, fmt.Errorf("txlog: opening %s: %w", cfg.Dir, err)
	}
	h := &Host{cfg: cfg, registry: newRegistry(), unlock: unlock, groups: map[uint64]*Group{}, scrubs: make(chan struct{}, 1)}
	h.events = newEventQueue(cfg.OnEvent, cfg.Log)
	h.withheld, h.catchUp, h.grace = newWithholding(h.copyPatience()), newCatchUp(h.applied), newElectionGrace(h.election(), h.withoutVote)
	h.withheld.votes, h.catchUp.refuses = h.registry.votes, h.refuses
	if h.nh, err = h.start(); err != nil {
		h.events.close()
		unlock()
		return nil, fmt.Errorf("txlog: opening %s: %w", cfg.Dir, openError(err))
	}
	go h.watchVoters()
	if err := h.checkSeal(); err != nil && !cfg.Salvage {
		h.Close()
		return nil, fmt.Errorf("txlog: opening %s: %w", cfg.Dir, err)
	}
	return h, nil
}

// start starts the library. The library panics if it can't read its log. After a panic with a
// string it returns neither a host nor an error.
func (h *Host) start() (nh *dragonboat.NodeHost, err error) {
	defer func() {
		if r := recover(); r != nil {
			nh, err = nil, fmt.Errorf("the raft library cannot open it: %v", r)
		}
	}()
	smallEntrySlices()
	nh, err = dragonboat.NewNodeHost(h.library(h.cfg.workers))
	if err != nil && strings.Contains(err.Error(), "hard setting changed") {
		nh, err = dragonboat.NewNodeHost(h.library(formerStepWorkers))
	}
	if err == nil && nh == nil {
		err = errors.New("the raft library cannot open it and doesn't say why; its log may")
	}
	return nh, err
}

// library returns the configuration of the library's host, with the given number of workers that
// write the log.
func (h *Host) library(workers uint64) config.NodeHostConfig {
	return config.NodeHostConfig{
		DeploymentID:        deployment(h.cfg.Peers.Cluster()),
		NodeHostID:          h.cfg.NodeID.target(),
		NodeHostDir:         h.cfg.Dir,
		RTTMillisecond:      uint64(h.cfg.Profile.Tick.Milliseconds()),
		RaftAddress:         h.cfg.NodeID.target(),
		RaftEventListener:   (*leaderListener)(h),
		SystemEventListener: h.events,
		MaxSendQueueSize:    sendQueueBytes,
		MaxReceiveQueueSize: receiveQueueBytes,
		Expert: config.ExpertConfig{
			TransportFactory: &transportFactory{
				peers: h.cfg.Peers, service: h.cfg.Service, log: h.cfg.Log, disk: h.cfg.Disk,
				lost: h.lost, yields: h.yields, hasVote: h.registry.hasVote, dropFenced: h.dropFenced,
				deployment: deployment(h.cfg.Peers.Cluster()), made: func(t *transport) { h.transport = t }, witness: h.isWitness, withheld: h.withheld, catchUp: h.catchUp, grace: h.grace,
				heartbeat: h.ticks(h.cfg.Profile.HeartbeatTicks), idleBeat: h.election() / idleBeats, others: h.registry.others, loneBeats: h.loneBeats, nonVoter: h.nonVoter, retain: h.retain,
			},
			NodeRegistryFactory: h.registry,
			LogDBFactory: logStoreFactory{
				fs: h.cfg.fs, disk: h.cfg.Disk, large: h, wrote: h.wrote, timed: h.cfg.Wrote, stalled: h.stalled,
				forFollower: h.readsForFollower, hasRoom: h.withheld.hasRoom, voterLacks: h.withheld.voterLacks,
				opened: func(s *logStore) { h.store = s },
			},
			LogDB: logStoreConfig(),
			FS:    snapshotFS{patient(underAnyHostName(h.cfg.fs, h.cfg.Dir), h.cfg.Disk), h.cfg.Dir},
			Engine: config.EngineConfig{
				ExecShards: workers, CommitShards: 1, ApplyShards: MaxReplicaGroups,
				SnapshotShards: snapshotWorkers, CloseShards: closeWorkers,
			},
		},
	}
}

// deployment converts a cluster's id for the library, which reserves 0 and 1.
func deployment(cluster [16]byte) uint64 { return binary.BigEndian.Uint64(cluster[:]) | 2 }

// errStraySettings is set if the library has read a settings file from the working directory. It
// does that before main begins, so a later check could miss the file.
var errStraySettings = refuseStraySettings()

func refuseStraySettings() error {
	for _, name := range []string{"dragonboat-hard-settings.json", "dragonboat-soft-settings.json"} {
		if _, err := os.Stat(name); err == nil {
			return fmt.Errorf("txlog: %s in the working directory would change the raft library's settings: remove it", name)
		}
	}
	return nil
}

// openError translates the library's errors. Its error values are internal, so only their texts can
// be compared.
func openError(err error) error {
	text := err.Error()
	is := func(parts ...string) bool {
		for _, p := range parts {
			if strings.Contains(text, p) {
				return true
			}
		}
		return false
	}
	switch {
	case is("failed to lock data directory"):
		return fmt.Errorf("%w: %w", ErrInUse, err)
	case is("NodeHostID changed", "deployment ID changed", "not the owner", "setting changed",
		"settings changed", "logdb type changed", "Enabled changed", "new LogDB on existing", "incompatible LogDB"):
		return fmt.Errorf("%w: %w", ErrForeignData, err)
	case showsDamage(err):
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	case os.IsPermission(err):
		return fmt.Errorf("no permission: %w", err)
	}
	return err
}

// showsDamage reports whether an error of the library's store is about the contents of its files.
func showsDamage(err error) bool {
	text := err.Error()
	return slices.ContainsFunc([]string{"size mismatch", "corrupt", "checksum", syscall.ENOENT.Error(), "invalid chunk", "zeroed chunk", "invalid table", "malformed", "unexpected EOF", "invalid key=value", "first index 0, max index"},
		func(part string) bool { return strings.Contains(text, part) })
}

// Close stops all replicas, closes their state machines and then the log. It may be called more
// than once.
func (h *Host) Close() {
	h.mu.Lock()
	if h.closed {
		h.mu.Unlock()
		return
	}
	h.closed = true
	groups := make([]*Group, 0, len(h.groups))
	for _, g := range h.groups {
		groups = append(groups, g)
	}
	h.groups = map[uint64]*Group{}
	h.mu.Unlock()
	for _, g := range groups {
		g.stop()
	}
	h.closeReading()
	h.nh.Close()
	h.events.close()
	for _, g := range groups {
		g.wait(context.Background())
	}
	h.unlock()
}

// NodeID returns this node's id.
func (h *Host) NodeID() NodeID { return h.cfg.NodeID }

// HasData reports whether the replica was started on this host before.
func (h *Host) HasData(shard, replica uint64) bool { return h.nh.HasNodeInfo(shard, replica) }

// StartGroup starts a replica and returns when its state machine is open. After an error, the state
// machine gets no more calls. A replica whose log has its own removal starts too, and then closes.
func (h *Host) StartGroup(cfg GroupConfig) (*Group, error) {
	if err := h.checkGroup(cfg); err != nil {
		return nil, fmt.Errorf("txlog: starting group %d: %w", cfg.Shard, err)
	}
	if err := h.checkSnapshot(cfg); err != nil {
		if errors.Is(err, ErrDamaged) {
			h.fatal(cfg.Shard, "starting", err)
		}
		return nil, fmt.Errorf("txlog: starting group %d: %w", cfg.Shard, err)
	}
	if cfg.Witness {
		cfg.StateMachine = witnessMachine{}
	}
	g := newGroup(h, cfg)
	if err := h.enter(g); err != nil {
		g.stop()
		return nil, fmt.Errorf("txlog: starting group %d: %w", cfg.Shard, err)
	}
	members, join := map[uint64]string{}, cfg.Join
	for replica, node := range cfg.Members {
		members[replica] = node.target()
	}
	if h.HasData(cfg.Shard, cfg.Replica) {
		members, join = nil, false // the library has them in its log
	}
	// The library needs to know whether the replica votes, and stops the process if its log says
	// otherwise. A replica that was added without a vote and then promoted has no vote until its
	// next snapshot.
	if cfg.NonVoting {
		var votes bool
		if err := h.withLog(func(s *logStore) (err error) {
			votes, err = s.votes(cfg.Shard, cfg.Replica)
			return err
		}); err != nil {
			h.leave(g)
			return nil, fmt.Errorf("txlog: starting group %d: %w", cfg.Shard, err)
		}
		cfg.NonVoting = !votes
	}
	create := func(uint64, uint64) statemachine.IOnDiskStateMachine { return &lent{g.machine} }
	if err := h.listing(func() error { return h.nh.StartOnDiskReplica(members, join, create, h.replica(cfg)) }); err != nil {
		h.leave(g)
		return nil, fmt.Errorf("txlog: starting group %d: %w", cfg.Shard, libraryError(err))
	}
	user, err := h.nh.GetNodeUser(cfg.Shard)
	if errors.Is(err, dragonboat.ErrShardNotFound) && !closed(g.stopping) {
		return g, nil // it has replayed its own removal, which it could as well do a moment later
	}
	if err != nil { // it was stopped while it opened, and the library may still be at that
		h.leave(g)
		g.wait(context.Background())
		return nil, fmt.Errorf("txlog: starting group %d: %w", cfg.Shard, libraryError(err))
	}
	g.user.Store(&user)
	return g, nil
}

func (h *Host) checkGroup(cfg GroupConfig) error {
	switch {
	case cfg.Shard == 0 || cfg.Replica == 0:
		return errors.New("Shard and Replica begin at 1")
	case cfg.Witness:
		return checkWitness(&cfg)
	case cfg.StateMachine == nil:
		return errors.New("StateMachine is missing")
	case h.HasData(cfg.Shard, cfg.Replica):
		return nil
	case cfg.Join && len(cfg.Members) > 0:
		return errors.New("both Join and Members are given, which exclude each other: a replica joins a group or begins one")
	case !cfg.Join && len(cfg.Members) == 0:
		return errors.New("the replica has never run here: give the Members that the group begins with, or Join")
	case !cfg.Join && cfg.Members[cfg.Replica] != h.cfg.NodeID:
		return fmt.Errorf("Members doesn't have replica %d on this node %s", cfg.Replica, h.cfg.NodeID)
	}
	return nil
}

// replica returns the library's configuration of a replica.
func (h *Host) replica(cfg GroupConfig) config.Config {
	return config.Config{
		ReplicaID: cfg.Replica, ShardID: cfg.Shard,
		CheckQuorum: true, PreVote: true, // these can't be turned on later: other replicas would panic
		ElectionRTT: h.cfg.Profile.ElectionTicks, HeartbeatRTT: h.cfg.Profile.HeartbeatTicks,
		// The compactor requests snapshots. The library compacts the log by itself only at the
		// start and after it received a state.
		SnapshotEntries: 0, CompactionOverhead: h.cfg.KeepEntries,
		OrderedConfigChange: true, // decides whether a change of members is valid, so it must be equal on all replicas and never change
		MaxInMemLogSize:     MaxInMemoryBytes,
		IsNonVoting:         cfg.NonVoting,
		IsWitness:           cfg.Witness,
		WaitReady:           true,
	}
}

func (h *Host) enter(g *Group) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch old, stopped := h.closing.Load(g.id); {
	case h.closed:
		return ErrClosed
	case h.groups[g.id] != nil:
		return ErrGroupExists
	case stopped && !closed(old.(*Group).machine.done): // the library panics if it finds both
		return fmt.Errorf("%w: replica %d is still closing", ErrGroupExists, old.(*Group).replica)
	}
	h.groups[g.id] = g
	g.leaders.hide(h.fenced(g.id))
	return nil
}

func (h *Host) leave(g *Group) {
	h.mu.Lock()
	if h.groups[g.id] == g {
		delete(h.groups, g.id)
	}
	h.mu.Unlock()
	g.stop()
}

// Group returns a running group.
func (h *Host) Group(shard uint64) (*Group, bool) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	g := h.groups[shard]
	return g, g != nil
}

// applied returns the index of the last entry that a replica on this host has applied.
func (h *Host) applied(key replicaKey) uint64 {
	if g, ok := h.Group(key.shard); ok && g.replica == key.replica && !g.witness {
		return g.machine.applied.Load()
	}
	return math.MaxUint64 // a witness, or no longer running: nothing waits to be applied
}

// StopGroup stops a replica and returns when its state machine is closed. Its data stays.
func (h *Host) StopGroup(ctx context.Context, shard uint64) error {
	g, ok := h.Group(shard)
	if !ok {
		return cmp.Or(h.awaitStopped(ctx, shard), fmt.Errorf("txlog: stopping group %d: %w", shard, ErrNoGroup))
	}
	h.closing.Store(shard, g)
	h.leave(g)
	if err := h.nh.StopShard(shard); err != nil && !errors.Is(err, dragonboat.ErrShardNotFound) {
		return fmt.Errorf("txlog: stopping group %d: %w", shard, libraryError(err))
	}
	return h.awaitStopped(ctx, shard)
}

// EnsureStopped returns when a replica neither runs nor closes, so that its state may be moved or opened.
// Another replica of its group keeps running.
func (h *Host) EnsureStopped(ctx context.Context, shard, replica uint64) error {
	if g, ok := h.Group(shard); ok && g.replica == replica {
		if err := h.StopGroup(ctx, shard); !errors.Is(err, ErrNoGroup) {
			return err
		}
	}
	return h.awaitStopped(ctx, shard)
}

// awaitStopped waits for the state machine of a replica whose StopGroup has run out of time, if there is one.
func (h *Host) awaitStopped(ctx context.Context, shard uint64) error {
	g, ok := h.closing.Load(shard)
	if ok && !g.(*Group).wait(ctx) {
		return fmt.Errorf("txlog: stopping group %d: %w", shard, cmp.Or(context.Cause(ctx), context.DeadlineExceeded))
	}
	h.closing.CompareAndDelete(shard, g)
	return nil
}

// RemoveData permanently deletes a stopped replica's log. The replica must have been removed from
// its group before.
func (h *Host) RemoveData(ctx context.Context, shard, replica uint64) error {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	defer h.removals.Add(1) // one that fails may have taken effect
	remove := h.nh.SyncRemoveData
	if g, ok := h.Group(shard); ok && g.replica != replica {
		// The replica that took its place already runs. SyncRemoveData would require the whole
		// group to be stopped.
		remove = func(_ context.Context, shard, replica uint64) error { return h.nh.RemoveData(shard, replica) }
	}
	if err := h.listing(func() error { return remove(ctx, shard, replica) }); err != nil {
		return fmt.Errorf("txlog: removing replica %d of group %d: %w", replica, shard, libraryError(err))
	}
	h.withheld.forget(replicaKey{shard, replica})
	if _, runs := h.Group(shard); !runs {
		h.grace.forget(shard)
		h.withheld.forgetShard(shard)
	}
	return nil
}

// Removals counts the calls of RemoveData that have ended. The files keep those logs' bytes until a Scrub.
func (h *Host) Removals() uint64 { return h.removals.Load() }

func (h *Host) fatal(shard uint64, doing string, err error) {
	err = fmt.Errorf("group %d: %s: %w", shard, doing, err)
	h.cfg.Log.Error("a replica cannot go on", "group", shard, "error", err)
	if h.cfg.OnFatal != nil {
		h.cfg.OnFatal(err)
	}
}

// stalled reports that no replica on this host can continue.
func (h *Host) stalled(err error) {
	h.cfg.Log.Error("no replica can go on", "error", err)
	if h.cfg.OnFatal != nil {
		h.cfg.OnFatal(err)
	}
}

// ticks converts ticks to a duration.
func (h *Host) ticks(n uint64) time.Duration { return time.Duration(n) * h.cfg.Profile.Tick }

// election returns the shortest silence after which a follower starts an election. The library
// gives up a transfer of leadership after the same time.
func (h *Host) election() time.Duration { return h.ticks(h.cfg.Profile.ElectionTicks) }

// readRound returns how long to wait for a read-index round before it is sent again. A round that
// is forwarded to a new leader can get lost.
func (h *Host) readRound() time.Duration { return h.election() / 2 }

// copyPatience returns how long a witness isn't sent entries that a silent copy lacks.
func (h *Host) copyPatience() time.Duration {
	return max(copyPatience, h.election())
}

func (h *Host) log() *slog.Logger { return h.cfg.Log }

// withDeadline adds the deadline that the library requires.
func withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Hour)
}
