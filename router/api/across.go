package api

import (
	stdjson "encoding/json"
	"strings"
	"time"
)

// InDoubt is a transaction across groups that holds rows of a group, or that the group has yet to apply.
type InDoubt struct {
	ID          string    `json:"id"`
	Owner       string    `json:"owner,omitempty"`
	Coordinator string    `json:"coordinator"`
	Group       string    `json:"group"`
	Status      string    `json:"status"`
	Since       time.Time `json:"since"`
	Expires     time.Time `json:"expires,omitzero"`
	Tables      []string  `json:"tables,omitempty"`
	Rows        []string  `json:"rows,omitempty"`
	// Remedy is set if the transaction is stuck.
	Remedy string `json:"remedy,omitempty"`
}

func (d InDoubt) Stuck() bool { return d.Remedy != "" }

// Doubts is what a group's primary reports about transactions across groups.
type Doubts struct {
	// InDoubt has the oldest ones with a part in the group. MoreInDoubt counts the others.
	InDoubt     []InDoubt `json:"in_doubt,omitempty"`
	MoreInDoubt int       `json:"more_in_doubt,omitempty"`
	// Deadlines has the ends of the oldest holds that the group coordinates, by DeadlineKey.
	// Older versions know only the id, so each is also there under that.
	Deadlines map[string]time.Time `json:"deadlines,omitempty"`
}

// Deadline returns the end of a hold, if it is known. The bare id may be another caller's, so it
// counts only in the report of an older version.
func (d *Doubts) Deadline(owner, id string) time.Time {
	for key := range d.Deadlines {
		if strings.Contains(key, "\n") {
			return d.Deadlines[DeadlineKey(owner, id)]
		}
	}
	return d.Deadlines[id]
}

// DeadlineKey tells apart the holds of callers that use the same id. No id has a line break.
func DeadlineKey(owner, id string) string { return owner + "\n" + id }

// MissingParts lists what a group lacks of committed transactions, oldest first.
type MissingParts struct {
	Missing []MissingPart `json:"missing"`
	// More counts those that are not listed.
	More int `json:"more,omitempty"`
	// Searching means that some groups have not answered yet, take no writes, or wait for a held transaction.
	Searching bool `json:"searching,omitempty"`
}

// MissingPart is what a group lacks of one transaction.
type MissingPart struct {
	// Revision is that of the lost prepare.
	Revision    uint64               `json:"revision"`
	ID          string               `json:"id"`
	Caller      string               `json:"caller,omitempty"`
	Coordinator string               `json:"coordinator"`
	Since       time.Time            `json:"since"`
	Documents   []stdjson.RawMessage `json:"documents"`
}

// RepairOrder names a missing part by its revision.
type RepairOrder struct {
	Revision uint64 `json:"revision"`
	Discard  bool   `json:"discard,omitempty"`
	// Again applies the part even if the group has executed another one with its id.
	Again bool `json:"again,omitempty"`
}

// Repaired is the outcome of a repair.
type Repaired struct {
	ID       string               `json:"id"`
	Status   string               `json:"status"` // applied or discarded
	Revision uint64               `json:"revision"`
	Results  []stdjson.RawMessage `json:"results,omitempty"`
}
