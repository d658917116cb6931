package api

import (
	"strconv"
	"strings"
	"time"

	"lockstep/router/jobs"
)

// GroupSpec describes a group to create.
type GroupSpec struct {
	Name     string            `json:"name"`
	Nodes    []string          `json:"nodes,omitempty"`
	Copies   int               `json:"copies,omitempty"`
	Labels   map[string]string `json:"labels,omitempty"`
	Settings map[string]any    `json:"settings,omitempty"`
	// OverrulePolicy admits nodes that the policy for copy excludes. It never admits one without room.
	OverrulePolicy bool `json:"overrule_policy,omitempty"`
}

// GroupStatus is one group as this node sees it.
type GroupStatus struct {
	Name     string `json:"name"`
	Primary  string `json:"primary"` // a node's name; empty while there is none
	Revision uint64 `json:"revision"`
	// Pinned is the node that an operator has chosen as primary and not released.
	Pinned string `json:"pinned,omitempty"`
	// Incarnation counts how often the group was rebuilt from one of its replicas.
	Incarnation      uint64 `json:"incarnation,omitempty"`
	SchemaVersion    uint64 `json:"schema_version"`
	KeyWindowSeconds int64  `json:"key_window_seconds"`
	// TimeAheadMillis is how far the group's time is ahead of the nodes' clocks.
	TimeAheadMillis int64  `json:"time_ahead_ms,omitempty"`
	Durability      string `json:"durability,omitempty"`
	// Tolerates is how many arbitrary members can fail now without stopping updates, or
	// TakesNoUpdates.
	Tolerates int `json:"tolerates"`
	// Made is the number of replicas that the group was created with.
	Made int `json:"-"`
	// Held, if set, explains why the group accepts no changes and what to do.
	Held string `json:"held,omitempty"`
	// Fault is the transaction that replicas are stuck at, if any.
	Fault *GroupFault `json:"fault,omitempty"`
	// Full lists the replicas' nodes with nearly full disks, if there are enough of them to block
	// writes.
	Full         []string          `json:"full,omitempty"`
	Labels       map[string]string `json:"labels,omitempty"`
	Partitions   []PartitionStatus `json:"partitions"`
	SchemaChange *SchemaChange     `json:"schema_change,omitempty"`
	// Quota is nil if the group has none, or no primary.
	Quota *Quota `json:"quota,omitempty"`
	// BeginsAfter is above the revisions of the deleted groups that had this name, or 0.
	BeginsAfter uint64 `json:"begins_after,omitempty"`
	// Recoveries lists the group's recoveries, newest first.
	Recoveries []Recovered `json:"recoveries,omitempty"`
	GroupHealth
}

// TakesNoUpdates is the tolerance of a group that has no majority, no primary or no disk space, or
// is held.
const TakesNoUpdates = -1

