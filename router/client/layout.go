package client

import (
	"encoding/json"
	"time"
)

// Layout describes a group's tables at a revision.
type Layout struct {
	// History changes when the group is restored, recovered or created again. Revisions and the numbers
	// of tables mean something only within one.
	History string `json:"history"`
	// Tables has those of which the caller may read every row. Withheld has the numbers of the others.
	Tables   []TableLayout `json:"tables"`
	Withheld []uint32      `json:"withheld,omitempty"`
	// Primaries has the group's latest primaries, oldest first. It needs ChangesOptions.Now and format 8.
	Primaries []PrimaryStart `json:"primaries,omitempty"`
}

// PrimaryStart says when a primary began. The group has lost what a reader saw of Revision or a later one
// before that time. Revision is 0 if the group has forgotten the primaries before it.
type PrimaryStart struct {
	Since    time.Time `json:"since"`
	Revision uint64    `json:"revision"`
}

// TableLayout describes a table. Its ID stays when it is renamed, and is never used for another.
type TableLayout struct {
	ID          uint32         `json:"id"`
	Name        string         `json:"name"`
	RenamedFrom string         `json:"renamed_from,omitempty"`
	Columns     []ColumnLayout `json:"columns"`
	// Key and Expires have IDs of columns.
	Key     []uint32 `json:"key"`
	Expires uint32   `json:"expires,omitempty"`
}

// ColumnLayout describes a column. Its ID stays when it is renamed, but not when it is converted.
type ColumnLayout struct {
	ID          uint32 `json:"id"`
	Name        string `json:"name"`
	RenamedFrom string `json:"renamed_from,omitempty"`
	Type        string `json:"type"`
	Scale       int    `json:"scale,omitempty"`
	Optional    bool   `json:"optional,omitempty"`
	// Fill is the value in rows that are older than the column.
	Fill json.RawMessage `json:"fill,omitempty"`
}

// layoutSilence is how long a feed with layouts may be silent. Its server writes every few seconds.
const layoutSilence = 10 * time.Second
