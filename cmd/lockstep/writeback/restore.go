package writeback

import (
	"context"
	"encoding/json"
	"fmt"

	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/engine/outcome"
	"lockstep/router/client"
)

// Extent says what [Restore] brings back beside rows.
type Extent struct {
	Calls   string // an expression that selects delayed calls; empty: none
	Overdue bool   // also calls whose time has come, which the target makes at once
	Files   string // a folder; empty: none
}

// Summary is the result of [Restore].
type Summary struct {
	Tables  []*Report `json:"tables"`
	Calls   *Report   `json:"calls,omitempty"` // a Row's key is the id
	Files   *Report   `json:"files,omitempty"` // a Row's key is the path
	LeftOut []string  `json:"left_out"`        // what the run doesn't compare, in sentences

	PlannedAt uint64 `json:"-"` // see Options.PlannedAt
}

// restorer adds delayed calls and files to the job for rows.
type restorer struct {
	*job
	Extent
	cl      *client.Client
	calls   *selection.Calls
	prefix  selection.Prefix
	summary *Summary
}

// Restore is [Run] with delayed calls and files, and also says what it leaves out. The summary is nil
// if the run was refused before it wrote anything.
func Restore(ctx context.Context, c *client.Client, o Options, e Extent) (*Summary, error) {
	r := &restorer{job: newJob(c, o), Extent: e, cl: c, summary: &Summary{Tables: []*Report{}, LeftOut: []string{}}}
	r.bounded = o.DeleteExtra || e.Calls != "" || e.Files != ""
	if err := r.checkSeesAll(ctx); err != nil {
		return nil, err
	}
	if err := r.checkCalls(ctx); err != nil {
		return nil, fmt.Errorf("--calls: %w", err)
	}
	if err := r.checkFiles(ctx); err != nil {
		return nil, fmt.Errorf("--files: %w", err)
	}
	tables, err := r.plan(ctx)
	if err != nil {
		return nil, err
	}
	r.summary.PlannedAt = r.PlannedAt
	r.nameWhatIsLeftOut(ctx, tables)
	err = r.restore(client.Restoring(ctx), tables)
	if client.HasCode(err, outcome.CodeFull) {
		err = fmt.Errorf("%w; a write-back passes the quota if you are also an operator or admin of the whole cluster", err)
	}
	return r.summary, err
}

// restore keeps an order in which no newer call meets the restored rows, no restored row lacks its
// file, and no restored call lacks its rows.
func (r *restorer) restore(ctx context.Context, tables []*tableJob) (err error) {
	const incomplete = "the %s are incomplete; repeat the command to continue: %w"
	if err := r.removeExtraCalls(ctx); err != nil {
		return fmt.Errorf(incomplete, "delayed calls", err)
	}
	if err := r.copyFiles(ctx); err != nil {
		return fmt.Errorf(incomplete, "files", err)
	}
	if r.summary.Tables, err = r.writeRows(ctx, tables); err != nil {
		return err
	}
	if err := r.removeExtraFiles(ctx); err != nil {
		return fmt.Errorf(incomplete, "files", err)
	}
	if err := r.copyCalls(ctx); err != nil {
		return fmt.Errorf(incomplete, "delayed calls", err)
	}
	return nil
}

// note records what happened to a call or a file.
func (r *restorer) note(report *Report, name string, result Result, detail string) {
	key, _ := json.Marshal(name) // a string always encodes
	report.add([]json.RawMessage{key}, result, detail, r.Show)
}