// GroupHealth has a group's health and tasks.
type GroupHealth struct {
	Status string `json:"status,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Wanted is the node that the policies want as primary, if it isn't the current one. WantedWhy
	// explains the difference.
	Wanted    string `json:"wanted,omitempty"`
	WantedWhy string `json:"wanted_why,omitempty"`
	// Tasks lists a limited number of tasks that have or need a holder.
	Tasks []TaskBrief `json:"tasks,omitempty"`
	// FailedRuns has the last backup and verification, if they failed. They are shown as troubles.
	FailedRuns []jobs.Run `json:"-"`
	// TopicTroubles and TimerTroubles come from the primary. They are shown with the other troubles.
	TopicTroubles []Trouble `json:"-"`
	TimerTroubles []Trouble `json:"-"`
	// BrokenRoles come from the primary, and are shown only to callers that may read roles.
	BrokenRoles BrokenRoles `json:"-"`
	// Doubts come from the primary too. They are shown in one list for the cluster.
	Doubts `json:"-"`
}

// Health states of a group.
const (
	HealthAvailable = "available" // all replicas are available
	HealthDegraded  = "degraded"  // it works with too few replicas
	HealthNoPrimary = "no_primary"
	HealthNoQuorum  = "no_quorum" // no majority of replicas answers
	HealthHeld      = "held"      // replicas differ and no majority agrees, or they are stuck
)

// GroupFault is a transaction that triggers a bug. Affected replicas store later entries without
// executing them.
type GroupFault struct {
	ID       string   `json:"id"` // of the transaction; empty for other log entries
	Revision uint64   `json:"revision"`
	Reason   string   `json:"reason"`
	Nodes    []string `json:"nodes"` // nodes whose replicas are stuck
}

// PartitionStatus describes one replica of a group.
type PartitionStatus struct {
	Node     string `json:"node"`
	Role     string `json:"role"`
	Status   string `json:"status"`
	Revision uint64 `json:"revision"`
	Lag      uint64 `json:"lag"`
	// LagMillis is a standby's lag in time.
	LagMillis int64 `json:"lag_ms,omitempty"`
	// Kind is KindData, KindStandby or KindWitness.
	Kind string `json:"kind,omitempty"`
	// Votes means that the replica counts towards majorities: it has joined and wasn't replaced.
	Votes bool `json:"votes,omitempty"`
	// Leaving means that the replica is being removed and wiped.
	Leaving bool `json:"leaving,omitempty"`
	// Replaces is the node whose replica leaves once this one votes.
	Replaces string `json:"replaces,omitempty"`
	// Progress is set while the replica joins.
	Progress *Progress `json:"progress,omitempty"`
	// Reason explains why the replica is not available, if known.
	Reason string `json:"reason,omitempty"`
	// Divergence is the latest divergence on this node, including those of earlier replicas.
	Divergence *Divergence `json:"divergence,omitempty"`
}

// Progress shows how far a joining replica has caught up.
type Progress struct {
	// Revision is the replica's revision, and Of the primary's.
	Revision uint64 `json:"revision"`
	Of       uint64 `json:"of"`
	// ReceivedBytes is how much of the group's state has arrived. Revision moves once all has.
	ReceivedBytes int64 `json:"received_bytes,omitempty"`
}

// Divergence describes how a replica differed from the majority.
type Divergence struct {
	Found  time.Time `json:"found"`
	Kind   string    `json:"kind"` // the digest that showed it: running or content
	Reason string    `json:"reason"`
	// The replica was last known to be equal at EqualRevision (0 if unknown), and differed at
	// Revision.
	EqualRevision uint64 `json:"equal_revision"`
	Revision      uint64 `json:"revision"`
	Replica       uint64 `json:"replica"`  // replica id; the rebuilt replica gets a new one
	Evidence      string `json:"evidence"` // file on the node
}

// PartitionSpec describes a replica to add.
type PartitionSpec struct {
	Node string `json:"node"`
	// Replaces is the node whose replica leaves once this one votes.
	Replaces string `json:"replaces,omitempty"`
	// From is another group that the node leaves.
	From string `json:"from,omitempty"`
	// Kind is KindData or KindStandby. It defaults to that of the replaced replica, or else to KindData.
	Kind string `json:"kind,omitempty"`
	// OverrulePolicy is as in GroupSpec.
	OverrulePolicy bool `json:"overrule_policy,omitempty"`
}

// PartitionChange gives a replica its vote (KindData) or takes it (KindStandby).
type PartitionChange struct {
	Kind string `json:"kind"`
}

// Removal is the progress of removing replicas.
type Removal struct {
	Group string `json:"group"`
	Node  string `json:"node,omitempty"`
	// Status is removed, or removing.
	Status string `json:"status"`
	// Waiting lists the nodes that haven't wiped their replica. Unavailable nodes do so when they
	// return.
	Waiting []string `json:"waiting,omitempty"`
	// Lost says which writes of a deleted group the backup may lack.
	Lost string `json:"lost,omitempty"`
}

// LossConsent says whether a deletion may lose writes that the backup lacks.
type LossConsent struct {
	Drops Consent
	// UpTo is the last revision that may be lost. Nil means any.
	UpTo *uint64
}

// Handover is the result of a planned handover.
type Handover struct {
	GroupStatus
	// From is the previous primary.
	From string `json:"from"`
	// Changed is false if the node was already primary.
	Changed bool `json:"changed"`
	// PauseMillis is how long the group's transactions waited.
	PauseMillis float64 `json:"pause_ms"`
}

// VerifyReport compares a group's replicas at one revision.
type VerifyReport struct {
	Group      string         `json:"group"`
	Revision   uint64         `json:"revision"`
	Equal      bool           `json:"equal"`
	Partitions []VerifiedCopy `json:"partitions"`
}

// VerifiedCopy has one replica's digest, or the reason why it is missing.
type VerifiedCopy struct {
	Node     string `json:"node"`
	Revision uint64 `json:"revision"`
	Digest   string `json:"digest,omitempty"`
	Error    string `json:"error,omitempty"`
}

// BrokenRoles is what a group's primary reports about roles with rules that permit nothing there.
type BrokenRoles struct {
	Listed []BrokenRole `json:"listed,omitempty"`
	More   int          `json:"more,omitempty"` // counts the others

	// Edits are for the stored schema and the roles that work, but would be refused as new text.
	Edits     []NeededEdit `json:"edits,omitempty"`
	MoreEdits int          `json:"more_edits,omitempty"` // counts the other roles

	// SharedDefaults are the columns whose older rows have one value of a random default.
	SharedDefaults []string `json:"shared_defaults,omitempty"`
}

// NeededEdit has the first rule for new text that a group's schema or a role breaks.
type NeededEdit struct {
	Role    string `json:"role,omitempty"`    // empty for the schema
	Version uint64 `json:"version,omitempty"` // of the role
	Detail  string `json:"detail"`
	Others  int    `json:"others,omitempty"` // counts its other places
}

// BrokenRole has the first error of a role in a group.
type BrokenRole struct {
	Role    string `json:"role"`
	Version uint64 `json:"version"`
	Detail  string `json:"detail"`
	// OldLanguage means that a later language would accept more of the role.
	OldLanguage bool `json:"old_language,omitempty"`
}

// Kinds of replicas.
const (
	KindData    = "data"    // has data and a vote
	KindStandby = "standby" // has data and no vote; also its role once it has caught up
	KindWitness = "witness" // has a vote and no data
)

// maxGroupName limits group names, which appear in paths and metrics.
const maxGroupName = 63

// CheckGroupName refuses a name that no group may have.
func CheckGroupName(name string) *Problem {
	wrong := func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '_' }
	if name == "" || len(name) > maxGroupName || name[0] < 'a' || name[0] > 'z' || strings.ContainsFunc(name, wrong) {
		return Invalid("/name", "a group's name begins with a letter and has at most "+strconv.Itoa(maxGroupName)+" lower-case letters, digits, '-' and '_'")
	}
	return nil
}
