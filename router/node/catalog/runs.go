package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"lockstep/engine"
	"lockstep/engine/value"
	"lockstep/router/jobs"
	"lockstep/router/node/timing"
)

const (
	// maxRunDetail and maxRunResult limit the bytes that are stored for a run of a job.
	maxRunDetail = 1000
	maxRunResult = 16 << 10
)

// Runs returns the recorded runs of a job, newest first.
func (cs *Store) Runs(group, task string) ([]jobs.Run, error) {
	v, err := cs.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	var out []jobs.Run
	if v.Compiled() == nil {
		return nil, nil
	}
	page, err := v.Page("runs", engine.PageOptions{Prefix: []string{group, task}, Limit: engine.MaxPageRows})
	if errors.Is(err, engine.ErrNoTable) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, row := range page.Rows {
		out = append(out, runOf(row))
	}
	slices.Reverse(out)
	return out, nil
}

func runOf(row value.Value) jobs.Run {
	r := jobs.Run{
		ID: uint64(Number(row, "id")), Group: Text(row, "group"), Task: Text(row, "task"), Node: Text(row, "node"),
		Epoch: uint64(Number(row, "epoch")), By: Text(row, "by"), Started: time.UnixMilli(Number(row, "started")).UTC(),
		Status: Text(row, "status"), Detail: Text(row, "detail"),
	}
	if ended := Number(row, "ended"); ended != 0 {
		r.Ended = time.UnixMilli(ended).UTC()
	}
	if result := Text(row, "result"); result != "" {
		r.Result = json.RawMessage(result)
	}
	return r
}

// RecordRun saves a run in the catalog. When a run starts, the oldest one is dropped, and runs of
// the same job that are still marked as running are taken to have died with their nodes.
func (cs *Store) RecordRun(ctx context.Context, r *jobs.Run) error {
	ended := int64(0)
	if !r.Ended.IsZero() {
		ended = r.Ended.UnixMilli()
	}
	detail := r.Detail
	if len(r.Result) > maxRunResult {
		r.Result = nil
		detail = strings.TrimPrefix(detail+"; the result is too large to be kept", "; ")
	}
	doc, err := json.Marshal(map[string]any{
		"procedure": "record_run",
		"params": map[string]any{
			"group": r.Group, "task": r.Task, "id": r.ID, "node": r.Node, "epoch": r.Epoch, "by": r.By, "started": r.Started.UnixMilli(),
			"ended": ended, "status": r.Status, "detail": Truncate(detail, maxRunDetail), "result": string(r.Result), "keep": timing.RunsKept,
		},
	})
	if err != nil {
		return err
	}
	o, err := cs.Execute(ctx, cs.Current(), doc) // a run's id is a revision, which no later era uses again
	if err != nil {
		return fmt.Errorf("record the run of a job: %w", err)
	}
	return json.Unmarshal(o.Result, &r.ID)
}

// Truncate cuts text to at most n bytes, at a character boundary. An ellipsis shows the cut.
func Truncate(text string, n int) string {
	if len(text) <= n {
		return text
	}
	n = max(n-len("…"), 0)
	for n > 0 && !utf8.RuneStart(text[n]) {
		n--
	}
	return text[:n] + "…"
}
