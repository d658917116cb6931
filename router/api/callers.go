package api

import (
	"encoding/json"
	"fmt"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/router/callers"
)

// CallerSpec describes a token to create.
type CallerSpec struct {
	Name  string   `json:"name"`
	Roles []string `json:"roles"`
	// Expires is the lifetime, such as 90d, 12h or 30m. Empty means unlimited.
	Expires string `json:"expires"`
	// Certificate registers client certificates with this name instead of creating a token.
	Certificate bool `json:"certificate"`
	callers.Limits
}

// LimitsChange changes the limits that are not nil. 0 removes a limit.
type LimitsChange struct {
	Rate        *int `json:"rate"`
	Concurrency *int `json:"concurrency"`
	MaxBytes    *int `json:"max_bytes"`
	Cost        *int `json:"cost"`
}

// Over returns l with the change applied.
func (c LimitsChange) Over(l callers.Limits) callers.Limits {
	for _, f := range [...]struct{ to, from *int }{{&l.Rate, c.Rate}, {&l.Concurrency, c.Concurrency}, {&l.MaxBytes, c.MaxBytes}, {&l.Cost, c.Cost}} {
		if f.from != nil {
			*f.to = *f.from
		}
	}
	return l
}

// NewCaller is a new token. Its secret is shown only once.
type NewCaller struct {
	Token string `json:"token,omitempty"`
	CallerStatus
	CallersResult
}

// CallerStatus describes a token without its secret.
type CallerStatus struct {
	ID          string     `json:"id"`
	Name        string     `json:"name"`
	Roles       []string   `json:"roles"`
	Certificate bool       `json:"certificate,omitempty"`
	Made        time.Time  `json:"made"`
	Expires     *time.Time `json:"expires,omitempty"`
	Expired     bool       `json:"expired,omitempty"`
	callers.Limits
}

// StatusOf describes a token without its secret.
func StatusOf(t *callers.Token, now time.Time) CallerStatus {
	s := CallerStatus{ID: t.ID, Name: t.Name, Certificate: t.Hash == "", Limits: t.Limits, Made: t.Made, Expired: t.Expired(now), Roles: []string{}}
	for _, g := range t.Grants {
		s.Roles = append(s.Roles, g.String())
	}
	if t.Expires != 0 {
		at := time.UnixMilli(t.Expires).UTC()
		s.Expires = &at
	}
	return s
}

// RolePut is a request to store a role.
type RolePut struct {
	Name     string // must match the document
	Document []byte // YAML or JSON, as the client sent it
	Only     Precondition
	DryRun   bool // only check
	Rebind   bool // its names get their present meaning
}

// RoleResult is the result of a RolePut.
type RoleResult struct {
	Role    string `json:"role"`
	Version uint64 `json:"version"`
	Created bool   `json:"created"`
	Changed bool   `json:"changed"`
	DryRun  bool   `json:"dry_run"`
	// BoundMillis is the time from which the names of an existing role have their meaning. Only a dry run tells it.
	BoundMillis int64 `json:"bound_ms,omitempty"`
	// Unchecked lists the role's groups that have no schema, or whose copies don't answer. Their conditions are
	// compiled on first use.
	Unchecked []string        `json:"unchecked,omitempty"`
	Document  json.RawMessage `json:"document"`
	// Warnings say where a schema lets the role's holders do more than its rules suggest.
	Warnings []string `json:"warnings,omitempty"`
	CallersResult
}

// CallersResult is the result of a change to access rights.
type CallersResult struct {
	Status string `json:"status"`
	// Pending lists the groups whose logs don't have the change yet. Until they do, only the
	// routers enforce it.
	Pending []string `json:"pending,omitempty"`
}

// SessionSpec is a request for a session token.
type SessionSpec struct {
	Role    string `json:"role"`              // required
	Expires string `json:"expires,omitempty"` // a duration

	User    *string          `json:"user,omitempty"`
	Claims  *json.RawMessage `json:"claims,omitempty"` // an object
	Limits  *UserLimits      `json:"limits,omitempty"`
	Inspect bool             `json:"inspect,omitempty"` // an admin only reads and makes dry runs as the user
}

// UserLimits are limits of one user at each node. They count like those of a token, and 0 means none.
type UserLimits struct {
	Rate        int `json:"rate,omitempty"`
	Concurrency int `json:"concurrency,omitempty"`
	Cost        int `json:"cost,omitempty"`
}

// Session is a short-lived token that stands for a caller.
type Session struct {
	Token   string    `json:"token"`
	Caller  string    `json:"caller"`
	Role    string    `json:"role,omitempty"`
	Expires time.Time `json:"expires"`
	User    string    `json:"user,omitempty"`
}

// Action is an administrative request in the audit log.
type Action struct {
	Number int64     `json:"number"`
	Time   time.Time `json:"time"`
	Caller string    `json:"caller"` // empty if anonymous
	Token  string    `json:"token,omitempty"`
	From   string    `json:"from"` // the client's address
	Node   string    `json:"node"` // the node that got the request
	Action string    `json:"action"`
	Group  string    `json:"group,omitempty"`
	Target string    `json:"target,omitempty"`
	// Status is the HTTP status, or 0 if the node stopped before it responded.
	Status  int    `json:"status"`
	Detail  string `json:"detail,omitempty"` // why it was refused
	Request string `json:"request"`          // the request's id
}

// MaxActions is how many actions the audit log keeps. It covers months of manual work.
const MaxActions = 10_000

// Cover says how far a caller's rights cover a document.
type Cover int

// Each cover includes the ones before it. Nodes exchange the numbers.
const (
	CoversNothing  Cover = iota
	CoversSomeRows       // conditions on rows apply
	CoversAsItself       // the document may give other roles another result
	CoversAll
)

// Judgement is the result of checking a transaction's rights before it is ordered.
type Judgement struct {
	// Named means that the group's log tracks callers, so transactions must name theirs.
	Named bool
	// Refusal is nil if the transaction is allowed.
	Refusal *program.Refusal
	// Certain means that the group's log would also refuse it from now on.
	Certain bool
	// Cover is CoversNothing unless the caller's rights were found to permit it.
	Cover Cover
	// Unfit refuses an allowed transaction that needs a later format, or would give a wrong result
	// with the replica's rows.
	Unfit *program.Refusal
	// Audited is nil unless the transaction belongs in the audit log.
	Audited *AuditedBatch
	// HasQuota also means that the group's log takes entry.Item.Restores.
	HasQuota bool
}

// AuditedBatch is a batch of a run or an import.
type AuditedBatch struct {
	Action, Target string
	Last           bool // of an import; a run says so in its result
}

// Fenced refuses a former holder of a task.
func Fenced(group string, who access.Who) *Problem {
	_, epoch := access.SplitHolderID(who.Token)
	return &Problem{Code: "fenced", Group: group, Detail: fmt.Sprintf("the token of %s was for epoch %d, and this holder's turn has ended: stop, and leave the work to its successor", who.Name, epoch)}
}

// LockedOutTask is a task whose program gets no token that works while authentication is on.
type LockedOutTask struct {
	Task  string `json:"task"`
	Group string `json:"group"`
	Why   string `json:"why"`
}
