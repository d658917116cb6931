package api

import (
	"context"
	"io"
	"slices"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// Precondition restricts a change to certain versions of a document. The zero value allows all.
type Precondition struct {
	Any     bool   // the document must exist (If-Match: *)
	None    bool   // it must not exist (If-None-Match: *)
	Version uint64 // it must have this version, unless 0 (If-Match: "12")
	// Others would do instead of Version (If-Match: "12", "15").
	Others []uint64
}

// Holds reports whether a document may be changed. version is 0 if it doesn't exist.
func (c Precondition) Holds(version uint64) bool {
	return !(c.Any && version == 0) && !(c.None && version != 0) && (c.Version == 0 || c.Version == version || slices.Contains(c.Others, version))
}

// PageOptions select the rows of a page.
type PageOptions struct {
	Index  string   // sort order; empty for the primary key
	Prefix []string // values of its leading columns, as text
	Limit  int      // maximum number of rows
	After  string   // cursor from the previous page, if any
}

// QueryOptions control how a query runs.
type QueryOptions struct {
	// Request is the id under which the query is listed if it aborts or is slow.
	Request []byte

	Limit   int    // if positive, the page size of the scan
	After   string // cursor from the previous page
	Explain bool
	// Poll is called regularly with the query's usage so far. Above program.CostLimit, the query
	// has exceeded a transaction's limit on cost, rows or steps. An error ends the query and is
	// returned.
	Poll func(used uint64) error
	// Compiled is called with the cost of compiling new steps, also if they are refused. It may be nil.
	Compiled func(cost uint64)
}

// QueryAnswer is the result of a query.
type QueryAnswer struct {
	Result value.Value
	Abort  *program.Abort // if set, there is no result
	Next   string         // cursor for the next page; empty at the end

	// Truncated names the steps whose scan ended at its own limit while its range had
	// more rows.
	Truncated []string

	Trace *program.Trace // only with Explain
	Cost  uint64         // usage, as reported to Poll
	Used  program.Usage
}

// ExportOptions select what to record.
type ExportOptions struct {
	// From is "start" for the group's whole history, "now" for the replica's current state, or ""
	// for the whole history if the log still has it.
	From string
	// Follow is how long to keep recording new entries.
	Follow time.Duration
	// WithoutSettings leaves out the group's settings, which programs before format 8 take for damage.
	WithoutSettings bool
}

// ChangesOptions select the content and the format of a change feed.
type ChangesOptions struct {
	Who    access.Who `json:"who"`
	From   uint64     `json:"from"`   // start after this revision
	Now    bool       `json:"now"`    // start at the current revision instead of From
	Follow bool       `json:"follow"` // keep sending new changes
	Events bool       `json:"events"` // Server-Sent Events instead of JSON lines
	// Tables and Topics filter row changes and messages. If only one of them is set, the other kind
	// is omitted entirely. Where is a condition on row changes.
	Tables []string `json:"tables,omitempty"`
	Topics []string `json:"topics,omitempty"`
	Where  string   `json:"where,omitempty"`
	// Layout describes the tables at the start and after each schema change, and leaves out messages.
	Layout bool `json:"layout,omitempty"`

	Topic *TopicRead `json:"topic,omitempty"`
}

// TopicRead makes a feed show a topic's stored messages instead of the group's changes.
type TopicRead struct {
	Name   string  `json:"name"`
	Offset *uint64 `json:"offset,omitempty"` // if set, it replaces the feed's From
	Limit  uint64  `json:"limit,omitempty"`  // 0 for all messages
}

// Recording is a started recording (see package recording) or change feed.
type Recording interface {
	// Write writes everything, in pieces that can be forwarded unchanged. It is called once. After
	// an error the recording is incomplete, and is marked so unless w failed.
	Write(ctx context.Context, w io.Writer) error
	// Close releases the recording's resources. It is idempotent.
	Close()
}
