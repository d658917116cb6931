package client

import (
	"context"
	"net/http"
)

// VerifyMirror compares the rows of a mirror that runs as a task with those of its group. That goes on
// when ctx ends, and another call waits for it.
func (c *Client) VerifyMirror(ctx context.Context, name string) (*MirrorReport, error) {
	a, err := c.do(ctx, &call{method: http.MethodPost, path: taskPath(name, "verify"), long: true})
	if err != nil {
		return nil, err
	}
	var r MirrorReport
	return &r, a.decode(&r)
}

// MirrorReport is the result of comparing a mirror in PostgreSQL with its group.
type MirrorReport struct {
	// Revision is the mirror's, and Present was the group's when the comparison began.
	Revision uint64          `json:"revision"`
	Present  uint64          `json:"present"`
	Equal    bool            `json:"equal"`
	Tables   []MirroredTable `json:"tables"`
}

// MirroredTable is the result for one table. Rows counts those of the group.
type MirroredTable struct {
	Table     string         `json:"table"`
	Rows      int64          `json:"rows"`
	Differing int64          `json:"differing"`
	Examples  []DifferingRow `json:"examples,omitempty"`
}

// DifferingRow is a row that is missing, extra or changed in the mirror. Key is a list in JSON.
type DifferingRow struct {
	Key string `json:"key"`
	Is  string `json:"is"`
}
