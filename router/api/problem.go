package api

import (
	"strconv"
	"time"

	"lockstep/engine/program"
	"lockstep/engine/value"
)

// Values of a problem's outcome field.
const (
	notApplied     = "not_applied"
	outcomeApplied = "applied"
	OutcomeUnknown = "unknown"
)

// Problem is a refusal, sent as application/problem+json (RFC 9457). The parts of a node
// return one as an error if they know the code.
type Problem struct {
	Code     string
	Detail   string
	ID       string // of the transaction
	Group    string
	Revision uint64
	Step     string                  // of an abort
	Errors   []program.PointerDetail // places in the input
	Reasons  []Unready               // of readyz
	Plan     *SchemaPlan             // for a schema that rows violate, or that would drop data
	Dropping *Dropping               // for a schema or a deletion that would drop data
	Broken   uint64                  // rows known to violate the schema
	Change   *SchemaChange           // the schema change in progress

	// The rest stays on the node that refused: a Problem travels between nodes as JSON.

	// The limit that was reached, and the caller that it belongs to.
	Limit, Caller string `json:"-"`
	MaxBytes      int    `json:"-"` // the value of the limit max_bytes

	RetryAfter time.Duration `json:"-"` // 0 if not set yet
	Heavy      bool          `json:"-"` // the queue of heavy queries was full

	// The closed window that refused the request, and when it opens (RFC 3339).
	WindowName, OpensAt string `json:"-"`

	Part *int `json:"-"` // index of the part that failed, in a transaction across groups

	Source []SourcePlace `json:"-"` // of an abort, outermost first

	Explained []byte `json:"-"` // trace of an aborted query, as JSON

	Receipts []string `json:"-"` // whose leases were lost
	Partial  bool     `json:"-"` // the rest of the request took effect

	Aborted bool `json:"-"` // Code comes from an abort, not from rules
	Unknown bool `json:"-"` // the outcome is unknown although rules says otherwise
}

// Dropping has details about a schema that would drop data.
type Dropping struct {
	// Schema is the version of the schema that it would replace, for If-Match.
	Schema uint64 `json:"schema"`
	// Revision is the group's current revision, which still has the data.
	Revision uint64 `json:"revision"`
	// LogFromStart means that the replica's log has the whole history, so lockstep group fork can
	// restore any revision.
	LogFromStart bool `json:"log_from_start"`
	// Kept means that lockstep schema restore can bring the data back for a day.
	Kept bool `json:"kept,omitempty"`
}

func (p *Problem) Error() string {
	if p.Detail == "" {
		return p.Code
	}
	return p.Code + ": " + p.Detail
}

// rule describes a problem code.
type rule struct {
	code      string
	status    int
	title     string
	retryable bool
	outcome   string
	temporary bool // Retry-After is sent
}

