package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

// Outcome is the recorded outcome of a transaction. Unmarshal reads its Result.
type Outcome struct {
	ID       string          `json:"id"`
	Group    string          `json:"group"`
	Revision uint64          `json:"revision"`
	Status   string          `json:"status"` // committed, aborted, or pending while it is being ordered
	Time     time.Time       `json:"time,omitzero"`
	Result   json.RawMessage `json:"result,omitempty"`
	Code     string          `json:"code,omitempty"`
	Message  string          `json:"message,omitempty"`
	Step     string          `json:"step,omitempty"`
	Source   []SourcePlace   `json:"source,omitempty"` // of an abort in a stream, outermost first

	// These belong to transactions across groups, whose Status may also be preparing or prepared.
	Parts   []PartOutcome `json:"parts,omitempty"`
	Part    *int          `json:"part,omitempty"`   // index of the part that aborted
	Expires time.Time     `json:"expires,omitzero"` // end of the hold
	// Warnings say where "with" has computed with text. The answer to a retry may lack them.
	Warnings []string `json:"warnings,omitempty"`

	// Raw is the document as it was received.
	Raw json.RawMessage `json:"-"`
}

// Committed reports whether the transaction took effect.
func (o *Outcome) Committed() bool { return o.Status == "committed" }

// Result is the answer to a query. Unmarshal reads its Result.
type Result struct {
	Revision uint64          `json:"revision"`
	Result   json.RawMessage `json:"result"`
	Next     string          `json:"next,omitempty"` // for QueryOptions.After; empty on the last page
	Explain  *Explanation    `json:"explain,omitempty"`

	// Truncated names the steps whose scan ended at its own limit although more rows matched.
	// Counts and sums of these steps are incomplete.
	Truncated []string `json:"truncated,omitempty"`

	Raw json.RawMessage `json:"-"`
}

// Explanation describes how a query was executed.
type Explanation struct {
	Steps     []ExplainedStep `json:"steps"` // in the order of the document
	Executed  int             `json:"steps_executed"`
	RowsRead  int             `json:"rows_read"`
	RowsLimit int             `json:"rows_limit"`
	Cost      uint64          `json:"cost"`
	CostLimit uint64          `json:"cost_limit"`
	Millis    float64         `json:"time_ms"`
}

// ExplainedStep is the total of all executions of one step. It includes the steps within it.
type ExplainedStep struct {
	Step     string   `json:"step"`
	Kind     string   `json:"kind"`
	Table    string   `json:"table,omitempty"`
	Access   string   `json:"access,omitempty"` // key, key range, index or full
	Index    string   `json:"index,omitempty"`
	By       []string `json:"by,omitempty"` // columns that are used to find rows
	Where    string   `json:"where,omitempty"`
	Runs     int      `json:"runs"`
	RowsRead int      `json:"rows_read"`
	Returned *int     `json:"rows_returned,omitempty"` // rows of a scan that matched
	Cost     uint64   `json:"cost"`
	Hint     string   `json:"hint,omitempty"` // how the step could read fewer rows
}

// Page is a page of a table's rows, in the order of the key or of an index. Unmarshal reads each
// row.
type Page struct {
	Revision uint64            `json:"revision"`
	Rows     []json.RawMessage `json:"rows"`
	Next     string            `json:"next,omitempty"` // for PageOptions.After; empty on the last page

	Raw json.RawMessage `json:"-"`
}

// Schema is a group's schema document.
type Schema struct {
	Document    []byte // as the server sent it
	ContentType string
	ETag        string // the schema's version, for SchemaOptions.IfMatch
}

// Status is the state of the cluster.
type Status struct {
	Nodes   []NodeStatus  `json:"nodes"`
	Groups  []GroupStatus `json:"groups"`
	Catalog CatalogStatus `json:"catalog"`
	// Troubles are the current problems, the most severe first.
	Troubles []Trouble `json:"troubles"`
	InDoubt  []InDoubt `json:"in_doubt,omitempty"`
	// Backup is nil unless a node backs up the whole cluster.
	Backup *ClusterBackup `json:"backup,omitempty"`
	// Moves are the first of those that Client.Moves lists.
	Moves []Move `json:"moves,omitempty"`

	Raw json.RawMessage `json:"-"`
}

