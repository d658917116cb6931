package timing

import "time"

// Timeouts.
const (
	// DefaultWait limits a request that has no deadline.
	DefaultWait = 30 * time.Second
	// StatusWait limits asking a peer for its status.
	StatusWait = time.Second
	// CatalogWait limits a transaction on the catalog.
	CatalogWait = 10 * time.Second
	// CatchUpWait limits how long a read waits for the changes that were acknowledged before it.
	CatchUpWait = time.Second
	// AssignWait limits ordering one assignment.
	AssignWait = 5 * time.Second
	// AnnounceWait limits announcing a handover to the next primary, or a stop to all nodes.
	AnnounceWait = 250 * time.Millisecond
	// PropagateWait limits how long a change of access waits for all groups. It allows for several
	// elections.
	PropagateWait = 5 * time.Second
	// AskWait limits one request for digests or members.
	AskWait = 5 * time.Second
	// StopWait limits each step of stopping a replica.
	StopWait = 5 * time.Second
	// MajorityWait is how long a group has to show that it has a majority. It allows for many
	// elections.
	MajorityWait = 2 * time.Second
	// MembersWait limits one round of membership changes.
	MembersWait = 10 * time.Second
	// CatalogPatience is how long a starting node waits for the current catalog before it opens its
	// replicas, which may have been replaced. If the catalog has no majority, the node continues with
	// what it has.
	CatalogPatience = 5 * time.Second
)

// Intervals.
const (
	// Poll is how often a waiting loop checks its condition. Joining a group takes about as long.
	Poll = 50 * time.Millisecond
	// StaleAfter is how long a peer may be silent before it counts as unavailable.
	StaleAfter = 2 * time.Second
	// MinCheckEvery keeps checkpoints from filling the log.
	MinCheckEvery = 100 * time.Millisecond
	// WANLease is how long a command keeps running without contact to a majority in the wan profile,
	// whose elections take fifteen times as long.
	WANLease = 10 * time.Second
)

// Counts.
const (
	// RunsKept is how many runs the catalog keeps per job and group.
	RunsKept = 32
	// ReadyLag is how many revisions a ready replica may be behind: less than a second under load.
	ReadyLag = 20_000
)