// rules is the only place that maps codes to HTTP statuses. It is read-only.
var rules = [...]rule{
	{"malformed", 400, "The request is malformed", false, notApplied, false},
	{"ambiguous", 400, "The request is ambiguous", false, notApplied, false},
	{"unauthenticated", 401, "The caller is not authenticated", false, notApplied, false},
	{"forbidden", 403, "Not allowed", false, notApplied, false},
	{"unknown_group", 404, "No such group", false, notApplied, false},
	{"unknown_procedure", 404, "No such procedure", false, notApplied, false},
	{"unknown_table", 404, "No such table", false, notApplied, false},
	{"unknown_topic", 404, "No such topic", false, notApplied, false},
	{"unknown_consumer", 404, "No such consumer", false, notApplied, false},
	{"unknown_schedule", 404, "No such schedule", false, notApplied, false},
	{"unknown_call", 404, "No such delayed call", false, notApplied, false},
	{"unknown_file", 404, "No such file", false, notApplied, false},
	{"unknown_transaction", 404, "No outcome of this transaction is known", false, OutcomeUnknown, false},
	{"unknown_revision", 404, "The group has no such revision", false, notApplied, false},
	{"not_found", 404, "Not found", false, notApplied, false},
	{"method_not_allowed", 405, "The method is not allowed here", false, notApplied, false},
	{"already_exists", 409, "It already exists with a different definition", false, notApplied, false},
	{"fenced", 409, "The task is held under another epoch", false, notApplied, false},
	{"row_held", 409, "A transaction across groups holds the rows", true, notApplied, true},
	{"contended", 409, "Other transactions kept changing what it read", false, notApplied, false},
	{"results_changed", 409, "What the function has seen has changed", false, notApplied, false},
	{"already_committed", 409, "The transaction has already committed", false, notApplied, false},
	{"lease_lost", 409, "The receipt is no longer valid", false, notApplied, false},
	{"topic_full", 409, "The topic is full", false, notApplied, false},
	{"group_full", 409, "The group has reached its quota", false, notApplied, false},
	{"quota_exceeded", 409, "The files would exceed their quota", false, notApplied, false},
	{"upload_conflict", 409, "The data doesn't continue the upload", false, notApplied, false},
	{"not_failed", 409, "There is nothing to retry", false, notApplied, false},
	{"schedule_not_ready", 409, "The schedule is paused or still running", false, notApplied, false},
	{"change_in_progress", 409, "Another change is under way", true, notApplied, false},
	{"drops_data", 409, "Data would be dropped", false, notApplied, false},
	{"breaks_dependants", 409, "The change would break what depends on the schema", false, notApplied, false},
	{"lifts_require", 409, "The change would end a require of a policy", false, notApplied, false},
	{"node_unavailable", 409, "The node does not answer", true, notApplied, false},
	{"node_draining", 409, "The node is draining or drained", false, notApplied, false},
	{"node_dedicated", 409, "The node is reserved for another group", false, notApplied, false},
	{"node_in_use", 409, "The node is in use", false, notApplied, false},
	{"in_doubt", 409, "A transaction across groups is unfinished", false, notApplied, false},
	{"quorum_present", 409, "The group has its majority", false, notApplied, false},
	{"no_copy", 409, "No copy of the group answers", false, notApplied, false},
	{"quorum_at_risk", 409, "The group would be left without a majority", false, notApplied, false},
	{"last_copy", 409, "It is the group's last copy", false, notApplied, false},
	{"too_few_nodes", 409, "There are too few nodes", false, notApplied, false},
	{"no_room", 409, "The node's disk has no room for the copy", false, notApplied, false},
	{"policy_forbids", 409, "A policy excludes the node", false, notApplied, false},
	{"compacted", 410, "The requested changes are no longer kept", false, notApplied, false},
	{"changed", 412, "It has changed since it was read", false, notApplied, false},
	{"too_large", 413, "The request is too large", false, notApplied, false},
	{"unsupported_encoding", 415, "The body's encoding is not supported", false, notApplied, false},
	{"range_not_satisfiable", 416, "The range is beyond the end", false, notApplied, false},
	{"checksum_mismatch", 422, "The content doesn't have the given hash", false, notApplied, false},
	{"invalid", 422, "The request is not valid", false, notApplied, false},
	{"idempotency_key_reused", 422, "The id was used with another document", false, notApplied, false},
	{"id_used", 422, "The id was used, and nothing ran now", false, OutcomeUnknown, false},
	{"id_expired", 422, "The generated id is out of date, and nothing ran now", false, OutcomeUnknown, false},
	{"message_id_used", 422, "A message's id was used, and nothing was appended now", false, notApplied, false},
	{"overloaded", 429, "Too many requests are waiting", true, notApplied, true},
	{"header_too_large", 431, "The request headers are too large", false, notApplied, false},
	{"internal", 500, "Internal server error", false, OutcomeUnknown, false},
	{"not_implemented", 501, "Not available in this version", false, notApplied, false},
	{"no_primary", 503, "The group has no primary at the moment", true, notApplied, true},
	{"no_quorum", 503, "No majority of the group answers", true, notApplied, true},
	{"unavailable", 503, "The node can't serve at the moment", true, notApplied, true},
	{"starting", 503, "The node is starting", true, notApplied, true},
	{"draining", 503, "The node is stopping", true, notApplied, true},
	{"diverged", 503, "Copies differ and no majority agrees", true, notApplied, true},
	{"held", 503, "The group is held", true, notApplied, true},
	{"behind", 503, "No copy could serve the read in time", true, notApplied, true},
	{"outcome_unknown", 504, "It was proposed, and its outcome is not known yet", true, OutcomeUnknown, false},
	{"deadline_exceeded", 504, "The deadline has passed", true, notApplied, false},
	{"disk_full", 507, "The disk is nearly full", true, notApplied, true},
}

// rule returns a problem's rule. An unknown code is an internal error.
func (p *Problem) rule() rule {
	if p.Aborted {
		return rule{"aborted", 409, "The transaction was aborted", false, notApplied, false}
	}
	for _, r := range rules {
		if r.code == p.Code {
			if p.Unknown {
				r.outcome = OutcomeUnknown
			} else if p.Partial {
				r.outcome = outcomeApplied
			}
			return r
		}
	}
	return rule{p.Code, 500, "Internal server error", false, OutcomeUnknown, false}
}

// Codes lists the codes that have a rule. Those of aborts are not among them.
func Codes() []string {
	codes := make([]string, len(rules))
	for i, r := range rules {
		codes[i] = r.code
	}
	return codes
}

// Type returns the code, or "aborted" for any abort. Users choose the codes of aborts, so there are
// too many of them for metrics and links.
func (p *Problem) Type() string { return p.rule().code }

// Status returns the HTTP status.
func (p *Problem) Status() int { return p.rule().status }

// Passing reports whether the problem passes by itself, so that its answer says when to retry.
func (p *Problem) Passing() bool { return p.rule().temporary }

// NotApplied reports whether the request has certainly had no effect.
func (p *Problem) NotApplied() bool { return p.rule().outcome == notApplied }

// Document returns the problem as one line of JSON.
func (p *Problem) Document() []byte { return p.AppendJSON(nil) }