// CatalogStatus is the state of the catalog, which has the cluster's nodes, groups, policies and
// tasks.
type CatalogStatus struct {
	Status string `json:"status"` // available or no_quorum
	Reason string `json:"reason"`
}

// NodeStatus is the state of a node, as the answering node sees it.
type NodeStatus struct {
	Name    string `json:"name"`
	Status  string `json:"status"`
	HTTP    string `json:"http"`
	Version string `json:"version"`
	// TimeZones is the release of tzdata that it uses for schedules.
	TimeZones string `json:"time_zones"`
	// Reason is the reason for Status.
	Reason string `json:"reason"`
	// CPU, MemoryFree and DiskFree are between 0 and 1; nil while they aren't known.
	CPU        *float64 `json:"cpu"`
	MemoryFree *float64 `json:"memory_free"`
	DiskFree   *float64 `json:"disk_free"`
	DiskLow    bool     `json:"disk_low"`  // the disk is nearly full
	Dedicated  string   `json:"dedicated"` // the only group that may have copies here; empty: any
	Holds      []string `json:"holds"`     // tasks, as group/task
}

// Trouble is a problem, what it affects, and what to do.
type Trouble struct {
	Severity string `json:"severity"` // critical, warning or notice
	Node     string `json:"node"`
	Group    string `json:"group"`
	What     string `json:"what"`
	Affects  string `json:"affects"`
	Do       string `json:"do"`
	Output   string `json:"output,omitempty"` // last lines of a failed task; only for operators
}

// AcceptsWrites reports whether the group accepts updates at present.
func (g *GroupStatus) AcceptsWrites() bool {
	if g.Tolerates != nil {
		return *g.Tolerates >= 0
	}
	return g.Held == "" && (g.Status == "available" || g.Status == "degraded")
}

// TaskBrief is the holder of a group's task.
type TaskBrief struct {
	Task   string    `json:"task"`
	Holder string    `json:"holder"` // empty: none
	Epoch  uint64    `json:"epoch"`
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"`
	Why    string    `json:"why"`
}

// GroupStatus is the state of a group, as the answering node sees it.
type GroupStatus struct {
	Name       string `json:"name"`
	Primary    string `json:"primary"`
	Revision   uint64 `json:"revision"`
	Held       string `json:"held"`                 // why the group accepts no changes, and what to do; empty: it accepts them
	Durability string `json:"durability,omitempty"` // number of copies, if there are fewer than the group should have
	// Tolerates is how many members, whichever they are, can fail now without stopping updates; -1:
	// updates have already stopped; nil: the server has an older version.
	Tolerates  *int              `json:"tolerates,omitempty"`
	Partitions []PartitionStatus `json:"partitions"`
	Status     string            `json:"status"` // available, degraded, no_primary, no_quorum or held
	Reason     string            `json:"reason"`
	Wanted     string            `json:"wanted"`           // the primary that the policies want, if it is another node
	Pinned     string            `json:"pinned,omitempty"` // the primary that an operator has chosen and not released
	Tasks      []TaskBrief       `json:"tasks"`

	SchemaChange *SchemaChange `json:"schema_change,omitempty"` // nil: none is in progress
	Quota        *Quota        `json:"quota,omitempty"`         // nil: the group has none, or no primary
}

// SchemaChange is a schema change in progress.
type SchemaChange struct {
	Change    uint64 `json:"change"`  // its number in the group
	Version   uint64 `json:"version"` // of the schema that is current meanwhile
	State     string `json:"state"`   // building, built or failed
	Started   string `json:"started"` // RFC 3339
	RowsDone  uint64 `json:"rows_done"`
	RowsTotal uint64 `json:"rows_total,omitempty"` // approximate; 0 while they are being counted
}

