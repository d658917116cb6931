package catalog

import (
	_ "embed"
	"time"

	"lockstep/txlog"
)

// Schema is the built-in schema of the system group.
//
//go:embed catalog.yaml
var Schema []byte

// SchemaVersion counts the changes of Schema. The leader of the system group installs its own
// schema if that is newer. The counter VersionCounter has the installed version.
const (
	SchemaVersion    = 18
	LifecycleVersion = 8  // added draining, leaving and join tokens
	AuditVersion     = 10 // added the audit log
	RateVersion      = 11 // added rate limits
	LimitsVersion    = 12 // added the other limits for callers
	SessionsVersion  = 13 // added the keys of session tokens
	RolloutsVersion  = 14 // added the rollouts of tasks
	StandbyVersion   = 15 // added copies without a vote, and sites
	FunctionsVersion = 16 // added the functions of roles before format 8
	RestoreVersion   = 17 // added the restore of a cluster
	MovesVersion     = 18 // added automatic moves of copies
	VersionCounter   = "catalog_schema"
)

// The system group holds the catalog. It has shard 1 until it is first recovered.
const (
	SystemGroup = "system"
	SystemShard = 1
)

// Catalog says what should exist, at one revision of the system group. It is read-only.
type Catalog struct {
	Revision uint64
	// Incarnation counts the catalog's recoveries. Shard is the shard that it was read from, or 0 if
	// that doesn't matter.
	Incarnation, Shard uint64
	Version            int64  // the installed SchemaVersion
	Format             uint32 // the format that the cluster writes
	Nodes              []Node // sorted by name
	Groups             []Group
	AllReplicas        []Replica
	Tasks              []Task                  // applications' tasks, sorted by name
	Policies           []Policy                // users' policies, sorted by name
	Removed            map[txlog.NodeID]string // the names of removed nodes
	Recoveries         []Recovery
	Sites              Sites
	Restore            Restore
	Moves              Moves

	// The join tokens, whether one is required, and whether that was ever set.
	Tokens                      []JoinToken
	TokenRequired, TokenDecided bool

	index   index
	callers callerRows
	// KeptAtMost has, by former shard, the last revision that its rebuild has kept. It is missing until the source has recorded it.
	KeptAtMost map[uint64]uint64
	// RemovedData has what removed nodes had set aside.
	RemovedData map[RemovedData]RemovedDataState

	reached map[string]Progress // by the names of deleted groups; see names.go
	// deletedAt has the values of DeletedCounter, by shard.
	deletedAt map[uint64]time.Time
	// traces, erasures and unfinishedErasures are by the names of deleted groups.
	traces                       map[string][]Trace
	erasures, unfinishedErasures map[string]Erasure

	marks map[string]uint64 // by the names of groups; see StandbyMark

	pins map[string]txlog.NodeID // by the names of groups; see pins.go
	// Overruled has the verdicts of policies that operators have overruled; see overruled.go.
	Overruled    map[Place]int64
	Reservations []Reservation
}
