package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// The limits of one ImportBatch.
const (
	MaxImportRows  = 5000
	MaxImportBytes = 768 << 10 // of Rows; a single row may be as large as a request
)

// ImportBatch is one transaction of an import. It writes rows and moves the import's position from
// From to To, or does neither. So each row is imported exactly once.
type ImportBatch struct {
	// ID names the import. Without one, no progress is recorded.
	ID    string `json:"id,omitempty"`
	Table string `json:"table"`
	// Existing decides about rows whose key exists: reject (the default), skip, or update, which sets
	// the given columns and keeps the others.
	Existing string `json:"existing,omitempty"`
	// From must be the recorded position, 0 at first. Otherwise the batch aborts with the code
	// conflict. The caller chooses the unit, such as the records of a file.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Note is stored with the position: up to 8 KiB that the caller needs to continue.
	Note string `json:"note,omitempty"`
	// Done marks the last batch.
	Done bool `json:"done,omitempty"`
	// DryRun returns the result and changes nothing.
	DryRun bool `json:"dry_run,omitempty"`
	// Sequences raises the counters of these columns to at least these numbers, before the rows.
	Sequences map[string]int64 `json:"sequences,omitempty"`
	// Columns names the values of rows that are arrays.
	Columns []string `json:"columns,omitempty"`
	// Rows is a JSON array. A row is an array of values, or an object. Null counts as missing if the
	// column can't be null. In a new row, missing columns get their default.
	Rows json.RawMessage `json:"-"`
}

// ImportCounts say what happened to rows.
type ImportCounts struct {
	Inserted int64 `json:"inserted"`
	Updated  int64 `json:"updated"`
	Skipped  int64 `json:"skipped"`
}

// ImportResult is the result of a batch. If rows were rejected, the batch changed nothing: send it
// again without them. The counts then say what would have happened to the other rows.
type ImportResult struct {
	ImportCounts
	// Rejected lists the rows in order. If More is set, the list is full, and later rows weren't tried.
	Rejected []RejectedRow `json:"rejected"`
	More     bool          `json:"more"`
	// OwnDefaults is set if the table has defaults that use tx.id, tx.uuid or tx.random, and each row
	// gets its own. Before cluster format 7, send one row at a time if it needs such a default.
	OwnDefaults bool `json:"own_defaults,omitempty"`
	// Cycles is set in a dry run if the table refers to itself, and rows may refer to later ones of their batch. That
	// needs cluster format 8, and a batch without a rejected row.
	Cycles bool `json:"cycles,omitempty"`
	// Held says why a batch that wrote nothing would have to wait if it did. That needs cluster format 8.
	Held     string `json:"held,omitempty"`
	Revision uint64 `json:"-"`
}

// RejectedRow is a row that the table doesn't accept.
type RejectedRow struct {
	Row     int      `json:"row"`     // index in the batch
	Columns []string `json:"columns"` // that caused it, as far as known
	Code    string   `json:"code"`    // as in aborts; invalid for a wrong or missing value
	Message string   `json:"message"`
	// References names all whose target is missing. Columns and Message describe the first.
	References []string `json:"references,omitempty"`
}

// Import executes one batch. If it aborts with cost_exceeded, send fewer rows at once.
func (c *Client) Import(ctx context.Context, group string, b *ImportBatch) (*ImportResult, error) {
	head, err := Marshal(b)
	if err != nil {
		return nil, fmt.Errorf("client: writing an import: %w", err)
	}
	// The rows are appended unchanged, because encoding/json would scan them again.
	doc := append(append(make([]byte, 0, len(head)+len(b.Rows)+32), `{"import":`...), head[:len(head)-1]...)
	if len(b.Rows) > 0 {
		doc = append(append(doc, `,"rows":`...), b.Rows...)
	}
	r := identifiedCall(http.MethodPost, groupPath(group, "transactions"), "")
	r.body, r.contentType = append(doc, "}}"...), typeJSON
	_, a, err := c.doOutcome(ctx, r)
	if err != nil {
		return nil, err
	}
	var o struct {
		Revision uint64       `json:"revision"`
		Result   ImportResult `json:"result"`
	}
	if err := a.decode(&o); err != nil {
		return nil, err
	}
	o.Result.Revision = o.Revision
	return &o.Result, nil
}

// ImportProgress is what a group has recorded about an import.
type ImportProgress struct {
	ID       string `json:"id"`
	Position int64  `json:"position"`
	ImportCounts
	Note string    `json:"note"`
	Done bool      `json:"done"`
	Time time.Time `json:"time"` // of the last batch
}

// Imports lists the caller's imports into a table, newest first.
func (c *Client) Imports(ctx context.Context, group, table string) ([]ImportProgress, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, path: groupPath(group, "tables", table, "imports")})
	if err != nil {
		return nil, err
	}
	var list struct {
		Imports []ImportProgress `json:"imports"`
	}
	err = a.decode(&list)
	return list.Imports, err
}

// Sequences returns the counters of a table's sequences by column. The caller must see all its rows.
func (c *Client) Sequences(ctx context.Context, group, table string) (map[string]int64, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, path: groupPath(group, "tables", table, "sequences")})
	if err != nil {
		return nil, err
	}
	var list struct {
		Sequences map[string]json.Number `json:"sequences"` // a large one is a string
	}
	err = json.Unmarshal(a.body, &list)
	counters := map[string]int64{}
	for column, last := range list.Sequences {
		if err == nil {
			counters[column], err = last.Int64()
		}
	}
	return counters, err
}
