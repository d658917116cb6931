package api

import (
	"time"

	"lockstep/router/tasks"
)

// NodeStatus is one node.
type NodeStatus struct {
	Name    string `json:"name"`
	Status  string `json:"status"`
	HTTP    string `json:"http"`
	Version string `json:"version"`
	// TimeZones is the release of tzdata that it uses for schedules.
	TimeZones string `json:"time_zones,omitempty"`
	NodeFacts
}

// RestartLabel has a node's progress while lockstep cluster restart is unfinished.
const RestartLabel = "lockstep.restart"

// NodeFacts are a node's reported and desired state.
type NodeFacts struct {
	// Reason explains the status, Code is its short form (package policy/supervision), and Since is
	// when the status changed.
	Reason string    `json:"reason,omitempty"`
	Code   string    `json:"code,omitempty"`
	Since  time.Time `json:"since,omitzero"`
	// HeartbeatAgeMillis is the time since the last heartbeat.
	HeartbeatAgeMillis int64             `json:"heartbeat_age_ms"`
	Labels             map[string]string `json:"labels,omitempty"`
	OS                 string            `json:"os,omitempty"`
	Arch               string            `json:"arch,omitempty"`
	UptimeSeconds      int64             `json:"uptime_seconds,omitempty"`
	// CPU, MemoryFree and DiskFree are fractions, or nil if unknown.
	CPU        *float64 `json:"cpu,omitempty"`
	MemoryFree *float64 `json:"memory_free,omitempty"`
	DiskFree   *float64 `json:"disk_free,omitempty"`
	// DiskWarning is the percentage of free space below which it wants a warning, or nil for the default.
	DiskWarning *int `json:"-"`
	// DiskLow means that the node lacks the disk space to accept writes.
	DiskLow bool `json:"disk_low,omitempty"`
	// ClockAheadMillis is how far its clock is ahead of the nodes' agreed time, or nil if unknown.
	ClockAheadMillis *int64 `json:"clock_ahead_ms,omitempty"`
	// Dedicated is the group that the node is reserved for, if any.
	Dedicated string `json:"dedicated,omitempty"`
	// Holds are the tasks that the node holds, as group/task.
	Holds []string `json:"holds,omitempty"`
	// Failing lists the held tasks that fail. A long list is truncated.
	Failing []TaskFailure `json:"failing,omitempty"`
	// Failures are the tasks that have recently failed on it. They are shown as troubles.
	Failures []tasks.Failure `json:"-"`
	// Certificate is nil without TLS.
	Certificate *CertificateStatus `json:"certificate,omitempty"`
}

// CertificateStatus reports when a node's certificate expires.
type CertificateStatus struct {
	Ends time.Time `json:"ends"`
	Soon bool      `json:"soon,omitempty"`
	// Rejected is why the node can't use the certificate files that are on its disk now.
	Rejected string `json:"rejected,omitempty"`
}

// NodeDetail describes a node.
type NodeDetail struct {
	Name string `json:"name"`
	ID   string `json:"id"`
	// Status is available, unavailable, draining or drained, or removed in the response to a
	// removal.
	Status  string            `json:"status"`
	HTTP    string            `json:"http"`
	Raft    string            `json:"raft"`
	Version string            `json:"version"`
	OS      string            `json:"os"`
	Arch    string            `json:"arch"`
	Labels  map[string]string `json:"labels,omitempty"`
	// Dedicated is the group that the node is reserved for.
	Dedicated string `json:"dedicated,omitempty"`
	// Evacuating means that its replicas are moving to other nodes, or to Successor if that is set.
	// Removing means that the node then leaves the cluster.
	Evacuating bool   `json:"evacuating,omitempty"`
	Removing   bool   `json:"removing,omitempty"`
	Successor  string `json:"successor,omitempty"`
	// Catalog is its role in the system group: leader, voter or follower.
	Catalog string `json:"catalog,omitempty"`
	// Primaries lists the groups that it leads, and Partitions those that it has a replica of.
	Primaries  []string `json:"primaries"`
	Partitions []string `json:"partitions"`
	// Blocked explains why draining makes no progress.
	Blocked []string `json:"blocked,omitempty"`
	// Misplaced describes the copies that its labels forbid. Only the answer to a change of labels has it.
	Misplaced []string `json:"misplaced,omitempty"`
	// Admitted lists the groups that excluded the node before that change, and no longer do.
	Admitted []string `json:"admitted,omitempty"`
}

// NodeChange changes a node. Nil fields stay unchanged.
type NodeChange struct {
	Dedicated *string `json:"dedicated"`
	// Labels override the configured labels. null removes an override.
	Labels map[string]*string `json:"labels"`
}

// TokenList lists the join tokens without their secrets.
type TokenList struct {
	// Required means that nodes need a token to join.
	Required bool          `json:"required"`
	Tokens   []TokenStatus `json:"tokens"`
}

// TokenStatus is one token, by its id.
type TokenStatus struct {
	ID      string     `json:"id"`
	Made    time.Time  `json:"made"`
	Expires *time.Time `json:"expires,omitempty"`
	Expired bool       `json:"expired,omitempty"`
}

// Token is a new join token. Its secret is shown only once.
type Token struct {
	Token string `json:"token"`
	TokenStatus
}
