package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/backups"
	"lockstep/router/measure"
	"lockstep/router/tasks"
	"lockstep/txlog"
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

	// plant makes a copy go wrong, and halt has the building of a copy anew stop
	// before a step. Only tests of this package can set them.
	// taskTimes are those of the runner; zero fields are as in production.
	taskTimes tasks.Times
	plant     func(group string, sm txlog.StateMachine) txlog.StateMachine
	halt      func(step string) bool
	// trace is partition.Config's: tests plant defects by it.
	trace func(group string) func(*program.Trace)
	// disk stands for the system's: tests fill it.
	disk measure.Disk
	// catalogSchema is the built-in schema, and catalogVersion its number; tests have a node be one
	// of another program.
	catalogSchema  []byte
	catalogVersion int64
	// newestFormat is the latest format that the program knows; tests have a node be an earlier one.
	newestFormat uint32
	// wall is this machine's clock; tests have it be wrong.
	wall func() time.Time
	// voterPatience is after how long without an answer another node votes in the system group in
	// place of one; tests have less of it.
	voterPatience time.Duration
	// aloneWait is limits.go's; tests have less of it.
	aloneWait time.Duration
	// electionTicks is the profile's, where it is not 0; tests have more of them, so that a machine
	// that is busy with other tests brings about no election of its own.
	electionTicks uint64
	// snapshotEntries is txlog.Config's, where 0 is its default; tests have logs shortened early.
	snapshotEntries uint64
	// language makes the environment of the language; nil is lang.NewEnv, and tests have a node know a
	// version that no program has.
	language func() (*lang.Env, error)
}

