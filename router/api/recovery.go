package api

import (
	"time"

	"lockstep/router/backups"
)

// BackupList lists backups and their locations.
type BackupList struct {
	// Cluster identifies this cluster in its backups.
	Cluster string         `json:"cluster"`
	Backups []BackupStatus `json:"backups"` // the newest first
	Places  []BackupPlace  `json:"places"`
	// Clusters has the backups of whole clusters, the newest first.
	Clusters []ClusterFolder `json:"clusters,omitempty"`
	// Missing are nodes that did not answer.
	Missing []string `json:"missing,omitempty"`
}

// BackupStatus is one backup, or the log between two.
type BackupStatus struct {
	backups.Backup
	Place string `json:"place"`
	Node  string `json:"node"` // a node that has it
}

// BackupPlace is a folder or a bucket in which nodes keep backups.
type BackupPlace struct {
	Place    string   `json:"place"`
	Nodes    []string `json:"nodes"`
	Encrypts bool     `json:"encrypts"`
	Error    string   `json:"error,omitempty"` // why it can't be listed
}

// BackupCheck describes a backup whose checksums are all correct.
type BackupCheck struct {
	Name         string    `json:"name"`
	Node         string    `json:"node"` // the node that read it
	Group        string    `json:"group"`
	Log          bool      `json:"log,omitempty"`
	From         uint64    `json:"from"` // revisions
	To           uint64    `json:"to"`
	Time         time.Time `json:"time"` // of the last revision
	Transactions uint64    `json:"transactions"`
}

// RestoreSpec describes a group to restore.
type RestoreSpec struct {
	GroupSpec // placed automatically if Nodes and Copies are unset
	// AtRevision and AtMillis are the last revision or time to restore. 0 means everything.
	AtRevision uint64
	AtMillis   int64
	// FewerCopies lowers Copies if the policies allow fewer nodes.
	FewerCopies bool
	// Bytes is the expected size, if positive.
	Bytes int64
	// By is who asked for it, for the record.
	By   string
	Wait time.Duration
	// WithSettings refuses a recording that lacks the group's settings and labels.
	WithSettings bool
	// DefaultSettings leaves out the settings and labels of the recorded group.
	DefaultSettings bool
	// OfCluster makes it a part of the cluster's restore. The group then continues the recorded one.
	OfCluster bool
	// NoHistory leaves out all that the recorded state has of the past.
	NoHistory bool
	// KeepSequences keeps the sequences from jumping.
	KeepSequences bool
	// NoSecrets refuses a recording whose push consumers name the nodes' secrets.
	NoSecrets bool
}

// Restored describes a restored group.
type Restored struct {
	GroupStatus
	// Recording names the recorded group. Restored and Time identify the last restored revision.
	// The new group's revisions continue at least a million higher.
	Recording string    `json:"recording"`
	Restored  uint64    `json:"restored_revision"`
	Time      time.Time `json:"restored_time"`
	// Transactions counts the replayed transactions, and Digests the verified digests.
	Transactions uint64 `json:"transactions"`
	Digests      uint64 `json:"digests"`
	Incarnation  uint64 `json:"incarnation"`
	// LeftOut names the recorded group's settings that the new one lacks, and "labels" if it had any.
	// SettingsUnknown means that the recording doesn't have them.
	LeftOut         []string `json:"settings_left_out,omitempty"`
	SettingsUnknown bool     `json:"settings_unknown,omitempty"`
	// Roles names the roles that reach the new group's data, besides the admins of the cluster. Other
	// callers get only their number, in HiddenRoles.
	Roles       []string `json:"roles,omitempty"`
	HiddenRoles int      `json:"hidden_roles,omitempty"`
	// History is that of the recorded state. The new group has all of it, unless NoHistory is set.
	History   *History `json:"history,omitempty"`
	NoHistory bool     `json:"no_history,omitempty"`
}

