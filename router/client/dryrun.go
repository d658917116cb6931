package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"time"
)

// DryRunOptions are the options of a dry run.
type DryRunOptions struct {
	ID    string // for tx.id; it is neither looked up nor recorded
	Trace bool   // list each step with its values
}

// DryRun is what a transaction would do. Long lists are cut.
type DryRun struct {
	Status   string          `json:"status"`   // would_commit or would_abort
	Revision uint64          `json:"revision"` // of the snapshot
	Result   json.RawMessage `json:"result"`
	Code     string          `json:"code"` // of an abort
	Step     string          `json:"step"`
	Message  string          `json:"message"`
	Source   []SourcePlace   `json:"source"`
	Held     string          `json:"held"`     // why it would have to wait
	Warnings []string        `json:"warnings"` // sums over scans that their limit may cut short

	Rows     []DryRunRow     `json:"rows"`
	Messages []DryRunMessage `json:"messages"`
	Calls    []DryRunCall    `json:"delayed_calls"`
	Acks     int             `json:"acks"`
	Trace    []DryRunStep    `json:"trace"`
	Omitted  map[string]int  `json:"omitted"`  // entries that were cut or withheld, by the JSON name of their list
	Withheld []string        `json:"withheld"` // the rights that the caller lacks for them

	Batches *BatchPreview `json:"batches"` // only from PreviewBatch

	Cost         uint64 `json:"cost"`
	CostLimit    uint64 `json:"cost_limit"`
	Steps        int    `json:"steps_executed"`
	RowsRead     int    `json:"rows_read"`
	BytesWritten int    `json:"bytes_written"`

	Raw []byte `json:"-"`
}

// DryRunRow is a row before and after the transaction.
type DryRunRow struct {
	Table string          `json:"table"`
	Op    string          `json:"op"` // insert, update or delete
	Key   json.RawMessage `json:"key"`
	Old   json.RawMessage `json:"old"`
	New   json.RawMessage `json:"new"`
}

// DryRunMessage is the message of an emit step.
type DryRunMessage struct {
	Topic       string          `json:"topic"`
	Value       json.RawMessage `json:"value"`
	Key         string          `json:"key"`
	DelayMillis int64           `json:"delay_ms"`
}

// DryRunCall is what a later or forget step does.
type DryRunCall struct {
	ID        string          `json:"id"`
	Op        string          `json:"op"` // later or forget
	Procedure string          `json:"procedure"`
	Params    json.RawMessage `json:"params"`
	Due       time.Time       `json:"due"`
	Paused    bool            `json:"paused,omitempty"` // the call would wait until the timers are resumed
}

// DryRunStep is one execution of a step.
type DryRunStep struct {
	Step     string                     `json:"step"`
	Kind     string                     `json:"kind"`
	Cost     uint64                     `json:"cost"`
	Values   map[string]json.RawMessage `json:"values"`
	TooLarge []string                   `json:"oversized"` // names of the values that are left out
}

// DryRun executes a transaction on a snapshot and writes nothing. An abort is a result, not an error.
func (c *Client) DryRun(ctx context.Context, group string, doc []byte, o DryRunOptions) (*DryRun, error) {
	q := url.Values{}
	setFlag(q, "trace", o.Trace)
	// Not transactions?dry_run=true: the first release would ignore the parameter and commit.
	a, err := c.do(ctx, &call{method: http.MethodPost, path: groupPath(group, "dry-run"), query: q, body: doc, contentType: typeJSON, key: o.ID})
	if p, ok := errors.AsType[*Problem](err); ok && p.Code == "not_found" {
		p.Detail = "the node runs an earlier version without dry runs: upgrade it first"
	}
	if err != nil {
		return nil, err
	}
	d := &DryRun{Raw: a.body}
	return d, a.decode(d)
}