// AppendJSON appends the document, on one line.
func (p *Problem) AppendJSON(dst []byte) []byte {
	r := p.rule()
	dst = append(append(append(dst, `{"type":"/problems/`...), r.code...), `","title":`...)
	dst = value.AppendJSONString(dst, r.title)
	dst = strconv.AppendInt(append(dst, `,"status":`...), int64(r.status), 10)
	if p.Detail != "" {
		dst = value.AppendJSONString(append(dst, `,"detail":`...), p.Detail)
	}
	dst = value.AppendJSONString(append(dst, `,"code":`...), p.Code)
	dst = append(append(append(dst, `,"outcome":"`...), r.outcome...), `","retryable":`...)
	dst = strconv.AppendBool(dst, r.retryable)
	if p.RetryAfter%time.Second > 0 {
		dst = strconv.AppendInt(append(dst, `,"retry_after_ms":`...), (p.RetryAfter + time.Millisecond - 1).Milliseconds(), 10)
	}
	if p.Limit != "" {
		dst = value.AppendJSONString(append(dst, `,"limit":`...), p.Limit)
		dst = value.AppendJSONString(append(dst, `,"caller":`...), p.Caller)
	}
	if p.MaxBytes > 0 {
		dst = strconv.AppendInt(append(dst, `,"max_bytes":`...), int64(p.MaxBytes), 10)
	}
	if p.OpensAt != "" {
		dst = value.AppendJSONString(append(dst, `,"opens_at":`...), p.OpensAt)
		dst = value.AppendJSONString(append(dst, `,"window":`...), p.WindowName)
	}
	if p.ID != "" {
		dst = value.AppendJSONString(append(dst, `,"id":`...), p.ID)
	}
	if p.Revision != 0 {
		dst = strconv.AppendUint(append(dst, `,"revision":`...), p.Revision, 10)
	}
	if p.Group != "" {
		dst = value.AppendJSONString(append(dst, `,"group":`...), p.Group)
	}
	if p.Part != nil {
		dst = strconv.AppendInt(append(dst, `,"part":`...), int64(*p.Part), 10)
	}
	if p.Step != "" {
		dst = value.AppendJSONString(append(dst, `,"step":`...), p.Step)
	}
	if len(p.Source) > 0 {
		source, _ := Marshal(p.Source) // it has only strings and numbers
		dst = append(append(dst, `,"source":`...), source...)
	}
	if p.Explained != nil {
		dst = append(append(dst, `,"explain":`...), p.Explained...)
	}
	if len(p.Errors) > 0 {
		dst = append(dst, `,"errors":[`...)
		for i, e := range p.Errors {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = value.AppendJSONString(append(dst, `{"pointer":`...), e.Pointer)
			dst = value.AppendJSONString(append(dst, `,"detail":`...), e.Detail)
			if e.Snippet != "" {
				dst = value.AppendJSONString(append(dst, `,"snippet":`...), e.Snippet)
			}
			dst = append(dst, '}')
		}
		dst = append(dst, ']')
	}
	if p.Broken > 0 {
		dst = strconv.AppendUint(append(dst, `,"rows_broken":`...), p.Broken, 10)
	}
	if p.Receipts != nil {
		dst = appendMember(dst, `,"receipts":`, p.Receipts)
	}
	if p.Plan != nil {
		dst = appendMember(dst, `,"plan":`, p.Plan)
	}
	if p.Dropping != nil {
		dst = appendMember(dst, `,"dropping":`, p.Dropping)
	}
	if p.Change != nil {
		dst = appendMember(dst, `,"schema_change":`, p.Change)
	}
	if len(p.Reasons) > 0 {
		dst = append(dst, `,"reasons":[`...)
		for i, u := range p.Reasons {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = value.AppendJSONString(append(dst, `{"code":`...), u.Code)
			if u.Group != "" {
				dst = value.AppendJSONString(append(dst, `,"group":`...), u.Group)
			}
			dst = value.AppendJSONString(append(dst, `,"detail":`...), u.Detail)
			dst = append(dst, '}')
		}
		dst = append(dst, ']')
	}
	return append(dst, '}')
}

// appendMember appends a member whose value is a plain structure.
func appendMember(dst []byte, name string, v any) []byte {
	raw, err := Marshal(v)
	if err != nil {
		return dst // unreachable for structs of strings and numbers
	}
	return append(append(dst, name...), raw...)
}

// ClosedWindow is the part of a Problem about a closed window. Nodes pass it on beside the
// Problem, whose JSON lacks it.
type ClosedWindow struct {
	Name, Opens string
	RetryAfter  time.Duration
}

// Window returns the window that has refused the request, if any.
func (p *Problem) Window() ClosedWindow { return ClosedWindow{p.WindowName, p.OpensAt, p.RetryAfter} }

// SetWindow restores what Window returned on another node.
func (p *Problem) SetWindow(w ClosedWindow) {
	p.WindowName, p.OpensAt, p.RetryAfter = w.Name, w.Opens, w.RetryAfter
}
