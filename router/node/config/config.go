package config

import (
	"fmt"
	"log/slog"
	"runtime"
	"time"

	"lockstep/engine/program"
	"lockstep/router/backups"
)

// Config says what a node is. Defaults fills in what can be left out.
type Config struct {
	// Name is the node's name, unique in its cluster and kept for good.
	Name string
	// Data is the folder of everything the node keeps. Nothing else may use it.
	Data string
	// HTTP is where clients are served.
	HTTP string
	// Raft is where other nodes are served: a private network.
	Raft string
	// HTTPListen and RaftListen are where the node listens, if that differs from HTTP and Raft,
	// which it advertises. An empty host means all addresses of the machine.
	HTTPListen, RaftListen string
	// ShutdownDelay is how long a stopping node keeps serving after it became unready, so that
	// proxies notice before its port closes.
	ShutdownDelay time.Duration
	// Security is how nodes and clients are known, and this node to them.
	Security Security
	// CORSOrigins are the web pages that may use this node from a browser beside its own, such
	// as https://app.example.org; * stands for all.
	CORSOrigins []string
	// Bootstrap begins a new cluster with this node, unless the folder already
	// belongs to one.
	Bootstrap bool
	// Join are addresses (their Raft) of members of the cluster to join. With Bootstrap
	// they are all that begin a cluster together, this node too, the same at each: one of
	// them does so once each has answered that it belongs to none.
	Join []string
	// JoinToken is by what a node that is new may join; the node that begins a cluster has
	// others need it. Empty: none.
	JoinToken string
	// Replace has a node with an empty folder take the place of the one of the same name,
	// whose data is lost.
	Replace bool
	// Profile is how the cluster keeps time: lan or wan, the same on all nodes.
	Profile string
	// Labels describe the node for placement: zone, disk, …
	Labels map[string]string
	// CacheBytes is the memory for blocks read from disk, shared by all groups.
	CacheBytes int64
	// MemTableBytes is the memory for rows not flushed yet, divided among the
	// open groups.
	MemTableBytes int
	// ApplyCores is how many cores may execute the transactions of one log entry at a
	// time. It changes no outcome, and may differ from node to node.
	ApplyCores int
	// QueryBudget is how many times a transaction's budget of steps, rows and cost
	// a query may use.
	QueryBudget int
	// DiskReserve is how many bytes of the disk with Data stay free: below it a group
	// takes no more writes unless a majority of its copies has more. 0: by the size of the disk.
	DiskReserve uint64
	// CheckEvery and CheckRevisions are after how long, and after how many
	// revisions, the copies of a group that this node is primary of compare their
	// running digests, whichever comes first.
	CheckEvery     time.Duration
	CheckRevisions uint64
	// ScrubEvery is after how long they compare their whole contents as well: that
	// finds data that was altered on disk. 0: never.
	ScrubEvery time.Duration
	// ScrubBytes is how many bytes a second this node reads for that at most.
	ScrubBytes int
	// Commands are the programs that tasks may have this node run, and WebhookHosts
	// the hosts that they may have it call (tasks.Allow); WebhookSecret signs these
	// calls.
	Commands      []string
	WebhookHosts  []string
	WebhookSecret string
	// BackupDir is where backups are kept that this node makes, a folder or
	// s3://BUCKET/PREFIX; empty: it makes none. BackupRecipients are the public keys that
	// they are encrypted for, and BackupIdentity the file with a secret one, where this node
	// shall read them too (package backups).
	// BackupKeep is how many of each group stay, 0 for all, and BackupMaxAge how old they
	// may become, 0 for any age; the newest stays.
	BackupDir        string
	BackupServer     backups.Server // where the bucket is
	BackupRecipients []string
	BackupIdentity   string
	BackupKeep       int
	BackupMaxAge     time.Duration
	// BackupWhole is after how long a run makes a whole backup again; before that it keeps
	// only the log since the run before, if that still has it. 0: each is whole.
	BackupWhole time.Duration
	// Traces is the collector that requests are traced to by OTLP, as http://127.0.0.1:4318;
	// empty: as the variables OTEL_… say, and without them none.
	Traces string
	// Keeper is the command line that runs tasks.Keep; empty: this node can run no
	// commands.
	Keeper []string
	// Log takes what people may want to know.
	Log *slog.Logger

	// Overrides are set only by tests.
	Overrides Overrides
}

// Figures that a node starts with unless told otherwise.
const (
	defaultCacheBytes = 32 << 20
	// defaultMemTableBytes is shared by the groups of a node (architecture.md).
	defaultMemTableBytes = 96 << 20
	// RowMemory is what decoded rows take, of all groups together. With blocks, memtables, the log's own (three of
	// 16 MiB, and entries under way) and a third as much for the collector to work with, a node stays under 512 MB.
	// A group has MinRowMemory at least, or it would write rows to its store with each entry.
	RowMemory    = 64 << 20
	MinRowMemory = 8 << 20
	// ExpectedGroups and MemTablesPerStore divide the memtables' budget: the catalog
	// and one group, and up to three buffers of each in memory. A store keeps the size that it was opened with, so the
	// second group has half as much, the third a third: ten have three times as much as one.
	ExpectedGroups    = 2
	MemTablesPerStore = 3
	// maxApplyCores is beyond what a group's order, which is settled on one core, can feed.
	maxApplyCores = 8
	maxGivenCores = 64
	// A difference is found within seconds of its making, at the cost of two small
	// entries; whole contents are read once a day, at a tenth of a slow disk.
	defaultCheckEvery     = 10 * time.Second
	defaultCheckRevisions = 250_000
	defaultScrubEvery     = 24 * time.Hour
	defaultScrubBytes     = 16 << 20
	// defaultBackupKeep is a week of nightly backups.
	defaultBackupKeep = 7
	// maxShutdownDelay is longer than any proxy needs.
	maxShutdownDelay = 10 * time.Minute
)

// Defaults are the figures of a node in production.
func Defaults() Config {
	return Config{
		HTTP: "127.0.0.1:7400", Raft: "127.0.0.1:7500", Profile: "lan",
		CacheBytes: defaultCacheBytes, MemTableBytes: defaultMemTableBytes,
		ApplyCores: applyCores(runtime.GOMAXPROCS(0)), QueryBudget: program.DefaultQueryBudget,
		CheckEvery: defaultCheckEvery, CheckRevisions: defaultCheckRevisions,
		ScrubEvery: defaultScrubEvery, ScrubBytes: defaultScrubBytes,
		BackupKeep: defaultBackupKeep,
	}
}

// applyCores are half of a machine's cores: the others serve clients, write the log and
// compact, and other groups want theirs. So a machine with two executes on one, where
// often several nodes share it: to wake another core for a busy one costs more than it
// gives.
func applyCores(all int) int { return max(1, min(all/2, maxApplyCores)) }

// NoClusterError says that a node with an empty folder belongs to no cluster.
func (c *Config) NoClusterError() error {
	return fmt.Errorf("the data folder %s is new: give --bootstrap to begin a cluster with node %s, or --join with the raft address of a member", c.Data, c.Name)
}