// String describes the progress.
func (c *SchemaChange) String() string {
	if c.RowsTotal == 0 {
		return fmt.Sprintf("%s, %d rows looked at", c.State, c.RowsDone)
	}
	return fmt.Sprintf("%s, %d of about %d rows looked at", c.State, c.RowsDone, c.RowsTotal)
}

// PartitionStatus is one copy of a group.
type PartitionStatus struct {
	Node     string `json:"node"`
	Role     string `json:"role"`
	Status   string `json:"status"`
	Revision uint64 `json:"revision"`
	Lag      uint64 `json:"lag"` // revisions behind the primary
	Reason   string `json:"reason"`
	Kind     string `json:"kind"`     // data, standby (no vote) or witness (no data)
	Leaving  bool   `json:"leaving"`  // it is being removed from its group
	Replaces string `json:"replaces"` // the node whose copy is removed when this one votes
	// Votes means that it counts towards majorities now. Kind only says whether it is meant to.
	Votes bool `json:"votes"`
	// LagMillis is a standby's lag in time.
	LagMillis int64 `json:"lag_ms"`
	// Progress is the progress of a copy that is joining; nil for others.
	Progress *Progress `json:"progress"`
	// Divergence is the last divergence of a copy on this node.
	Divergence *Divergence `json:"divergence"`
}

// Divergence describes how a copy differed from the majority.
type Divergence struct {
	Found         time.Time `json:"found"`
	Kind          string    `json:"kind"`
	Reason        string    `json:"reason"`
	EqualRevision uint64    `json:"equal_revision"`
	Revision      uint64    `json:"revision"`
	Replica       uint64    `json:"replica"`
	Evidence      string    `json:"evidence"`
}

// Verification is a comparison of a group's copies at one revision.
type Verification struct {
	Group      string              `json:"group"`
	Revision   uint64              `json:"revision"`
	Equal      bool                `json:"equal"`
	Partitions []VerifiedPartition `json:"partitions"`

	Raw json.RawMessage `json:"-"`
}

// VerifiedPartition has a copy's digest, or why there is none.
type VerifiedPartition struct {
	Node     string `json:"node"`
	Revision uint64 `json:"revision"`
	Digest   string `json:"digest,omitempty"`
	Error    string `json:"error,omitempty"`
}

// Differ reports whether two of the copies that could be compared are different.
func (v *Verification) Differ() bool {
	first := ""
	for _, p := range v.Partitions {
		if first == "" {
			first = p.Digest
		}
		if p.Digest != "" && p.Digest != first {
			return true
		}
	}
	return false
}

// Complete reports whether every copy could be compared.
func (v *Verification) Complete() bool {
	for _, p := range v.Partitions {
		if p.Error != "" {
			return false
		}
	}
	return true
}

// Group is a group to be created.
type Group struct {
	Name   string            `json:"name"`
	Nodes  []string          `json:"nodes,omitempty"`  // nodes that get its copies, or
	Copies int               `json:"copies,omitempty"` // number of copies, on nodes that Lockstep chooses
	Labels map[string]string `json:"labels,omitempty"`
	// Settings are the group's settings, such as last_copy and replace_after.
	Settings map[string]any `json:"settings,omitempty"`
	// OverrulePolicy admits nodes that the policy for copy excludes. The audit log records it.
	OverrulePolicy bool `json:"overrule_policy,omitempty"`
}

// decode decodes the body of an answer into v.
func (a *answer) decode(v any) error {
	if err := json.Unmarshal(a.body, v); err != nil {
		return fmt.Errorf("%s answered %d with what this client can't read: %w: %s", a.server, a.status, err, excerpt(a.body))
	}
	return nil
}

// revision returns the Lockstep-Revision header, 0 if there is none.
func revision(h http.Header) uint64 {
	n, err := strconv.ParseUint(h.Get("Lockstep-Revision"), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// doBody sends a request and returns the body of its answer.
func (c *Client) doBody(ctx context.Context, r *call) ([]byte, error) {
	a, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	return a.body, nil
}
