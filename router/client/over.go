package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// MaxOverRows is the limit of OverBatch.Rows.
const MaxOverRows = 1000

// OverBatch is one transaction of a run over a table. It calls a procedure for the next rows and
// moves the cursor that the group records. So it is safe to repeat a batch after any error.
type OverBatch struct {
	Table     string `json:"table"`
	Procedure string `json:"-"`
	// Params are the same for all rows. The other params get the columns of the same name.
	Params map[string]any `json:"-"`
	// Run is the number of the latest run to continue it, or the next number to start a new one.
	// Without Run and Rows, the batch only checks the params and returns the progress.
	Run  int64 `json:"run,omitempty"`
	Rows int   `json:"rows,omitempty"`
	// SkipFailed passes rows whose call aborts. Otherwise the cursor stops at the first one.
	SkipFailed bool `json:"skip_failed,omitempty"`
}

// OverProgress describes the latest run of a procedure over a table, or of a statement in batches.
type OverProgress struct {
	Run     int64       `json:"run"`    // 0: there was none
	Called  int64       `json:"called"` // for a statement: the rows that it has changed
	Skipped int64       `json:"skipped"`
	Done    bool        `json:"done"`
	Time    time.Time   `json:"time,omitzero"`    // of the last batch
	Failed  []FailedRow `json:"failed,omitempty"` // in this batch
	// Dependents counts the rows that on_delete has deleted or changed in the run of a statement.
	Dependents int64 `json:"dependents,omitempty"`
	// Abandoned means that the run of a statement was given up. It can't continue.
	Abandoned bool `json:"abandoned,omitempty"`
	// Warning says that the run was made by another procedure, or by another text of this one.
	Warning string `json:"warning,omitempty"`
}

// FailedRow is a row whose call aborted and had no effect.
type FailedRow struct {
	Key     json.RawMessage `json:"key"`
	Code    string          `json:"code"`
	Step    string          `json:"step"`
	Message string          `json:"message"`
	Source  []SourcePlace   `json:"source,omitempty"` // outermost first
}

// RunOver executes one batch.
func (c *Client) RunOver(ctx context.Context, group string, b *OverBatch) (*OverProgress, error) {
	fields := map[string]any{"procedure": b.Procedure, "over": b}
	if len(b.Params) > 0 {
		fields["params"] = b.Params
	}
	doc, err := Marshal(fields)
	if err != nil {
		return nil, fmt.Errorf("client: writing a batch of a run: %w", err)
	}
	o, err := c.Transact(ctx, group, doc, "")
	if err != nil {
		return nil, err
	}
	return progressOf(o)
}

func progressOf(o *Outcome) (*OverProgress, error) {
	var p OverProgress
	var places struct {
		OfFailed [][]SourcePlace `json:"failed_sources"`
	}
	if err := errors.Join(json.Unmarshal(o.Result, &p), json.Unmarshal(o.Raw, &places)); err != nil {
		return nil, fmt.Errorf("client: reading the progress of a run: %w", err)
	}
	for i := range min(len(p.Failed), len(places.OfFailed)) {
		p.Failed[i].Source = places.OfFailed[i]
	}
	return &p, nil
}
