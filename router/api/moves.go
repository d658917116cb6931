package api

import (
	"encoding/json"
	"time"
)

// Why a copy moves.
const (
	CauseHeal     = "heal"     // its node is silent
	CausePolicy   = "policy"   // its policy forbids its node, or its zone has the majority
	CauseBalance  = "balance"  // the policies prefer another node
	CauseOperator = "operator" // a command asked for it, such as a drain
)

// The states of a Move.
const (
	MoveRunning   = "running"
	MoveNext      = "next"    // nothing holds it back
	MoveWaiting   = "waiting" // it needs no command about moves
	MoveBlocked   = "blocked" // it needs an operator
	MoveDone      = "done"
	MoveCancelled = "cancelled"
)

// MaxMovesInStatus keeps the reports of nodes small. GET /v1/moves has all.
const MaxMovesInStatus = 20

// Move is a copy of a group that goes to another node.
type Move struct {
	Group string `json:"group"`
	From  string `json:"from"`
	// To is empty if no node can take the copy.
	To     string `json:"to,omitempty"`
	Cause  string `json:"cause"`
	Reason string `json:"reason"`
	Status string `json:"status"`
	// Detail says why it waits, is blocked or was cancelled. Do is the remedy.
	Detail string `json:"detail,omitempty"`
	Do     string `json:"do,omitempty"`
	// Rests means that balancing waits because of the group's earlier moves, usually for up to an hour.
	Rests bool `json:"rests,omitempty"`
	// Due is when it begins, if it only waits for that time.
	Due   time.Time `json:"due,omitzero"`
	Began time.Time `json:"began,omitzero"`
	Ended time.Time `json:"ended,omitzero"`
	// Progress is set while the new copy catches up. Bytes is the size of a copy on disk.
	Progress *Progress `json:"progress,omitempty"`
	Bytes    int64     `json:"bytes,omitempty"`
}

// Moves answers GET /v1/moves.
type Moves struct {
	Paused bool `json:"paused"`
	// Moves has those that run, and then each group's next one in the order in which they begin.
	Moves []Move `json:"moves"`
	// Recent has the latest automatic moves that have ended, the newest first.
	Recent []Move `json:"recent"`
	// Modes has each group's setting moves.
	Modes map[string]string `json:"modes"`
	// Warnings say what may surprise in the policies of groups that balance. Only operators of the cluster get them.
	Warnings []string `json:"warnings,omitempty"`
	// Seen is the node whose view was used: the catalog's leader, or else Note says why not.
	Seen string `json:"seen_by"`
	Note string `json:"note,omitempty"`
}

// MovesQuestion is the body of POST /v1/moves/explain. It asks which moves there would be.
type MovesQuestion struct {
	// As replaces the setting moves of Group, or of all groups.
	As    string `json:"as,omitempty"`
	Group string `json:"group,omitempty"`
	// Policy is a document that is taken for applied.
	Policy json.RawMessage `json:"policy,omitempty"`
}

// MovesPause is the body of PUT /v1/moves/pause.
type MovesPause struct {
	Paused *bool `json:"paused"`
}