// RecoveryPlan is a proposed recovery for an operator to approve.
type RecoveryPlan struct {
	Group string `json:"group"`
	// Token identifies the plan. Sending it back executes the plan, unless the facts have changed.
	Token string `json:"token"`
	// Node has the replica to rebuild from: the reachable one that would win an election.
	Node string `json:"node"`
	// Revision is that replica's applied revision. Unapplied counts its later log entries, which
	// are applied first.
	Revision  uint64 `json:"revision"`
	Unapplied uint64 `json:"unapplied"`
	// Copies lists all replicas. Unavailable ones have their last known state.
	Copies []SurvivingCopy `json:"copies"`
	// MayBeLost lists revisions that only unavailable replicas are known to have.
	MayBeLost []LostRevisions `json:"may_be_lost"`
	// Saved is nil unless the cluster's backup is known to have the group's log. It needs format 9.
	Saved *SavedLog `json:"saved,omitempty"`
	// MayReviveAccess means that revoked tokens may work again, which the order must confirm.
	MayReviveAccess bool `json:"may_revive_access,omitempty"`
	// TakesChoices is false at a node before version 0.2.0, which knows only the token and by of an order.
	TakesChoices bool `json:"takes_choices,omitempty"`
	// Warnings are shown to the operator.
	Warnings []string `json:"warnings"`
}

// SurvivingCopy is a replica of a group without a majority.
type SurvivingCopy struct {
	Node string `json:"node"`
	// Status is available, unavailable, diverged, replaced (while its node was down, so it lacks
	// later updates) or none (it has no data).
	Status   string `json:"status"`
	Kind     string `json:"kind"`
	Revision uint64 `json:"revision"`
	// LastTerm and LastIndex identify its last log entry.
	LastTerm  uint64 `json:"last_term,omitempty"`
	LastIndex uint64 `json:"last_index,omitempty"`
	// LastHeard is the last contact with an unavailable replica.
	LastHeard *time.Time `json:"last_heard,omitempty"`
}

// LostRevisions are revisions on an unavailable replica.
type LostRevisions struct {
	Node string `json:"node"`
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// RecoveryOrder approves a plan.
type RecoveryOrder struct {
	Token string `json:"token"`
	// By is who decided, for the record.
	By string `json:"by,omitempty"`
	// Resume leaves schedules, delayed calls and push consumers running.
	Resume bool `json:"resume,omitempty"`
	// KeepSequences keeps the sequences from jumping.
	KeepSequences bool `json:"keep_sequences,omitempty"`
	// ReviveAccess confirms that revoked tokens may work again.
	ReviveAccess bool `json:"revive_access,omitempty"`
}

// RecoveryResult is a group that was rebuilt.
type RecoveryResult struct {
	Group string `json:"group"`
	// Status is recovered, or recovering.
	Status string `json:"status"`
	Node   string `json:"node"`
	// Incarnation counts how often the group was rebuilt: each skips a million revisions.
	Incarnation uint64 `json:"incarnation"`
	Revision    uint64 `json:"revision"`
}

// Recovered is the record of a recovery.
type Recovered struct {
	Time time.Time `json:"time"`
	By   string    `json:"by,omitempty"`
	// Node and Revision identify the replica that the group was rebuilt from.
	Node     string `json:"node"`
	Revision uint64 `json:"revision"`
	// Backup names the recording that the group was restored from. It is empty if the group was
	// rebuilt from a replica.
	Backup string `json:"backup,omitempty"`
	// NoHistory means that the restore or fork has left out the recording's history.
	NoHistory bool `json:"no_history,omitempty"`
	// Failover names the site that took over, if the recovery was part of a failover.
	Failover  string          `json:"failover,omitempty"`
	MayBeLost []LostRevisions `json:"may_be_lost,omitempty"`
}

// MaxByBytes limits the field By of a RecoveryOrder or a RestoreSpec.
const MaxByBytes = 200

// MaxExportFollow is how long a recording may follow new entries.
const MaxExportFollow = 24 * time.Hour
