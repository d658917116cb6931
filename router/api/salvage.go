package api

import (
	"encoding/json"
	"time"
)

// RevokedTokensWarning is for every command that takes the catalog back in time.
const RevokedTokensWarning = "the catalog goes back in time, so revoked tokens may work again, deleted roles and tasks may be back, and authentication may be off: " +
	"afterwards check lockstep auth status, lockstep token list, lockstep role list and lockstep node token list"

// Causes of a SetAside.
const (
	ByFailover   = "failover"
	ByRecovery   = "recovery"   // of the group or the catalog
	ByDivergence = "divergence" // the copy differed from the others
)

// SetAside is a node's former data of a group, which may have something that the cluster lacks.
type SetAside struct {
	Group string `json:"group"`
	Node  string `json:"node"`
	// ID is the same for the copies that were given up together, and have one history.
	ID    string `json:"id,omitempty"`
	Cause string `json:"cause,omitempty"`
	// Failover is the number of the failover that gave the data up, or 0.
	Failover uint64 `json:"failover"`
	// Kept is the last revision that the cluster has too. With AtLeast, it may have a few more,
	// or other transactions under the next revisions.
	Kept    uint64 `json:"kept_revision"`
	AtLeast bool   `json:"kept_at_least,omitempty"`
	// Unknown means that the cluster has kept nothing of the group.
	Unknown bool   `json:"unknown_group,omitempty"`
	Last    uint64 `json:"last_revision"`
	// Error says why the data can't be read.
	Error string `json:"error,omitempty"`
	// Incomplete says why the data lacks the end of its log.
	Incomplete string `json:"incomplete,omitempty"`
}

// SetAsideList has the set-aside data of all nodes, except those in Missing.
type SetAsideList struct {
	Copies []SetAside `json:"copies"`
	// Missing names the nodes that didn't answer, or are still setting their data aside.
	Missing []string `json:"missing,omitempty"`
}

// SalvageSpec chooses set-aside data, and a page of its transactions.
type SalvageSpec struct {
	Group string `json:"group"`
	// Failover or ID must be set if the group has data with several ids.
	Failover uint64 `json:"failover,omitempty"`
	ID       string `json:"id,omitempty"`
	// As is the name of the fork, if one is wanted. By is who asked for it.
	As    string `json:"as,omitempty"`
	By    string `json:"by,omitempty"`
	After uint64 `json:"after,omitempty"`
	Limit int    `json:"limit,omitempty"`
	// OverrulePolicy is that of the fork.
	OverrulePolicy bool `json:"overrule_policy,omitempty"`
	// Through, if set, makes a discard fail if a copy has a later revision.
	Through *uint64 `json:"through,omitempty"`
}

// Salvage has a page of the transactions that only set-aside data has.
type Salvage struct {
	From         SetAside          `json:"from"`
	Fork         string            `json:"fork,omitempty"`
	Transactions []LostTransaction `json:"transactions"`
	// Next is the After of the next page, or 0.
	Next uint64 `json:"next,omitempty"`
	// Notes say what the list lacks.
	Notes   []string `json:"notes,omitempty"`
	Missing []string `json:"missing,omitempty"`
}

// LostTransaction is an event of the change feed, with its caller.
type LostTransaction struct {
	Revision uint64            `json:"revision"`
	Time     time.Time         `json:"time"`
	ID       string            `json:"id"`
	Caller   string            `json:"caller,omitempty"`
	Changes  []json.RawMessage `json:"changes"`
	Emitted  []json.RawMessage `json:"emitted"`
}
