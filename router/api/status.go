package api

import "slices"

// SortTroubles puts the most severe troubles first, and otherwise keeps their order.
func SortTroubles(all []Trouble) {
	rank := []string{Critical, Warning, Notice}
	slices.SortStableFunc(all, func(a, b Trouble) int {
		return slices.Index(rank, a.Severity) - slices.Index(rank, b.Severity)
	})
}

// ClusterStatus answers GET /v1/status.
type ClusterStatus struct {
	Cluster string        `json:"cluster,omitempty"`
	Node    string        `json:"node,omitempty"` // the responding node
	Nodes   []NodeStatus  `json:"nodes"`
	Groups  []GroupStatus `json:"groups"`
	// Catalog is the status of the cluster's metadata: nodes, groups, settings and so on.
	Catalog CatalogStatus `json:"catalog,omitzero"`
	// Open means that other machines can reach the cluster and authentication is off.
	Open bool `json:"open,omitempty"`
	// Format is the cluster's storage format.
	Format FormatStatus `json:"format,omitzero"`
	// Latency is that of all nodes and groups together.
	Latency Latency `json:"latency,omitzero"`
	// Mirrors are the tasks that keep copies of groups in PostgreSQL.
	Mirrors []MirrorStatus `json:"mirrors,omitempty"`
	// Backup is missing unless a node backs up the whole cluster.
	Backup *ClusterBackup `json:"backup,omitempty"`
	// Moves are the first of those that GET /v1/moves lists. MovesPaused means that no automatic one begins.
	Moves       []Move `json:"moves,omitempty"`
	MovesPaused bool   `json:"moves_paused,omitempty"`
	// Troubles are sorted by severity, worst first.
	Troubles []Trouble `json:"troubles,omitempty"`
	// InDoubt has the oldest transactions in doubt of each group.
	InDoubt []InDoubt `json:"in_doubt,omitempty"`
}

// CatalogStatus is the health of the cluster's catalog.
type CatalogStatus struct {
	Status string `json:"status"` // available, or no_quorum
	Reason string `json:"reason,omitempty"`
	// Voters are the nodes that vote on it, and Away those of them that do not answer.
	Voters []string `json:"voters,omitempty"`
	Away   []string `json:"away,omitempty"`
	// Incarnation counts how often the catalog was rebuilt from one replica. Recoveries has the
	// details.
	Incarnation uint64      `json:"incarnation,omitempty"`
	Recoveries  []Recovered `json:"recoveries,omitempty"`
}

// FormatStatus describes the format of the cluster's logs and data. Versions that don't support it
// can't be part of the cluster.
type FormatStatus struct {
	Version uint32 `json:"version"`
	// Newest is the latest format that all nodes are known to support.
	Newest uint32 `json:"newest"`
	// OfNode is the latest format of the node that answers, if that is later than Newest. Nodes before version 0.2.0 leave it out.
	OfNode uint32 `json:"of_node,omitempty"`
	// Pending lists the groups that still write an older format.
	Pending []string `json:"pending,omitempty"`
	// Language is the language version of new groups. OldLanguages lists the groups with an earlier one.
	Language     uint32          `json:"language,omitempty"`
	OldLanguages []GroupLanguage `json:"old_languages,omitempty"`
}

// GroupLanguage is the language version of a group.
type GroupLanguage struct {
	Group    string `json:"group"`
	Language uint32 `json:"language"`
}

// Unready is a reason why a node is not ready.
type Unready struct {
	Code   string `json:"code"` // starting, draining, no_primary …
	Group  string `json:"group,omitempty"`
	Detail string `json:"detail"`
}

// Trouble is something that is wrong, what it affects, and what to do (patent,
// paragraph 39: find a failure's scope and the recovery procedure).
type Trouble struct {
	Severity string `json:"severity"` // critical: something is refused; warning; notice
	Node     string `json:"node,omitempty"`
	Group    string `json:"group,omitempty"`
	What     string `json:"what"`
	Affects  string `json:"affects,omitempty"`
	Do       string `json:"do,omitempty"`
	Output   string `json:"output,omitempty"` // last lines of a failed task
}

// Severities of a Trouble.
const (
	Critical = "critical"
	Warning  = "warning"
	Notice   = "notice"
)
