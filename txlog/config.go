package txlog

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/lni/dragonboat/v4/config"

	"lockstep/txlog/peer"
)

// Profile has the timing of a cluster. It must be the same on all nodes.
type Profile struct {
	Name string
	// Tick is the unit of the other fields, and the interval at which a host handles its groups'
	// timers.
	Tick time.Duration
	// ElectionTicks is how long a follower waits for its leader at least before it starts an
	// election. The wait is random, up to twice that.
	ElectionTicks uint64
	// HeartbeatTicks is the interval of a leader's heartbeats.
	HeartbeatTicks uint64
}

// LAN is for nodes with round trips well under 5 ms. A leader whose process ends is replaced in
// about 30 ms (fast_election.go), a silent one in 100 to 200 ms, or up to 600 ms if its node was late
// before (election_grace.go).
func LAN() Profile {
	// A node that waits for its disk or for a processor is sometimes silent for 50 ms. A shorter
	// wait would make a busy group change its leader every few seconds and be even busier. Ticks of
	// half the length would cost every idle group a quarter more, and replace no leader sooner.
	return Profile{Name: "lan", Tick: 10 * time.Millisecond, ElectionTicks: 10, HeartbeatTicks: 1}
}

// WAN is for nodes with round trips up to about 300 ms. A lost leader is replaced in 1.5 to 3 s.
func WAN() Profile {
	return Profile{Name: "wan", Tick: 50 * time.Millisecond, ElectionTicks: 30, HeartbeatTicks: 3}
}

// ProfileByName returns the profile with the name in a configuration. Empty means lan.
func ProfileByName(name string) (Profile, error) {
	switch name {
	case "", "lan":
		return LAN(), nil
	case "wan":
		return WAN(), nil
	}
	return Profile{}, fmt.Errorf("raft_profile %q is unknown: write lan or wan", name)
}

// Config configures a Host.
type Config struct {
	// Dir is the directory of the logs. It is created if missing, and bound to the node and the
	// cluster when first used.
	Dir string
	// NodeID is this node's permanent id. It must be the Self of Peers.
	NodeID NodeID
	// Peers is the network; its cluster must be known. It must stay open until the host is closed.
	Peers *peer.Network
	// Service is the first of the two service bytes that the host uses on the network; 0 means DefaultService.
	Service byte
	// Profile is how the cluster keeps time; the zero value means LAN.
	Profile Profile
	// Log receives messages. Messages of the library go to the Log of the host that was opened
	// last, because the library has one logger per process. Nil discards them.
	Log *slog.Logger
	// Wrote receives the duration of each write of the logs. A write ends with a sync of the disk,
	// and all proposals wait for it. It must not block. Nil: not called.
	Wrote func(took time.Duration)
	// Disk keeps the host from filling its disk. Nil: nothing does.
	Disk Disk
	// OnEvent receives events of replicas, on a goroutine of the host. Nil: not called.
	OnEvent func(Event)
	// OnFatal receives the reason why the process is about to stop, on the goroutine that failed.
	// If it returns, a panic follows, except after a write of the log that never ends. Nil: the
	// reason is only logged.
	OnFatal func(error)
	// SnapshotEntries is the number of applied entries after which a replica syncs its state
	// machine and compacts its log. It limits what is applied again after a crash. 0 means 50,000.
	SnapshotEntries uint64
	// KeepEntries is the number of entries that compaction keeps for replicas that are behind. 0
	// means half of SnapshotEntries.
	KeepEntries uint64
	// LogBytes is the approximate size limit of a group's log, whatever the number of entries. The
	// log grows larger only for a replica that is being sent the state. 0 means 256 MiB.
	LogBytes uint64
	// Sealed is the number of the last Host.Seal that has ended. A log that lacks it is damaged.
	Sealed uint64
	// Salvage opens a damaged log as far as it can be read. That deletes the rest, and no replica may be started.
	Salvage bool

	// fs is where the library keeps its files. Tests replace it to inject faults.
	fs config.IFS
	// workers is the number of workers that write the log. Tests set it to the number that earlier
	// versions had.
	workers uint64
	// largeBytes is largeEntryBytes, except in tests.
	largeBytes int
}

// DefaultService and the byte after it identify Raft messages and snapshot streams on the peer
// network.
const DefaultService byte = 'R'

// Validate returns an error that names the first invalid field and the fix.
func (c *Config) Validate() error {
	switch {
	case c.Dir == "":
		return fmt.Errorf("txlog: Dir is empty: name a directory for the logs")
	case c.NodeID == 0:
		return fmt.Errorf("txlog: NodeID is 0: give the node its permanent id")
	case c.Peers == nil:
		return fmt.Errorf("txlog: Peers is missing: open the peer network first")
	case NodeID(c.Peers.Self()) != c.NodeID:
		return fmt.Errorf("txlog: NodeID is %s but the peer network's is %s: they must be the same",
			c.NodeID, NodeID(c.Peers.Self()))
	case c.Peers.Cluster().IsZero():
		return fmt.Errorf("txlog: the peer network has no cluster id yet: call SetCluster first")
	}
	p := c.Profile
	if p == (Profile{}) {
		return nil
	}
	if p.Tick < time.Millisecond || p.Tick%time.Millisecond != 0 {
		return fmt.Errorf("txlog: Profile.Tick is %s: write whole milliseconds, at least 1", p.Tick)
	}
	if p.HeartbeatTicks == 0 || p.ElectionTicks < 3*p.HeartbeatTicks {
		return fmt.Errorf("txlog: Profile has %d election ticks for %d heartbeat ticks: write at least three times as many, and a heartbeat of at least 1",
			p.ElectionTicks, p.HeartbeatTicks)
	}
	return nil
}

func (c *Config) defaults() {
	if c.Profile == (Profile{}) {
		c.Profile = LAN()
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Service == 0 {
		c.Service = DefaultService
	}
	if c.SnapshotEntries == 0 {
		c.SnapshotEntries = defaultSnapshotEntries
	}
	if c.KeepEntries == 0 {
		c.KeepEntries = c.SnapshotEntries / 2
	}
	if c.LogBytes == 0 {
		c.LogBytes = defaultLogBytes
	}
	if c.fs == nil {
		c.fs = diskFS()
	}
	if c.largeBytes == 0 {
		c.largeBytes = largeEntryBytes
	}
	if c.workers == 0 {
		c.workers = stepWorkers
	}
}

// GroupConfig configures a replica.
type GroupConfig struct {
	// Shard is the group's id, Replica the id of this replica. Neither is 0, and neither is ever
	// reused.
	Shard, Replica uint64
	// Members maps replicas to nodes: the voters that a new group begins with, the same on each of
	// them. It is empty if the replica joins an existing group or was started on this host before.
	Members map[uint64]NodeID
	// Join is set for the first start of a replica that was added to an existing group.
	Join bool
	// NonVoting is set at every start of a replica that was added with AddNonVoting, even after it
	// was promoted.
	NonVoting bool
	// Witness is set, with Join and without StateMachine, at every start of a replica that was
	// added with AddWitness.
	Witness bool
	// StateMachine applies the entries. The group closes it.
	StateMachine StateMachine
	// Applied returns the index of the last entry in a state machine that is open already. With it, a state
	// that is behind the start of the log gives ErrDamaged. It may be nil.
	Applied func() uint64
	// LargeApart reports whether large entries may be kept in files of their own, where they are
	// written only once. Earlier versions can't read them there, so the state machine must have
	// applied an entry at which those stop. It must not block. Nil: never.
	LargeApart func() bool
}