// Figures that a node starts with unless told otherwise.
const (
	defaultCacheBytes = 32 << 20
	// defaultMemTableBytes is shared by the groups of a node (architecture.md).
	defaultMemTableBytes = 96 << 20
	// rowMemory is what decoded rows take, of all groups together. With blocks, memtables, the log's own (three of
	// 16 MiB, and entries under way) and a third as much for the collector to work with, a node stays under 512 MB.
	// A group has leastRowMemory at least, or it would write rows to its store with each entry.
	rowMemory      = 64 << 20
	leastRowMemory = 8 << 20
	// expectedGroups and memTablesEach divide the memtables' budget: the catalog
	// and one group, and up to three buffers of each in memory. A store keeps the size that it was opened with, so the
	// second group has half as much, the third a third: ten have three times as much as one.
	expectedGroups = 2
	memTablesEach  = 3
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

// nameForm is what names of nodes and groups look like: they stand in addresses.
const nameForm = `^[a-z0-9]([a-z0-9._-]{0,61}[a-z0-9])?$`

// Validate names the first field that can't work, and the remedy.
func (c *Config) Validate() error {
	if !validName(c.Name) {
		return fmt.Errorf("name is %q: give the node a name of up to 63 letters a-z, digits, '.', '_' or '-', such as n1", c.Name)
	}
	if c.Data == "" {
		return fmt.Errorf("data is empty: name the folder that the node keeps its data in")
	}
	for _, a := range []struct{ field, addr, example string }{
		{"http", c.HTTP, "127.0.0.1:7400"}, {"raft", c.Raft, "127.0.0.1:7500"},
	} {
		if err := checkAddress(a.addr); err != nil {
			return fmt.Errorf("%s is %q: %w; write host:port, such as %s", a.field, a.addr, err, a.example)
		}
	}
	if c.HTTP == c.Raft {
		return fmt.Errorf("http and raft are both %s: clients and nodes are served at different addresses", c.HTTP)
	}
	if err := c.validateListening(); err != nil {
		return err
	}
	if err := errors.Join(c.Security.validate(), c.validateExposure()); err != nil {
		return err
	}
	for _, origin := range c.CORSOrigins {
		if _, err := router.ParseOrigin(origin); err != nil {
			return fmt.Errorf("cors_origins: %w", err)
		}
	}
	if c.Bootstrap && len(c.Join) > 0 && !slices.Contains(c.Join, c.Raft) {
		return fmt.Errorf("bootstrap and join are both given, and join lacks this node's raft address %s: name all that begin the cluster together, the same at each; or leave one of the two out", c.Raft)
	}
	if c.JoinToken != "" && len(c.JoinToken) < minTokenLetters {
		return fmt.Errorf("join_token has %d letters: give at least %d that nobody can guess", len(c.JoinToken), minTokenLetters)
	}
	for _, addr := range c.Join {
		if err := checkAddress(addr); err != nil {
			return fmt.Errorf("join has %q: %w; write the raft address of a member, such as 127.0.0.1:7500", addr, err)
		}
	}
	if _, err := txlog.ProfileByName(c.Profile); err != nil {
		return err
	}
	if c.CacheBytes < 1<<20 {
		return fmt.Errorf("cache_bytes is %d: give at least 1 MiB (1048576)", c.CacheBytes)
	}
	if c.MemTableBytes < 4<<20 {
		return fmt.Errorf("memtable_bytes is %d: give at least 4 MiB (4194304)", c.MemTableBytes)
	}
	if c.ApplyCores < 1 || c.ApplyCores > maxGivenCores {
		return fmt.Errorf("apply_cores is %d: give how many cores may execute transactions of one group at a time, 1 to %d", c.ApplyCores, maxGivenCores)
	}
	if c.QueryBudget < 1 || c.QueryBudget > program.MaxQueryBudget {
		return fmt.Errorf("query_budget is %d: give how many times a transaction's budget a query may use, 1 to %d", c.QueryBudget, program.MaxQueryBudget)
	}
	if err := c.allow().Valid(); err != nil {
		return err
	}
	if err := c.validateBackups(); err != nil {
		return err
	}
	return c.validateChecks()
}

// listener is an address to listen at, and the setting that it comes from.
type listener struct{ setting, addr string }

func (l listener) flag() string { return "--" + strings.ReplaceAll(l.setting, "_", "-") }

func (c *Config) httpListener() listener {
	if c.HTTPListen != "" {
		return listener{"http_listen", c.HTTPListen}
	}
	return listener{"http", c.HTTP}
}

func (c *Config) raftListener() listener {
	if c.RaftListen != "" {
		return listener{"raft_listen", c.RaftListen}
	}
	return listener{"raft", c.Raft}
}

func (c *Config) validateListening() error {
	http, raft := c.httpListener(), c.raftListener()
	for _, l := range []listener{http, raft} {
		_, port, err := net.SplitHostPort(l.addr)
		if err == nil {
			_, err = net.LookupPort("tcp", port)
		}
		if err != nil || port == "" {
			return fmt.Errorf("%s is %q: write host:port, or :port for all addresses of this machine", l.setting, l.addr)
		}
	}
	host, _, _ := net.SplitHostPort(c.Raft)
	switch {
	case http.addr == raft.addr:
		return fmt.Errorf("%s and %s are both %s: clients and nodes are served at different addresses", http.setting, raft.setting, http.addr)
	case net.ParseIP(host).IsUnspecified():
		return fmt.Errorf("raft is %s, which other nodes can't connect to: give this machine's name or address, and set raft_listen to %[1]s", c.Raft)
	case c.ShutdownDelay < 0 || c.ShutdownDelay > maxShutdownDelay:
		return fmt.Errorf("shutdown_delay is %s: give 0 to %s, such as 5s", c.ShutdownDelay, maxShutdownDelay)
	}
	return nil
}

func (c *Config) validateBackups() error {
	switch {
	case c.BackupWhole < 0:
		return fmt.Errorf("backup.whole is %s: give after how long a backup is whole again, or 0 for always", c.BackupWhole)
	case c.BackupServer.Credentials != "" && c.BackupServer.MachineRole:
		return errors.New("backup.credentials and backup.machine_role are both given: leave one of them out")
	case c.BackupKeep < 0 || c.BackupMaxAge < 0:
		return fmt.Errorf("backup.keep is %d and backup.max_age %s: give how many backups stay and how old they may become, or 0 for any", c.BackupKeep, c.BackupMaxAge)
	case c.BackupDir == "":
		return nil
	}
	_, err := backups.New(c.backups("")) // it asks nobody
	return err
}

func (c *Config) allow() *tasks.Allow {
	return &tasks.Allow{Commands: c.Commands, Hosts: c.WebhookHosts}
}

func (c *Config) validateChecks() error {
	switch {
	case c.CheckEvery < minCheckEvery:
		return fmt.Errorf("check_every is %s: give at least %s, such as 10s", c.CheckEvery, minCheckEvery)
	case c.CheckRevisions == 0:
		return fmt.Errorf("check_revisions is 0: give at least 1, such as 250000")
	case c.ScrubEvery < 0 || c.ScrubEvery > 0 && c.ScrubEvery < minCheckEvery:
		return fmt.Errorf("scrub_every is %s: give at least %s, such as 24h, or 0 for never", c.ScrubEvery, minCheckEvery)
	case c.ScrubBytes < minScrubBytes:
		return fmt.Errorf("scrub_bytes is %d: give at least %d bytes a second", c.ScrubBytes, minScrubBytes)
	}
	return nil
}

func validName(name string) bool { return regexp.MustCompile(nameForm).MatchString(name) }

func checkAddress(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("it is no address")
	}
	if host == "" {
		return fmt.Errorf("it names no host, which other nodes need to reach this one")
	}
	if _, err := net.LookupPort("tcp", port); err != nil {
		return fmt.Errorf("%q is no port", port)
	}
	return nil
}

// raftProfile is what Profile names.
func (c *Config) raftProfile() (txlog.Profile, error) {
	p, err := txlog.ProfileByName(c.Profile)
	if c.electionTicks > 0 {
		p.ElectionTicks = c.electionTicks
	}
	return p, err
}
