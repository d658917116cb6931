package client

import (
	"context"
	stdjson "encoding/json"
	"net/http"
	"time"
)

// CallStatistics says what a group's procedures and SQL statements have used on all its nodes. Times
// are those of the execution, without the waits for the log and the network.
type CallStatistics struct {
	Group   string       `json:"group"`
	Nodes   []CallsNode  `json:"nodes"`
	Calls   []CallTotals `json:"calls"`   // the highest total time first
	Aborts  []RecentCall `json:"aborts"`  // newest first
	Slow    []RecentCall `json:"slow"`    // newest first
	Evicted uint64       `json:"evicted"` // how many names were merged into "(other)"

	Raw stdjson.RawMessage `json:"-"`
}

// CallsNode is a node with a copy of the group. If it has an Error, its calls are missing.
type CallsNode struct {
	Node  string    `json:"node"`
	Since time.Time `json:"since,omitzero"` // its copy was opened, or the statistics were reset
	Error string    `json:"error,omitempty"`
}

// CallTotals sums the calls of one procedure or SQL statement.
type CallTotals struct {
	Kind        string            `json:"kind"`                // transaction, query or sql
	Name        string            `json:"name"`                // a procedure, a statement's hash, "(steps)", "(import)", "(execute)" or "(other)"
	Statement   string            `json:"statement,omitempty"` // without its values
	Calls       uint64            `json:"calls"`
	Aborts      map[string]uint64 `json:"aborts"` // by code; "contended" counts the conflicts of a statement
	TotalMillis float64           `json:"total_ms"`
	MeanMillis  float64           `json:"mean_ms"`
	P99Millis   float64           `json:"p99_ms"` // an estimate
	MaxMillis   float64           `json:"max_ms"`
	RowsRead    uint64            `json:"rows_read"`
	Budget      float64           `json:"budget"` // the highest share of a limit that one call has used, from 0 to 1
}

// RecentCall is a call that aborted or was slow. What the caller may not see is "(hidden)".
type RecentCall struct {
	Time     time.Time     `json:"time"`
	Node     string        `json:"node"`
	Kind     string        `json:"kind"`
	Name     string        `json:"name"`
	ID       string        `json:"id,omitempty"` // of the transaction, the delayed call, or the request of a read
	Caller   string        `json:"caller,omitempty"`
	Revision uint64        `json:"revision"`
	Schema   uint64        `json:"schema_version"`
	Millis   float64       `json:"time_ms"`
	RowsRead uint64        `json:"rows_read"`
	Budget   float64       `json:"budget"`
	Code     string        `json:"code,omitempty"`
	Step     string        `json:"step,omitempty"`
	Message  string        `json:"message,omitempty"`
	Source   []SourcePlace `json:"source,omitempty"` // outermost first; none after the schema has changed
}

// CallStatistics returns the statistics of a group's calls. It needs a built-in role in the group.
func (c *Client) CallStatistics(ctx context.Context, group string) (s CallStatistics, err error) {
	s.Raw, err = c.topicCall(ctx, &call{method: http.MethodGet, path: groupPath(group, "calls")}, &s)
	return s, err
}

// ResetCallStatistics starts the statistics anew, and returns them as they were. A node with an Error
// may have kept its own. It needs the role operator.
func (c *Client) ResetCallStatistics(ctx context.Context, group string) (s CallStatistics, err error) {
	s.Raw, err = c.topicCall(ctx, &call{method: http.MethodDelete, path: groupPath(group, "calls"), write: true}, &s)
	return s, err
}
