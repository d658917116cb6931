package api

import "time"

// Phases of a mirror that doesn't run. Package mirror has the others.
const (
	MirrorPaused = "paused"
	MirrorVacant = "vacant" // no node runs it
)

// MirrorStatus says how a mirror is doing.
type MirrorStatus struct {
	Mirror string `json:"mirror"`
	Group  string `json:"group"`
	Target string `json:"target"`
	Schema string `json:"schema"`
	Node   string `json:"node,omitempty"`
	Epoch  uint64 `json:"epoch,omitempty"`
	// Version is that of the definition which the other fields are about.
	Version uint64 `json:"version,omitempty"`
	Phase   string `json:"phase"`
	// Revision is the one in PostgreSQL. DelayMillis is the age of the newest time up to which that is complete.
	Revision    uint64 `json:"revision"`
	DelayMillis int64  `json:"delay_ms"`
	// Table is being loaded, and Rows counts the rows of that load so far.
	Table string `json:"table,omitempty"`
	Rows  int64  `json:"rows,omitempty"`
	// LastError has no values of rows. Row is the key of the one that it is about, and only for admins.
	Row           string    `json:"row,omitempty"`
	LastError     string    `json:"last_error,omitempty"`
	LastErrorTime time.Time `json:"last_error_time,omitzero"`
	// Cause is a message of PostgreSQL that may have values of rows. It is only for admins.
	Cause string `json:"cause,omitempty"`
	// WaitsFor is the value of the definition's reload that lets it go on after a restore or recovery.
	WaitsFor string `json:"waits_for,omitempty"`
}
